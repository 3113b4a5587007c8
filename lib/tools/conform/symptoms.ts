// Tells one failure of a case from another. A symptom is a sentence of a failure without what
// changes from run to run, such as ids, times and the names of the run's own nodes. `*` stands for
// any text. Only this file matches sentences, and only for the file of known failures.

import { readable } from "../../base/text/safe.ts";
import { opName } from "../../codec/txn/opcodes.ts";
import { opOf } from "./message.ts";
import { isUnrun, type Outcome } from "./outcome.ts";
import { sentenceOf } from "./sentences.ts";
import { isAside } from "./wrong.ts";

/** The one symptom of a crash. What the kit sees of a dying program depends on the moment. */
export const CRASH = "the tested program crashes";

const [SYMPTOM_MAX, VALUE_MAX] = [300, 60];
/** A text in quotes, a number or a `*`. The `#2` of a request is none, nor the name of an error. */
const VALUE = /"(?:[^"\\]|\\.)*"|(?<![\w#])-?\d+\b|\*/g;

const MASKS: readonly (readonly [varying: RegExp, lasting: string])[] = [
  [/\/zkpeer-conform(-\w+)?(\/[a-z]+-\d+(-again|-alone)?)?/g, "…"],
  [/zkpeer-conform[-:][\w+/=]+/g, "*"],
  [/0x(?!0\b|f{16})[0-9a-f]+/g, "0x*"],
  [/\b[0-9a-f]{12,}\b/g, "*"], // times and passwords
  // Addresses. To look for a host inside a word would take minutes in a megabyte of data.
  [/(\[[\da-f:]+\]|(?<=^|[^\w.-]|:\d{2,5})[\w.-]+):\d{2,5}\b|\b\d+(\.\d+){3}\b/g, "*"],
  [/ within [\d.]+ m?s\b/g, " within * s"],
  [/\d+ came in /g, "* came in "],
  [/`/g, "'"],
];

/** A sentence without what is known to change from run to run. */
export function masked(sentence: string): string {
  let text = readable(sentence.replace(/\s+/g, " "));
  for (const [varying, lasting] of MASKS) text = text.replace(varying, lasting);
  text = text.replace(VALUE, (value) => value.length > VALUE_MAX ? "*" : value);
  return text.length > SYMPTOM_MAX ? `${text.slice(0, SYMPTOM_MAX)}*` : text;
}

/** The symptoms of a case that failed or did not run. */
export function symptomsOf(outcome: Outcome): string[] {
  if (outcome.hasCrashed === true) return [CRASH];
  const place = placeOf(outcome);
  return outcome.wrong.filter((one) => !isAside(one)).map((one) => place + masked(sentenceOf(one)));
}

/** `create #2: ` for a case that failed at its second create: the first may fail in the same words. */
function placeOf(outcome: Outcome): string {
  const { lastAsked, said, differences } = outcome;
  if (isUnrun(outcome)) return "not run: ";
  if (lastAsked === undefined || differences !== undefined) return "";
  const asked = said.filter(({ message }) =>
    message?.layout.of === "request" && opName(opOf(message)) === lastAsked
  );
  return asked.length === 0 ? "" : `${lastAsked} #${asked.length}: `;
}

/** Whether `symptom` is `pattern` with some text in place of each `*`. */
export function fits(pattern: string, symptom: string): boolean {
  const [head, ...parts] = pattern.split("*");
  const tail = parts.pop();
  if (tail === undefined) return pattern === symptom;
  if (!symptom.startsWith(head)) return false;
  let at = head.length;
  for (const part of parts) {
    const found = symptom.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return symptom.slice(at).endsWith(tail);
}

/** A symptom without its values. Two symptoms of one shape are the same failure. */
export const shapeOf = (symptom: string): string => symptom.replace(VALUE, "*");

/** A pattern for each shape, with `*` for the values that differ, such as a counter of the server. */
export function patternsOf(symptoms: readonly string[]): string[] {
  const patterns = new Map<string, string>();
  for (const symptom of symptoms) {
    const shape = shapeOf(symptom);
    const earlier = (patterns.get(shape) ?? symptom).match(VALUE) ?? [];
    let at = 0;
    patterns.set(shape, symptom.replace(VALUE, (one) => one === earlier[at++] ? one : "*"));
  }
  return [...patterns.values()];
}
