// One complete run for a seed: the ensemble, the clients, faults for some time, then repairs and
// the final checks. A seed gives the same run on every runtime.

import { AnswerCheck } from "./answer_check.ts";
import { BadDays } from "./bad_days.ts";
import type { Node } from "./cluster.ts";
import { Cluster, INIT_LIMIT } from "./cluster.ts";
import { Checks } from "./checks.ts";
import { ClientFaults } from "./client_faults.ts";
import { UnlistedObservers } from "./unlisted_observers.ts";
import { drawHabit, type Habit, NOTICING_HABITS, OUR_HABIT } from "./habits.ts";
import { type FinalState, judge } from "./history.ts";
import { judgeLost, judgeNodes, judgeRefusals } from "./history_effects.ts";
import { Nemesis, type Profile, weatherOf } from "./nemesis.ts";
import { drawKinds, Swaps } from "./kinds.ts";
import { LeaderChanges } from "./leader_changes.ts";
import { Lock } from "./lock.ts";
import { LostDisks } from "./lost_disks.ts";
import { changeable, Reconfigs } from "./reconfigs.ts";
import { BALLAST_BYTES, drawShape, type Shape } from "./shape.ts";
import type { Operation } from "./operation.ts";
import { endNodes, valueAt } from "./script_end.ts";
import { SessionChecks } from "./session_checks.ts";
import { OUTAGE_SYNC_MIN, shortOutages } from "./short_outages.ts";
import { SHORT_SESSION_TICKS, SilentLeader } from "./silent_leader.ts";
import type { Story } from "./story.ts";
import {
  copyMs,
  drawStrains,
  drawTimeout,
  leaveBareQuorum,
  slowCopies,
  strained,
  type Strains,
} from "./strains.ts";
import { SimClient } from "./workload.ts";
import { World } from "./world.ts";
import { hex, zxidOf } from "../base/ids.ts";
import { expiryRequest } from "../server/requests/request.ts";

export interface RunOptions {
  readonly seed: number;
  /** Number of voters; null draws 1, 3, 5 or 7. */
  readonly members: number | null;
  /** Virtual minutes of faults. */
  readonly minutes: number;
  /** Null: drawn. */
  readonly profile: Profile | null;
  /** Null: drawn. */
  readonly observers?: number | null;
  readonly clients?: number | null;
  /**
   * Some members behave like Apache ZooKeeper (Java), and members change their kind during the run.
   */
  readonly java?: boolean;
  /** The membership changes during the run. */
  readonly reconfig?: boolean;
  /** Unlisted observers come and go, as with `zkpeer observe`. */
  readonly guests?: boolean;
  /** Those that are not given are drawn. */
  readonly strains?: Partial<Strains>;
  /** Faults to omit, by number, to find a smaller run that fails. */
  readonly skip?: ReadonlySet<number>;
  readonly onTraceLine?: (line: string) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly profile: Profile;
  readonly members: string;
  readonly violations: readonly string[];
  readonly hash: string;
  /** Virtual milliseconds. */
  readonly virtualMs: number;
  readonly steps: number;
  /** The part of that time with faults. */
  readonly faultMs: number;
  readonly faults: number;
  /** Members that became another kind of server, numbered from {@link FIRST_SWAP} on. */
  readonly swaps: number;
  /** Changes of the membership, numbered from {@link FIRST_RECONFIG} on. */
  readonly reconfigs: number;
  /** Numbered from {@link FIRST_CHANGE} on. */
  readonly leaderChanges: number;
  /** Numbered from {@link FIRST_LOST_DISK} on. */
  readonly lostDisks: number;
  /** Numbered from {@link FIRST_CLIENT_FAULT} on. */
  readonly clientFaults: number;
  readonly ops: number;
  readonly acknowledged: number;
  readonly coverage: ReadonlyMap<string, number>;
  /** The newest lines of the trace. */
  readonly tail: readonly string[];
}

/** After the repairs, every member must serve and a write must succeed within this time. */
const PROGRESS_MS = 120_000;
/** A bad day lasts for a few of the longest session timeouts. */
const BAD_DAY_MS = 600_000;
/** A bare quorum has this many times initLimit, and the time for two copies of the tree. */
const BARE_QUORUM_LIMITS = 6;

export function runSeed(options: RunOptions): RunResult {
  const world = new World(options.seed);
  world.onTraceLine = options.onTraceLine ?? null;
  const strains = { ...drawStrains(world.random("strains")), ...options.strains };
  const { memory, allowances } = strains;
  const isPlain = options.java !== true && options.reconfig !== true && options.guests !== true;
  const shape = strained(drawShape(world.random("shape"), options), strains, isPlain);
  const { voters, observers, profile, hasGroups, settings, bytesPerMs, favourite } = shape;
  const checks = new Checks(world);
  const weather = weatherOf(profile);
  const changes = options.reconfig === true ? changeable(world, settings) : null;
  const servers = voters + observers + (changes?.spares ?? 0);
  const kinds = options.java === true ? drawKinds(world, servers, changes !== null) : [];
  const cluster = new Cluster(
    world,
    {
      voters,
      observers,
      weather,
      bytesPerMs,
      kinds,
      favourite,
      settings,
      memory,
      allowances,
      ...changes,
    },
    checks,
  );
  checks.watch(cluster);
  const violation = (what: string): void => checks.violation(what);
  checks.sessions = new SessionChecks(cluster, violation);
  checks.answers = new AnswerCheck(cluster, checks.sessions.judge, violation);
  const run = new Run(world, cluster, checks, options, shape, strains);
  run.all();
  const ops = run.clients.flatMap((client) => client.ops);
  return {
    seed: options.seed,
    profile,
    members: `${voters}${observers > 0 ? `+${observers}` : ""}${hasGroups ? " in groups" : ""}` +
      (favourite === null ? "" : " with an oracle") +
      (kinds.length > 0 ? ` (at first ${kinds.join(", ")})` : ""),
    violations: checks.violations,
    hash: world.hash(),
    virtualMs: world.now,
    steps: world.steps,
    faultMs: run.faultMs,
    faults: run.faults,
    swaps: run.swaps,
    reconfigs: run.reconfigs,
    leaderChanges: run.leaderChanges,
    lostDisks: run.lostDisks,
    clientFaults: run.clientFaults,
    ops: ops.length,
    acknowledged: ops.filter((op) => op.outcome === "ok").length,
    coverage: world.coverage,
    tail: world.tail(60),
  };
}

class Run {
  readonly clients: SimClient[] = [];
  faults = 0;
  swaps = 0;
  reconfigs = 0;
  leaderChanges = 0;
  lostDisks = 0;
  clientFaults = 0;
  faultMs = 0;
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #checks: Checks;
  readonly #options: RunOptions;
  readonly #shape: Shape;
  readonly #strains: Strains;
  #operator: Reconfigs | null = null;
  #silent: SilentLeader | null = null;

  constructor(
    world: World,
    cluster: Cluster,
    checks: Checks,
    options: RunOptions,
    shape: Shape,
    strains: Strains,
  ) {
    this.#world = world;
    this.#cluster = cluster;
    this.#checks = checks;
    this.#options = options;
    this.#shape = shape;
    this.#strains = strains;
  }

  all(): void {
    const unlistedObservers = this.#options.guests === true
      ? new UnlistedObservers(this.#cluster, this.#checks)
      : null;
    if (this.#checks.sessions !== null) {
      this.#checks.sessions.unlistedObservers = unlistedObservers?.machines ?? [];
    }
    unlistedObservers?.start();
    for (const node of this.#cluster.nodes) node.start();
    if (!this.#within(PROGRESS_MS, () => this.#isLevel(), "the first election")) return;
    if (!this.#makeNodes()) return;
    slowCopies(this.#cluster, this.#strains);
    this.#rage(unlistedObservers);
    if (this.#checks.violations.length > 0) return;
    this.#cluster.heal();
    unlistedObservers?.stop();
    if (!this.#bareQuorumCommits()) return;
    this.#quiet();
    if (this.#checks.violations.length === 0) {
      unlistedObservers?.finish((...wait) => this.#within(...wait));
    }
    if (this.#checks.violations.length === 0 && this.#strains.hasOutages) this.#bearOutages();
    if (this.#checks.violations.length === 0) this.#bearBadDays();
  }

  #bearBadDays(): void {
    // These days may silence a member. answer_check.ts knows when that is allowed.
    for (const client of this.clients) client.expectsAnswers = false;
    this.#cluster.internet.backsOff = this.#strains.isRough;
    const days = new BadDays(this.#cluster, {
      newClient: (timeoutMs, habit, home) => this.#idleClient(timeoutMs, habit, home),
      violation: (what) => this.#checks.violation(what),
    });
    for (const day of this.#strains.badDays) this.#tell(days.story(day), BAD_DAY_MS, day);
  }

  /** Runs until the story is over. */
  #tell(story: Story, withinMs: number, what: string): void {
    if (this.#checks.violations.length > 0) return;
    let isOver = false;
    const goOn = (): void => {
      const next = story.next();
      if (next.done === true) isOver = true;
      else this.#world.after(next.value, goOn);
    };
    goOn();
    this.#within(withinMs, () => isOver, what);
  }

  #bearOutages(): void {
    const { tickMs, settings } = this.#shape;
    if (this.#cluster.syncLimit * tickMs < OUTAGE_SYNC_MIN) return;
    const { usedUpEpochs } = this.#checks;
    // A client that reconnects takes a zxid, which may be the last one of the epoch.
    const violation = (what: string): void => {
      if (this.#checks.usedUpEpochs === usedUpEpochs) this.#checks.violation(what);
    };
    // A paused member answers nobody.
    for (const client of this.clients) client.expectsAnswers = false;
    // A write that uses up the epoch's zxids causes an election by itself, as in Java.
    const writer = "testingonly.zxidCounterMax" in settings ? null : this.clients[0];
    const story = shortOutages(this.#cluster, writer, tickMs, violation);
    this.#tell(story, PROGRESS_MS, "the short outages");
  }

  /** Runs with checks at each step until `claim` is true. A timeout is a violation. */
  #within(ms: number, claim: () => boolean, what: string): boolean {
    const end = this.#world.now + ms;
    while (!claim()) {
      if (this.#checks.violations.length > 0) return false;
      if (this.#world.now > end || !this.#step()) {
        this.#checks.violation(`${what}: not within ${ms} ms; ${this.#cluster.status()}`);
        return false;
      }
    }
    return true;
  }

  #step(): boolean {
    const more = this.#world.step();
    this.#checks.step();
    return more;
  }

  #isLevel(): boolean {
    return this.#cluster.nodes.every((node) => node.peer?.server !== null && node.isUp);
  }

  /** A flush may fail before the repairs and be reported afterwards, which ends its server. */
  #isRestored(): boolean {
    for (const node of this.#cluster.nodes) if (!node.isUp) node.start();
    return this.#isLevel();
  }

  #client(
    number: number,
    timeoutMs: number = this.#shape.workload.timeoutMs,
    habit: Habit = OUR_HABIT,
  ): SimClient {
    const workload = { ...this.#shape.workload, timeoutMs, habit };
    const client = new SimClient(number, this.#cluster, workload, this.#checks);
    this.clients.push(client);
    return client;
  }

  /** Creates the nodes that the workload writes to. */
  #makeNodes(): boolean {
    const first = this.#client(0);
    first.stop();
    first.start();
    // This is first, so that in a dump the other nodes come last, after they have changed.
    for (let i = 0; i < this.#shape.ballast; i++) {
      const data = new Uint8Array(BALLAST_BYTES).fill(i + 1);
      if (!this.#made([first], `/b${i}`, "making ballast", data)) return false;
    }
    const paths = [
      "/n",
      "/q",
      ...Array.from({ length: this.#shape.workload.registers }, (_, i) => `/r${i}`),
    ];
    return paths.every((path) => this.#made([first], path, `making ${path}`));
  }

  /** Each of these clients creates a node; `path` gets a number if there are several. */
  #made(
    clients: readonly SimClient[],
    path: string,
    what: string,
    data: Uint8Array | null = null,
  ): boolean {
    let left = clients.length;
    for (const client of clients) {
      const own = clients.length > 1 ? `${path}${client.number}` : path;
      client.make(own, data, () => void (left -= 1));
    }
    return this.#within(PROGRESS_MS, () => left === 0, what);
  }

  /** A client that only pings, unless it is told to do more. */
  #idleClient(timeoutMs?: number, habit?: Habit, home: Node | null = null): SimClient {
    const client = this.#client(this.clients.length, timeoutMs, habit);
    client.home = home;
    client.stop();
    client.start();
    return client;
  }

  #newOperator(): Reconfigs {
    const skip = this.#options.skip ?? new Set();
    return new Reconfigs(this.#cluster, this.#idleClient(), this.#shape.tickMs, skip);
  }

  /**
   * Whether each member notices at once that it has lost its leader. If it does not, it may serve a
   * client whose session has expired, as in Java.
   */
  get #isGentle(): boolean {
    return this.#shape.profile === "calm" && this.#strains.copyLimits === null;
  }

  /** No server can protect the lock of a library that does not notice silence. */
  #newRival(): SimClient {
    const { tickMs } = this.#shape;
    if (!this.#strains.hasHabits) return this.#idleClient(SHORT_SESSION_TICKS * tickMs);
    const dice = this.#world.random("habits");
    const timeoutMs = dice.pick([2, SHORT_SESSION_TICKS]) * tickMs;
    return this.#idleClient(timeoutMs, dice.pick(NOTICING_HABITS));
  }

  /** Returns the function that stops them. */
  #startLeaderChanges(): () => void {
    const { tickMs, workload: { timeoutMs } } = this.#shape;
    const violation = (what: string): void => this.#checks.violation(what);
    const [isGentle, skip] = [this.#isGentle, this.#options.skip ?? new Set<number>()];
    const busy = this.clients.filter(({ isStopped }) => !isStopped);
    const lock = new Lock(this.#world, "/lock", timeoutMs, violation);
    const silent = this.#silent = isGentle
      ? new SilentLeader(this.#cluster, this.clients, lock, { tickMs, violation })
      : null;
    const changes = new LeaderChanges(this.#cluster, busy, {
      tickMs,
      timeoutMs,
      isGentle,
      silent,
      skip,
      violation,
      hasLateWrites: this.#strains.troublesClients,
      ending: (session) => this.#checks.sessions?.judge.endsByForce(session),
    });
    changes.start();
    if (isGentle) {
      for (const client of busy) client.expectsAnswers = true;
      for (let i = 0; i < 2; i++) lock.compete(this.#newRival());
    }
    return () => {
      changes.isStopped = lock.isStopped = true;
      silent?.endFits();
      this.leaderChanges = changes.count;
    };
  }

  #rage(unlistedObservers: UnlistedObservers | null): void {
    for (let i = 1; i <= this.#shape.workload.clients; i++) {
      const timeoutMs = drawTimeout(this.#world.random("timeouts"), this.#shape, this.#strains);
      const habit = drawHabit(this.#world.random("habits"), timeoutMs / this.#shape.tickMs);
      this.#client(i, timeoutMs, this.#strains.hasHabits ? habit : OUR_HABIT).start();
    }
    const busy = this.clients.filter(({ isStopped }) => !isStopped);
    unlistedObservers?.admit(busy);
    if (this.#options.reconfig === true) this.#operator = this.#newOperator();
    const skip = {
      has: (fault: number): boolean =>
        this.#silent?.isUnderWay === true || this.#options.skip?.has(fault) === true,
    };
    const { profile, tickMs } = this.#shape;
    const { isRough } = this.#strains;
    // The gentle stories expect that a member is back as soon as its links are.
    this.#cluster.internet.backsOff = isRough && !this.#isGentle;
    const nemesis = new Nemesis(this.#cluster, { profile, tickMs, hasFits: isRough, skip });
    nemesis.start();
    const swaps = this.#options.java === true ? new Swaps(this.#cluster, tickMs, skip) : null;
    swaps?.start();
    const disks = new LostDisks(this.#cluster, tickMs, skip, this.#strains.isDataLate);
    if (this.#strains.losesDisks && !this.#isGentle) disks.start();
    const troubles = new ClientFaults(this.#cluster, busy, tickMs, skip);
    // The gentle changes of the leader expect that no link is cut but by themselves.
    const isTaken = this.#isGentle && this.#strains.keepsClients;
    if (this.#strains.troublesClients && !isTaken) troubles.start();
    this.#operator?.start();
    if (this.#strains.promotesLaggard) this.#operator?.promoteLaggard();
    const stopChanges = this.#strains.keepsClients ? this.#startLeaderChanges() : null;
    const began = this.#world.now;
    const end = began + this.#options.minutes * 60_000;
    while (this.#world.now < end && this.#checks.violations.length === 0) {
      if (!this.#step()) break;
    }
    nemesis.stop();
    stopChanges?.();
    disks.stop();
    this.lostDisks = disks.count;
    troubles.isStopped = true;
    this.clientFaults = troubles.count;
    if (swaps !== null) swaps.isStopped = true;
    this.swaps = swaps?.count ?? 0;
    if (this.#operator !== null) this.#operator.isStopped = true;
    this.reconfigs = this.#operator?.count ?? 0;
    this.faults = nemesis.count;
    this.faultMs = this.#world.now - began;
  }

  /** While a reconfig may be open, nobody knows which voters are a quorum. */
  #bareQuorumCommits(): boolean {
    const cluster = this.#cluster;
    if (!this.#strains.isQuorumBare || cluster.files !== null) return true;
    if (this.#shape.settings.standaloneEnabled === "true") return true;
    const voters = leaveBareQuorum(cluster, this.#world.random("bare quorum"));
    const asked = new Map<object, bigint>();
    const commits = (node: Node): boolean => {
      if (!node.isUp) node.start();
      const server = node.peer?.server;
      if (server?.role !== "leader") return false;
      const before = asked.get(server);
      if (before !== undefined) return server.tree.lastZxid > before;
      asked.set(server, server.tree.lastZxid);
      // No client may be on these members. The end of an unknown session changes nothing.
      node.proc?.run(() => server.backend.submit(expiryRequest(1n, { name: "probe" })));
      return false;
    };
    const ms = BARE_QUORUM_LIMITS * INIT_LIMIT * this.#shape.tickMs + 2 * copyMs(this.#strains);
    return this.#within(ms, () => voters.some(commits), "a commit of a bare quorum");
  }

  /**
   * Final checks after the repairs: progress, equal trees, no ephemerals of ended sessions,
   * histories.
   */
  #quiet(): void {
    for (const client of this.clients) client.stop();
    if (!this.#within(PROGRESS_MS, () => this.#isRestored(), "levelling after healing")) return;
    // Operations in progress would change what is read next.
    const isIdle = (): boolean => this.clients.every((client) => client.session.pending === 0);
    if (!this.#within(PROGRESS_MS, isIdle, "the last answers after healing")) return;
    // All clients, because they are connected to different members.
    if (!this.#made(this.clients, "/n/probe", "a write after healing")) return;
    const last = this.clients[0];
    const registers = new Map<string, FinalState>();
    for (let i = 0; i < this.#shape.workload.registers; i++) {
      const path = `/r${i}`;
      let asked = false;
      const ok = this.#within(PROGRESS_MS, () => {
        if (last.isConnected && !asked) {
          asked = true;
          last.syncAndRead(path, (found) => {
            if (found === null || found === "absent") asked = false;
            else registers.set(path, found);
          });
        }
        return registers.has(path);
      }, `reading ${path} after healing`);
      if (!ok) return;
    }
    if (!this.#within(PROGRESS_MS, () => this.#isEqual(), "equal zxids after healing")) return;
    const living = this.clients.filter((client) => client.isConnected)
      .map((client) => ({ client, session: client.session }));
    const isSame = (): boolean => this.#hasOneMembership();
    if (!this.#within(PROGRESS_MS, isSame, "one membership after healing")) return;
    const sessionsGone = this.#world.now + 3 * this.#shape.workload.timeoutMs + 20_000;
    while (this.#world.now < sessionsGone && this.#step());
    for (const { client, session } of living) {
      if (client.session === session) continue;
      this.#checks.violation(`client ${client.number} only pings, and its session has ended`);
    }
    const ops = this.clients.flatMap((client) => client.ops);
    for (const what of judge(ops, registers)) this.#checks.violation(what);
    this.#judgeEffects(ops);
    this.#judgeWatches();
    this.#judgeTrees();
    for (const { name, peer } of this.#cluster.nodes) {
      const count = peer?.server?.inspection.outstanding ?? 0;
      if (count !== 0) this.#checks.violation(`${name} counts ${count} requests, and has none`);
    }
  }

  /** Checks the result of each operation. All members must have the same tree. */
  #judgeEffects(ops: readonly Operation[]): void {
    const first = this.#cluster.nodes[0];
    const registers = endNodes(first, "/").filter(({ path }) => /^\/r\d/.test(path));
    const made = [...endNodes(first, "/n"), ...endNodes(first, "/q")]
      .filter(({ value }) => value !== ""); // the probes
    const living = new Set(
      this.clients.filter((client) => client.isConnected).map(({ session }) => session.id),
    );
    const wrong = judgeNodes(ops, made, living);
    wrong.push(...judgeLost(ops, [...made, ...registers]), ...judgeRefusals(ops, living));
    for (const what of wrong) this.#checks.violation(what);
  }

  #judgeWatches(): void {
    const first = this.#cluster.nodes[0];
    const nodes = [...endNodes(first, "/"), ...endNodes(first, "/n")];
    const stats = new Map(nodes.map(({ path, stat }) => [path, stat]));
    for (const client of this.clients) client.judgeWatches(stats);
  }

  #isEqual(): boolean {
    // A step-down may end after the last write. A Java leader then shows the start of its epoch.
    const isAtStart = ({ peer, currentEpoch, roleName, lastKind }: Node): boolean =>
      lastKind !== "zkpeer" && roleName === "leading" &&
      peer?.tree?.lastZxid === zxidOf(currentEpoch ?? 0n, 0n);
    const nodes = this.#cluster.nodes.filter((node) => !isAtStart(node));
    return new Set(nodes.map(({ peer }) => peer?.tree?.lastZxid)).size <= 1 && this.#isLevel();
  }

  /**
   * Whether memory, disk and tree have the same membership, and no acknowledged change was lost.
   */
  #hasOneMembership(): boolean {
    const { files, nodes } = this.#cluster;
    if (files === null) return true;
    const told = this.#operator?.acknowledged ?? [];
    const { version } = files.newest;
    return told.every((zxid) => zxid <= version) && nodes.every((node) => {
      const text = valueAt(node, "/zookeeper/config") ?? "";
      return node.membership?.version === version &&
        text.endsWith(`version=${version.toString(16)}`) &&
        (!files.newest.members.has(node.sid) || files.onDisk(node)?.version === version);
    });
  }

  #judgeTrees(): void {
    const digests = new Map<bigint, Node>();
    const living = new Set(this.clients.map(({ session }) => session.id));
    for (const node of this.#cluster.nodes) {
      const tree = node.peer?.tree;
      if (tree === null || tree === undefined) continue;
      digests.set(tree.digest(), node);
      for (const session of tree.sessionsWithEphemerals()) {
        if (tree.sessions.has(session)) continue;
        this.#checks.violation(
          `${node.name}: an ephemeral of session ${hex(session)}, which is gone`,
        );
      }
      for (const session of tree.sessions.keys()) {
        if (living.has(session) || this.#mayLackEnds(node)) continue;
        this.#checks.violation(`${node.name}: session ${hex(session)} outlives its client`);
      }
      this.#judgeCreates(node);
    }
    if (digests.size > 1) this.#checks.violation(`${digests.size} different trees after healing`);
  }

  /**
   * A Java server that got a SNAP has a hole in its log. As leader it sends the log with the hole,
   * which may have contained the end of a session. No digest shows that (quorum.md 6.11). The
   * session ends when a member that still has it leads.
   */
  #mayLackEnds({ roleName }: Node): boolean {
    return this.#options.java === true && roleName !== "leading";
  }

  /** Acknowledged creates exist unless their client deleted them. */
  #judgeCreates(node: Node): void {
    const tree = node.peer?.tree;
    if (tree === null || tree === undefined) return;
    const ops = this.clients.flatMap((client) => client.ops);
    const gone = new Set(
      ops.filter((op) => op.kind === "delete" && op.outcome !== "error").map((op) => op.path),
    );
    const kinds = new Set(["create", "sequence", "multi"]);
    for (const op of ops) {
      if (op.outcome !== "ok" || op.made === null || !kinds.has(op.kind)) continue;
      if (gone.has(op.made) || tree.get(op.made) !== undefined) continue;
      this.#checks.violation(`${node.name}: ${op.made} was acknowledged and is not there`);
    }
  }
}
