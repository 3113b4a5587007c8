// Files that roll when they are full, as those of the audit log.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { callsOffTheLoop } from "../../lib/host/disk/file_thread.ts";
import { RollingFile, whyNotWritable } from "../../lib/host/disk/rolling_file.ts";
import { until } from "../support/until.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-rolling-"));
after(() => rmSync(dir, { recursive: true, force: true }));

const never = (why: string) => assert.fail(why);

describe("a rolling file", () => {
  it("keeps the newest lines, in a limited number of older files", () => {
    const folder = join(dir, "full");
    mkdirSync(folder);
    const calls = () => {}; // no answer comes before the exit
    const file = new RollingFile(join(folder, "a"), { bytesMax: 4, kept: 2, lost: never, calls });
    for (const line of ["one", "two", "three", "4", "5", "6"]) {
      file.add(line);
      file.flush();
    }
    const texts = readdirSync(folder).sort().map((name) =>
      readFileSync(join(folder, name), "utf8")
    );
    assert.deepEqual(texts, ["6\n", "4\n5\n", "three\n"]);
  });

  it("does the same without waiting, and loses lines when too many wait", async () => {
    const folder = join(dir, "later");
    mkdirSync(folder);
    const texts = () =>
      readdirSync(folder).sort().map((name) => readFileSync(join(folder, name), "utf8"));
    let [running, waiting] = [0, null];
    const calls = (name, args, ended) => {
      if (waiting !== null) return waiting.push(() => calls(name, args, ended));
      running += 1;
      callsOffTheLoop()(name, args, (...result) => {
        running -= 1;
        ended(...result);
      });
    };
    const lost = [];
    const options = { bytesMax: 4, kept: 2, lost: (why) => lost.push(why), calls };
    const file = new RollingFile(join(folder, "a"), options);
    const isIdle = () => running === 0;
    for (const line of ["one", "two", "three", "4", "5", "6"]) {
      file.add(line);
      await until(isIdle);
    }
    assert.deepEqual([texts(), lost], [["6\n", "4\n5\n", "three\n"], []]);
    const frozen = waiting = [];
    for (let count = 0; count < 20; count++) file.add("x".repeat(1 << 20));
    waiting = null;
    for (const call of frozen) call();
    await until(isIdle);
    assert.deepEqual([texts()[0].split("x\n").length - 1, lost], [9, [
      "too many lines wait for the disk",
    ]]);
  });

  it("reports once that lines are lost", async () => {
    const lost: string[] = [];
    const path = join(dir, "none", "a");
    const calls = (_name, _args, ended) => ended({ code: "ENOENT" });
    const file = new RollingFile(path, {
      bytesMax: 4,
      kept: 2,
      lost: (why) => lost.push(why),
      calls,
    });
    for (const line of ["one", "two"]) {
      file.add(line);
      await turn();
    }
    assert.equal(lost.length, 1);
    assert.match(lost[0], /no such file or folder/);
    assert.match(whyNotWritable(path) ?? "", /no such file or folder/);
    assert.equal(whyNotWritable(join(dir, "new")), null);
  });
});
