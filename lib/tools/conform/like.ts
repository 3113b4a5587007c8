// Compares what two servers answered in the same case. Zxids, times, session ids and the names of a
// run's own nodes always differ and are left out.

import type { Palette } from "../../base/text/palette.ts";
import { read, type Shown, xidOf } from "./message.ts";
import { messageText } from "./report.ts";
import type { Outcome } from "./run.ts";

/** Fields whose values belong to one server or one run. */
const OWN = /([.\w\[\]]*(?:zxid|time|sessionId|passwd|timeOut|stamp))=\S+/gi;

const asksForRoot = (sent: Shown): boolean => ["", "/"].includes(String(read(sent).fields.path));

/**
 * What came, a line for each message. The root belongs to all users of a server, so of its Stat
 * only the error counts.
 */
function answersOf({ said }: Outcome): string[] {
  const ofRoot = new Set<string>();
  const lines: string[] = [];
  // The connections of a case have no common order.
  const sorted = said.toSorted((left, right) => left.on.localeCompare(right.on));
  for (const { on, what, message } of sorted) {
    const text = message === null ? "" : messageText(message);
    const request = `${on} ${message && xidOf(message)}`;
    if (message?.layout.of === "request" && asksForRoot(message)) ofRoot.add(request);
    if (what === "sent" || on === "word") continue;
    const shown = ofRoot.has(request) ? text.replace(/ stat\..*/, "") : text;
    lines.push(`${on} ${what} ${withoutOwn(shown)}`.trimEnd());
  }
  return lines;
}

const withoutOwn = (text: string): string =>
  text.replace(OWN, "$1").replace(/\/zkpeer-conform-\w+/g, "").replace(
    /0x[1-9a-f][0-9a-f]*/g,
    "0x…",
  );

/**
 * The first message of a case that both servers pass and answer differently, as a sentence. Null:
 * there is none. Texts of four-letter words are not compared.
 */
export function differenceOf(outcome: Outcome, reference: Outcome | undefined): string | null {
  if (outcome.end !== "passed" || reference?.end !== "passed") return null;
  if (outcome.case.varies === true) return null;
  const [here, there] = [answersOf(outcome), answersOf(reference)];
  const at = here.findIndex((line, i) => line !== there[i]);
  if (at < 0) return null;
  return `here ${here[at]}\n  there ${there[at] ?? "nothing"}`;
}

/** What else differs; empty when nothing does. */
export function likeText(
  outcomes: readonly Outcome[],
  reference: ReadonlyMap<string, Outcome>,
  palette: Palette,
): string {
  const different = outcomes.flatMap((outcome) => {
    const text = differenceOf(outcome, reference.get(outcome.case.id));
    return text === null ? [] : [`\n${palette.yellow(outcome.case.id)}\n  ${text}\n`];
  });
  const better = outcomes.filter(({ end, case: { id } }) =>
    end === "passed" && reference.get(id)?.end === "failed"
  );
  const names = better.map((outcome) => outcome.case.id).join(" ");
  return (different.length === 0 ? "" : "\nanswers that differ in cases that both pass:\n") +
    different.join("") +
    (names === "" ? "" : `\nonly the reference server fails: ${names}\n`);
}
