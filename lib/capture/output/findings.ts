// The words with which the summary and the report open.

import type { Palette } from "../../text/palette.ts";
import { readable } from "../../text/safe.ts";
import { wrapped } from "../../text/table.ts";
import { RISE_MIN_NS } from "../incidents/applications/growth.ts";
import { counted, grouped } from "../incidents/findings/finding.ts";
import type { CaptureFacts, Finding } from "../message.ts";
import { type Skipped, skippedText } from "../packets/link.ts";
import { clock, incidentWords } from "./text.ts";

const OF_A_KIND_MAX = 5;
/** Such packets may have been ZooKeeper's. */
const UNREAD: readonly Skipped[] = ["link type", "cut", "encrypted", "wireguard"];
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
  return [[], [verdictOf(facts), ...facts.messages === 0 ? [] : judgedOf(facts)].join("\n")];
}

function verdictOf(facts: CaptureFacts): string {
  const { messages, encrypted, lost, hasQuorum, isPartial, skipped } = facts;
  if (isPartial) return "no findings, but only a part of the capture could be read";
  if (messages === 0) return "no findings: the capture has no ZooKeeper messages";
  if (encrypted > 0) return "no findings, but connections with TLS could not be read";
  if (UNREAD.some((why) => skipped.has(why))) {
    return `no findings, but packets were passed over: ${skippedText(skipped)}`;
  }
  if (lost > 0) return `no findings, but the capture lacks ${lost} bytes`;
  if (!hasQuorum && facts.isStandalone) {
    return "no findings: the captured traffic looks healthy\nIts zxids are those of a standalone server.";
  }
  if (!hasQuorum) {
    return "no findings, but the capture has no quorum traffic, which shows expiries and slow members";
  }
  const links = `${counted(facts.quorumLinks, "connection")} between members`;
  return "no findings: the captured traffic looks healthy\n" +
    `It has ${links} on the quorum port. A member that is down sends nothing.`;
}

/** What the rules have looked at, so that nobody takes their silence for more. */
function judgedOf(facts: CaptureFacts): string[] {
  const { connections, clientConnections, end, hasQuorum, isStandalone } = facts;
  const all = `Judged: how ${counted(connections, "connection")} began, delivered and ended.`;
  if (clientConnections === 0) return [`${all} No requests of clients could be read.`];
  const leaks = end >= RISE_MIN_NS ? "growing sessions and watches, " : "";
  const growing = leaks !== "" && (hasQuorum || isStandalone) ? "growing znodes, " : "";
  return wrapped(
    `${all} On ${clientConnections} of clients: errors, slow replies, ${leaks}${growing}` +
      "polling loops, large listings, stuck locks, vanished and flapping registrations, and " +
      "deletes of znodes in use. Not judged: " +
      `${leaks === "" ? `leaks, which need ${RISE_MIN_NS / 1e9} s to show, ` : ""}the data of ` +
      "znodes, and the reads of clients at other servers.",
    WIDTH,
  );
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
  return `${palette.bold("findings, worst first")}\n${lines.join("")}${rest && `  ${rest}\n`}`;
}
