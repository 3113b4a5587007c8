// The bad days: what goes wrong, and which sessions each library has meanwhile. A library gives up
// after 2/5 or 2/3 of its timeout, so no trouble lasts about that long: the result would be chance.

import { setTimeout as wait } from "node:timers/promises";
import type { Place } from "./figures.ts";
import {
  bothWays,
  BUSY_HOLDER,
  HOLDER,
  listener,
  NEW_HOLDER,
  READER,
  type Role,
  TAKER,
  WATCHER,
  WRITER,
} from "./roles.ts";
import { type Stage, TICK_MS } from "./stage.ts";

export interface Day {
  readonly name: string;
  /** Each library has one session for each role, place and timeout. */
  readonly roles: readonly Role[];
  readonly places: readonly Place[];
  readonly timeoutsMs: readonly number[];
  readonly lastsMs: number;
  /** By default so long that no member loses its role, even on a busy machine. */
  readonly syncLimit?: number;
  /** In place of the judge's margin, on a day that costs the machine little. */
  readonly marginShare?: number;
  trouble(stage: Stage): Promise<void> | void;

  // What judge.ts must know to allow an exception:

  /** For so long, the clients' member cannot know whether the others have gone on without it. */
  readonly doubtMs?: number;
  /** Clients reconnect, and nothing can be committed for so long. */
  readonly moveWaitsMs?: number;
  /** The time of a round trip between a learner and its leader. */
  readonly roundTripMs?: number;
  /** Nothing that clients send arrives. With `both ways`, no close reaches them either. */
  readonly cutsClients?: "one way" | "both ways";
}

export const SYNC_LIMIT = 10;
const USUAL_SYNC_LIMIT = 5;

const READING = [HOLDER, ...bothWays(READER, WATCHER)];
const WORKING = [...READING, ...bothWays(WRITER)];
const CUT_OFF = [HOLDER, NEW_HOLDER, BUSY_HOLDER, READER];
const VOTERS: Place[] = ["leader", "follower"];
/** The shortest that a server allows, and two on either side of the usual syncLimit. */
const CUT_TIMEOUTS_MS = [2 * TICK_MS, 3 * TICK_MS, 12 * TICK_MS];
const LAG_MS = 13_000;

export const SLOW_FLUSH: Day = {
  name: "a flush takes half the timeout",
  roles: WORKING,
  places: VOTERS,
  timeoutsMs: [18_000],
  lastsMs: 24_000,
  trouble: (stage) => stage.stallDisks(9000),
};

const RECONNECT_IN_STALL: Day = {
  name: "clients reconnect while all disks stall",
  roles: READING,
  places: ["follower"],
  timeoutsMs: [12_000],
  lastsMs: 22_000,
  moveWaitsMs: 13_000,
  trouble(stage) {
    const stall = stage.stallDisks(13_000);
    stage.breakClients();
    return stall;
  },
};

/** The member gets the leader's packets at half their speed, so it hears its leader all the time. */
const lagging = (place: Place): Day => ({
  name: `the ${place} lags by ${LAG_MS / 1000} s`,
  roles: READING,
  places: [place],
  timeoutsMs: [12_000],
  lastsMs: 2 * LAG_MS + 8000,
  doubtMs: LAG_MS,
  async trouble(stage) {
    const start = performance.now();
    for (let inMs = 0; inMs < LAG_MS; inMs = (performance.now() - start) / 2) {
      stage.delayMember(place, { inMs });
      await wait(100);
    }
    await wait(3000);
    stage.delayMember(place, { inMs: 0 });
  },
});

const paused = (words: string, pauseMs: number): Day => ({
  name: `the leader pauses for ${words} the timeout`,
  roles: WORKING,
  places: VOTERS,
  timeoutsMs: [18_000],
  lastsMs: 24_000,
  doubtMs: pauseMs,
  trouble: (stage) => stage.pauseLeader(pauseMs),
});

const SLOW_LINKS: Day = {
  name: "each round trip takes a second",
  roles: WORKING,
  places: VOTERS,
  timeoutsMs: [12_000],
  lastsMs: 24_000,
  roundTripMs: 1000,
  trouble(stage) {
    stage.delayMember("leader", { inMs: 500, outMs: 500 });
    stage.delayClients({ inMs: 500, outMs: 500 });
  },
};

const IDLENESS: Day = {
  name: "clients are idle between events",
  roles: [
    HOLDER,
    ...bothWays(...[[0.25], [0.5], [0.6], [0.25, 0.5], [0.5, 0.55], [1.2, 1.25]]
      .map((changes) => listener(...changes))),
  ],
  places: VOTERS,
  timeoutsMs: [30_000],
  lastsMs: 70_000,
  marginShare: 1 / 24,
  trouble() {},
};

const memberCut = (place: Place): Day => ({
  name: `the ${place} is cut off`,
  roles: [...CUT_OFF, TAKER, ...bothWays(WATCHER)],
  places: [place],
  timeoutsMs: CUT_TIMEOUTS_MS,
  lastsMs: 34_000,
  syncLimit: USUAL_SYNC_LIMIT,
  doubtMs: Infinity,
  // A taker's create still gets out, and its commit arrives when nothing gets out any more.
  async trouble(stage) {
    stage.delayMember(place, { inMs: 600 });
    await wait(500);
    stage.delayMember(place, { inMs: 600, outMs: Infinity });
    await wait(1000);
    stage.delayMember(place, { inMs: Infinity, outMs: Infinity });
  },
});

const CLIENT_CUT: Day = {
  name: "clients are cut off",
  roles: CUT_OFF,
  places: VOTERS,
  timeoutsMs: [2 * TICK_MS, 6 * TICK_MS],
  lastsMs: 20_000,
  cutsClients: "both ways",
  trouble: (stage) => stage.delayClients({ inMs: Infinity, outMs: Infinity }),
};

const LOST_REQUESTS: Day = {
  name: "what clients send is lost",
  roles: [...CUT_OFF, ...bothWays(listener(0.25, 0.55, 0.8))],
  places: VOTERS,
  timeoutsMs: [2 * TICK_MS, 10 * TICK_MS],
  lastsMs: 34_000,
  cutsClients: "one way",
  trouble: (stage) => stage.delayClients({ inMs: Infinity }),
};

/** The last event makes a holder believe for longer than its last request keeps its session. */
const cutAfterEvent = (timeoutMs: number): Day => ({
  name: `clients of ${timeoutMs / 1000} s are cut off, but get a last event`,
  roles: bothWays(listener(0.25), listener(0.55)),
  places: VOTERS,
  timeoutsMs: [timeoutMs],
  lastsMs: 1.4 * timeoutMs + 3 * TICK_MS,
  cutsClients: "both ways",
  async trouble(stage) {
    stage.delayClients({ inMs: Infinity });
    await wait(0.75 * timeoutMs);
    stage.delayClients({ outMs: Infinity });
  },
});

export const DAYS: readonly Day[] = [
  SLOW_FLUSH,
  RECONNECT_IN_STALL,
  lagging("follower"),
  lagging("observer"),
  paused("a quarter of", 4500),
  paused("half", 9000),
  SLOW_LINKS,
  IDLENESS,
  memberCut("follower"),
  memberCut("leader"),
  CLIENT_CUT,
  LOST_REQUESTS,
  cutAfterEvent(2 * TICK_MS),
  cutAfterEvent(15 * TICK_MS),
];
