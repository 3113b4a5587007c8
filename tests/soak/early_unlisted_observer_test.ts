// An unlisted observer that reaches a Java leader before its voters do. Releases with
// ZOOKEEPER-2959 count its hello, and choose an epoch. No release may begin that epoch with the
// observer's help.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { Output } from "../../lib/codec/bytes/output.ts";
import { unlistedObserverConfig } from "../../lib/server/peer/unlisted_observer/config.ts";
import { Peer } from "../../lib/server/peer/peer.ts";
import { SimRandom } from "../../lib/sim/world.ts";
import { notificationFrame, writeInitialMessage } from "../../lib/codec/wire/election.ts";
import { hostPorts } from "../../lib/host/wiring/host_ports.ts";
import { ServerState } from "../../lib/server/zab/election/election.ts";
import { fourLetter, javaUnavailable } from "../support/servers/java.ts";
import { ensemble, type Member } from "../support/servers/java_ensemble.ts";
import { eventually } from "../support/until.ts";

const LIMIT = { limitMs: 120_000, everyMs: 500 };

for (const [version, accepted] of [["3.4.12", "2"], ["3.5.3-beta", "2"], ["3.4.14", "1"]]) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `a leader of ${version} begins no epoch with an early unlisted observer`,
    { skip },
    async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-early-"));
      const settings = { tickTime: "1000", initLimit: "15" };
      const java = await ensemble([version, version, "external"], { dir, settings, start: false });
      const leader = java.member(1);
      const folder = join(leader.dataDir, "version-2");
      const files = ["acceptedEpoch", "currentEpoch"].map((name) => join(folder, name));
      // Epoch 1 had no txn, so the next vote looks like that of an established leader.
      mkdirSync(folder);
      for (const file of files) writeFileSync(file, "1");
      const log: string[] = [];
      const observer = impatientObserver(leader, mkdtempSync(join(dir, "unlisted-")), log);
      try {
        const server = await java.start(1, { wait: false });
        await eventually(
          () => {
            if (server.log().includes("LEADING")) return true;
            voteFor(leader);
          },
          "the election",
          LIMIT,
        );
        observer.start();
        await eventually(() => /the observer left server 1/.test(log.join()), "a visit", LIMIT);
        assert.deepEqual(files.map((file) => readFileSync(file, "utf8")), [accepted, "1"]);
        assert.match(await fourLetter(leader.clientPort, "srvr"), /not currently serving/);
        await java.start(2);
        await eventually(() => observer.server !== null, "the observer joins a real quorum", LIMIT);
      } finally {
        await new Promise<void>((done) => observer.stop(done));
        await java.stopAll();
        rmSync(dir, { recursive: true, force: true });
      }
    },
  );
}

/** Its `initLimit` is shorter than the leader's, and it knows no client port. */
function impatientObserver(
  { host, quorumPort, electionPort }: Member,
  dataDir: string,
  log: string[],
) {
  const config = unlistedObserverConfig({
    members: [`server.1=${host}:${quorumPort}:${electionPort}`],
    settings: ["tickTime=1000", "initLimit=2"],
    dataDir,
    isKept: false,
    random: new SimRandom(1, "guest"),
  });
  const ports = hostPorts(config, (_level, _area, text) => void log.push(text));
  return new Peer(config, ports, { failed: assert.fail });
}

/** Server 3 votes, and then never follows. */
function voteFor({ host, electionPort }: Member) {
  const out = new Output();
  writeInitialMessage(out, { sid: 3n, version: 0n, addresses: [] });
  const vote = { leader: 1n, zxid: 0n, electionEpoch: 1n, peerEpoch: 1n, version: 1, config: null };
  out.raw(notificationFrame({ ...vote, state: ServerState.looking }, 40));
  const socket = createConnection(electionPort, host).resume();
  socket.on("error", () => socket.destroy()).end(out.take());
}
