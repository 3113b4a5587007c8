// The troubles of the bad day, one row each, and which of them may run side by side. A row says what
// happens and when. trial.ts knows how to make it happen.

import type { LoadName } from "../herds/loads.ts";

export type Sid = 1 | 2 | 3;
export const SIDS: readonly Sid[] = [1, 2, 3];
export type Folder = "dataDir" | "dataLogDir" | "logs";

/** What a trouble can do to a running ensemble. A call with `ms` returns when that time is over. */
export interface Stage {
  /** As last seen. The lock's clients begin at the third member. */
  readonly leader: Sid;
  readonly follower: Sid;
  /** Updates those two, unless nobody leads at the moment. */
  findLeader(): Promise<void>;
  /** Drops all packets between these members and any other member. */
  cut(sids: readonly Sid[], ms: number): Promise<void>;
  pause(sid: Sid, ms: number): Promise<void>;
  kill(sid: Sid): void;
  /** From now on no packet of this member arrives anywhere. */
  unplug(sid: Sid): Promise<void>;
  /** The file system of the row's `folder` does not answer. */
  hang(sids: readonly Sid[], ms: number): Promise<void>;
  /** The row's herd comes to the leader. Returns when each client has its answer or is lost. */
  stampede(): Promise<void>;
  /** Waits until so long after the trouble has begun. */
  until(ms: number): Promise<void>;
}

export interface Trouble {
  readonly name: string;
  /** The clients are watched for at least so long. */
  readonly forMs: number;
  /** This folder of each member is a file system of its own. */
  readonly folder?: Folder;
  /** Each member may use so much, from its start on. The writers then do not rest. */
  readonly cores?: number;
  /** Each member has so much memory, in a real control group. */
  readonly mib?: number;
  /** Further clients, which ask once. Those of the wave also connect then, with TLS. */
  readonly herd?: LoadName;
  strike(stage: Stage): Promise<void> | void;
}

/** Longer than a session's timeout, so that late effects show. */
const ONCE_MS = 30_000;
const [PERIOD_MS, PERIODS] = [20_000, 5];
const HANG_MS = 15_000;
const FIT = { stoppedMs: 4500, runningMs: 500, count: 5 };

type Victims = (stage: Stage) => readonly Sid[];

const LINKS: Readonly<Record<string, Victims>> = {
  "all links": () => SIDS,
  "the leader's links": ({ leader }) => [leader],
  "a follower's links": ({ follower }) => [follower],
};

const once = (name: string, strike: Trouble["strike"]): Trouble => ({
  name,
  forMs: ONCE_MS,
  strike,
});

function outages(seconds: number, links: string, victims: Victims): Trouble[] {
  const name = `${seconds} s outage of ${links}`;
  const cut = (stage: Stage): Promise<void> => stage.cut(victims(stage), 1000 * seconds);
  return [once(`${name}, once`, cut), {
    name: `${name}, every ${PERIOD_MS / 1000} s`,
    forMs: PERIODS * PERIOD_MS,
    async strike(stage) {
      await cut(stage);
      for (let period = 1; period < PERIODS; period++) {
        await stage.until(period * PERIOD_MS - 2000);
        await stage.findLeader();
        await stage.until(period * PERIOD_MS);
        await cut(stage);
      }
    },
  }];
}

/** The second outage may lose the packet with which TCP would have recovered from the first. */
const pairs = (links: string): Trouble[] =>
  [0.5, 1, 2].map((gapSeconds) =>
    once(`two 2 s outages of ${links}, ${gapSeconds} s apart`, async (stage) => {
      await stage.cut(LINKS[links](stage), 2000);
      await stage.until(2000 + 1000 * gapSeconds);
      await stage.cut(LINKS[links](stage), 2000);
    })
  );

const ofMember = (role: "leader" | "follower"): Trouble[] => [
  once(`${role} paused for 2 s`, (stage) => stage.pause(stage[role], 2000)),
  once(`${role} paused for 4 s`, (stage) => stage.pause(stage[role], 4000)),
  once(`${role} runs in fits`, async (stage) => {
    for (let fit = 0; fit < FIT.count; fit++) {
      await stage.until(fit * (FIT.stoppedMs + FIT.runningMs));
      await stage.pause(stage[role], FIT.stoppedMs);
    }
  }),
  once(`${role} killed`, (stage) => stage.kill(stage[role])),
  once(`${role}'s machine dead`, async (stage) => {
    await stage.unplug(stage[role]);
    stage.kill(stage[role]);
  }),
];

const hanging = (name: string, folder: Folder, victims: Victims): Trouble => ({
  ...once(name, (stage) => stage.hang(victims(stage), HANG_MS)),
  folder,
});

const herd = (name: string, herd: LoadName): Trouble => ({
  ...once(name, (stage) => stage.stampede()),
  herd,
});

export const TROUBLES: readonly Trouble[] = [
  once("no trouble", () => {}),
  ...[1, 2, 4].flatMap((seconds) =>
    Object.entries(LINKS).flatMap(([links, victims]) => outages(seconds, links, victims))
  ),
  ...pairs("all links"),
  ...pairs("the leader's links"),
  ...ofMember("leader"),
  ...ofMember("follower"),
  hanging("every dataDir hangs", "dataDir", () => SIDS),
  // If all logs hang, no server can write.
  hanging("leader's dataLogDir hangs", "dataLogDir", ({ leader }) => [leader]),
  hanging("follower's dataLogDir hangs", "dataLogDir", ({ follower }) => [follower]),
  hanging("every log file and audit log hangs", "logs", () => SIDS),
  { ...once("half a core for each member", () => {}), cores: 0.5 },
  { ...herd("herd: 1,000 read 900 kB, in 512 MiB", "herd of readers"), mib: 512 },
  herd("herd: 1,000 list 40,000 children", "herd of listers"),
  { ...herd("herd: 2,000 connect with TLS, half a core", "wave"), cores: 0.5 },
];

export const needsTheCores = ({ cores, herd }: Trouble): boolean =>
  cores !== undefined || herd !== undefined;

/**
 * The trials in groups that run together. Both kinds of a row are in one group, so they meet the
 * same machine, and rows of one length share a group. A trial that keeps the cores busy runs alone.
 */
export function wavesOf<Kind>(
  troubles: readonly Trouble[],
  kinds: readonly Kind[],
  rowsAtOnce: number,
): { trouble: Trouble; kind: Kind }[][] {
  const trialsOf = (trouble: Trouble) => kinds.map((kind) => ({ trouble, kind }));
  const waiting = troubles.filter((trouble) => !needsTheCores(trouble))
    .sort((a, b) => b.forMs - a.forMs);
  const waves = [];
  while (waiting.length > 0) waves.push(waiting.splice(0, rowsAtOnce).flatMap(trialsOf));
  const busy = troubles.filter(needsTheCores);
  return [...waves, ...busy.flatMap(trialsOf).map((trial) => [trial])];
}
