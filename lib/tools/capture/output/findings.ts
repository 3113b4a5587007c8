// The words with which the summary and the report open and end.

import { grouped } from "../../../base/grouped.ts";
import type { Palette } from "../../../base/text/palette.ts";
import { readable } from "../../../base/text/safe.ts";
import { wrapped } from "../../../base/text/table.ts";
import { RISE_MIN_NS } from "../incidents/applications/growth.ts";
import { counted, span } from "../incidents/findings/finding.ts";
import type { CaptureFacts, Finding } from "../message.ts";
import { type Skipped, skippedText } from "../packets/link.ts";
import { clock, incidentWords } from "./text.ts";

const OF_A_KIND_MAX = 5;
/** Such packets may have been ZooKeeper's. */
const UNREAD: readonly Skipped[] = ["link type", "cut", "encrypted", "wireguard"];
/** Packets of several interfaces or processors can be out of order by less than this. */
const DISORDER_NS = 1e9;
const INDENT = " ".repeat(16);
const WIDTH = 100;

/** The findings to show, and last sentences; those are empty if the findings say all. */
export function headlines(facts: CaptureFacts): [shown: Finding[], rest: string] {
  const { findings } = facts;
  const shown = [...grouped(findings, ({ what }) => what).values()].flatMap((same) =>
    same.slice(0, OF_A_KIND_MAX)
  );
  const more = findings.length - shown.length;
  if (more > 0) return [shown, `${more} more of these kinds are in --format jsonl`];
  if (shown.length > 0) return [shown, ""];
  return [[], verdictOf(facts)];
}

/** Why the file as a whole cannot be decoded, and what to do; empty if it can. */
export function problemOf({ packets, skipped, lost, backwards = 0 }: CaptureFacts): string {
  if (packets > 0 && [...skipped.values()].reduce((sum, count) => sum + count, 0) >= packets) {
    const advice = skipped.has("not ip")
      ? "; capture where no ERSPAN, MPLS or the like wraps them"
      : "";
    return `all packets were passed over: ${skippedText(skipped)}${advice}`;
  }
  // Files of a busy server may be shorter than that, but in the wrong order they leave a gap.
  if (backwards < (lost > 0 ? DISORDER_NS / 10 : DISORDER_NS)) return "";
  return `time runs backwards by ${
    span(backwards)
  } in this capture, so the results may be wrong; ` +
    "name the files without joining them, or sort the capture with reordercap";
}

/** All that could not be read, as one clause; empty if nothing was lost. */
export function lossOf(facts: CaptureFacts): string {
  const problem = problemOf(facts);
  const { encrypted, lost, isPartial, skipped, messages } = facts;
  const unreadable = facts.unreadable + (facts.unrecognised ?? 0);
  const isUnread = messages === 0
    ? problem === "" && skipped.size > 0
    : UNREAD.some((why) => skipped.has(why));
  return [
    problem,
    isPartial && "only a part of the capture could be read",
    encrypted > 0 && "connections with TLS could not be read",
    isUnread && `packets were passed over: ${skippedText(skipped)}`,
    lost > 0 && problem === "" && `the capture lacks ${counted(lost, "byte")}`,
    unreadable > 0 && `${counted(unreadable, "byte")} could not be read as messages`,
    facts.isStatePartial &&
    "the capture names more znodes or longer paths than the tables of state can follow",
  ].filter(Boolean).join("; ");
}

/** Stands above the findings. Without findings, the verdict says this. */
export function lossLine(facts: CaptureFacts): string {
  const loss = lossOf(facts);
  return loss === "" || facts.findings.length === 0 ? "" : `Some findings may be missing: ${loss}.`;
}

function verdictOf(facts: CaptureFacts): string {
  const { messages, hasQuorum, isPartial } = facts;
  const loss = lossOf(facts);
  if (problemOf(facts) !== "") return loss;
  if (messages === 0 && !isPartial) {
    return `no findings: the capture has no ZooKeeper messages${loss && `; ${loss}`}`;
  }
  if (loss !== "") return `no findings, but ${loss}`;
  if (!hasQuorum && facts.isStandalone) {
    return "no findings\nThe capture has the zxids of a standalone server.";
  }
  if (!hasQuorum) {
    return "no findings, but the capture has no quorum traffic, which shows expiries and slow members";
  }
  const links = `${counted(facts.quorumLinks, "connection")} between members`;
  return "no findings\n" +
    `The capture has ${links} on the quorum port. A member that is down sends nothing.`;
}

/** The last line, so that nobody takes the silence of the rules for more. Empty without messages. */
export function judgedLine({ messages, clientConnections, end }: CaptureFacts): string {
  if (messages === 0) return "";
  return clientConnections > 0 && end < RISE_MIN_NS
    ? `Judged: only known kinds of trouble, and no leaks, which need ${RISE_MIN_NS / 1e9} s. ` +
      "Read the tables too."
    : "Judged: only known kinds of trouble. Others make no finding, so read the tables too.";
}

/** The filter as it is typed into a shell. */
export const filterText = ({ filter }: Finding): string =>
  readable(
    filter.map((word) => /^[\w+./:-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)
      .join(" "),
  );

/** A number stays in one line with its unit. */
const paragraph = (text: string): string =>
  wrapped(text.replace(/(\d) (m?s\b)/g, "$1\0$2"), WIDTH - INDENT.length).join(`\n${INDENT}`)
    .replaceAll("\0", " ");

export function findingsText(facts: CaptureFacts, palette: Palette): string {
  const [shown, rest] = headlines(facts);
  if (shown.length === 0) return `${palette.bold(rest)}\n`;
  const paints = { critical: palette.red, warning: palette.yellow, notice: palette.cyan };
  const lines = shown.map((finding) =>
    `  ${paints[finding.severity](clock(facts.origin, finding.from).slice(0, 12))}  ` +
    `${paragraph(incidentWords(finding))}\n` +
    `${INDENT}${palette.dim(`see ${filterText(finding)}`)}\n`
  );
  const loss = lossLine(facts);
  if (loss !== "") lines.unshift(`  ${wrapped(loss, WIDTH - 2).join("\n  ")}\n`);
  return `${palette.bold("findings, worst first")}\n${lines.join("")}${rest && `  ${rest}\n`}`;
}
