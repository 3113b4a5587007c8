// Brings the tested server into the role that a case needs, by playing the two other members of its
// ensemble: it looks for a leader, follows the kit or leads it. A role is kept for the next case
// that needs the same one, so that few elections and few starts are necessary.

import { type Address, addressText } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import { type Epoch, epochOf, hex, parseId, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { ZOOKEEPER_VERSION } from "../../../base/version.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { create, exists, ok } from "../case.ts";
import { type ConnectionPorts, dial } from "../connection.ts";
import { Conversation } from "../conversation.ts";
import { isSince } from "../release.ts";
import { releaseOf } from "../run.ts";
import { onlyOthers } from "../transcript.ts";
import { Bell } from "./bell.ts";
import { ElectionLink, type Vote } from "./election_link.ts";
import { Leader } from "./leader.ts";
import { Learner, type Synced } from "./learner.ts";
import { SaidLog } from "./log.ts";
import type { PacketLink } from "./packet_link.ts";
import { Seat } from "./seat.ts";
import { broken, check, Failure, ForeignData, NoStart } from "./wrong.ts";

/** The program under test. */
export interface Subject {
  /** Starts it. `isFresh`: with an empty data folder, else with the data that it has left. */
  start(isFresh: boolean): Promise<void>;
  /** Ends it at once, as when its machine fails. */
  end(): Promise<void>;
  /** How it has ended by itself; null while it runs. */
  ended(): string | null;
  /** Whether its data folder is still empty. */
  hasWrittenNothing?(): boolean;
}

export interface Place {
  readonly sid: Sid;
  readonly election: Address;
  readonly quorum: Address;
}

export interface Ensemble {
  /** The tested server. Its id is between those of the others. */
  readonly server: Place;
  readonly lower: Place;
  readonly higher: Place;
  readonly client: Address;
  readonly tickMs: Millis;
  readonly initMs: Millis;
  readonly syncMs: Millis;
  /** The membership lines, as a leader of 3.5 and later sends them. */
  readonly configText: string;
}

export interface StageParts {
  readonly ports: ConnectionPorts;
  readonly ensemble: Ensemble;
  readonly subject: Subject;
  /** How long to wait for one answer. */
  readonly patienceMs: Millis;
  /**
   * How long to wait where nothing must come. With a short time a slow server passes wrongly, but
   * never fails wrongly.
   */
  readonly quietMs: Millis;
  /** How long a start may take. */
  readonly startMs: Millis;
}

export const State = { looking: 0, following: 1, leading: 2, observing: 3 } as const;

/** The tested server leads, and this follower makes a majority with it. */
export interface Reign {
  readonly epoch: Epoch;
  readonly follower: Learner;
}

/** Rejects with what is not about the server. */
function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  throw error;
}

const ASK_AGAIN_MS = 200;
const ASK_AGAIN_MAX_MS = 5_000;
const DIAL_AGAIN_MS = 50;

export class Stage {
  readonly log: SaidLog;
  readonly bell: Bell;
  readonly lower: Seat;
  readonly higher: Seat;
  /** The release of Java that the server is compared with. */
  release = ZOOKEEPER_VERSION;
  readonly #parts: StageParts;
  #isRunning = false;
  #round = 0n;
  #reign: Reign | null = null;
  /** The kit leads, and the server is in step with it. */
  #leader: Leader | null = null;
  /** The server has won an election, and nobody has made a majority with it yet. */
  #isElected = false;
  #client: Conversation | null = null;
  /** Connections that a case has opened. */
  #links: (PacketLink | ElectionLink)[] = [];
  #names = 0;

  constructor(parts: StageParts) {
    const { ports, ensemble, patienceMs, quietMs } = parts;
    this.#parts = parts;
    this.bell = new Bell(ports.newClock);
    this.log = new SaidLog(ports.newClock());
    const seat = (place: Place): Seat =>
      new Seat({
        ports,
        bell: this.bell,
        log: this.log,
        patienceMs,
        quietMs,
        server: ensemble.server,
        ...place,
      });
    this.lower = seat(ensemble.lower);
    this.higher = seat(ensemble.higher);
  }

  get ensemble(): Ensemble {
    return this.#parts.ensemble;
  }

  /** The release that the server reports while it leads; null when it reports none. */
  async reported(): Promise<string | null> {
    await this.leads();
    return await releaseOf(this.ports, this.ensemble.client);
  }

  /** Whether the release that the server is compared with has a behaviour. */
  isSince(releases: string): boolean {
    return isSince(this.release, releases);
  }

  get ports(): ConnectionPorts {
    return this.#parts.ports;
  }

  get patienceMs(): Millis {
    return this.#parts.patienceMs;
  }

  get quietMs(): Millis {
    return this.#parts.quietMs;
  }

  /** Longest time in which a server notices that its role is over. */
  get roleMs(): Millis {
    const { tickMs, initMs, syncMs } = this.ensemble;
    return this.patienceMs + initMs + syncMs + 2 * tickMs;
  }

  /** Takes the places of the other members. Rejects with a Fault when a port is in use. */
  async open(): Promise<void> {
    await this.lower.open();
    await this.higher.open();
  }

  async close(): Promise<void> {
    this.#leave();
    this.lower.close();
    this.higher.close();
    await this.stop();
  }

  /** Closes what a case has opened. The server keeps its role. */
  async tidy(): Promise<void> {
    const kept = new Set<unknown>([this.#reign?.follower.link, this.#leader?.link]);
    await Promise.all(this.#links.filter((link) => !kept.has(link)).map((link) => link.leave()));
    if (this.#reign !== null) this.#reign.follower.isWorking = true;
    this.#links = this.#links.filter((link) => !link.isClosed);
  }

  // ---- the process ------------------------------------------------------------------------------

  /** Ends the server. The next case starts it with empty data. */
  async stop(): Promise<void> {
    this.#leave();
    if (this.#isRunning) await this.#parts.subject.end();
    this.#isRunning = false;
    for (const seat of [this.lower, this.higher]) seat.forget();
  }

  /** Ends the server at once, and starts it with the data that it has. */
  async restart(): Promise<void> {
    await this.stop();
    await this.#start(false);
  }

  async #start(isFresh: boolean): Promise<void> {
    const { subject, ports, startMs } = this.#parts;
    const { election } = this.ensemble.server;
    if (isFresh) this.#round = 0n;
    this.#isRunning = true;
    await subject.start(isFresh);
    const clock = ports.newClock();
    const deadline = clock.now().mono + startMs;
    for (;;) {
      const ended = subject.ended();
      if (ended !== null) {
        throw new NoStart(`the server ${ended} before it took part in an election`, isFresh);
      }
      const hasDialled = this.lower.link !== null || this.higher.link !== null;
      if (hasDialled || await this.#answers(election)) return;
      if (clock.now().mono > deadline) {
        throw new NoStart(`nobody listens on the election port ${addressText(election)}`, isFresh);
      }
      await this.bell.pause(DIAL_AGAIN_MS);
    }
  }

  async #answers(at: Address): Promise<boolean> {
    try {
      const link = await dial(this.ports, at, this.patienceMs);
      link.attach({ bytes: () => {}, drained: () => {}, closed: () => {} });
      link.destroy();
      return true;
    } catch (error) {
      if (!isFault(error)) throw error;
      return false;
    }
  }

  /** How the server has ended by itself; null while it runs. */
  get ended(): string | null {
    return this.#isRunning ? this.#parts.subject.ended() : null;
  }

  // ---- looking ----------------------------------------------------------------------------------

  /** The members no longer answer votes, so the server elects nobody without them. */
  #settle(): void {
    for (const seat of [this.lower, this.higher]) seat.answer = () => null;
  }

  /** Ends every role: closes all connections on quorum ports. */
  #leave(): void {
    this.#settle();
    for (const seat of [this.lower, this.higher]) {
      seat.release();
      seat.votes = [];
    }
    for (const link of this.#links.splice(0)) link.cut();
    this.#leader?.link.cut();
    this.#leader = null;
    this.#reign = null;
    this.#isElected = false;
    this.#client = null;
  }

  /** A vote that no server adopts. */
  weakVote(round: bigint): Notification {
    const { configText } = this.ensemble;
    return {
      state: State.looking,
      leader: this.lower.sid,
      zxid: 0n,
      electionEpoch: round,
      peerEpoch: 0n,
      version: 2,
      config: configText,
    };
  }

  /**
   * The server looks for a leader, in a new round in which it has voted for itself. Returns that
   * vote.
   */
  async looks(): Promise<Vote> {
    if (this.#isElected) await this.#unseat();
    this.#leave();
    const isFresh = !this.#isRunning;
    if (isFresh) await this.#start(true);
    const clock = this.ports.newClock();
    const deadline = clock.now().mono + this.roleMs;
    const { sid } = this.ensemble.server;
    for (let waitMs = ASK_AGAIN_MS;; waitMs = Math.min(2 * waitMs, ASK_AGAIN_MAX_MS)) {
      // It may have elected somebody before this round reached it.
      for (const seat of [this.lower, this.higher]) seat.release();
      // Java answers only rounds that differ from its own.
      const round = this.#round += 1n;
      await this.higher.say(this.weakVote(round));
      const own = await this.bell.until(() => {
        const vote = this.higher.votes.at(-1);
        if (vote?.state !== State.looking) return null;
        if (vote.electionEpoch > this.#round) this.#round = vote.electionEpoch;
        return vote.electionEpoch === round && vote.leader === sid ? vote : null;
      }, waitMs);
      if (isFresh) this.#refuseForeignData();
      if (own !== null) return own;
      if (clock.now().mono > deadline) {
        throw broken(`no vote for itself in round ${round}`, "Java takes a newer round over");
      }
    }
  }

  /** A new server that votes with a history, and leaves its folder empty, uses another folder. */
  #refuseForeignData(): void {
    const vote = this.higher.votes.find(({ zxid, peerEpoch }) => zxid > 0n || peerEpoch > 0n);
    if (vote === undefined || this.#parts.subject.hasWrittenNothing?.() !== true) return;
    throw new ForeignData(
      `the server has data (zxid ${hex(vote.zxid)}, epoch ${vote.peerEpoch}), but not in the ` +
        "dataDir of --config",
    );
  }

  /** The next notification of the server to this member that `isMeant` accepts. */
  async vote(seat: Seat, isMeant: (vote: Vote) => boolean, wanted: string): Promise<Vote> {
    const vote = await this.bell.until(() => seat.votes.find(isMeant) ?? null, this.patienceMs);
    this.log.judge(vote === null ? seat.votes : [vote]);
    if (vote !== null) return vote;
    throw broken(`no such notification came${onlyOthers(seat.votes)}`, `Java sends ${wanted}`);
  }

  /** A further connection to the election port, with this greeting. */
  async electionLink(name: string, greeting: Uint8Array): Promise<ElectionLink> {
    const link = await dial(this.ports, this.ensemble.server.election, this.patienceMs);
    const votes = new ElectionLink(link, name, this);
    this.#links.push(votes);
    votes.raw(greeting, { of: "greeting" });
    return votes;
  }

  // ---- the server leads -------------------------------------------------------------------------

  /** Both members vote for the server. Nobody follows it yet. Returns its vote. */
  async elects(): Promise<Vote> {
    const { sid } = this.ensemble.server;
    const own = await this.looks();
    for (const seat of [this.lower, this.higher]) {
      seat.answer = (vote) =>
        vote.state === State.looking && vote.leader === sid ? { ...vote } : null;
      await seat.say({ ...own });
    }
    this.#isElected = true;
    return own;
  }

  /** A connection to the server's quorum port, which is open while it leads. */
  async learner(name: string): Promise<Learner> {
    const clock = this.ports.newClock();
    const deadline = clock.now().mono + this.roleMs;
    const { quorum } = this.ensemble.server;
    for (;;) {
      try {
        const link = await dial(this.ports, quorum, this.patienceMs);
        const packets = this.lower.packetLink(link, "leader", name);
        this.#links.push(packets);
        return new Learner(packets);
      } catch (error) {
        if (!isFault(error)) throw error;
        if (clock.now().mono > deadline) {
          throw broken(
            `nobody listens on the quorum port ${addressText(quorum)}`,
            "Java leads when a majority votes for it",
          );
        }
        await this.bell.pause(DIAL_AGAIN_MS);
      }
    }
  }

  /** The server leads, with the member of the higher id as its follower. */
  async leads(): Promise<Reign> {
    if (this.#reign?.follower.link.isClosed === false) return this.#reign;
    await this.elects();
    let follower = await this.learner(this.higher.name);
    let synced = await this.#establish(follower).catch(failureOf);
    if (synced instanceof Failure) {
      // On a busy machine, a new leader may find that a limit is over. Java then begins anew.
      await this.elects();
      follower = await this.learner(this.higher.name);
      synced = await this.#establish(follower);
    }
    const { newLeader } = synced;
    this.#isElected = false;
    this.#settle();
    follower.isWorking = true;
    this.#reign = { epoch: epochOf(newLeader.zxid), follower };
    return this.#reign;
  }

  /** {@link leads}, with a client. From now on the case sees and answers what the follower gets. */
  async leadsByHand(): Promise<{ readonly follower: Learner; readonly client: Conversation }> {
    const { follower } = await this.leads();
    const [last] = await this.writes(1);
    const look = (): true | null => follower.committed >= last ? true : null;
    const isDone = await this.bell.until(look, this.patienceMs);
    check(isDone !== null, `the follower gets no COMMIT of ${hex(last)}`, "Java sends it");
    follower.isWorking = false;
    return { follower, client: await this.client() };
  }

  async #establish(follower: Learner): Promise<Synced> {
    await follower.joins({ sid: this.higher.sid }, 0n);
    const synced = await follower.synced();
    await follower.confirms();
    return synced;
  }

  /**
   * An elected leader without a majority waits for initLimit before it looks again. One that loses
   * its majority looks at once, so the kit gives it one for a moment.
   */
  async #unseat(): Promise<void> {
    this.#isElected = false;
    try {
      const link = await dial(this.ports, this.ensemble.server.quorum, this.patienceMs);
      const follower = new Learner(this.higher.packetLink(link, "leader"));
      this.#links.push(follower.link);
      await this.#establish(follower);
    } catch (error) {
      if (!(error instanceof Failure) && !isFault(error)) throw error; // it leads no more
    }
  }

  /** Creates a node at the server; returns the zxid. */
  async create(path: string): Promise<Zxid> {
    const client = await this.client();
    await this.asks(client, [ok(create(path), { as: "written" })]);
    const { header } = client.answer("written") as { readonly header: { readonly zxid: string } };
    return parseId(header.zxid) ?? 0n;
  }

  /** The zxids of so many writes. */
  async writes(count: number): Promise<Zxid[]> {
    const zxids: Zxid[] = [];
    for (let i = 0; i < count; i++) zxids.push(await this.create(this.newPath()));
    return zxids;
  }

  // ---- the server follows -----------------------------------------------------------------------

  /** The server has elected the member of the higher id, and has connected to it. */
  async follows(): Promise<Leader> {
    const { sid } = this.ensemble.server;
    const own = await this.looks();
    const better = (vote: Notification): Notification =>
      vote.leader === this.higher.sid
        ? { ...vote }
        : { ...vote, leader: this.higher.sid, zxid: vote.zxid + 1n };
    for (const seat of [this.lower, this.higher]) {
      seat.answer = (vote) =>
        vote.state === State.looking && [sid, this.higher.sid].includes(vote.leader)
          ? better(vote)
          : null;
      await seat.say(better({ ...own }));
    }
    const link = await this.bell.until(() => this.higher.learners.shift() ?? null, this.roleMs);
    if (link === null) {
      throw broken(
        "no connection to the quorum port of the member that a majority has elected",
        "Java follows it",
      );
    }
    this.#settle();
    const { configText } = this.ensemble;
    this.#links.push(link);
    return new Leader(link, this.ports.newClock(), configText, () => ++this.#names);
  }

  /** The server follows and is up to date. */
  async followsInStep(): Promise<Leader> {
    if (this.#leader?.link.isClosed === false) return this.#leader;
    const leader = await this.follows();
    await leader.syncs(await leader.greets());
    leader.keepAlive(this.ensemble.tickMs);
    this.#leader = leader;
    return leader;
  }

  // ---- clients ----------------------------------------------------------------------------------

  /** A path that no case has used on this server. */
  newPath(): string {
    return `/conform-${++this.#names}`;
  }

  conversation(patienceMs = this.patienceMs): Conversation {
    const { ports, ensemble: { client } } = this.#parts;
    const { release } = this;
    return new Conversation({ ports, address: client, patienceMs, node: "/", owner: "", release });
  }

  /** A client with a session at the server. The same one as before, if its session still lives. */
  async client(): Promise<Conversation> {
    const clock = this.ports.newClock();
    const deadline = clock.now().mono + this.roleMs;
    let client = this.#client ?? this.conversation();
    for (;;) {
      const wrong = await client.run([{ kind: "events", on: "a", events: [] }]);
      if (wrong.length === 0) return this.#client = client;
      // A server that has just got its role may still refuse clients.
      if (clock.now().mono > deadline) throw new Failure({ kind: "no client", inner: wrong[0] });
      client = this.conversation();
      await this.bell.pause(DIAL_AGAIN_MS);
    }
  }

  /** A client must see this node soon. */
  async sees(path: string): Promise<void> {
    const client = await this.client();
    const clock = this.ports.newClock();
    const deadline = clock.now().mono + this.patienceMs;
    while ((await client.run([ok(exists(path))])).length > 0) {
      check(clock.now().mono < deadline, `a client does not see ${path}`, "Java shows it");
      await this.bell.pause(DIAL_AGAIN_MS);
    }
  }

  /** {@link asks} for an answer that the case makes possible later; it must await the result. */
  meanwhile(client: Conversation, steps: Parameters<Conversation["run"]>[0]): Promise<void> {
    const answered = this.asks(client, steps);
    answered.catch(() => {
      // Something else may go wrong first. The case has failed then, and nobody awaits this.
    });
    return answered;
  }

  /** Runs steps of a client, and fails the case if one of them goes wrong. */
  async asks(client: Conversation, steps: Parameters<Conversation["run"]>[0]): Promise<void> {
    const before = client.said.length;
    const [inner, ...more] = await client.run(steps);
    for (const entry of client.said.slice(before)) this.log.add({ ...entry, on: "client" });
    if (inner !== undefined) throw new Failure({ kind: "several", inner, more });
  }
}
