// The words for what was wrong in a case. Users' files of known failures hold these sentences, so
// they must not change. Nothing else depends on them.

import { Buffer } from "node:buffer";
import type { Millis } from "../../base/time.ts";
import type { Json } from "../../codec/bytes/json.ts";
import { errorName, packetName } from "../../codec/txn/opcodes.ts";
import { type Awaited, isErrorField, type Wrong } from "./wrong.ts";

/** The longest line of a client's program that a report shows. */
export const LINE_MAX = 200;
/** How many events a sentence lists. */
const EVENTS_SHOWN = 6;
const EVENT_NAMES = ["", "created", "deleted", "data changed", "children changed"];

export const sentencesOf = ({ wrong }: { readonly wrong: readonly Wrong[] }): string[] =>
  wrong.map((one) => sentenceOf(one));

/** `isShort`: without what Java does. */
export function sentenceOf(wrong: Wrong, isShort = false): string {
  const but = (seen: string, java?: string): string =>
    isShort || java === undefined ? seen : `${seen}; ${java}`;
  const inner = "inner" in wrong ? sentenceOf(wrong.inner, isShort) : "";
  const field = "field" in wrong ? wrong.field : "";
  switch (wrong.kind) {
    case "value":
      return but(`${field} is ${shown(field, wrong.got)}`, `Java sends ${wrong.wanted}`);
    case "length":
      return but(`${field} has ${wrong.count} entries`, `Java sends ${wrong.wanted}`);
    case "distinct":
      return but(`${field} has ${wrong.count} different entries`, `Java sends ${wrong.wanted}`);
    case "missing item":
      return but(`${field} lacks ${shown(field, wrong.item)}`, "Java sends it");
    case "extra item":
      return but(`${field} contains ${shown(field, wrong.item)}`, "Java does not send it");
    case "text":
      return but(`${field} is ${JSON.stringify(wrong.text)}`, `Java's matches ${wrong.pattern}`);
    case "extra field":
      return but(`${field} is there`, "Java does not send it");

    case "timeout": {
      const others = wrong.others === "" ? "" : ` but ${wrong.others}`;
      return but(`nothing${others} came ${within(wrong.ms)}`, javaDoes(wrong.awaited));
    }
    case "closed":
      return but("the server closed the connection", javaDoes(wrong.awaited));
    case "garbage":
      return but("bytes came that are not a frame", javaDoes(wrong.awaited));
    case "frame before close":
      return but("a frame came", "Java closes the connection without it");
    case "unasked reply":
      return but("a reply came without a request", "Java sends a watch event");
    case "closed within limit":
      return but("a connection within the limit was closed", "Java closes the others");
    case "extra bytes":
      return {
        "connect response": "there are bytes after the connect response",
        header: but("a body follows the header", "Java sends none"),
        body: but("there are bytes after the body", "Java sends none"),
      }[wrong.after];
    case "failed part":
      return but(
        `a part of the multi gets ${errorText(wrong.error)}`,
        "Java carries out all parts",
      );
    case "event count": {
      const { count, until, wanted } = wrong;
      const when = until === "end"
        ? ""
        : ` ${until === "reply" ? "before the reply" : within(until)}`;
      return but(`${count} watch events came${when}`, `Java sends ${eventsText(wanted)}`);
    }
    case "word unanswered":
      return but(`${wrong.word} is not answered`, "Java answers it");
    case "word differs":
      return but(`the answer to ${wrong.word} does not match ${wrong.pattern}`, "Java's does");

    case "program's answer": {
      const right = wrong.right.map(lineOf).join(" or ");
      return `the answer to "${wrong.command}" is ${lineOf(wrong.answer)}, not ${right}`;
    }
    case "program late":
      return `${wrong.missing} ${within(wrong.ms)}`;
    case "program ended": {
      const missing = wrong.missing === null ? "" : `${wrong.missing}: `;
      return `${missing}the program has ended, ${wrong.why}`;
    }

    case "difference":
      return `${wrong.place}: ${wrong.through} through the proxy, ${wrong.past} past it`;
    case "early reply":
      return `${wrong.place}: it comes before the reply to an earlier request through the proxy, ` +
        "not past it";
    case "late event":
      return `${wrong.place}: later through the proxy than past it`;
    case "added event":
      return `${wrong.place}: it comes through the proxy, not past it`;
    case "lost event":
      return `${wrong.place}: it comes past the proxy, not through it`;

    case "crash": {
      const doubt = wrong.isProven ? "" : " or became unreachable";
      const others = wrong.isAlone ? "" : ", or another one that ran at the same time";
      return `the server ended${doubt} during this case${others}`;
    }
    case "gone":
      return "the server is gone; with --restart COMMAND the test starts it and goes on";
    case "slow restart":
      return `the server gave no session ${within(wrong.ms)} of its restart`;
    case "unchanged":
      return `that did not change ${within(wrong.ms)}`;
    case "lacks":
      return `not judged, because the server lacks ${wrong.operation}`;
    case "needs":
      return `they need ${wrong.options.join(" and ")}`;
    case "harm":
    case "reason":
      return wrong.text;
    case "rule":
      return but(wrong.seen, wrong.java);

    case "no session":
      return `there is no session: ${inner}`;
    case "no node":
      return `there is no node for this case: ${inner}`;
    case "no client":
      return `a client gets no session: ${inner}`;
    case "first try":
      return `at the first try: ${inner}`;
    case "without proxy":
      return `without the proxy, ${inner}`;
    case "set-up":
      return `not judged, because its set-up fails at ${wrong.op}: ${inner}`;
    case "event":
      return `event ${wrong.number}.${inner}`;
    case "lasting":
      return isShort ? inner : `${inner} ${within(wrong.ms)}`;
    case "several":
      return isShort ? inner : [inner, ...sentencesOf({ wrong: wrong.more })].join("; ");
  }
}

export function javaDoes(awaited: Awaited): string {
  switch (awaited.what) {
    case "close":
      return "Java closes the connection";
    case "vote":
      return "Java answers";
    case "packet":
      return `Java sends ${awaited.types.map(packetName).join(" or ")}`;
    case "reply":
      return `Java answers with ${errorText(awaited.error)}`;
    case "connect response":
    case "watch event":
      return `Java answers with a ${awaited.what}`;
  }
}

function eventsText(events: readonly (readonly [type: number, path: string])[]): string {
  const list = events.slice(0, EVENTS_SHOWN)
    .map(([type, path]) => `${type} (${EVENT_NAMES[type]}) ${path}`);
  if (events.length > EVENTS_SHOWN) list.push("…");
  return list.length === 0 ? "none" : `${events.length}: ${list.join(", ")}`;
}

const within = (ms: Millis): string => `within ${ms / 1000} s`;
const errorText = (error: number): string => `error ${error} (${errorName(error)})`;
const lineOf = (json: Json): string => JSON.stringify(json).slice(0, LINE_MAX);

/** The value of a field as people read it: an error with its name. */
export function shown(field: string, json: Json | undefined): string {
  if (json === undefined) return "missing";
  if (typeof json === "number" && isErrorField(field)) return `${json} (${errorName(json)})`;
  if (typeof json === "string" && field.split(".").at(-1) === "passwd") {
    const secret = Buffer.from(json, "base64");
    return `${secret.toString("hex")} (${secret.length} bytes)`;
  }
  return typeof json === "string" && json.startsWith("0x") ? json : JSON.stringify(json);
}
