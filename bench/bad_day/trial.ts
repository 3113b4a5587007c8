// One ensemble with its clients under one trouble: starts them, lets the trouble strike, and watches
// until the clients have recovered. figures.ts counts what they have noticed.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Child } from "../../tests/support/servers/child.ts";
import { type MemoryGroup, memoryGroup } from "../../tests/support/servers/memory_group.ts";
import type { HerdPlan, HerdRound } from "../herds/herd.ts";
import { type Secured, secured } from "../support/servers.ts";
import { CpuLimit } from "./cpu_limit.ts";
import { eventsIn, type Figures, figuresOf, hasRecovered } from "./figures.ts";
import { Processes } from "./processes.ts";
import { hostOf, Site } from "./site.ts";
import type { Kind, Tools } from "./tools.ts";
import { type Folder, type Sid, SIDS, type Stage, type Trouble } from "./troubles.ts";

/** The default of Kafka. */
const SESSION_MS = 18_000;
/** On half a core, Java may need five minutes for the handshakes of the wave. */
const HERD_MS = 480_000;
/** With more writes, the ensembles that run side by side would keep two cores busy. */
const WRITE_EVERY_MS = 200;
/** After the last start, so that the compilers have done their first work. */
const SETTLE_MS = 5000;
/**
 * The lock's holder dies so long after the trouble has begun. If it died at the same moment, luck
 * would decide whether the leader hears of its last request before an outage or only after it.
 */
const HOLDER_LIVES_MS = 600;
/** How much longer than planned a trial waits for the lock and for writes. */
const OVERTIME_MS = 30_000;
/** A pause that ends later than this is not the one that the row names. */
const LATE_MAX_MS = 250;
const [CLIENT_PORT, SECURE_PORT] = [2181, 2281];
/** Of a container's memory, Java's heap gets this share. */
const HEAP_SHARE = 1 / 2;

export class Trial implements Stage {
  leader: Sid = 1;
  follower: Sid = 2;
  readonly #trouble: Trouble;
  readonly #kind: Kind;
  readonly #tools: Tools;
  readonly #folder: string;
  readonly #processes: Processes;
  readonly #site: Site;
  readonly #members = new Map<Sid, Child>();
  readonly #fileSystems = new Map<Sid, Child>();
  readonly #limits: CpuLimit[] = [];
  readonly #groups: MemoryGroup[] = [];
  readonly #clients = new Map<"holder" | "others" | "herd", Child>();
  #tls: Secured | null = null;
  /** Clients of the herd whose connection broke. */
  #lost = 0;
  /** On the wall clock, which the clients share. */
  #beganAt = 0;

  constructor(trouble: Trouble, kind: Kind, tools: Tools, folder: string, stop: AbortSignal) {
    this.#trouble = trouble;
    this.#kind = kind;
    this.#tools = tools;
    this.#folder = folder;
    this.#processes = new Processes(folder, stop);
    this.#site = new Site(this.#processes);
  }

  async setUp(): Promise<void> {
    mkdirSync(this.#folder);
    if (this.#trouble.herd === "wave") this.#tls = secured(join(this.#folder, "stores"));
    await this.#site.build();
    for (const sid of SIDS) await this.#startMember(sid);
    await this.#processes.need("a leader and two followers", () => this.#isWhole());
    await this.#startHerd();
    await this.#startClients("holder");
    await this.#startClients("others");
  }

  async run(delayMs: number): Promise<Figures> {
    await this.#processes.sleep(SETTLE_MS + delayMs);
    const { leader } = this;
    const isCalm = await this.#isWhole() && this.leader === leader &&
      this.#events().every(({ what }) => what === "ready" || what === "wrote");
    if (!isCalm) throw new Error("the ensemble was disturbed before its trouble");
    const epoch = this.#epoch();
    const throttledBefore = this.#timesThrottled();
    this.#beganAt = Date.now();
    const [holderDiedAt] = await Promise.all([this.#killHolder(), this.#trouble.strike(this)]);
    const struckUntil = Date.now();
    const { forMs } = this.#trouble;
    await this.until(forMs);
    while (!hasRecovered(this.#events(), struckUntil)) {
      if (Date.now() > this.#beganAt + forMs + OVERTIME_MS) break;
      await this.#processes.sleep(1000);
    }
    const span = { from: this.#beganAt, to: Date.now(), holderDiedAt };
    const figures = figuresOf(this.#events(), span, this.#epoch() - epoch);
    if (this.#limits.length > 0) {
      console.error(
        `  the limit stopped a member ${this.#timesThrottled() - throttledBefore} times`,
      );
    }
    await this.#processes.end();
    return { ...figures, disconnects: figures.disconnects + this.#lost };
  }

  /** Returns when it died. */
  async #killHolder(): Promise<number> {
    await this.#processes.sleep(HOLDER_LIVES_MS);
    this.#processes.kill(found(this.#clients, "holder"));
    return Date.now();
  }

  /** Leaves only the folder. It may follow any failure. */
  async end(): Promise<void> {
    await this.#processes.end();
    for (const limit of this.#limits) await limit.remove();
    for (const group of this.#groups) await group[Symbol.asyncDispose]();
  }

  // ---- the stage ----------------------------------------------------------------------------------

  async findLeader(): Promise<void> {
    await this.#isWhole();
  }

  async cut(sids: readonly Sid[], ms: number): Promise<void> {
    const before = await this.#site.droppedPackets();
    await this.#site.cut(sids, ms);
    await this.#processes.sleep(ms);
    const hasDropped = await this.#site.droppedPackets() > before;
    if (!hasDropped) throw new Error("an outage has dropped no packet");
  }

  pause(sid: Sid, ms: number): Promise<void> {
    return this.#stop([found(this.#members, sid)], ms);
  }

  kill(sid: Sid): void {
    this.#processes.kill(found(this.#members, sid));
  }

  unplug(sid: Sid): Promise<void> {
    return this.#site.unplug(sid);
  }

  hang(sids: readonly Sid[], ms: number): Promise<void> {
    return this.#stop(sids.map((sid) => found(this.#fileSystems, sid)), ms);
  }

  async stampede(): Promise<void> {
    const herd = found(this.#clients, "herd");
    const result = (): string | undefined => /^round (.*)\n/m.exec(herd.log())?.[1];
    herd.kill("SIGHUP");
    await this.#processes.need("the answers of the herd", () => result() !== undefined, HERD_MS);
    const { lost, seconds }: HerdRound = JSON.parse(result() ?? "");
    console.error(`  the herd of ${this.#kind} took ${seconds.toFixed(1)} s`);
    this.#lost = lost;
  }

  until(ms: number): Promise<void> {
    return this.#processes.sleep(this.#beganAt + ms - Date.now());
  }

  async #stop(children: readonly Child[], ms: number): Promise<void> {
    const began = performance.now();
    for (const child of children) child.kill("SIGSTOP");
    await this.#processes.sleep(ms);
    for (const child of children) child.kill("SIGCONT");
    const lateMs = Math.round(performance.now() - began - ms);
    if (lateMs > LATE_MAX_MS) {
      throw new Error(`a pause was ${lateMs} ms too long; is the machine busy?`);
    }
  }

  // ---- members and clients ------------------------------------------------------------------------

  /** Where the files really are. Reading them there never hangs. */
  #store(sid: Sid, folder: Folder): string {
    return join(this.#folder, `member-${sid}`, folder);
  }

  /** Where the member sees them. */
  #path(sid: Sid, folder: Folder): string {
    return this.#store(sid, folder) + (folder === this.#trouble.folder ? "-mounted" : "");
  }

  async #startMember(sid: Sid): Promise<void> {
    const { folder, cores, mib } = this.#trouble;
    for (const one of ["dataDir", "dataLogDir", "logs"] as const) {
      for (const path of [this.#store(sid, one), this.#path(sid, one)]) {
        mkdirSync(path, { recursive: true });
      }
    }
    writeFileSync(join(this.#store(sid, "dataDir"), "myid"), `${sid}\n`);
    if (folder !== undefined) {
      const [store, path] = [this.#store(sid, folder), this.#path(sid, folder)];
      this.#fileSystems.set(sid, await this.#site.mount(`bindfs-${sid}`, store, path));
    }
    const file = join(this.#folder, `member-${sid}`, "zoo.cfg");
    writeFileSync(file, this.#settings(sid).map((line) => `${line}\n`).join(""));
    // As with zkServer.sh, the log is the server's output, in a file.
    const logged = ["sh", "-c", 'exec "$@" >"$0/server.out" 2>&1', this.#path(sid, "logs")];
    const server = this.#tools.servers[this.#kind].map((word) =>
      mib !== undefined && word.startsWith("-Xmx") ? `-Xmx${HEAP_SHARE * mib}m` : word
    );
    let command = this.#site.at(sid, [...logged, ...server, file]);
    if (mib !== undefined) {
      const group = memoryGroup(mib);
      this.#groups.push(group);
      command = group.inside(...command);
    }
    if (cores !== undefined) {
      const limit = new CpuLimit(cores);
      this.#limits.push(limit);
      command = limit.inside(command);
    }
    this.#members.set(sid, this.#processes.start(`member-${sid}`, command));
  }

  /** Those of the sample zoo.cfg, and what a row needs for its folder. */
  #settings(sid: Sid): string[] {
    const { folder, herd } = this.#trouble;
    const tls = this.#tls && { ...this.#tls.settings, secureClientPort: SECURE_PORT };
    const audit = ["audit.enable=true", `auditlog.file=${this.#path(sid, "logs")}/audit.log`];
    return [
      ...["tickTime=2000", "initLimit=10", "syncLimit=5", `clientPort=${CLIENT_PORT}`],
      `dataDir=${this.#path(sid, "dataDir")}`,
      ...SIDS.map((one) => `server.${one}=${hostOf(one)}:2888:3888`),
      ...folder === undefined ? [] : [`dataLogDir=${this.#path(sid, "dataLogDir")}`],
      ...folder === "logs" ? audit : [],
      // The herd comes from one address, and sends no pings while it waits.
      ...herd === undefined ? [] : ["maxClientCnxns=0", "maxSessionTimeout=600000"],
      ...Object.entries(tls ?? {}).map((pair) => pair.join("=")),
    ];
  }

  async #startHerd(): Promise<void> {
    const { herd: load } = this.#trouble;
    if (load === undefined) return;
    const target = { host: hostOf(this.leader), port: CLIENT_PORT };
    const arrivesAt = this.#tls && { ...target, port: SECURE_PORT, authority: this.#tls.authority };
    const plan: HerdPlan = { target, load, forMs: 0, ...arrivesAt && { arrivesAt } };
    const command = this.#site.at("router", [...this.#tools.herd, JSON.stringify(plan)]);
    const child = this.#processes.start("herd", command);
    this.#clients.set("herd", child);
    await this.#processes.need("the herd", () => child.log().includes("ready"));
  }

  async #startClients(part: "holder" | "others"): Promise<void> {
    const third = SIDS.filter((sid) => sid !== this.leader && sid !== this.follower);
    const hosts = [...third, this.follower, this.leader].map((sid) =>
      `${hostOf(sid)}:${CLIENT_PORT}`
    );
    const restMs = this.#trouble.cores === undefined ? WRITE_EVERY_MS : 0;
    const command = [...this.#tools.clients, part, `${SESSION_MS}`, `${restMs}`, ...hosts];
    const child = this.#processes.start(part, this.#site.at("router", command));
    this.#clients.set(part, child);
    const isReady = (): boolean => eventsIn(child.log()).some(({ what }) => what === "ready");
    await this.#processes.need(`the clients (${part})`, isReady);
  }

  #events(): ReturnType<typeof eventsIn> {
    return eventsIn(found(this.#clients, "others").log());
  }

  /** Whether all three serve. It notes who leads, also if they do not. */
  async #isWhole(): Promise<boolean> {
    const answers = await Promise.all(SIDS.map((sid) => this.#site.srvr(sid)));
    const inMode = (mode: string): Sid[] =>
      SIDS.filter((_, i) => answers[i].includes(`Mode: ${mode}`));
    const leaders = inMode("leader");
    if (leaders.length !== 1) return false;
    this.leader = leaders[0];
    this.follower = this.leader === 1 ? 2 : 1;
    return inMode("follower").length === 2;
  }

  #timesThrottled(): number {
    return this.#limits.reduce((sum, { timesThrottled }) => sum + timesThrottled, 0);
  }

  /** The newest epoch that any member has established. */
  #epoch(): number {
    const files = SIDS.map((sid) => join(this.#store(sid, "dataDir"), "version-2/currentEpoch"));
    const epochs = files.filter(existsSync).map((file) => Number(readFileSync(file, "utf8")));
    const newest = Math.max(...epochs);
    if (!(newest > 0)) throw new Error("no member has a file with its epoch");
    return newest;
  }
}

function found<Key>(children: ReadonlyMap<Key, Child>, key: Key): Child {
  const child = children.get(key);
  if (child === undefined) throw new Error(`this trial has no process for ${key}`);
  return child;
}
