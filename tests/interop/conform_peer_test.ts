// `zkpeer conform peer` on real Java servers, which pass every case, and on servers with faults that
// only show after a while.
//
// Runs first: it waits for many timeouts.

import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { inMemberPlace } from "../support/planted_faults/conform_peer.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare, quickJvmArgs } from "../support/servers/java.ts";
import { PLANTED } from "../support/planted_faults/member_faults.ts";
import { isFound, isPassed, PEER_CASES } from "../support/planted_faults/member_trial.ts";

const SHORT_LIMIT_TICKS = 10;

/** Old releases differ from new ones in how they synchronise. */
const VERSIONS: readonly [version: string, only: readonly string[], least: number][] = [
  ["3.4.14", ["sync"], 14],
  ["3.6.4", ["sync"], 15],
  ["3.9.6", [], 56],
  ["3.9.7", [], 56],
  ["3.10.0", [], 56],
];

describe("zkpeer conform peer", () => {
  for (const [version, only, least] of rows(VERSIONS, ["3.10.0"], ([version]) => version)) {
    const skip = javaUnavailable(version) ?? false;
    it(`passes Java ${version} with --as ${version}`, { skip }, async () => {
      const dist = await prepare(version);
      const { code, out, err } = await inMemberPlace(({ cfgFile, conform }) => {
        const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
        const args = ["--config", cfgFile, "--as", version, "--wait", "20"];
        return conform(
          [...args, ...only.flatMap((name) => ["--only", name])],
          ["java", ...quickJvmArgs(dist), "-cp", dist.classpath, main, cfgFile],
        );
      });
      assert.match(out, /^compared with Java \S+: must (\d+)\/\1\b/m, out);
      assert.ok(Number(/must (\d+)/.exec(out)?.[1]) >= least, out);
      assert.deepEqual([code, err], [0, ""]);
    });
  }
});

describe("our own server", () => {
  it("passes the cases that wait for a limit", async () => {
    const slow = PEER_CASES.filter(({ isSlow }) => isSlow === true);
    assert.deepEqual(await isPassed(slow, SHORT_LIMIT_TICKS), []);
  });
});

describe("zkpeer conform peer finds a server that", () => {
  const late = PLANTED.filter(({ manner }) => manner !== "wrong");
  const found: Promise<string | null>[] = [];
  before(() => void found.push(...late.map(isFound)));
  for (const [i, { id, what }] of late.entries()) {
    it(`${what} (${id})`, async () => {
      assert.equal(await found[i], null);
    });
  }
});
