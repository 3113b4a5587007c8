// A Java follower that logs transactions twice (ZOOKEEPER-4394) is excused only for those, and only
// if its leader was Java too.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, it } from "node:test";
import { OURS } from "../support/servers/mixed_ensemble.ts";
import { digestTrouble } from "../support/servers/trees.ts";

const dir = mkdtempSync(`${tmpdir()}/zkpeer-java-leaders-`);
after(() => rmSync(dir, { recursive: true }));

const AT = "2026-12-30 19:54:32,809 [thread]";
const CONNECTED = `${AT} INFO Learner - Successfully connected to leader, using address: /a:1\n`;
const FAILED = `${AT} WARN Learner - Exception when following the leader\n` +
  'java.lang.NullPointerException: Cannot read field "hdr" because "pif" is null\n';
const AGAIN = `${AT} WARN FileTxnLog - Current zxid ${0x300000500} is <= ${0x300000501} for 5\n`;

/** The zxids at which member 2 is reported. Its digests differ from the leader's at two. */
async function reported(leader: string, log: string): Promise<string[]> {
  writeFileSync(`${dir}/log`, log);
  const seats = [
    { sid: 1, kind: leader, logs: [] },
    { sid: 2, kind: "3.7.2", logs: [{ kind: "3.7.2", file: `${dir}/log` }] },
  ];
  const wrong = await digestTrouble({
    seats,
    sids: [1, 2],
    seat: (sid) => seats[sid - 1],
    quorumPortsOf: (sid) => [sid],
    knowsDigests: () => true,
    gauges: () => new Map([["digest_mismatches_count", "0"]]),
    word: (sid) => `300000500: ${sid}\n300000580: ${sid}\n`,
  });
  return wrong.map((line) => line.split(" ")[1]);
}

it("digests may differ where a Java leader has made its follower log twice", async () => {
  assert.deepEqual(await reported("3.5.10", CONNECTED + FAILED + AGAIN), ["300000580"]);
});

it("digests must be equal under our leader, and without the failed sync", async () => {
  const both = ["300000500", "300000580"];
  assert.deepEqual(await reported(OURS, CONNECTED + FAILED + AGAIN), both);
  assert.deepEqual(await reported("3.5.10", CONNECTED + AGAIN), both);
  assert.deepEqual(await reported("3.5.10", CONNECTED + FAILED), both);
});
