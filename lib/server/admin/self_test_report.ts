// What a server has found out about its next election and its next write. peer/self_test fills it.
// The verdict, readiness and the metrics all read it, and it travels as one line of JSON.

import * as z from "zod/mini";
import type { CertificateLife } from "../../base/certificate_life.ts";
import type { Sid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { readJson } from "../../base/text/json.ts";
import { javaDate } from "./java_text.ts";

/** With one of these, a member can neither lead nor help to commit. */
const DISABLING = [
  "disk-hangs",
  "disk-fails",
  "disk-unwritable",
  "files-missing",
  "few-handles",
  "port-closed",
  "certificate-expired",
  "certificate-unfit",
] as const;
/** These are about the way to another member. */
const BETWEEN = ["election-port-unreachable", "quorum-port-unreachable"] as const;
/** These do not hinder the next election. */
const WARNING = ["certificate-ends", "certificate-not-loaded"] as const;

export type SelfTestCode = (typeof DISABLING | typeof BETWEEN | typeof WARNING)[number];

export interface SelfTestFailure {
  readonly code: SelfTestCode;
  /** The member that it is about; null: the server that reports it. */
  readonly other: Sid | null;
  /** Anybody may read it, so it names no file. */
  readonly why: string;
}

export interface SelfTestReport {
  /** Each was found several times in a row. */
  readonly failures: readonly SelfTestFailure[];
  /** What tests may find that were asked for, take long, or have just failed once. */
  readonly doubts: readonly SelfTestFailure[];
  /** The voters that accept a test of their election port without an answer, as Java does. */
  readonly mute: readonly Sid[];
  /** Absent while its event loop is on time. A late member can still vote and lead. */
  readonly lateness?: Lateness;
}

const CAUSES = ["throttled", "busy", "held-up"] as const;

export interface Lateness {
  /** False: it was one pause, which is over. */
  readonly isLasting: boolean;
  readonly cause: (typeof CAUSES)[number];
  readonly why: string;
}

export const LATENESS_ADVICE: Readonly<Record<Lateness["cause"], string>> = {
  throttled: "raise or remove its processor limit, such as limits.cpu or CPUQuota",
  busy: "find the load with zkpeer top, and check that it has enough memory",
  "held-up":
    "check whether its machine is overloaded or swaps, or something has stopped the process",
};

export const isGrave = (code: SelfTestCode): boolean => DISABLING.some((one) => one === code);

export const isDisabling = ({ code, other }: SelfTestFailure): boolean =>
  other === null && isGrave(code);

export const isBetween = ({ code }: SelfTestFailure): boolean =>
  BETWEEN.some((one) => one === code);

const DAY: Millis = 86_400_000;
/** Three months, however an authority counts them. */
const LONG_LIFE: Millis = 89 * DAY;

/**
 * How long before its end a certificate needs care. Programs renew short-lived ones after a half or
 * two thirds of their life, so only the last quarter shows that a renewal has failed.
 */
function warningSpan({ beginsAt, endsAt }: CertificateLife): Millis {
  const life = endsAt - beginsAt;
  return life >= LONG_LIFE ? 30 * DAY : Math.max(0, life / 4);
}

/** `other` has shown the certificate; null: it is the server's own. */
export function certificateFailure(
  { use, lives }: { readonly use: string; readonly lives: readonly CertificateLife[] },
  wall: Millis,
  other: Sid | null = null,
): SelfTestFailure | null {
  const [first] = lives.filter((life) => life.endsAt - wall <= warningSpan(life))
    .sort((a, b) => a.endsAt - b.endsAt);
  if (first === undefined) return null;
  const isOver = first.endsAt < wall;
  const which = `${first.isIssuer ? "an issuer of " : ""}its certificate for ${use}`;
  return {
    code: isOver && use === "members" ? "certificate-expired" : "certificate-ends",
    other,
    why: `${which} ${isOver ? "expired" : "expires"} on ${javaDate(first.endsAt)}`,
  };
}

/** A failure from the view of the server that has found it. */
export function failureText({ code, other, why }: SelfTestFailure): string {
  if (other === null) return why;
  if (!isBetween({ code, other, why })) return `member ${other}: ${why}`;
  const port = code === "election-port-unreachable" ? "election" : "quorum";
  return `it cannot reach the ${port} port of member ${other}: ${why}`;
}

/** The gauges that the shipped alerts read. */
export function selfTestGauges({ failures }: SelfTestReport): [string, number][] {
  const count = (is: (failure: SelfTestFailure) => boolean): number => failures.filter(is).length;
  return [
    ["self_test_failures", count(isDisabling)],
    ["self_test_unreachable_ports", count(isBetween)],
    ["self_test_warnings", count((failure) => !isDisabling(failure) && !isBetween(failure))],
  ];
}

// ---- as text ----------------------------------------------------------------------------------------

const LABEL = "Outlook: ";
const SID = z.pipe(z.string().check(z.regex(/^-?\d{1,19}$/)), z.transform((text) => BigInt(text)));
/** A code of a later release counts as a failure. */
const CODE = z.catch(z.enum([...DISABLING, ...BETWEEN, ...WARNING]), "disk-fails");
const FAILURES = z.array(z.object({ code: CODE, other: z.nullable(SID), why: z.string() }));
const CAUSE = z.catch(z.enum(CAUSES), "held-up");
const LATENESS = z.object({ isLasting: z.boolean(), cause: CAUSE, why: z.string() });
const REPORT = z.object({
  flaws: FAILURES,
  doubts: FAILURES,
  mute: z.array(SID),
  lateness: z.optional(LATENESS),
});

/** On the wire, the failures have the key `flaws`, which members of other releases read. */
export const selfTestLine = ({ failures, ...rest }: SelfTestReport): string =>
  `${LABEL}${
    JSON.stringify({ flaws: failures, ...rest }, (_, value) =>
      typeof value === "bigint" ? `${value}` : value)
  }\n`;

/** Null if the text has no such line. */
export function selfTestReportIn(text: string): SelfTestReport | null {
  const line = text.split("\n").find((line) => line.startsWith(LABEL));
  const read = line === undefined ? null : readJson(REPORT, line.slice(LABEL.length)) ?? null;
  if (read === null) return null;
  const { flaws, ...rest } = read;
  return { failures: flaws, ...rest };
}

/** This line travels with the report, because members on one host have different ports. */
export const adminPortLine = (port: number | null): string => `Admin port: ${port ?? 0}\n`;

/** 0: the server has no AdminServer. Null: the text has no such line. */
export function adminPortIn(text: string): number | null {
  const port = Number(/^Admin port: (\d{1,5})$/m.exec(text)?.[1]);
  return port <= 65535 ? port : null;
}
