// Lines get a priority only on the stream that JOURNAL_STREAM names. A file stands for the journal's
// socket here; tests/soak/machine_test.ts asks the real journal.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { it } from "node:test";
import { withPriorities } from "../../../lib/cli/frame/journal.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

it("each line of a write gets its priority once, however the writes are cut", () => {
  let text = "";
  const write = withPriorities((data) => void (text += data));
  write("zkpeer serve: TypeError\n    at here\n    at there\n");
  write("warning: half");
  write(" a line\n");
  write("");
  write("a line\n\nof the log\n", "debug");
  write("error: but in a log line\n", "info");
  write("reading the logs\n");
  assert.deepEqual(text.split("\n"), [
    "<3>zkpeer serve: TypeError",
    "<3>    at here",
    "<3>    at there",
    "<4>warning: half a line",
    "<7>a line",
    "<7>",
    "<7>of the log",
    "<6>error: but in a log line",
    "<6>reading the logs",
    "",
  ]);
});

it("a failed start has priorities on the journal, but not on another stream or in its file", () => {
  const dir = fs.mkdtempSync(`${tmpdir()}/zkpeer-journal-`);
  const stderrOf = (args, isJournal) => {
    const handle = fs.openSync(`${dir}/stream`, "w");
    const { dev, ino } = fs.fstatSync(handle);
    const [program, ...words] = [...zkpeerCommand(), "serve", ...args];
    const env = { ...process.env, JOURNAL_STREAM: `${dev}:${isJournal ? ino : ino + 1}` };
    spawnSync(program, words, { cwd: dir, env, stdio: ["ignore", "ignore", handle] });
    fs.closeSync(handle);
    return fs.readFileSync(`${dir}/stream`, "utf8");
  };
  try {
    fs.writeFileSync(`${dir}/file`, "");
    const failing = ["--client-port", "0", "--data-dir", "file/data", "--log-file", "log"];
    const said = stderrOf(failing, true);
    assert.match(said, /^<6>.* INFO .*^<3>[^\n]* ERROR /ms);
    assert.equal(said.replace(/^<\d>/gm, ""), fs.readFileSync(`${dir}/log`, "utf8"));
    assert.match(stderrOf(["missing.cfg"], true), /^<3>error: /m);
    assert.match(stderrOf(failing, false), /^(\d{4}-.*\n)+$/);
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});
