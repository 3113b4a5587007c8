// Says what is missing when a client does not do what a step waits for. It may have done that before,
// or too early, or have done something else, so "none came" would often be untrue.

import { OpCode, opName } from "../../../codec/txn/opcodes.ts";
import { listed, tally } from "../transcript.ts";
import type { Act } from "./case.ts";
import type { Deed } from "./server.ts";

export interface Missing {
  /** Lacks its end, which says how long the step has waited. */
  readonly sentence: string;
  /** Sentences about what came instead. */
  readonly instead: readonly string[];
  /** The deeds that these sentences speak of. */
  readonly about: readonly Deed[];
}

export const nameOf = (act: Act | "leave"): string =>
  act === "dial"
    ? "connection"
    : act === "connect"
    ? "connect request"
    : typeof act === "number"
    ? `${opName(act)} request`
    : act;

/** `taken`: the deeds that earlier steps have waited for. Only a deed after the last one counts. */
export function missing(
  acts: readonly Act[],
  deeds: readonly Deed[],
  taken: readonly Deed[],
): Missing {
  const last = taken.at(-1);
  const end = last === undefined ? 0 : deeds.indexOf(last) + 1;
  const earlier = deeds.slice(0, end).filter(({ act }) => acts.some((one) => one === act));
  const wasTaken = new Set(taken);
  const early = earlier.findLast((deed) => deed.on === last?.on && !wasTaken.has(deed));
  const name = nameOf(earlier.at(-1)?.act ?? acts[0]);
  const later = deeds.slice(end).filter(({ act }) => act !== OpCode.ping);
  const counts = new Map<string, number>();
  for (const { act } of later) if (act !== "leave") tally(counts, nameOf(act));
  const others = listed(Array.from(counts, ([name, count]) => [count, name] as const));
  const isTooEarly = early !== undefined && last !== undefined &&
    !acts.some((one) => one === last.act);
  return {
    sentence: isTooEarly
      ? `the ${name} came before the ${nameOf(last.act)}, and none after it`
      : `no ${["", "second ", "third "][earlier.length] ?? "further "}${name} came`,
    instead: [
      ...counts.size === 0 ? [] : [`meanwhile came: ${others}`],
      ...later.flatMap(({ wrong }) => wrong ?? []).slice(0, 1),
    ],
    about: [...earlier, ...last === undefined ? [] : [last], ...later],
  };
}
