// A voter with real sockets and real votes whose packets the test decides. It is elected, listens
// on its quorum port, and sends what a test wants. A real member of ours, in this process, follows
// it.

import { createServer, type Server, type Socket } from "node:net";
import type { Fault } from "../../../lib/base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid, zxidOf } from "../../../lib/base/ids.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { HostRandom } from "../../../lib/host/random.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { Peer } from "../../../lib/server/peer/peer.ts";
import { type QuorumPacket, writeQuorumPacket } from "../../../lib/codec/records/quorum.ts";
import { PacketType } from "../../../lib/codec/txn/opcodes.ts";
import { PacketReader } from "../../../lib/codec/wire/learner.ts";
import { bare, leaderInfoPacket, newLeaderPacket } from "../../../lib/codec/wire/packets.ts";
import { type Ensemble, ensemble } from "../servers/java_ensemble.ts";
import { until } from "../until.ts";
import { shown } from "./zab.ts";
import { type ElectionMember, electionMember } from "../servers/zkpeer_election.ts";

/** Sids: our member's, and that of the fake leader. */
export const OWN = 1;
export const FAKE = 2;
export const SETTINGS = {
  tickTime: "300",
  initLimit: "12",
  syncLimit: "10",
};
const PATIENCE_MS = 90_000;

/** Two voters with their own ports, in folders below `dir`. Starts nothing. */
export const layPair = (dir: string): Promise<Ensemble> =>
  ensemble([{ version: "external" }, { version: "external" }], {
    dir,
    start: false,
    settings: SETTINGS,
  });

/** Our member, in this process. */
export class OwnMember {
  readonly peer: Peer;
  readonly notes: string[] = [];
  readonly faults: Fault[] = [];

  constructor(made: Ensemble, sid: number) {
    const { dataDir } = made.member(sid);
    const overrides = made.cfg(sid).split("\n").filter((line) => line !== "");
    const loaded = loadConfig({ path: null, readFile: () => null, overrides, myid: `${sid}` });
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.complaints));
    this.peer = new Peer(
      loaded.config,
      {
        newClock: () => new HostClock(),
        network: new HostNetwork(),
        disk: new HostDisk(),
        random: new HostRandom(),
        note: (_level, area, text, facts) => {
          const told = JSON.stringify(facts, (_, v) => typeof v === "bigint" ? `${v}` : v);
          this.notes.push(`${area}: ${text} ${told} (${dataDir})`);
        },
      },
      { failed: (fault) => this.faults.push(fault), role: () => {}, bound: () => {} },
    );
    this.peer.start();
  }

  /** The tree and how far the history goes, in memory and on disk: members must agree on these. */
  history(): string {
    const tree = this.peer.ensemble?.tree;
    if (tree === undefined) throw new Error("this member does not run");
    const places = `${hex(tree.lastZxid)}, on disk ${hex(this.peer.store.durable)}`;
    return `tree ${tree.digest().toString(16)} of ${tree.nodeCount} at ${places}`;
  }

  stop(): Promise<void> {
    return new Promise((done) => this.peer.stop(done));
  }
}

/** One connection to the fake leader. */
export class LearnerLink {
  readonly socket: Socket;
  readonly heard: string[] = [];
  isClosed = false;
  #passed = 0;

  constructor(socket: Socket) {
    this.socket = socket;
    const reader = new PacketReader();
    socket.on("data", (chunk: Uint8Array) => {
      reader.push(new Uint8Array(chunk));
      for (let packet = reader.next(); packet !== null; packet = reader.next()) {
        this.heard.push(shown(packet));
      }
    });
    socket.on("close", () => this.isClosed = true);
    socket.on("error", () => {
      // A learner may close by a reset; "close" follows.
    });
  }

  say(...packets: readonly QuorumPacket[]): void {
    const out = new Output();
    for (const packet of packets) writeQuorumPacket(out, packet);
    this.sayBytes(out.take());
  }

  sayBytes(bytes: Uint8Array): void {
    if (!this.isClosed) this.socket.write(bytes);
  }

  /** The zxid of the next packet with this name, after those that were requested before. */
  async hears(name: string): Promise<Zxid> {
    const find = (): number =>
      this.heard.findIndex((line, at) => at >= this.#passed && line.startsWith(`${name} `));
    await until(() => find() >= 0 || this.isClosed, `${name} from the learner`, PATIENCE_MS);
    const at = find();
    if (at < 0) throw new Error(`closed before ${name}; heard ${this.heard.join(", ")}`);
    this.#passed = at + 1;
    return BigInt(/0x[0-9a-f]+/.exec(this.heard[at])?.[0] ?? "0");
  }

  async closed(): Promise<void> {
    await until(() => this.isClosed, "the learner to close the link", PATIENCE_MS);
  }
}

export class FakeLeader {
  /** The epoch of the last handshake. The next one is higher. */
  epoch: Epoch = 0n;
  readonly #election: ElectionMember;
  readonly #server: Server;
  readonly #links: LearnerLink[] = [];
  #taken = 0;

  private constructor(election: ElectionMember, server: Server) {
    this.#election = election;
    this.#server = server;
    server.on("connection", (socket: Socket) => {
      const link = new LearnerLink(socket);
      this.#links.push(link);
      // Like any leader, it starts an election when it has lost its quorum.
      socket.on("close", () => this.#look());
    });
  }

  /** Listens, and is elected by members whose last zxid is at most `lastZxid`. */
  static async open(made: Ensemble, lastZxid: Zxid): Promise<FakeLeader> {
    const { host, quorumPort } = made.member(FAKE);
    const server = createServer();
    await new Promise<void>((done) => server.listen(quorumPort, host, done));
    const facts = { zxid: lastZxid + 1000n, currentEpoch: epochOf(lastZxid) };
    const fake = new FakeLeader(electionMember(made, FAKE, facts), server);
    fake.epoch = facts.currentEpoch;
    return fake;
  }

  #look(): void {
    this.#election.port.look(zxidOf(this.epoch, 1000n), this.epoch);
  }

  /** The next connection, with the accepted epoch that it sends first. */
  async meets(): Promise<{ link: LearnerLink; accepted: Epoch }> {
    await until(() => this.#links.length > this.#taken, "a learner", PATIENCE_MS);
    const link = this.#links[this.#taken++];
    const accepted = epochOf(await link.hears("FOLLOWERINFO"));
    return { link, accepted };
  }

  /** Runs the handshake up to ACKEPOCH; returns the last zxid that the learner reports. */
  async greets(): Promise<{ link: LearnerLink; lastZxid: Zxid }> {
    const { link, accepted } = await this.meets();
    this.epoch = accepted + 1n;
    link.say(leaderInfoPacket(this.epoch));
    return { link, lastZxid: await link.hears("ACKEPOCH") };
  }

  get newLeader(): QuorumPacket {
    return newLeaderPacket(this.epoch, "version=0");
  }

  /** Sends the end of a sync. */
  async confirms(link: LearnerLink): Promise<void> {
    link.say(this.newLeader);
    const acked = await link.hears("ACK");
    if (acked !== zxidOf(this.epoch, 0n)) throw new Error(`it acknowledges ${acked.toString(16)}`);
    link.say(bare(PacketType.UPTODATE, -1n));
    await link.hears("ACK");
  }

  async close(): Promise<void> {
    this.#election.port.stop();
    for (const { socket } of this.#links) socket.destroy();
    await new Promise<void>((done) => this.#server.close(() => done()));
  }
}
