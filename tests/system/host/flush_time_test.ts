// The time of a flush is that of the disk. A process that is stopped or busy meanwhile adds nothing.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { serveRequests } from "../../../lib/host/disk/thread_program.ts";

const DELAY_MS = 600;

it("a flush counts as slow when the disk is slow, and not when the process pauses", (t) => {
  // In memory, so that the real disk adds no time of its own.
  const dir = mkdtempSync(join(process.platform === "linux" ? "/dev/shm" : tmpdir(), "zkpeer-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const program = fileURLToPath(new URL("./timed_flush.ts", import.meta.url));
  const cwd = fileURLToPath(new URL("../../../", import.meta.url));
  const flags = process.versions.deno ? ["run", "-A", "--no-check"] : ["--import", "tsx"];
  const args = [...flags, program, dir, String(DELAY_MS)];
  const times = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: "utf8" }));
  assert.equal(Object.keys(times).length, 5);
  for (const [what, { diskMs, wholeMs, nextMs }] of Object.entries(times)) {
    const told = `${what}: ${diskMs} of ${wholeMs} ms, then ${nextMs} ms`;
    assert.ok(wholeMs > DELAY_MS - 10 && diskMs >= 0 && nextMs < DELAY_MS / 3, told);
    assert.equal(diskMs > DELAY_MS / 3, what.includes("disk"), told);
  }
});

it("the thread for files tells how long its call took", () => {
  const answers = [];
  const port = {
    on: (_, asked) => asked([1, "write", [7, new ArrayBuffer(1), 0, true]]),
    postMessage: (answer) => answers.push(answer),
  };
  const fdatasync = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
  serveRequests(port, {}, { write() {}, fdatasync }, null, null, 5);
  const [[id, error, , callMs]] = answers;
  assert.deepEqual([id, error, callMs >= 29], [1, null, true]);
});
