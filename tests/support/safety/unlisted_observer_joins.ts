// Unlisted observers with wrong lists join an ensemble of Java servers at random moments of its
// elections, while a client writes. No write may be lost, no thread of a member may end, and no
// configuration file may change.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { unlistedObserverConfig } from "../../../lib/server/peer/unlisted_observer/config.ts";
import { Peer } from "../../../lib/server/peer/peer.ts";
import { SimRandom } from "../../../lib/sim/world.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { hostPorts } from "../../../lib/host/wiring/host_ports.ts";
import { connect } from "../../../mod.ts";
import { fourLetter } from "../servers/java.ts";
import { type Ensemble, ensemble, type Member } from "../servers/java_ensemble.ts";
import { doneOnce, eventually, fourTimes, unbroken, within } from "../until.ts";

const JOINS_PER_ELECTION = 20;
/** From the loss of a leader until a little after the election. */
const ELECTION_MS = { killed: 1500, stopped: 5000 };
const WRITE_EVERY_MS = 20;
const LIMIT = { limitMs: 180_000, everyMs: 200 };
const LASTING = { timeoutMs: 120_000, connectWithinMs: 120_000 };

export async function joinDuringElections(version: string, joins: number): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-unlisted-"));
  const random = new SimRandom(1, version);
  const tellsMembers = !version.startsWith("3.4.");
  const settings = { maxSessionTimeout: "120000", reconfigEnabled: "true", forceSync: "no" };
  const java = await ensemble([252, 253, 254].map((sid) => ({ version, sid })), { dir, settings });
  const zk = connect(fourTimes(java.connectString).join(","), LASTING);
  const acknowledged: string[] = [];
  let isWriting = true;
  const write = async () => {
    for (let i = 0; isWriting; i++) {
      await doneOnce(() => zk.create(`/w${i}`, null), ErrorCode.NODEEXISTS);
      acknowledged.push(`w${i}`);
      await wait(WRITE_EVERY_MS);
    }
  };
  const elect = async () => {
    const files = java.members.map(configFiles);
    for (let round = 0; round < joins / JOINS_PER_ELECTION; round++) {
      const written = acknowledged.length;
      await eventually(() => acknowledged.length > written, "a write", LIMIT);
      const leader = java.member(await eventually(() => java.leader(), "a leader", LIMIT));
      const how = round % 5 === 1 ? "killed" : "stopped";
      if (how === "killed") await assertThreads(leader);
      const visits = Array.from({ length: JOINS_PER_ELECTION }, async () => {
        const list = wrongList(java.members, tellsMembers, random);
        await wait(random.below(ELECTION_MS[how]));
        await visit(list, mkdtempSync(join(dir, "unlisted-")), random);
      });
      await Promise.all([replace(java, leader, how), ...visits]);
    }
    assert.deepEqual(java.members.map(configFiles), files);
  };
  try {
    await Promise.all([write(), elect().finally(() => isWriting = false)]);
    for (const member of java.members) {
      await assertThreads(member);
      const reader = connect(fourTimes(`${member.host}:${member.clientPort}`).join(","), LASTING);
      const read = unbroken(() => reader.sync().then(() => reader.children("/")));
      const names = new Set(await read.finally(() => reader.abandon()));
      assert.deepEqual(acknowledged.filter((name) => !names.has(name)), []);
    }
  } catch (cause) {
    const logs = java.members.map(({ sid, server }) =>
      `server ${sid}, exit ${JSON.stringify(server?.exit())}:\n${
        server?.log().replace(/.*srvr command.*\n/g, "").slice(-6000)
      }`
    );
    throw new Error([cause, ...logs].join("\n"), { cause });
  } finally {
    zk.abandon();
    await Promise.all(java.members.map(({ sid }) => java.stop(sid, "SIGKILL")));
    rmSync(dir, { recursive: true, force: true });
  }
}

const modeOf = async ({ clientPort, host }: Member) =>
  /^Mode: (\w+)/m.exec(await fourLetter(clientPort, "srvr", host).catch(() => ""))?.[1];

/** Takes the leader away until another member leads. */
async function replace(java: Ensemble, leader: Member, how: "killed" | "stopped") {
  if (how === "killed") await java.stop(leader.sid, "SIGKILL");
  else leader.server?.kill("SIGSTOP");
  const others = java.members.filter((member) => member !== leader);
  await eventually(
    async () => (await Promise.all(others.map(modeOf))).includes("leader"),
    "the next leader",
    LIMIT,
  );
  if (how === "killed") await java.start(leader.sid, { wait: false });
  else leader.server?.kill("SIGCONT");
  const modes = async () => (await Promise.all(java.members.map(modeOf))).sort().join();
  await eventually(async () => await modes() === "follower,follower,leader", "all serve", LIMIT);
}

/** Members of 3.4 tell no addresses, so their list must have all, with client ports. */
function wrongList(members: readonly Member[], mayLack: boolean, random: SimRandom): string[] {
  const one = random.pick(members);
  const chosen = members.filter((member) => !mayLack || member === one || random.oneIn(2));
  const first = random.pick([1, 250, 251, 252, 253]);
  const lines = chosen.map(({ host, quorumPort, electionPort, clientPort }, i) =>
    `server.${first + i}=${host}:${quorumPort}:${electionPort}${
      random.oneIn(2) ? ":observer" : ""
    }` + (mayLack ? "" : `;${clientPort}`)
  );
  const notForVotes = random.pick([one.quorumPort, one.clientPort]);
  if (random.oneIn(3)) lines.push(`server.9=${one.host}:${one.electionPort}:${notForVotes}`);
  return lines;
}

/** Resolves when an unlisted observer has joined and left. */
async function visit(members: string[], dataDir: string, random: SimRandom) {
  const config = unlistedObserverConfig({ members, dataDir, isKept: false, random });
  const log: string[] = [];
  const ports = hostPorts(config, (_level, _area, text) => void log.push(text));
  let peer;
  const joined = new Promise((established, failed) => {
    peer = new Peer(config, ports, { failed, established });
    peer.start();
  });
  await within(joined, LIMIT.limitMs, () => [...members, ...log].join("\n"))
    .finally(() => new Promise((done) => peer.stop(done)));
}

/** A member writes `.next` for a moment at each sync. */
const configFiles = ({ dir }: Member) =>
  readdirSync(dir).filter((name) => name.startsWith("zoo.cfg") && !name.includes(".next")).sort()
    .map((name) => [name, readFileSync(join(dir, name), "utf8")]);

/** On SIGQUIT, a JVM prints its threads. */
async function assertThreads({ server }: Member) {
  assert.ok(server !== null && server.exit() === null, "the member runs");
  const from = server.log().length;
  server.kill("SIGQUIT");
  await eventually(() => server.log().includes("JNI global ref", from), "the threads", LIMIT);
  for (const thread of ["WorkerReceiver.run", "WorkerSender.run", "QuorumCnxManager$Listener"]) {
    assert.ok(server.log().includes(thread, from), `${thread} has ended`);
  }
  const uncaught = server.log().match(
    /(Exception (in|occurred from) thread|Severe unrecov).*(\n.*){3}/g,
  );
  assert.equal(uncaught, null);
}
