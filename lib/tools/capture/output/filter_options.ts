// The filters of `decode` and `tap` as options, and what their values mean: ids, durations, times of
// day. The script of the report reads its filter with the same table.

import { parseId } from "../../../base/ids.ts";
import type { Criteria } from "./criteria.ts";
import { offsetMinutes, parseAgo, parseDuration } from "../../../base/text/amounts.ts";
import { completion } from "../../../base/text/nearest.ts";
import { OpCode, PacketType } from "../../../codec/txn/opcodes.ts";
import { DURATION, ID, kind, ZXID_RANGE } from "../../../base/text/kinds.ts";
import type { Options, Values } from "../../../base/text/options.ts";

const SID = kind("N", "a server id such as 2", parseId);
const TIME = kind(
  "WHEN",
  "a time such as 12:34:56, 2026-01-31T12:34:56 (both UTC), 14:03+02:00, '10 minutes ago' or +90s",
  timeOf,
);

export const FILTER_OPTIONS = {
  op: { value: "NAME", many: true, help: "only this op, packet type or word" },
  path: { value: "GLOB", many: true, help: "only these paths: * is any name, ** any path" },
  session: { kind: ID, many: true, help: "only this session" },
  sid: { kind: SID, many: true, help: "only to or from this server" },
  client: { value: "ADDR", many: true, help: "only this address, with or without port" },
  zxid: { kind: ZXID_RANGE, help: "only zxids in this range; A or B may be left out" },
  errors: { help: "only replies and writes with an error, and failed connections" },
  slower: { kind: DURATION, help: "only replies that took longer: 50ms, 1.5s, 200us" },
  since: {
    kind: TIME,
    help: "from this time on: 14:03 or ISO 8601 (UTC without a zone), '10 minutes ago', or +90s " +
      "after the first packet",
  },
  until: { kind: TIME, help: "up to this time" },
} as const satisfies Options;

/** `origin`: wall clock of the first packet, nanoseconds since 1970. */
export function criteriaOf(options: Values<typeof FILTER_OPTIONS>, origin: bigint): Criteria {
  const { op, path, session, sid, client, zxid, errors, slower, since, until } = options;
  return {
    ops: op.length === 0 ? undefined : new Set(op.map((name) => name.toLowerCase())),
    paths: path.length === 0 ? undefined : path,
    sessions: session.length === 0 ? undefined : new Set(session),
    sids: sid.length === 0 ? undefined : new Set(sid),
    clients: client.length === 0 ? undefined : client,
    zxidFrom: zxid?.from ?? undefined,
    zxidTo: zxid?.to ?? undefined,
    errors: errors || undefined,
    slower: slower === null ? undefined : Math.round(slower * 1e6),
    since: since?.(origin),
    until: until?.(origin),
  };
}

const DAY = 86_400_000_000_000n;
const CLOCK =
  /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d(?::\d\d)?)(\.\d{1,9})?(?: ?(Z|UTC|[+-]\d\d:?\d\d))?$/;

/** Gives nanoseconds after the first packet. A time of day is one of the capture's first day. */
function timeOf(text: string): ((origin: bigint) => number) | null {
  if (/^\+\d+(\.\d+)?$/.test(text)) return () => Number(text) * 1e9;
  const after = text.startsWith("+") ? parseDuration(text.slice(1)) : null;
  if (after !== null) return () => after * 1e6;
  const past = parseAgo(text, Date.now());
  if (past !== null) return (origin) => Number(BigInt(past) * 1_000_000n - origin);
  const parts = CLOCK.exec(text);
  if (parts === null) return null;
  const hours = parts[2].indexOf(":") === 1 ? `0${parts[2]}` : parts[2];
  const clock = Date.parse(`1970-01-01T${hours}Z`);
  const day = parts[1] === undefined ? 0 : Date.parse(parts[1]);
  if (Number.isNaN(clock + day)) return null;
  const offset = BigInt(offsetMinutes(parts[4] ?? "Z")) * 60_000_000_000n;
  return (originUtc) => {
    const origin = originUtc + offset;
    // A clock may be so wrong that no Date holds its day.
    const begin = parts[1] === undefined ? origin - origin % DAY : BigInt(day) * 1_000_000n;
    const fraction = Math.round(Number(parts[3] ?? 0) * 1e9);
    return Number(begin + BigInt(clock) * 1_000_000n - origin) + fraction;
  };
}

const OP_NAMES: readonly string[] = [...Object.keys(OpCode), ...Object.keys(PacketType), "connect"];

/** What to say of a value of `--op` that looks like a typing error. */
export function unknownOp(ops: readonly string[]): string {
  const known = new Set(OP_NAMES.map((name) => name.toLowerCase()));
  const near = ops.map((op) => known.has(op.toLowerCase()) ? null : completion(op, OP_NAMES));
  const at = near.findIndex((name) => name !== null);
  return at < 0 ? "" : `: did you mean --op ${near[at]}, not ${ops[at]}?`;
}
