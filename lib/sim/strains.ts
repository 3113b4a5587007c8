// Conditions that test progress: a tree whose copy outlasts initLimit, little memory, links that
// break in their handshake, a bare quorum, a reconfig that stays open, clients that wait for a new
// leader, stalls in fits, short outages, short turns, lost disks, faults of clients,
// other timeouts, a standalone server, the habits of other libraries, and bad days. They have their
// own stream of random numbers, so a run without them does not change.

import { MIB } from "../base/memory.ts";
import type { Millis } from "../base/time.ts";
import { BAD_DAYS, type BadDay } from "./bad_days.ts";
import {
  type Cluster,
  type ClusterOptions,
  INIT_LIMIT,
  isLearnerPort,
  type Node,
} from "./cluster.ts";
import type { SimLink } from "./network.ts";
import { BALLAST_BYTES, type Shape } from "./shape.ts";
import type { SimRandom } from "./world.ts";

export interface Strains {
  /** How many times initLimit a copy of the tree takes; null: links have no limit. */
  readonly copyLimits: number | null;
  /** So little that bursts must wait. The data fits, so no request may be refused. */
  readonly memory: ClusterOptions["memory"];
  /** After the faults, only a quorum stays up. */
  readonly isQuorumBare: boolean;
  /** With reconfigs: the first one promotes an observer that is behind, and stays open. */
  readonly promotesLaggard: boolean;
  /** Zkpeers keep their clients through elections, and the leader changes often. */
  readonly keepsClients: boolean;
  /** Unseen resets, late writes and cuts between clients and servers (client_faults.ts). */
  readonly troublesClients: boolean;
  /** Half of the pauses are stalls in fits, and links recover from a cut as TCP does. */
  readonly isRough: boolean;
  /** The run ends with short outages. */
  readonly hasOutages: boolean;
  /** So short that most requests must wait for a later turn; undefined: the usual ones. */
  readonly allowances: ClusterOptions["allowances"];
  /** Zkpeers get empty disks (lost_disks.ts). Otherwise they run with `db.autocreate=true`. */
  readonly losesDisks: boolean;
  /** Where disks are lost, volumes are also late, and directories restored (late_data.ts). */
  readonly isDataLate: boolean;
  /** The longest session timeout. Clients take any from two ticks on. Null: all take the shape's. */
  readonly timeoutTicks: number | null;
  /** Null: the cluster's usual one. */
  readonly syncLimit: number | null;
  /** A server without other members or unlisted observers is a standalone one. */
  readonly mayStandAlone: boolean;
  /** Clients ping and give up as other libraries do (habits.ts). */
  readonly hasHabits: boolean;
  /** The run ends with these (bad_days.ts). */
  readonly badDays: readonly BadDay[];
}

export const NO_STRAINS: Strains = {
  copyLimits: null,
  memory: undefined,
  isQuorumBare: false,
  promotesLaggard: false,
  keepsClients: false,
  troublesClients: false,
  isRough: false,
  hasOutages: false,
  allowances: undefined,
  losesDisks: false,
  timeoutTicks: null,
  syncLimit: null,
  mayStandAlone: false,
  isDataLate: false,
  hasHabits: false,
  badDays: [],
};

/** With these, a link that is slow for the tree is still faster than the clients' writes. */
const SLOW_COPY = { ballast: 12, tickMs: 500 } as const;

const SHORT_TURNS = [{ turn: 10, step: 4, little: 1 }, { turn: 40, step: 16, little: 12 }] as const;

/** What a server grants by default. */
const TIMEOUT_TICKS = { least: 2, most: 20 } as const;

export function drawStrains(dice: SimRandom): Strains {
  const copyLimits = dice.oneIn(6) ? dice.pick([1.3, 2, 3]) : null;
  const memory = dice.oneIn(4)
    ? { memoryLimit: 16 * MIB, heapLimit: dice.pick([1 / 4, 1]) * MIB }
    : undefined;
  const isQuorumBare = copyLimits !== null || dice.oneIn(2);
  const promotesLaggard = dice.oneIn(2);
  const [keepsClients, troublesClients] = [!dice.oneIn(4), !dice.oneIn(3)];
  const [isRough, hasOutages] = [dice.oneIn(2), dice.oneIn(2)];
  const allowances = dice.oneIn(3) ? dice.pick(SHORT_TURNS) : undefined;
  return {
    copyLimits,
    memory,
    isQuorumBare,
    promotesLaggard,
    keepsClients,
    troublesClients,
    isRough,
    hasOutages,
    allowances,
    losesDisks: dice.oneIn(2),
    timeoutTicks: dice.oneIn(3) ? null : dice.between(TIMEOUT_TICKS.least, TIMEOUT_TICKS.most),
    syncLimit: dice.pick([null, null, 2, 3, 10]),
    mayStandAlone: !dice.oneIn(3),
    isDataLate: dice.oneIn(2),
    hasHabits: !dice.oneIn(4),
    badDays: [dice.pick(BAD_DAYS)],
  };
}

/** `isPlain`: the run has no Java members, reconfigs or unlisted observers. */
export function strained(shape: Shape, strains: Strains, isPlain: boolean): Shape {
  const { copyLimits, keepsClients, losesDisks, syncLimit, timeoutTicks } = strains;
  const { tickMs, ballast } = copyLimits === null ? shape : SLOW_COPY;
  const standsAlone = strains.mayStandAlone && isPlain && shape.voters + shape.observers === 1;
  const settings = {
    ...shape.settings,
    tickTime: String(tickMs),
    maxClientHoldTime: keepsClients ? "5000" : "0",
    ...losesDisks ? {} : { "db.autocreate": "true" },
    ...syncLimit === null ? {} : { syncLimit: String(syncLimit) },
    ...standsAlone ? { standaloneEnabled: "true" } : {},
  };
  const timeoutMs = timeoutTicks === null ? shape.workload.timeoutMs : timeoutTicks * tickMs;
  return { ...shape, tickMs, ballast, settings, workload: { ...shape.workload, timeoutMs } };
}

/** The session timeout of one client. */
export function drawTimeout(dice: SimRandom, shape: Shape, { timeoutTicks }: Strains): Millis {
  const [least, most] = [TIMEOUT_TICKS.least * shape.tickMs, shape.workload.timeoutMs];
  return timeoutTicks === null ? most : dice.pick([least, dice.between(least, most), most]);
}

export const copyMs = ({ copyLimits }: Strains): Millis =>
  (copyLimits ?? 0) * INIT_LIMIT * SLOW_COPY.tickMs;

/**
 * Slows down what zkpeers send to their learners. A Java leader gives up after initLimit whatever
 * its learners do, so its links stay fast.
 */
export function slowCopies({ internet, nodes, world }: Cluster, strains: Strains): void {
  if (strains.copyLimits === null) return;
  world.count("a copy outlasts initLimit");
  const bytesPerMs = SLOW_COPY.ballast * BALLAST_BYTES / copyMs(strains);
  internet.bytesPerMs = ({ local, remote, proc }) => {
    const isOurs = nodes.some((node) => node.proc === proc && node.lastKind === "zkpeer");
    const isMember = nodes.some(({ host }) => host === remote.host);
    return isOurs && isMember && isLearnerPort(local.port) ? bytesPerMs : Infinity;
  };
}

/**
 * Kills as many voters as a quorum can spare, the leader first, and breaks one link of the next
 * handshake. Returns the voters that stay up.
 */
export function leaveBareQuorum(cluster: Cluster, dice: SimRandom): Node[] {
  const leader = cluster.leader();
  let kept = cluster.voters;
  const first = leader === null ? dice.below(kept.length) : kept.indexOf(leader);
  for (const node of [...kept.slice(first), ...kept.slice(0, first)]) {
    const others = kept.filter((other) => other !== node);
    // A voter that has lost its disk may have no vote yet.
    const able = others.filter(({ isEmpty }) => !isEmpty);
    if (!cluster.isQuorum(able.map(({ sid }) => sid))) continue;
    node.crash();
    kept = others;
  }
  cluster.world.count("a bare quorum");
  breakHandshake(cluster, dice.between(1, 6));
  return kept;
}

/** Breaks the first new learner link on which both ends together have written `writes` times. */
function breakHandshake({ internet }: Cluster, writes: number): void {
  const { tap } = internet;
  internet.tap = (link: SimLink, bytes) => {
    tap?.(link, bytes);
    const isLearnerLink = isLearnerPort(link.local.port) || isLearnerPort(link.remote.port);
    if (!isLearnerLink || link.writes + link.other.writes !== writes) return;
    internet.tap = tap;
    link.break();
  };
}
