// The options that `decode` and `tap` share, and what the values of the filters mean: ids,
// durations, times of day, ports.

import { Fault } from "../../base/errors.ts";
import { parseId } from "../../base/ids.ts";
import type { Protocol } from "../../capture/message.ts";
import type { Criteria } from "../../capture/output/filter.ts";
import { KNOWN_PROTOCOLS } from "../../capture/protocols/recognise.ts";
import { OpCode, PacketType } from "../../txn/opcodes.ts";
import { nearest, type OptionRow, type OptionValues } from "../frame/args.ts";

export const OUTPUT_OPTIONS = [
  {
    name: "format",
    short: "f",
    value: "FORMAT",
    help: "text (default), jsonl, summary or html",
  },
  { name: "verbose", short: "v", help: "text: the fields of each message, and connections" },
  { name: "hex", short: "x", help: "text: every byte with its field" },
  { name: "limit", value: "N", help: "html: how many messages at most (default 5000)" },
  { name: "op", value: "NAME", many: true, help: "only this op, packet type or word" },
  { name: "path", value: "GLOB", many: true, help: "only these paths: * is any name, ** any path" },
  { name: "session", value: "ID", many: true, help: "only this session" },
  { name: "sid", value: "N", many: true, help: "only to or from this server" },
  { name: "client", value: "ADDR", many: true, help: "only this address, with or without port" },
  { name: "zxid", value: "A..B", help: "only zxids in this range; A or B may be left out" },
  { name: "errors", help: "only replies and writes with an error" },
  { name: "slower", value: "TIME", help: "only replies that took longer: 50ms, 1.5s, 200us" },
  { name: "since", value: "TIME", help: "from this time on: HH:MM:SS, ISO 8601, or +SECONDS" },
  { name: "until", value: "TIME", help: "up to this time" },
  {
    name: "port",
    value: "NAME=N",
    many: true,
    help: "port N speaks client, quorum, election or http",
  },
] as const satisfies readonly OptionRow[];

export type OutputOptions = OptionValues<typeof OUTPUT_OPTIONS>;

/** `origin`: wall clock of the first packet, nanoseconds since 1970. */
export function criteriaOf(options: OutputOptions, origin: bigint): Criteria {
  const { op, path, session, sid, client, zxid, errors, slower, since, until } = options;
  const ids = (texts: readonly string[], what: string): ReadonlySet<bigint> =>
    new Set(texts.map((text) => idOf(text, what)));
  const range = zxid === null ? [] : rangeOf(zxid);
  return {
    ...(op.length === 0 ? {} : { ops: new Set(op.map((name) => name.toLowerCase())) }),
    ...(path.length === 0 ? {} : { paths: path }),
    ...(session.length === 0 ? {} : { sessions: ids(session, "session") }),
    ...(sid.length === 0 ? {} : { sids: ids(sid, "sid") }),
    ...(client.length === 0 ? {} : { clients: client }),
    ...(range[0] === undefined || range[0] === null ? {} : { zxidFrom: range[0] }),
    ...(range[1] === undefined || range[1] === null ? {} : { zxidTo: range[1] }),
    ...(errors ? { errors } : {}),
    ...(slower === null ? {} : { slower: durationOf(slower) }),
    ...(since === null ? {} : { since: timeOf(since, origin, "since") }),
    ...(until === null ? {} : { until: timeOf(until, origin, "until") }),
  };
}

function idOf(text: string, what: string): bigint {
  const id = parseId(text);
  if (id !== null) return id;
  const example = what === "sid" ? "a server id such as 2" : "a number such as 0x100000002";
  throw new Fault("CONFIG", `--${what} wants ${example}, not ${text}`);
}

/** `A..B`, `A..`, `..B`, or one zxid. */
function rangeOf(text: string): [bigint | null, bigint | null] {
  const [first, last = first] = text.split("..");
  const from = first === "" ? null : idOf(first, "zxid");
  const to = last === "" ? null : idOf(last, "zxid");
  if (from === null || to === null || from <= to) return [from, to];
  throw new Fault("CONFIG", `--zxid ${text} is empty: begin with the lower one`);
}

const UNITS: Readonly<Record<string, number>> = { ns: 1, us: 1e3, "µs": 1e3, ms: 1e6, s: 1e9 };

function durationOf(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ns|us|µs|ms|s)$/.exec(text);
  if (match !== null) return Number(match[1]) * UNITS[match[2]];
  throw new Fault("CONFIG", `--slower wants a duration such as 50ms, 1.5s or 200us, not ${text}`);
}

const DAY = 86_400_000_000_000n;

/** Nanoseconds after the first packet. A time of day is one of the capture's first day. */
function timeOf(text: string, origin: bigint, what: string): number {
  const offset = /^\+(\d+(?:\.\d+)?)$/.exec(text);
  if (offset !== null) return Number(offset[1]) * 1e9;
  const parts = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d(?::\d\d)?)(\.\d{1,9})?Z?$/.exec(text);
  if (parts !== null) {
    const hours = parts[2].indexOf(":") === 1 ? `0${parts[2]}` : parts[2];
    const clock = Date.parse(`1970-01-01T${hours}Z`);
    const day = parts[1] === undefined ? 0 : Date.parse(parts[1]);
    if (!Number.isNaN(clock + day)) {
      // A clock may be so wrong that no Date holds its day.
      const begin = parts[1] === undefined ? origin - origin % DAY : BigInt(day) * 1_000_000n;
      const fraction = Math.round(Number(parts[3] ?? 0) * 1e9);
      return Number(begin + BigInt(clock) * 1_000_000n - origin) + fraction;
    }
  }
  throw new Fault("CONFIG", `--${what} wants a time such as 12:34:56, not ${text}`, {
    hint: "2026-01-31T12:34:56 and +SECONDS after the first packet work too; times are UTC",
  });
}

/** Protocols that have a port of their own. */
const PORT_NAMES: readonly string[] = KNOWN_PROTOCOLS
  .filter((protocol) => protocol.port !== undefined).map((protocol) => protocol.name);

export function portsOf(texts: readonly string[]): ReadonlyMap<number, Protocol> {
  return new Map(texts.map((text): [number, Protocol] => {
    const [, name, port] = /^([a-z]+)=(\d{1,5})$/.exec(text) ?? [];
    const known = KNOWN_PROTOCOLS.find((one) => one.name === name && one.port !== undefined);
    if (known !== undefined && Number(port) <= 65535) return [Number(port), known.name];
    throw new Fault("CONFIG", `--port ${text} is not NAME=N`, {
      hint: `NAME is one of ${PORT_NAMES.join(", ")}`,
    });
  }));
}

export function limitOf(options: OutputOptions): number {
  const limit = Number(options.limit ?? 5000);
  if (Number.isInteger(limit) && limit > 0) return limit;
  throw new Fault("CONFIG", `--limit must be a positive whole number, not ${options.limit}`);
}

const OP_NAMES: readonly string[] = [...Object.keys(OpCode), ...Object.keys(PacketType), "connect"];

/** What to say of a value of `--op` that looks like a typing error. */
export function unknownOp(ops: readonly string[]): string {
  const known = new Set(OP_NAMES.map((name) => name.toLowerCase()));
  const near = ops.map((op) => known.has(op.toLowerCase()) ? null : nearest(op, OP_NAMES));
  const at = near.findIndex((name) => name !== null);
  return at < 0 ? "" : `: did you mean --op ${near[at]}, not ${ops[at]}?`;
}
