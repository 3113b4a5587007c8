// Reads a saved state for `restore` and `diff`, and puts states into words.

import { pointOf, type Range, type Target } from "../../tools/backup/contents.ts";
import type { Lookup, State } from "../../tools/backup/state.ts";
import { hex } from "../../base/ids.ts";
import { follows } from "../../server/store/log/history.ts";
import { readable } from "../../base/text/safe.ts";
import { validatePath } from "../../server/tree/paths.ts";
import { readState } from "../../host/wiring/saved_state.ts";
import type { CliIo } from "../frame/io.ts";
import { kind } from "../../base/text/kinds.ts";
import { pointText, timeText } from "../frame/moment.ts";
import { warningsTo } from "../frame/saved_state.ts";
import { txnSummary } from "../frame/show.ts";

export const ZNODE_PATH = kind(
  "PATH",
  "the path of a znode, such as /prod/billing",
  (text) => validatePath(text) === null ? text : null,
);

/** An exit code if the source lacks the state, or a signal came. Faults: those of `readState`. */
export async function stateOf(
  source: string,
  target: Target,
  dataLogDir: string | null,
  io: CliIo,
): Promise<(Lookup & State) | number> {
  const { cwd, signal, stderr } = io;
  const found = await readState(source, { cwd, signal, target, dataLogDir, note: warningsTo(io) });
  if (found === null) return 130;
  if ("tree" in found) return found;
  const has = found.ranges.length === 0
    ? ""
    : `. It has these ranges, which may have gaps:\n${rangesText(found.ranges)}`;
  stderr.write(`${readable(source)} does not have ${targetText(target)}${has}\n`);
  stderr.write(`nearest: ${found.nearest.map(pointText).join(" or ") || "unknown"}\n`);
  return 2;
}

/** Whether the states are those of several histories. */
export const hasHistories = (ranges: readonly Range[]): boolean =>
  ranges.some(({ history }) => history !== ranges[0].history);

export function rangesText(ranges: readonly Range[]): string {
  return ranges.map(({ history, first, last, until }) => {
    const rest = until !== null && until > (last.time ?? 0)
      ? `, and then no write until ${timeText(until)}`
      : "";
    const folder = hasHistories(ranges) ? `, in ${readable(history.path)}` : "";
    return `  ${pointText(first)} to ${pointText(last)}${rest}${folder}`;
  }).join("\n");
}

function targetText(target: Target): string {
  if (target.kind === "latest") return "a state";
  if (target.kind === "before") return `the state before ${hex(target.zxid)}`;
  return `the state at ${target.kind === "zxid" ? hex(target.zxid) : timeText(target.time)}`;
}

/** What a state lacks when no logged transaction follows it. */
function endText({ point, history, until, ranges }: Lookup & State): string {
  const newest = ranges.at(-1);
  const hasNewer = newest !== undefined &&
    (newest.history !== history || newest.last.zxid > point.zxid);
  return `any write after ${until === null ? "this state" : timeText(until)}; ` +
    (hasNewer ? "a gap follows, and then newer states" : "these files have no newer state");
}

export function stateText(state: Lookup & State): string {
  const { point, history, next, tree, ranges } = state;
  const after = next === null
    ? endText(state)
    : follows(point.zxid, next.header.zxid)
    ? readable(txnSummary(next, false, tree))
    // The tree does not tell which znodes were protected after the gap.
    : `a gap in the logs, and then ${pointText(pointOf(next))}`;
  const folder = history !== null && hasHistories(ranges)
    ? `history: ${readable(history.path)}\n`
    : "";
  return `${pointText(point)}, ${tree.nodeCount} znodes, digest ${hex(tree.digest())}\n` +
    `not in it: ${after}\n${folder}`;
}
