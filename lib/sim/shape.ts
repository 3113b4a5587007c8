// The properties of a seed's ensemble, clients and faults. All of them are drawn from the seed
// before the run, so that the seed alone defines it. Each can be overridden, to make a failing run
// smaller.

import type { Sid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { OBSERVER_PORT } from "./cluster.ts";
import type { Profile } from "./nemesis.ts";
import type { SimRandom } from "./world.ts";
import type { WorkloadOptions } from "./workload.ts";

/** The properties that a caller sets; the rest is drawn. */
export interface ShapeWishes {
  /** Voters. */
  readonly members?: number | null;
  readonly observers?: number | null;
  readonly profile?: Profile | null;
  readonly clients?: number | null;
  /** Ensembles with Java members or a changing membership have no oracle. */
  readonly java?: boolean;
  readonly reconfig?: boolean;
}

export interface Shape {
  readonly profile: Profile;
  readonly voters: number;
  readonly observers: number;
  /** Whether votes are weighted in groups instead of counted. */
  readonly hasGroups: boolean;
  /** The one of two voters that its oracle lets lead alone; null without an oracle. */
  readonly favourite: Sid | null;
  readonly tickMs: Millis;
  readonly workload: WorkloadOptions;
  /** Number of nodes with {@link BALLAST_BYTES} that make a snapshot longer than one slice. */
  readonly ballast: number;
  readonly bytesPerMs: number;
  /** Lines of zoo.cfg. */
  readonly settings: Readonly<Record<string, string>>;
}

const DRAWN: readonly Profile[] = ["chaos", "chaos", "chaos", "disk", "disk", "partition", "calm"];
const VOTERS: readonly number[] = [1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 6, 7];
const TICKS: readonly Millis[] = [500, 1000, 2000, 2000];
interface Pace {
  /** Mean time before a client sends requests. */
  readonly thinkMs: Millis;
  /** It then sends 1 to this many requests at once. */
  readonly burst: number;
}

const steady = (thinkMs: Millis): Pace => ({ thinkMs, burst: 1 });
const bursts = (thinkMs: Millis): Pace => ({ thinkMs, burst: 6 });
/**
 * A few seeds are busy all the time. Most have quiet periods in which faults happen without load.
 */
const PACES: readonly Pace[] = [
  ...[steady(40), bursts(1000), steady(150), bursts(2000)],
  ...[bursts(1500), bursts(2500), bursts(2000), bursts(4000)],
  ...[steady(400), bursts(1500), bursts(2500), bursts(3000)],
  ...[steady(800), bursts(2000), steady(800), bursts(4000)],
];
/** Almost a whole slice of a snapshot file, and a quarter of a slice of a SNAP. */
export const BALLAST_BYTES = 60_000;
/** Long runs are long because of faults and quiet periods, not because of more requests. */
const LONGHAUL_PACE = 8;
/** Groups by number of voters. Only numbers with complete groups have an entry. */
const GROUPS: ReadonlyMap<number, readonly string[]> = new Map([
  [3, ["1", "2", "3"]],
  [5, ["1:2:3", "4", "5"]],
  [6, ["1:2", "3:4", "5:6"]],
  [7, ["1:2:3", "4:5", "6:7"]],
]);

/** Draws the properties of a seed. The number of draws does not depend on the wishes. */
export function drawShape(dice: SimRandom, wishes: ShapeWishes): Shape {
  const drawn = {
    profile: dice.pick(DRAWN),
    voters: dice.pick(VOTERS),
    observers: dice.oneIn(3) ? dice.between(1, 2) : 0,
    tickMs: dice.pick(TICKS),
    pace: dice.pick(PACES),
    clients: dice.between(2, 5),
    hasGroups: dice.oneIn(6),
    snapCount: dice.pick([20, 60, 300]),
    sizeFactor: dice.pick(["0.33", "0.33", "2", "0"]),
    timeoutTicks: dice.between(4, 14),
    purge: dice.oneIn(2),
    rollsOverAt: dice.oneIn(8) ? dice.between(20, 150) : null,
    memory: dice.pick(["500", "500", "40", "8"]),
    ballast: dice.pick([0, 0, 1, 2, 6, 6]),
    // From unlimited to a slow disk that writes two megabytes per second.
    bytesPerMs: dice.pick([Infinity, Infinity, 64 << 10, 8 << 10, 2 << 10]),
    hasObserverMasters: dice.oneIn(2),
    favourite: dice.pick([null, 1n, 2n]),
    // With little memory, learners get what they miss during a sync from the log on disk.
    backlogBytes: dice.pick([null, "1", "1", "1000"]),
  };
  const profile = wishes.profile ?? drawn.profile;
  const voters = wishes.members ?? drawn.voters;
  const groups = drawn.hasGroups ? GROUPS.get(voters) ?? null : null;
  const settings: Record<string, string> = {
    tickTime: String(drawn.tickMs),
    snapCount: String(drawn.snapCount),
    snapshotSizeFactor: drawn.sizeFactor,
    commitLogCount: drawn.memory,
  };
  if (drawn.purge) settings["autopurge.purgeInterval"] = "2s";
  if (drawn.backlogBytes !== null) settings["testingonly.backlogBytes"] = drawn.backlogBytes;
  if (drawn.rollsOverAt !== null) {
    settings["testingonly.zxidCounterMax"] = String(drawn.rollsOverAt);
  }
  if (drawn.hasObserverMasters) settings.observerMasterPort = String(OBSERVER_PORT);
  const mayHaveOracle = voters === 2 && wishes.java !== true && wishes.reconfig !== true;
  // A single voter is a quorum only if the configuration says so.
  if (voters === 1) settings.standaloneEnabled = "false";
  groups?.forEach((members, i) => (settings[`group.${i + 1}`] = members));
  if (groups !== null) settings["weight.1"] = voters === 3 ? "1" : "2";
  return {
    profile,
    voters,
    observers: wishes.observers ?? drawn.observers,
    hasGroups: groups !== null,
    favourite: mayHaveOracle ? drawn.favourite : null,
    tickMs: drawn.tickMs,
    workload: {
      clients: wishes.clients ?? drawn.clients,
      registers: 3,
      timeoutMs: drawn.timeoutTicks * drawn.tickMs,
      burst: drawn.pace.burst,
      thinkMs: drawn.pace.thinkMs * (profile === "longhaul" ? LONGHAUL_PACE : 1),
    },
    ballast: drawn.ballast,
    bytesPerMs: drawn.bytesPerMs,
    settings,
  };
}
