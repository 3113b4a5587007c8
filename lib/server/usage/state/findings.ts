// The rows that rule.ts names, in words. One trouble may show in several rows, and is named once.

import { countText, numberText, sizeText } from "../../../base/text/amounts.ts";
import { readable } from "../../../base/text/safe.ts";
import { CLIENT_LIMIT, leasesOf } from "./definitions.ts";
import type { Who } from "./look.ts";
import {
  isBelow,
  type QueueRow,
  type Rise,
  type StateReport,
  type StateRow,
  type StateTable,
} from "./report.ts";
import { nearsLimit } from "./rule.ts";

export interface StateFinding {
  readonly table: StateTable;
  readonly why: "grows" | "nears a limit";
  readonly row: StateRow;
  /** A line is `label: text`. Both are safe to print. */
  readonly label: string;
  readonly text: string;
}

type Rising<T> = T & { readonly rise: Rise };

/** A deeper subtree explains the growth of one above it from this share on. */
const EXPLAINS = 1 / 4;

const rising = <T extends StateRow>(rows: readonly T[]): Rising<T>[] =>
  rows.filter((row): row is Rising<T> => row.rise !== null)
    .sort((a, b) => b.rise.gain - a.rise.gain);

/** Empty if nobody is known. */
export const whoText = ({ client, session }: Who): string =>
  client ?? (session === null ? "" : `session ${session}`);

export const limitPercent = (bytes: number): number => 100 * bytes / CLIENT_LIMIT;

/** By table, and the largest case first. */
export function stateFindings(report: StateReport): StateFinding[] {
  const leaks = rising(report.owners);
  // A session that leaks sequential ephemerals only waits behind itself.
  const queues = rising(report.queues).filter(({ path, session, client }) =>
    !leaks.some((leak) => leak.path === path && leak.session === session && leak.client === client)
  );
  const owners = leaks.filter(({ path }) => !queues.some((queue) => queue.path === path));
  const data = report.data.filter(({ bytes, rise }) => nearsLimit(bytes) || rise !== null);
  return [
    ...queues.map((row) => {
      const text = `${numberText(row.waiting)} wait at ${row.path} ${riseText(row.rise)} ` +
        holderText(row, report);
      return finding("queues", "grows", row, "stuck queue", text);
    }),
    ...owners.map((row) => {
      const text = `${whoText(row)} has ${countText(row.ephemerals, "ephemeral")} ` +
        `${riseText(row.rise)}, the newest below ${row.path}`;
      return finding("owners", "grows", row, "growing", text);
    }),
    ...deepest(rising(report.subtrees)).map((row) => {
      const text = `${row.path} has ${countText(row.znodes, "znode")} ${riseText(row.rise)}` +
        by("created by", row);
      return finding("subtrees", "grows", row, "more znodes", text);
    }),
    ...data.map((row) => {
      const rise = row.rise === null ? "" : ` ${riseText(row.rise, sizeText)}`;
      const text = `${row.path} has ${sizeText(row.bytes)}${rise}, ${limitText(row.bytes)}` +
        by("written by", row);
      const why = nearsLimit(row.bytes) ? "nears a limit" : "grows";
      return finding("data", why, row, "large znode", text);
    }),
    ...report.lists.filter(({ bytes }) => nearsLimit(bytes)).map((row) => {
      const text = `${row.path} has ${numberText(row.children)} children, ` +
        limitText(row.bytes) + by("used by", row);
      return finding("lists", "nears a limit", row, "long list", text);
    }),
  ];
}

function holderText(row: QueueRow, { queues, owners, subtrees }: StateReport): string {
  const leases = leasesOf(row.path);
  const isLease = ({ path }: StateRow): boolean => path === leases;
  const queue = queues.find(isLease);
  const holder = queue?.most ?? queue ?? owners.find(isLease);
  if (holder !== undefined || subtrees.some(isLease)) {
    const count = queue?.most?.znodes ?? 1;
    const verb = `${count === 1 ? "one" : numberText(count)} of them held by`;
    const held = holder === undefined ? "" : by(verb, holder);
    return `for a semaphore whose leases are below ${leases}${held}`;
  }
  const age = row.ageSeconds === null ? "" : `, ${numberText(row.ageSeconds)} s old`;
  return `behind ${whoText(row) || "an unknown session"}, whose znode is ${row.first}${age}`;
}

/** Growth shows in every subtree above it. What is spread over many is named at their parent. */
function deepest<T extends Rising<StateRow>>(rows: readonly T[]): T[] {
  const pace = ({ rise }: T): number => rise.gain / Math.max(1, rise.seconds);
  const unexplained = rows.filter((top) =>
    !rows.some((row) =>
      isBelow(row.path, top.path) && (top.path === "/" || pace(row) >= EXPLAINS * pace(top))
    )
  );
  return unexplained.filter((row) => !unexplained.some((top) => isBelow(row.path, top.path)));
}

const finding = (
  table: StateTable,
  why: StateFinding["why"],
  row: StateRow,
  label: string,
  text: string,
): StateFinding => ({ table, why, row, label, text: readable(text) });

const riseText = ({ gain, seconds }: Rise, amount = numberText): string =>
  `(+${amount(gain)} in ${numberText(seconds)} s)`;

const limitText = (bytes: number): string =>
  `${Math.floor(limitPercent(bytes))} % of the clients' limit`;

const by = (verb: string, who: Who): string => whoText(who) && `, ${verb} ${whoText(who)}`;

/** What was looked at, for a line that says "no findings". */
export function lookedAtText({ counts, knowsRises, seconds }: StateReport): string {
  const growth = knowsRises ? `growth over ${numberText(seconds)} s` : "too early to judge growth";
  return `${countText(counts.queues, "queue")}, the ephemerals of ` +
    `${countText(counts.owners, "session")}, ${countText(counts.subtrees, "subtree")} ` +
    `and the sizes of znodes; ${growth}`;
}
