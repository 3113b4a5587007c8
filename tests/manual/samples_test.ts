// The comparison of the manual's samples with real output must be able to fail.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { samplesIn } from "../support/samples.ts";

const PAGE = [
  "```console",
  "$ zkpeer status zk1:2181 \\",
  "    --auth 'ann:a b'",
  "healthy at 0x1, 3 members (0.2 s)",
  "…",
  "end",
  "```",
  "```sh",
  "zkpeer help",
  "```",
  "```text",
  "a log line",
  "```",
].join("\n");

describe("a sample of the manual", () => {
  const [status, log, ...others] = samplesIn(PAGE);
  const names = { "127.0.0.1:5": "zk1:2181" };

  it("is a command with its output, or a block of text", () => {
    assert.deepEqual(status.args(names), ["status", "127.0.0.1:5", "--auth", "ann:a b"]);
    assert.deepEqual([log.output, others], ["a log line\n", []]);
  });

  it("may differ in ids, times and spaces, and leave lines out", () => {
    status.assertShows("healthy  at 0x2f,\n3 members (17 ms)\nmore\nend\n");
  });

  for (const real of ["healthy at 0x1, 2 members (1 s) end", "healthy at 0x1, 3 members (1 s)"]) {
    it(`is not ${real}`, () => assert.throws(() => status.assertShows(real), /the page shows/));
  }

  it("has nothing before or after it", () => {
    assert.throws(() => log.assertShows("a log line\nanother"), /the page shows/);
  });
});
