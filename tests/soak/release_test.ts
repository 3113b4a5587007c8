// Needs Cargo, and the packages qemu-user, libc6-arm64-cross and libgcc-s1-arm64-cross.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "../tools/release/build.ts";
import { commitOf, ExitCode, run } from "../tools/release/checkout.ts";
import { tryAll } from "../tools/release/trial.ts";

describe("the files of a release", () => {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  const commit = commitOf(root);
  const place = mkdtempSync(join(tmpdir(), "zkpeer-release-"));
  const [first, second] = ["first", "second"].map((name) => join(place, name));
  const buildIn = (folder: string) => {
    mkdirSync(folder);
    return build(root, commit, folder);
  };
  let artifacts;
  before(() => void (artifacts = buildIn(first)));
  after(() => rmSync(place, { recursive: true, force: true }));

  it("have the checksums that SHA256SUMS lists", () => {
    assert.equal(run(first, ["sha256sum", "-c", "SHA256SUMS"]).match(/: OK$/gm).length, 3);
  });

  it("serve a client where they are installed", async () => {
    assert.equal(await tryAll(artifacts, first), ExitCode.passed);
  });

  it("are equal in a second build, with another umask and time zone", () => {
    process.umask(0o077);
    process.env.TZ = "Asia/Tokyo";
    buildIn(second);
    const sumsOf = (folder: string) => readFileSync(join(folder, "SHA256SUMS"), "utf8");
    assert.equal(sumsOf(second), sumsOf(first));
  });
});
