// Compares a proxy with the server behind it: the same cases run through the proxy and past it, and
// what came back must be the same. Whether it is right does not matter here. Where the answers
// differ, the case runs past the proxy again: what the server itself changes is no difference.

import { jsonOf } from "../capture/output/fields.ts";
import { isJsonObject, type Json } from "../codec/json.ts";
import type { Address } from "../ports.ts";
import { asFailure } from "./blame.ts";
import type { Case } from "./case.ts";
import type { Said } from "./conversation.ts";
import { isEvent, type Shown } from "./message.ts";
import { type Outcome, runCases, type RunOptions } from "./run.ts";

export interface ProxyResult {
  /** `passed`: the same answers. `said` is what was said through the proxy. */
  readonly outcomes: readonly Outcome[];
  /** Nodes that could not be removed. */
  readonly left: readonly string[];
}

/**
 * `options.restart` starts the proxy again. `options.ended` is called twice for a case, once for
 * each way. Faults: as {@link runCases}, for either address.
 */
export async function compareProxy(
  cases: readonly Case[],
  options: RunOptions,
  behind: Address,
): Promise<ProxyResult> {
  const left: string[] = [];
  const run = async (some: readonly Case[], more: Partial<RunOptions>) => {
    const result = await runCases(some, { ...options, ...more });
    if (result.left !== null) left.push(result.left);
    return new Map(result.outcomes.map((outcome) => [outcome.case.id, asFailure(outcome)]));
  };
  const direct = { address: behind, restart: undefined };
  const past = await run(cases, direct);
  const through = await run(cases, {});
  const outcomes = new Map<string, Outcome>();
  for (const [id, outcome] of through) {
    const other = past.get(id);
    if (other !== undefined) outcomes.set(id, compared(outcome, other, other));
  }
  const doubtful = cases.filter(({ id }) =>
    outcomes.get(id)?.result === "failed" && through.get(id)?.hasCrashed !== true
  );
  if (doubtful.length > 0) {
    for (const [id, again] of await run(doubtful, { ...direct, ended: undefined })) {
      const [outcome, other] = [through.get(id), past.get(id)];
      if (outcome === undefined || other === undefined || again.result === "skipped") continue;
      outcomes.set(id, compared(outcome, other, again));
    }
  }
  return { outcomes: Array.from(outcomes.values()), left };
}

/** `past` and `again` are two runs without the proxy. */
function compared(through: Outcome, past: Outcome, again: Outcome): Outcome {
  if (through.hasCrashed === true || through.isUnrun === true) return through;
  if (past.isUnrun === true) {
    return { ...past, wrong: past.wrong.map((sentence) => `without the proxy, ${sentence}`) };
  }
  // A case that restarts the proxy cannot run without it, so its own rule decides.
  if (past.result === "skipped" && (through.result === "skipped" || past.said.length === 0)) {
    return through;
  }
  const found = through.case.varies === true
    ? []
    : differencesOf(answersIn(through.said), answersIn(past.said), answersIn(again.said));
  const isRight = past.result === "passed" && again.result === "passed";
  const wrong = found.length === 0 && isRight ? through.wrong : found;
  return { ...through, wrong, result: wrong.length === 0 ? "passed" : "failed" };
}

/**
 * What came on each connection, in order. Events have a list of their own, because their place
 * among the replies depends on the moment. The cases check the order that is promised.
 */
function answersIn(said: readonly Said[]): Map<string, Json[]> {
  const answers = new Map<string, Json[]>();
  for (const { on, what, message } of said) {
    if (what === "sent" || what === "cut") continue;
    const isWatch = message?.layout.of === "reply" && isEvent(message.bytes);
    const name = `${on}, ${isWatch ? "event" : "answer"}`;
    const list = answers.get(name) ?? [];
    answers.set(name, list);
    if (message === null) list.push(what);
    else list.push(message.layout.of === "raw" ? wordsOf(message) : plain(jsonOf(message)));
  }
  return answers;
}

/**
 * The answer to a four-letter word without its numbers, most of which count something, and without
 * the role, since a balancer may choose any member.
 */
const wordsOf = ({ bytes }: Shown): string =>
  new TextDecoder().decode(bytes).replace(/0x[0-9a-f]+|-?\d+(\.\d+)*/g, "N")
    .replace(/^Mode: (leader|follower|observer)$/m, "Mode:").replace(/^Proposal sizes.*\n/m, "");

/** The first difference on each connection. */
function differencesOf(
  through: ReadonlyMap<string, readonly Json[]>,
  past: ReadonlyMap<string, readonly Json[]>,
  again: ReadonlyMap<string, readonly Json[]>,
): string[] {
  const names = new Set([...through.keys(), ...past.keys()]);
  return Array.from(names).flatMap((name) => {
    const [left, right] = [through.get(name) ?? [], past.get(name) ?? []];
    const count = Math.max(left.length, right.length);
    for (let at = 0; at < count; at++) {
      const found = difference(left[at], right[at], again.get(name)?.[at], "");
      if (found !== null) return [`${name} ${at + 1}: ${found}`];
    }
    return [];
  });
}

function difference(
  through: Json | undefined,
  past: Json | undefined,
  again: Json | undefined,
  name: string,
): string | null {
  if (isJsonObject(through) && isJsonObject(past)) {
    for (const field of new Set([...Object.keys(through), ...Object.keys(past)])) {
      const found = difference(
        through[field],
        past[field],
        isJsonObject(again) ? again[field] : past[field],
        name === "" ? field : `${name}.${field}`,
      );
      if (found !== null) return found;
    }
    return null;
  }
  const [left, right] = [shown(through), shown(past)];
  // A value that the server changes by itself cannot be compared, but it must be there.
  const varies = right !== shown(again) && typeof through === typeof past;
  if (left === right || left === shown(again) || varies) return null;
  return `${name === "" ? "" : `${name} is `}${left} through the proxy, ${right} past it`;
}

const shown = (json: Json | undefined): string =>
  json === undefined ? "nothing" : JSON.stringify(json);

const NO_IDS: ReadonlySet<string> = new Set(["0x0", "0xffffffffffffffff"]);
/** Milliseconds since 1970. No other number of the protocol is as large. */
const FIRST_TIME = 1_000_000_000_000;

/** Lists whose order means nothing. Java's is that of hashes. */
const SETS: ReadonlySet<string> = new Set(["children", "ephemerals", "clientInfo"]);

/** Replaces what differs between two runs on one server: ids, times, orders, the random root. */
function plain(json: Json, name = ""): Json {
  if (Array.isArray(json)) {
    const items = json.map((item) => plain(item, name));
    if (!SETS.has(name)) return items;
    // The root lists the node of a run only if another case has created it already.
    return items.filter((item) => item !== "zkpeer-conform").map((item) => shown(item)).sort()
      .map((text): Json => JSON.parse(text));
  }
  if (isJsonObject(json)) {
    // Other clients may write below the root during the test.
    if (json.czxid === "0x0") return "the Stat of the root";
    // The server sees the address of the proxy.
    if (json.authScheme === "ip") return { authScheme: "ip" };
    return Object.fromEntries(Object.entries(json).map(([key, item]) => [key, plain(item, key)]));
  }
  if (typeof json === "number") return json > FIRST_TIME ? "a time" : json;
  if (typeof json !== "string") return json;
  if (name === "passwd") return /^[A0]*=*$/.test(json) ? json : "a password";
  if (json.startsWith("0x")) return NO_IDS.has(json) ? json : "an id";
  return json.replace(/(zkpeer-conform)[-:][\w+/=]{12,28}/g, "$1");
}
