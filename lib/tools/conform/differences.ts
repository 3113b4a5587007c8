// Finds the differences between what came through a proxy and what came past it. A reply is compared
// with the reply to the same request, and an event with the same event. So a message that is lost,
// added or moved is one difference, and those behind it are still compared with their own kind.

import { isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { errorName } from "../../codec/txn/opcodes.ts";
import { type Answers, answersIn, type Exchange, type Heard } from "./answers.ts";
import type { Difference, Outcome } from "./outcome.ts";
import { shown } from "./sentences.ts";
import { coreOf, isAside, isErrorField, withInner, type Wrong } from "./wrong.ts";

/** How much harm a kind of difference does to clients, worst first. */
const RANKS = ["connection", "replies", "error", "events", "field", "word", "flag"] as const;
type Rank = typeof RANKS[number];

interface Found extends Difference {
  /** Whether the case has found the same by its own rule. */
  readonly explains: (wrong: Wrong) => boolean;
}

const VALUE_MAX = 200;
const EVERYTHING = (): boolean => true;
const isAboutEvents = (wrong: Wrong): boolean =>
  withInner([wrong]).some(({ kind }) => kind === "event" || kind === "event count");

const differs = (place: string, through: string, past: string): Wrong => ({
  kind: "difference",
  place,
  through,
  past,
});

const found = (
  rank: Rank,
  kind: string,
  wrong: Wrong,
  at: number,
  explains: Found["explains"] = EVERYTHING,
): Found => ({ rank: RANKS.indexOf(rank), kind, wrong, at, explains });

/**
 * Each kind of difference once, worst first. `past` and `again` are two runs without the proxy:
 * what differs between them is no difference.
 */
export function differencesOf(through: Outcome, past: Outcome, again: Outcome): Difference[] {
  const all = through.case.varies === true ? [] : compared(through, past, again);
  // Ids and times are not compared, nor whether an event comes before a reply. The case checks those.
  const isRight = past.end === "passed" && again.end === "passed";
  const broken = (isRight ? through.wrong : [])
    .filter((wrong) => !isAside(wrong) && !all.some(({ explains }) => explains(wrong)))
    .map((wrong) => ({
      rank: RANKS.indexOf("field"),
      kind: null,
      wrong,
      at: through.said.length - 1,
    }));
  const kinds = new Map<string, Difference>();
  for (const one of [...all, ...broken].sort((a, b) => a.rank - b.rank || a.at - b.at)) {
    const key = one.kind ?? JSON.stringify(one.wrong);
    if (!kinds.has(key)) kinds.set(key, one);
  }
  return [...kinds.values()];
}

function compared(through: Outcome, past: Outcome, again: Outcome): Found[] {
  const [here, there, thereAgain] = [through, past, again].map(({ said }) => answersIn(said));
  const replies = [...here.exchanges].flatMap(([key, exchange]) =>
    ofExchange(exchange, there.exchanges.get(key), thereAgain.exchanges.get(key))
  );
  const unasked = (other: Answers): Found[] => ofUnasked(through, here, other);
  const lasting = new Set(unasked(thereAgain).map(({ kind }) => kind));
  return [...replies, ...unasked(there).filter(({ kind }) => lasting.has(kind))];
}

// ---- answers to requests ------------------------------------------------------------------------

/** A case ends at its first wrong answer, so a request or an answer on one side only is normal. */
function ofExchange(through: Exchange, past?: Exchange, again?: Exchange): Found[] {
  const { answer, name, place } = through;
  if (answer === null || past === undefined || past.answer === null) return [];
  const { at, json } = answer;
  const order = through.isEarly && !past.isEarly && again?.isEarly !== true
    ? [found(
      "replies",
      "drops or reorders replies",
      { kind: "early reply", place },
      at,
    )]
    : [];
  const [right, rightAgain] = [past.answer.json, (again?.answer ?? past.answer).json];
  if (isJsonObject(json) && isJsonObject(right)) {
    return [...order, ...ofFields(place, answer, right, rightAgain)];
  }
  if (json === right || json === rightAgain) return order;
  const wrong = differs(place, summary(json), summary(right));
  if (answer.on === "word") {
    if (right !== rightAgain && json !== "silent") return [];
    const kind = json === "silent" ? "does not answer" : "changes the answers to";
    return [found("word", `${kind} four-letter words`, wrong, at)];
  }
  const kind = json === "closed"
    ? `closes the connection at ${name}`
    : right === "closed"
    ? KEEPS_OPEN
    : `does not answer ${name} as the server does`;
  return [...order, found("connection", kind, wrong, at)];
}

const KEEPS_OPEN = "does not close a connection that the server closes";
const NO_FRAME: Readonly<Record<string, string>> = {
  closed: "a closed connection",
  silent: "nothing",
  garbage: "bytes that are not a frame",
};

function summary(json: Json): string {
  if (!isJsonObject(json)) return NO_FRAME[String(json)] ?? brief(json, "");
  return isJsonObject(json.header) ? `a reply with error ${brief(json.header.err, "err")}` : "one";
}

type Change = readonly [field: string, through: Json | undefined, past: Json | undefined];

function ofFields(
  place: string,
  { at, json }: Heard,
  past: Json,
  again: Json,
  isEvent = false,
): Found[] {
  const changes = changesOf(json, past, again, "");
  // With another xid or error it is another reply, whose body cannot be compared.
  const header = changes.find(([field]) => field === "header.xid" || field === "header.err");
  return (header === undefined ? changes : [header]).map(([field, here, there]) => {
    const [left, right] = [brief(here, field, there), brief(there, field, here)];
    const wrong = differs(place, `${field} is ${left}`, right);
    if (field === "header.xid") return found("replies", "changes header.xid", wrong, at);
    if (isErrorField(field) && typeof here === "number" && typeof there === "number") {
      const kind = `changes the error ${errorName(there)} to ${errorName(here)}`;
      return found("error", kind, wrong, at);
    }
    const verb = here === undefined ? "leaves out" : there === undefined ? "adds" : "changes";
    const name = field.replace(/^parts\[\d+\]\.|\[\d+\]/g, "");
    if (isEvent) {
      return found("events", `${verb} ${name} of watch events`, wrong, at, isAboutEvents);
    }
    const explains = (other: Wrong): boolean => {
      if (field === "rest") return withInner([other]).some(({ kind }) => kind === "extra bytes");
      const core = coreOf(other);
      return "field" in core && (isPartOf(core.field, field) || isPartOf(field, core.field));
    };
    // Clients accept a connect response without the flag, since servers before 3.4 send none.
    const rank = field === "readOnly" && here === undefined ? "flag" : "field";
    return found(rank, `${verb} ${name}`, wrong, at, explains);
  });
}

function changesOf(
  through: Json | undefined,
  past: Json | undefined,
  again: Json | undefined,
  name: string,
): Change[] {
  if (isJsonObject(through) && isJsonObject(past)) {
    return [...new Set([...Object.keys(through), ...Object.keys(past)])].flatMap((field) => {
      const other = isJsonObject(again) ? again[field] : past[field];
      return changesOf(
        through[field],
        past[field],
        other,
        name === "" ? field : `${name}.${field}`,
      );
    });
  }
  if (areRecords(through) && areRecords(past) && through.length === past.length) {
    const other = areRecords(again) ? again : past;
    return through.flatMap((one, i) => changesOf(one, past[i], other[i], `${name}[${i}]`));
  }
  const [left, right, rightAgain] = [through, past, again].map((json) => JSON.stringify(json));
  // A value that the server changes by itself cannot be compared, but it must be there.
  const varies = right !== rightAgain && typeof through === typeof past;
  return left === right || left === rightAgain || varies ? [] : [[name, through, past]];
}

const areRecords = (json: Json | undefined): json is Json[] =>
  Array.isArray(json) && json.every((item) => isJsonObject(item));

const isPartOf = (field: string, whole: string): boolean =>
  field === whole || field.startsWith(`${whole}.`) || field.startsWith(`${whole}[`);

/** Of a long list, only the items that `other` lacks. */
function brief(json: Json | undefined, field: string, other?: Json): string {
  if (json === undefined || typeof json === "number") return shown(field, json);
  const text = JSON.stringify(json);
  if (text.length <= VALUE_MAX) return text;
  if (!Array.isArray(json) || !Array.isArray(other)) return `${text.slice(0, VALUE_MAX)}…`;
  const common = new Set(other.map((item) => JSON.stringify(item)));
  const own = json.filter((item) => !common.has(JSON.stringify(item)));
  return `a list of ${json.length}${own.length === 0 ? "" : ` with ${brief(own, field)}`}`;
}

// ---- what comes without a request ---------------------------------------------------------------

function ofUnasked(through: Outcome, here: Answers, there: Answers): Found[] {
  // Only one side has gone on from the first request that the other has not sent.
  const [hereEnd, thereEnd] = [[here, there], [there, here]].map(([one, other]) =>
    [...one.exchanges].find(([key]) => !other.exchanges.has(key))?.[1].at ?? Infinity
  );
  const last = through.said.length - 1;
  const isWhole = through.end === "passed";
  const differences: Found[] = [];
  for (const [key, { on, at, json }] of here.extras) {
    const right = there.extras.get(key)?.json;
    if (at > hereEnd || JSON.stringify(json) === JSON.stringify(right)) continue;
    const wrong = differs(`${on}, without a request`, summary(json), summary(right ?? "silent"));
    const kind = json === "closed" ? "closes a connection without a request" : KEEPS_OPEN;
    if (isJsonObject(json)) differences.push(found("replies", "adds replies", wrong, at));
    else if (json !== "silent" || right !== undefined) {
      differences.push(found("connection", kind, wrong, at));
    }
  }
  for (const [key, { on, at, json }] of there.extras) {
    if (!isWhole || at > thereEnd || here.extras.has(key) || json === "silent") continue;
    const wrong = differs(`${on}, without a request`, "nothing", summary(json));
    differences.push(found("replies", "drops what comes without a request", wrong, last));
  }
  const { pairs, added, dropped } = paired(here.events, there.events);
  const ofEvents = (
    kind: string,
    { on, json }: Heard,
    how: "late event" | "added event" | "lost event",
    at: number,
  ): number =>
    differences.push(
      found(
        "events",
        kind,
        { kind: how, place: `${on}, watch event ${nameOf(json)}` },
        at,
        isAboutEvents,
      ),
    );
  const latest = new Map<string, number>();
  for (const [one, other] of pairs) {
    differences.push(...ofFields(`${one.on}, watch event`, one, other.json, other.json, true));
    if (other.at < (latest.get(one.on) ?? 0)) {
      ofEvents("reorders watch events", one, "late event", one.at);
    }
    latest.set(one.on, other.at);
  }
  for (const one of added.filter(({ at }) => at < hereEnd)) {
    ofEvents("adds watch events", one, "added event", one.at);
  }
  // A case that ended for another reason has not waited for its events.
  const hasWaited = isWhole || through.wrong.some(isAboutEvents);
  for (const one of dropped.filter(({ at }) => hasWaited && at < thereEnd)) {
    ofEvents("drops or delays watch events", one, "lost event", last);
  }
  return differences;
}

const fieldOf = (json: Json, name: string): Json => isJsonObject(json) ? json[name] ?? null : null;

const nameOf = (event: Json): string =>
  `of type ${fieldOf(event, "type")} for ${brief(fieldOf(event, "path"), "path")}`;

/** Pairs equal events, then those with the same path, then those with the same type. */
function paired(
  through: readonly Heard[],
  past: readonly Heard[],
): { pairs: [Heard, Heard][]; added: Heard[]; dropped: Heard[] } {
  const partners = new Map<Heard, Heard>();
  const dropped = new Set(past);
  for (const names of [["type", "path"], ["path"], ["type"]]) {
    const keyOf = ({ on, json }: Heard): string =>
      JSON.stringify([on, ...names.map((name) => fieldOf(json, name))]);
    const waiting = new Map<string, Heard[]>();
    for (const one of dropped) waiting.set(keyOf(one), [...waiting.get(keyOf(one)) ?? [], one]);
    for (const one of through) {
      const other = partners.has(one) ? undefined : waiting.get(keyOf(one))?.shift();
      if (other === undefined) continue;
      partners.set(one, other);
      dropped.delete(other);
    }
  }
  return {
    pairs: [...partners].sort(([a], [b]) => a.at - b.at),
    added: through.filter((one) => !partners.has(one)),
    dropped: [...dropped],
  };
}
