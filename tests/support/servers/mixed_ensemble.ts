// An ensemble whose members can change their kind. Each seat keeps its data directory and its
// ports, while a server of ours or a Java server of any release runs there. All connections between
// members can go through proxies that a test can block in one or both directions.

import { randomInt } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type ClientOptions, ZkClient, ZkError } from "../../../lib/client/client.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { Door, type Tap, type Target } from "./doors.ts";
import {
  compareVersions,
  fourLetter,
  freePorts,
  prepare,
  startServer,
  type TestServer,
} from "./java.ts";
import { type Ensemble, ensemble, type MemberSpec, type PeerAddress } from "./java_ensemble.ts";
import { eventually, unbroken } from "../until.ts";
import { type Launch, startZkpeer } from "./zkpeer.ts";

/** A server of ours. Every other kind is a release of Java's server. */
export const OURS = "zkpeer";

export interface Seat extends PeerAddress {
  readonly sid: number;
  readonly dir: string;
  readonly dataDir: string;
  readonly clientPort: number;
  /** {@link OURS} or a release such as `3.9.5`. */
  kind: string;
  server: TestServer | null;
  isPaused: boolean;
  /** The log files of all servers that ran here, in order, with their kinds. */
  readonly logs: { readonly kind: string; readonly file: string }[];
}

export interface MixedOptions {
  /** Gets one folder for each member; a new temporary folder by default. */
  readonly dir?: string;
  /** The address of all members; a separate loopback address by default. */
  readonly host?: string;
  /** A restart keeps the member's zoo.cfg, which the server changes at a reconfig. */
  readonly keepsCfg?: boolean;
  /** What runs as our members. */
  readonly launch?: Launch;
  /** Java runs with its own defaults, and not with those for a quick start. */
  readonly isMeasured?: boolean;
  readonly settings?: Readonly<Record<string, string>>;
  readonly jvmArgs?: readonly string[];
  /** Variables of our servers. */
  readonly env?: Readonly<Record<string, string>>;
  /** Variables of Java's servers. */
  readonly javaEnv?: Readonly<Record<string, string>>;
  /** Sids of observers. */
  readonly observers?: readonly number[];
  /** Each member has an address of its own, so that several can use one port number. */
  readonly ownHosts?: boolean;
  /** Connections between members go through proxies. */
  readonly doors?: boolean;
  /** In place of `doors`: a proxy of the test's own, or null. Asked at each start of `viewer`. */
  readonly view?: (viewer: number, target: number) => PeerAddress | null;
  /** With proxies: receives the bytes of each election connection from `from` to `to`. */
  readonly electionTap?: (from: number, to: number) => Tap;
  /** The same for each connection to a quorum port. */
  readonly quorumTap?: (from: number, to: number) => Tap;
}

/**
 * Long limits, so that a member that is stalled for seconds is still followed. Tests of silent
 * members set shorter ones.
 */
const SETTINGS = {
  tickTime: "500",
  initLimit: "30",
  syncLimit: "24",
  maxSessionTimeout: "60000",
};
const PERSIST_MS = 120_000;

export class MixedEnsemble {
  readonly dir: string;
  readonly seats: readonly Seat[];
  readonly #layout: Ensemble;
  /** Read at each start of a member. */
  readonly #settings: Record<string, string>;
  readonly #options: MixedOptions;
  #hasBegun = false;
  readonly #doors = new Map<string, Door>();
  /** `from>to`: bytes of `from` do not reach `to`. */
  readonly #cuts = new Set<string>();
  /** `a>b`: connections from `a` to `b` are refused. */
  readonly #refused = new Set<string>();
  readonly #clients = new Set<ZkClient>();

  private constructor(
    dir: string,
    layout: Ensemble,
    kinds: readonly string[],
    o: MixedOptions,
    settings: Record<string, string>,
  ) {
    this.#settings = settings;
    this.dir = dir;
    this.#layout = layout;
    this.#options = o;
    this.seats = layout.members.map((member, i) => ({
      sid: member.sid,
      host: member.host,
      quorumPort: member.quorumPort,
      electionPort: member.electionPort,
      clientPort: member.clientPort,
      dir: member.dir,
      dataDir: member.dataDir,
      kind: kinds[i] ?? OURS,
      server: null,
      isPaused: false,
      logs: [],
    }));
  }

  /** Writes the configurations of members with sids from 1 on, and starts none. */
  static async lay(
    members: readonly (string | Omit<MemberSpec, "jvmArgs">)[],
    options: MixedOptions = {},
  ): Promise<MixedEnsemble> {
    const plans = members.map((each) => typeof each === "string" ? { version: each } : each);
    const kinds = plans.map(({ version }) => version);
    for (const kind of new Set(kinds)) if (kind !== OURS) await prepare(kind);
    const dir = options.dir ?? mkdtempSync(join(tmpdir(), "zkpeer-mixed-"));
    const host = options.host ?? await loopback();
    const hosts = await Promise.all(
      kinds.map(() => options.ownHosts === true ? loopback() : host),
    );
    const specs = hosts.map((host, i) => ({
      host,
      observer: options.observers?.includes(i + 1) === true,
      ...plans[i],
      version: "external",
    }));
    const seen: { made: MixedEnsemble | null } = { made: null };
    const settings = { ...SETTINGS, ...options.settings };
    const layout = await ensemble(specs, {
      dir,
      start: false,
      settings,
      view: (viewer, target, own) =>
        options.view?.(viewer, target) ?? seen.made?.viewed(viewer, target) ?? own,
    });
    const made = new MixedEnsemble(dir, layout, kinds, options, settings);
    if (options.doors === true) await made.#hangDoors();
    seen.made = made;
    return made;
  }

  /**
   * Changes lines of zoo.cfg for all members that start from now on, also when `lead` restarts one.
   * Give a member's own ports to `lay` instead.
   */
  configure(settings: Readonly<Record<string, string>>): void {
    Object.assign(this.#settings, settings);
  }

  get sids(): number[] {
    return this.seats.map((seat) => seat.sid);
  }

  seat(sid: number): Seat {
    const seat = this.seats.find((one) => one.sid === sid);
    if (seat === undefined) throw new Error(`no seat ${sid}`);
    return seat;
  }

  /** The address of `target` for `viewer`; null if it is the real one. */
  viewed(viewer: number, target: number): PeerAddress | null {
    const quorum = this.#doors.get(`${viewer}>${target} quorum`);
    const election = this.#doors.get(`${viewer}>${target} election`);
    if (quorum === undefined || election === undefined) return null;
    const { host } = this.seat(target);
    return { host, quorumPort: quorum.port, electionPort: election.port };
  }

  /** All ports through which others reach the quorum port of a member. */
  quorumPortsOf(sid: number): number[] {
    const doors = this.sids.map((from) => this.#doors.get(`${from}>${sid} quorum`)?.port ?? 0);
    return [this.seat(sid).quorumPort, ...doors];
  }

  async #hangDoors(): Promise<void> {
    for (const a of this.seats) {
      for (const b of this.seats.filter((other) => other !== a)) {
        const there = `${a.sid}>${b.sid}`;
        const back = `${b.sid}>${a.sid}`;
        const gate = (port: number, tap?: (from: number, to: number) => Tap) => ({
          target: (): Target => ({ host: b.host, port }),
          isRefused: () => this.#refused.has(there),
          passesIn: () => !this.#cuts.has(there),
          passesOut: () => !this.#cuts.has(back),
          tap: tap && (() => tap(a.sid, b.sid)),
        });
        const quorum = gate(b.quorumPort, this.#options.quorumTap);
        const election = gate(b.electionPort, this.#options.electionTap);
        this.#doors.set(`${there} quorum`, await Door.open(b.host, quorum));
        this.#doors.set(`${there} election`, await Door.open(b.host, election));
      }
    }
  }

  /** From now on, bytes of `from` to `to` are held back. */
  cut(from: number, to: number): void {
    this.#cuts.add(`${from}>${to}`);
    this.#look();
  }

  /** Breaks all connections between two members and refuses new ones. */
  sever(a: number, b: number): void {
    this.#refused.add(`${a}>${b}`);
    this.#refused.add(`${b}>${a}`);
    this.#look();
  }

  /** Repairs all links. */
  heal(): void {
    this.#cuts.clear();
    this.#refused.clear();
    this.#look();
  }

  #look(): void {
    for (const door of this.#doors.values()) door.look();
  }

  /** Starts stopped members, without waiting. */
  async start(...sids: number[]): Promise<void> {
    this.#initializeIfFirst(sids);
    for (const sid of sids) {
      const seat = this.seat(sid);
      if (seat.server?.exit() === null) throw new Error(`server ${sid} is running`);
      const { dir, host, clientPort, kind } = seat;
      const logTo = join(dir, `${kind}.log`);
      if (!seat.logs.some((log) => log.file === logTo)) seat.logs.push({ kind, file: logTo });
      const { jvmArgs, env, javaEnv, launch, isMeasured, keepsCfg = false } = this.#options;
      const cfgFile = join(dir, "zoo.cfg");
      const cfg = keepsCfg && existsSync(cfgFile)
        ? readFileSync(cfgFile, "utf8")
        : this.#layout.cfg(sid);
      const common = { dir, cfg, clientHost: host, clientPort, myid: sid, logTo };
      seat.server = kind === OURS
        ? startZkpeer({ ...launch, ...common, env })
        : startServer(await prepare(kind), { ...common, jvmArgs, isMeasured, env: javaEnv });
      seat.isPaused = false;
    }
  }

  /**
   * Starts members without data, the first one alone until it looks for a leader. With the highest
   * sid it wins, unless the others are a quorum without it.
   */
  async startFirst(first: number, ...others: number[]): Promise<void> {
    this.#initializeIfFirst([first, ...others]);
    await this.start(first);
    const isLooking = (): Promise<boolean> =>
      Promise.resolve(this.server(first).log().includes("New election. My id"));
    await this.eventually(`server ${first} looks for a leader`, 60_000, isLooking);
    await this.start(...others);
  }

  /** New zkpeers wait for every voter, so an operator who begins with a part gives them this file. */
  #initializeIfFirst(sids: readonly number[]): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    if (sids.length === this.sids.length) return;
    for (const { kind, dataDir } of sids.map((sid) => this.seat(sid))) {
      if (kind === OURS) writeFileSync(join(dataDir, "initialize"), "");
    }
  }

  /** Makes the member with the highest sid lead: among members with equal data it wins. */
  async lead(sid: number): Promise<void> {
    const first = await this.leader();
    if (first === sid) return;
    await this.align(`/before-${sid}-leads`);
    await this.stop(first);
    const next = await this.leader();
    if (next !== sid) throw new Error(`server ${next} leads, not ${sid}`);
    await this.start(first);
    await this.serving([first]);
  }

  /** Starts all members and waits until they serve. */
  async startAll(): Promise<void> {
    await this.start(...this.sids);
    await this.serving();
  }

  /** Waits until all of them serve; returns their roles in the same order. */
  async serving(sids: readonly number[] = this.sids, limitMs = 180_000): Promise<string[]> {
    return await Promise.all(sids.map((sid) => this.server(sid).waitServing(limitMs)));
  }

  server(sid: number): TestServer {
    const { server } = this.seat(sid);
    if (server === null) throw new Error(`server ${sid} does not run`);
    return server;
  }

  isRunning(sid: number): boolean {
    return this.seat(sid).server?.exit() === null;
  }

  async kill(...sids: number[]): Promise<void> {
    for (const sid of sids) this.server(sid).kill("SIGKILL");
    for (const sid of sids) {
      await this.server(sid).exited;
      this.seat(sid).server = null;
    }
  }

  /** Shuts members down by SIGTERM. */
  async stop(...sids: number[]): Promise<void> {
    await Promise.all(sids.map(async (sid) => {
      await this.server(sid).stop();
      this.seat(sid).server = null;
    }));
  }

  /** The folder of a member's logs and snapshots. */
  versionDir(sid: number): string {
    return join(this.seat(sid).dataDir, "version-2");
  }

  /** Deletes all data of a stopped member except its id. */
  wipe(sid: number): void {
    rmSync(this.versionDir(sid), { recursive: true, force: true });
  }

  pause(sid: number): void {
    this.server(sid).kill("SIGSTOP");
    this.seat(sid).isPaused = true;
  }

  resume(sid: number): void {
    this.server(sid).kill("SIGCONT");
    this.seat(sid).isPaused = false;
  }

  /** Stops the server of a seat and starts another kind there, with the same data. */
  async become(sid: number, kind: string): Promise<void> {
    if (this.isRunning(sid)) await this.stop(sid);
    this.seat(sid).kind = kind;
    await this.start(sid);
  }

  /** Makes Java servers write thread dumps into their logs, to help with analysing a failure. */
  async dumpThreads(): Promise<void> {
    const java = this.seats.filter(({ kind, sid }) => kind !== OURS && this.isRunning(sid));
    for (const { sid } of java) this.server(sid).kill("SIGQUIT");
    if (java.length > 0) await wait(1000);
  }

  /** The roles of all running members that answer in time. */
  async roles(): Promise<Map<number, string>> {
    const found = new Map<number, string>();
    await Promise.all(this.seats.map(async ({ sid, host, clientPort, isPaused }) => {
      if (isPaused || !this.isRunning(sid)) return;
      const text = await fourLetter(clientPort, "srvr", host, 5_000).catch(() => "");
      const mode = /^Mode: (\S+)/m.exec(text)?.[1];
      if (mode !== undefined) found.set(sid, mode);
    }));
    return found;
  }

  /**
   * Whether a member may be a Java leader. Such a leader answers a sync of its own client at once,
   * perhaps before it has applied what its followers have.
   */
  async isJavaLeader(sid: number): Promise<boolean> {
    if (this.seat(sid).kind === OURS) return false;
    const text = await this.word(sid, "srvr").catch(() => "");
    return !/^Mode: (follower|observer)/m.test(text);
  }

  /** Waits until a client sees everything done so far at its member `sid`. */
  async level(client: ZkClient, sid: number, path: string): Promise<void> {
    await client.sync(path);
    if (!await this.isJavaLeader(sid)) return;
    // After a write of its own, even a failing one, a session reads in the order of the leader.
    await client.delete(`${path === "/" ? "" : path}/is-not-there`).catch((error: unknown) => {
      if (!(error instanceof ZkError) || error.code !== ErrorCode.NONODE) throw error;
    });
  }

  /**
   * Creates a node and waits until all running members have the same last zxid, so that any of them
   * may win the next election. A member that joined by SNAP in an epoch without writes is ahead of
   * one that joined by DIFF.
   */
  async align(path: string): Promise<void> {
    const sids = this.sids.filter((sid) => this.isRunning(sid));
    await this.persist(sids, path);
    await this.eventually("the same zxid everywhere", 60_000, async () => {
      const texts = await Promise.all(sids.map((sid) => this.word(sid, "srvr")));
      const zxids = new Set(texts.map((text) => /^Zxid: (\S+)$/m.exec(text)?.[1]));
      return zxids.size === 1 && !zxids.has(undefined);
    });
  }

  /** Polls until there is a leader; returns its sid. */
  async leader(limitMs = 120_000): Promise<number> {
    let found = 0;
    await this.eventually("a leader", limitMs, async () => {
      found = [...await this.roles()].find(([, role]) => role === "leader")?.[0] ?? 0;
      return found !== 0;
    });
    return found;
  }

  /**
   * Creates a node with a client that must keep its session, while links may break before the
   * reply.
   */
  async makes(client: ZkClient, path: string, data: Uint8Array | null = null): Promise<void> {
    await unbroken(() => client.create(path, data)).catch((error: unknown) => {
      // The create whose reply was lost may have been executed.
      if (!(error instanceof ZkError) || error.code !== ErrorCode.NODEEXISTS) throw error;
    });
  }

  /** Like {@link makes}, with as many sessions as necessary. */
  async persist(
    sids: readonly number[],
    path: string,
    data: Uint8Array | null = null,
  ): Promise<void> {
    const deadline = performance.now() + PERSIST_MS;
    for (;;) {
      const client = this.client(sids);
      const error = await this.makes(client, path, data).then(() => null, (refused) => refused);
      if (error === null) return await client.close();
      const isOver = error instanceof ZkError && error.code === ErrorCode.SESSIONEXPIRED;
      if (!isOver || performance.now() > deadline) throw error;
    }
  }

  /** Polls a condition; rejects with its name after the limit. */
  async eventually(
    what: string,
    limitMs: number,
    condition: () => Promise<boolean>,
  ): Promise<void> {
    await eventually(condition, what, { limitMs });
  }

  /** A client that knows only these members. */
  client(sids: readonly number[], options: Partial<ClientOptions> = {}): ZkClient {
    const servers = sids.map((sid) => this.seat(sid)).map(({ host, clientPort }) => (
      { host, port: clientPort }
    ));
    return this.adopt(
      new ZkClient(new HostNetwork(), new HostClock(), { servers, timeoutMs: 20_000, ...options }),
    );
  }

  /** Closes this client together with the ensemble. */
  adopt(client: ZkClient): ZkClient {
    this.#clients.add(client);
    return client;
  }

  async word(sid: number, word: string): Promise<string> {
    const { host, clientPort } = this.seat(sid);
    return await fourLetter(clientPort, word, host);
  }

  /** The keys and values of a member's `mntr`, as soon as it answers. */
  async gauges(sid: number): Promise<Map<string, string>> {
    let lines: string[] = [];
    await this.eventually(`mntr of server ${sid}`, 60_000, async () => {
      const text = await this.word(sid, "mntr").catch(() => "");
      lines = text.split("\n").filter((line) => line.includes("\t"));
      return lines.length > 0;
    });
    return new Map(lines.map((line) => {
      const [key = "", value = ""] = line.split("\t");
      return [key.replace(/^zk_/, ""), value];
    }));
  }

  /** Whether a member supports digests (from 3.6 on). */
  knowsDigests(sid: number): boolean {
    const { kind } = this.seat(sid);
    return kind === OURS || compareVersions(kind, "3.6.0") >= 0;
  }

  /** Closes all clients, servers and proxies. */
  async close(): Promise<void> {
    for (const client of this.#clients) client.abandon();
    for (const { sid } of this.seats) if (this.isRunning(sid)) this.server(sid).kill("SIGKILL");
    await Promise.all(this.seats.map((seat) => seat.server?.exited));
    await Promise.all([...this.#doors.values()].map((door) => door.close()));
  }
}

/**
 * A separate loopback address, where the system has many. Otherwise an outgoing connection of any
 * process could take the port of a member that is stopped.
 */
export async function loopback(): Promise<string> {
  const host = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  return await freePorts(1, host).then(() => host, () => "127.0.0.1");
}
