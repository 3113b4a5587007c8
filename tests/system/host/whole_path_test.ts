// Paths with links and `..` lead where the system's own `realpath` leads.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { it } from "node:test";
import { wholePath } from "../../../lib/host/system/whole_path.ts";
import { Seeded } from "../../support/generate.ts";

it("500 generated paths name the folder that the system finds", () => {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "zkpeer-paths-")));
  const random = new Seeded(1);
  try {
    const folders = ["a", "a/b", "a/b/c", "d", "d/e"].map((name) => join(root, name));
    for (const folder of folders) fs.mkdirSync(folder);
    for (const folder of [root, ...folders]) {
      fs.symlinkSync(random.pick(folders), `${folder}/far`);
      fs.symlinkSync(relative(folder, random.pick(folders)) || ".", `${folder}/near`);
      fs.symlinkSync("far", `${folder}/twice`);
    }
    const paths = Array.from({ length: 500 }, () => {
      const steps =
        () => [random.pick(["far", "near", "twice"]), random.pick(["..", ".", "", ".."])];
      return [...steps(), ...steps(), ...steps()].join("/");
    });
    const found = (list) =>
      execFileSync("realpath", ["-e", ...list], { cwd: root, encoding: "utf8" }).split("\n");
    const expected = found(paths);
    assert.deepEqual(found(paths.map((path) => wholePath(root, path))), expected);
    assert.deepEqual(found(paths.map((path) => wholePath("/", `${root}/${path}`))), expected);
    assert.notDeepEqual(found(paths.map((path) => resolve(root, path))), expected);
    assert.equal(wholePath(root, "far/../far/x"), `${found(["far/.."])[0]}/far/x`);
  } finally {
    fs.rmSync(root, { recursive: true });
  }
});
