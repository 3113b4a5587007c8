// Why a case did not pass, as values. Second tries, causes and verdicts follow from their kinds and
// numbers. sentences.ts has the words, and no decision looks at those.

import type { Millis } from "../../base/time.ts";
import type { Json } from "../../codec/bytes/json.ts";
import type { Operation } from "./operations.ts";

export type Wrong = OfField | OfAnswer | OfClient | OfProxy | OfRun | Around | BrokenRule;

/** A field of a message, by its path: `stat.version`, `parts[0].err`. */
type OfField =
  & { readonly field: string }
  & (
    | {
      readonly kind: "value";
      readonly got: Json | undefined;
      /** What Java sends, in words. */
      readonly wanted: string;
      /** The right values, if the case lists them. */
      readonly right: readonly Json[];
    }
    | { readonly kind: "length" | "distinct"; readonly count: number; readonly wanted: number }
    | { readonly kind: "missing item" | "extra item"; readonly item: Json }
    | { readonly kind: "text"; readonly text: string; readonly pattern: string }
    | { readonly kind: "extra field" }
  );

/** What Java does where a case waits. */
export type Awaited =
  | { readonly what: "close" | "connect response" | "watch event" | "vote" }
  | { readonly what: "reply"; readonly error: number }
  | { readonly what: "packet"; readonly types: readonly number[] };

type OfAnswer =
  /** `others` names what came meanwhile, or is empty. */
  | {
    readonly kind: "timeout";
    readonly ms: Millis;
    readonly others: string;
    readonly awaited: Awaited;
  }
  | { readonly kind: "closed" | "garbage"; readonly awaited: Awaited }
  | { readonly kind: "frame before close" | "unasked reply" | "closed within limit" }
  | { readonly kind: "extra bytes"; readonly after: "connect response" | "header" | "body" }
  | { readonly kind: "failed part"; readonly error: number }
  | {
    readonly kind: "event count";
    readonly count: number;
    readonly wanted: readonly (readonly [type: number, path: string])[];
    /** Until when they were counted: a time that ran out, the reply, or the end of the step. */
    readonly until: Millis | "reply" | "end";
  }
  | { readonly kind: "word unanswered"; readonly word: string }
  | { readonly kind: "word differs"; readonly word: string; readonly pattern: string };

/** About the program of a client library. */
type OfClient =
  /** What the failure does to the library's users. It stands before what the kit has seen. */
  | { readonly kind: "harm"; readonly text: string }
  | {
    readonly kind: "program's answer";
    readonly command: string;
    readonly answer: { readonly [field: string]: Json };
    readonly right: readonly Json[];
  }
  /** `missing` says what the program has not done. */
  | { readonly kind: "program late"; readonly missing: string; readonly ms: Millis }
  | { readonly kind: "program ended"; readonly missing: string | null; readonly why: string };

type OfProxy =
  & { readonly place: string }
  & (
    | { readonly kind: "difference"; readonly through: string; readonly past: string }
    | { readonly kind: "early reply" | "late event" | "added event" | "lost event" }
  );

type OfRun =
  /** `isProven`: a restart has helped. `isAlone`: no other case ran. */
  | { readonly kind: "crash"; readonly isProven: boolean; readonly isAlone: boolean }
  | { readonly kind: "gone" }
  | { readonly kind: "slow restart" | "unchanged"; readonly ms: Millis }
  | { readonly kind: "lacks"; readonly operation: Operation }
  | { readonly kind: "needs"; readonly options: readonly string[] }
  /** Words that the kit only passes on: of a fault, of `--restart`, of a case that does not fit. */
  | { readonly kind: "reason"; readonly text: string };

/** Says where or when another one came about. */
type Around =
  & { readonly inner: Wrong }
  & (
    | { readonly kind: "no session" | "no node" | "no client" | "first try" | "without proxy" }
    | { readonly kind: "set-up"; readonly op: string | undefined }
    | { readonly kind: "event"; readonly number: number }
    /** A request was repeated for so long. */
    | { readonly kind: "lasting"; readonly ms: Millis }
    /** One step of a member's client was wrong in several ways. */
    | { readonly kind: "several"; readonly more: readonly Wrong[] }
  );

/** A rule that only one script or step checks, which therefore brings its own words. */
interface BrokenRule {
  readonly kind: "rule";
  readonly seen: string;
  /** What Java does instead. */
  readonly java?: string;
  /** What has a wrong value. Failures with the same subject have one cause. */
  readonly subject?: string;
}

export const reason = (text: string): Wrong => ({ kind: "reason", text });
export const brokenRule = (seen: string, java?: string, subject?: string): Wrong => ({
  kind: "rule",
  seen,
  java,
  subject,
});

/** These, and all that they contain. */
export const withInner = (all: readonly Wrong[]): Wrong[] =>
  all.flatMap((one) =>
    "inner" in one ? [one, ...withInner([one.inner, ..."more" in one ? one.more : []])] : [one]
  );

/** The first thing that was wrong in a step, however often and in how many ways it was. */
export const coreOf = (wrong: Wrong): Wrong =>
  wrong.kind === "lasting" || wrong.kind === "several" ? coreOf(wrong.inner) : wrong;

const WAITS: ReadonlySet<Wrong["kind"]> = new Set(
  ["timeout", "program late", "lasting", "slow restart", "unchanged"] as const,
);

/** True when the case waited in vain, which a busy machine can cause as well. */
export const hasTimedOut = (all: readonly Wrong[]): boolean =>
  withInner(all).some((one) =>
    WAITS.has(one.kind) || one.kind === "event count" && typeof one.until === "number"
  );

export const isErrorField = (field: string): boolean => field.split(".").at(-1) === "err";

/** The error codes that came or were due. */
export const errorsIn = (all: readonly Wrong[]): (Json | undefined)[] =>
  withInner(all).flatMap((one) => {
    if (one.kind === "value") return isErrorField(one.field) ? [one.got, ...one.right] : [];
    if (one.kind === "failed part") return [one.error];
    return "awaited" in one && one.awaited.what === "reply" ? [one.awaited.error] : [];
  });

/** It only explains a failure or says how a try went, so it does not tell two failures apart. */
export const isAside = ({ kind }: Wrong): boolean =>
  kind === "harm" || kind === "first try" || kind === "unchanged";

/** A copy in which `mask` has changed each text, such as a path or an id. */
export const withMasked = (wrong: Wrong, mask: (text: string) => string): Wrong =>
  JSON.parse(JSON.stringify(wrong, (_, value) => typeof value === "string" ? mask(value) : value));

/** Whether two failures are equal but for what `mask` takes out of their values. */
export function areAlike(
  left: readonly Wrong[],
  right: readonly Wrong[],
  mask: (text: string) => string,
): boolean {
  const keyOf = (all: readonly Wrong[]): string =>
    JSON.stringify(all.map((one) => withMasked(one, mask)));
  return keyOf(left) === keyOf(right);
}
