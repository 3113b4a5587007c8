// Our election port with Java servers of every release: both sides must elect the same leader.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { ServerState } from "../../lib/server/zab/election/election.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { electionMember } from "../support/servers/zkpeer_election.ts";
import { eventually } from "../support/until.ts";

const skip = (await javaUnavailable()) ?? false;

const LIMIT_MS = 90_000;
/** A Java leader waits this many ticks for its followers. The test needs it to lead until then. */
const SETTINGS = { initLimit: "400" };

/** Waits until the log of a Java member matches. */
function logs({ server }, pattern: RegExp) {
  const state = () => `${pattern} in\n${server.log().slice(-2000)}`;
  return eventually(() => pattern.test(server.log()), state, { limitMs: LIMIT_MS });
}

for (const version of rows(SUPPORTED_RELEASES, ["3.4.14", "3.10.0"])) {
  describe(`election with Java ${version}`, { skip }, () => {
    it("a member of ours that starts late joins the Java leader, whatever its sid", async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-election-"));
      const made = await ensemble(
        [{ version: "external" }, version, version, { version: "external" }, {
          version: "external",
        }]
          .map((spec, i) => typeof spec === "string" ? { version: spec, sid: i + 1 } : spec)
          .map((spec, i) => i === 4 ? { ...spec, observer: true } : spec),
        { dir, start: false, settings: SETTINGS },
      );
      // A quorum of four voters is three, so our sid 1 votes until both Java servers have decided.
      const first = electionMember(made, 1, { zxid: 0n, currentEpoch: 0n });
      const started = [first];
      await made.start(2, { wait: false });
      await made.start(3, { wait: false });
      try {
        const decided = await first.decision(LIMIT_MS);
        assert.equal(decided.vote.leader, 3n);
        assert.equal(decided.state, ServerState.following);
        for (const [sid, role] of [[2, /FOLLOWING/], [3, /LEADING/]] as const) {
          await logs(made.member(sid), role);
        }
        const late = electionMember(made, 4, { zxid: 0n, currentEpoch: 0n });
        const observer = electionMember(made, 5, { zxid: 0n, currentEpoch: 0n, isObserver: true });
        started.push(late, observer);
        // The Java leader reports LEADING only while it waits for its followers (initLimit).
        assert.equal((await late.decision(LIMIT_MS)).vote.leader, 3n);
        const watching = await observer.decision(LIMIT_MS);
        assert.equal(watching.vote.leader, 3n);
        assert.equal(watching.state, ServerState.observing);
      } finally {
        for (const { port } of started) port.stop();
        await made.stopAll();
        rmSync(dir, { recursive: true, force: true });
      }
    });

    it("our better zxid wins over a higher sid of Java's", async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-election-"));
      const made = await ensemble([
        { version: "external" },
        { version: "external" },
        { version, sid: 3 },
      ], { dir, start: false });
      const best = electionMember(made, 2, { zxid: 0x300000007n, currentEpoch: 3n });
      await made.start(3, { wait: false });
      try {
        const decided = await best.decision(LIMIT_MS);
        assert.equal(decided.vote.leader, 2n);
        assert.equal(decided.state, ServerState.leading);
        await logs(made.member(3), /FOLLOWING/);
      } finally {
        best.port.stop();
        await made.stopAll();
        rmSync(dir, { recursive: true, force: true });
      }
    });
  });
}
