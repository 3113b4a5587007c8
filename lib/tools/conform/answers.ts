// Sorts the messages of a case so that two runs can be compared: each request with its answer, the
// watch events, and what else came. Values that differ between two runs on one server are replaced.

import { isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { opName, Xid } from "../../codec/txn/opcodes.ts";
import type { Said } from "./conversation.ts";
import { isEvent, opOf, read, type Shown, xidOf } from "./message.ts";

/** Something that came on a connection. */
export interface Heard {
  readonly on: string;
  /** Its place among the messages of the case. */
  readonly at: number;
  /** The fields of a frame, the answer to a word, or `closed`, `silent` or `garbage`. */
  readonly json: Json;
}

/** Something that was sent, and what came for it. */
export interface Exchange {
  readonly at: number;
  readonly sent: Shown;
  /** `create`. */
  readonly name: string;
  /** `a, answer to create`. */
  readonly place: string;
  /** Null: the case did not wait for one. */
  answer: Heard | null;
  /** The answer came before that to an earlier request. */
  isEarly: boolean;
}

/** A key is the same in two runs of a case, whatever else came in them. */
export interface Answers {
  readonly exchanges: ReadonlyMap<string, Exchange>;
  /** Replies and ends of connections that no request waited for. */
  readonly extras: ReadonlyMap<string, Heard>;
  readonly events: readonly Heard[];
}

interface Talk {
  readonly sent: Exchange[];
  /** What still waits for its answer on the present connection. */
  open: Exchange[];
  /** How many of each name were sent. Connects may be repeated, so one count for all would shift. */
  readonly counts: Map<string, number>;
  /** The key of the last one. */
  key: string;
}

export function answersIn(said: readonly Said[]): Answers {
  const exchanges = new Map<string, Exchange>();
  const extras = new Map<string, Heard>();
  const events: Heard[] = [];
  const talks = new Map<string, Talk>();
  for (const [at, { on, what, message }] of said.entries()) {
    const talk: Talk = talks.get(on) ?? { sent: [], open: [], counts: new Map(), key: on };
    talks.set(on, talk);
    if (what === "cut" || message?.layout.of === "connectRequest") talk.open = [];
    if (what === "cut") continue;
    if (what === "sent" && message !== null) {
      const name = nameOf(message, on);
      const place = `${on}, answer to ${name}`;
      const exchange = { at, sent: message, name, place, answer: null, isEarly: false };
      talk.open.push(exchange);
      talk.sent.push(exchange);
      talk.counts.set(name, (talk.counts.get(name) ?? 0) + 1);
      talk.key = `${place} ${talk.counts.get(name)}`;
      exchanges.set(talk.key, exchange);
    } else if (message?.layout.of === "reply" && isEvent(message.bytes)) {
      events.push({ on, at, json: contentOf(message, null) });
    } else {
      const exchange = take(talk, message);
      const json = message === null ? what : contentOf(message, exchange?.sent ?? null);
      if (exchange === undefined) extras.set(talk.key, { on, at, json });
      else exchange.answer = { on, at, json };
    }
  }
  return { exchanges, extras, events };
}

const nameOf = (sent: Shown, on: string): string =>
  sent.layout.of === "request"
    ? opName(opOf(sent))
    : sent.layout.of === "connectRequest"
    ? "a connect request"
    : on === "word"
    ? new TextDecoder().decode(sent.bytes.subarray(0, 4))
    : "malformed bytes";

/**
 * Takes the request that `came` answers: the one with its xid, else the oldest. A second reply with
 * the xid of an answered request answers none.
 */
function take({ sent, open }: Talk, came: Shown | null): Exchange | undefined {
  const xid = came?.layout.of === "reply" ? xidOf(came) : null;
  const hasXid = (one: Exchange, wanted = xid): boolean =>
    one.sent.layout.of === "request" && xidOf(one.sent) === wanted;
  const at = open.findIndex((one) => hasXid(one));
  if (at < 0) return sent.some((one) => hasXid(one)) ? undefined : open.shift();
  // Java may answer an auth before earlier requests.
  open[at].isEarly = xid !== Xid.auth && open.slice(0, at).some((one) => !hasXid(one, Xid.auth));
  return open.splice(at, 1)[0];
}

/** A reply is read as that to `sent`. The case has read it as that to its oldest request. */
function contentOf(came: Shown, sent: Shown | null): Json {
  if (came.layout.of === "raw") return wordsOf(came);
  const op = sent?.layout.of === "request" ? opOf(sent) : null;
  const layout = came.layout.of === "reply" ? { of: "reply" as const, op } : came.layout;
  const { header, fields, rest } = read({ ...came, layout });
  return plain({ header, ...fields, ...rest === undefined ? {} : { rest } });
}

/**
 * The answer to a four-letter word without its numbers, most of which count something, and without
 * the role, since a balancer may choose any member.
 */
const wordsOf = ({ bytes }: Shown): string =>
  new TextDecoder().decode(bytes).replace(/0x[0-9a-f]+|-?\d+(\.\d+)*/g, "N")
    .replace(/^Mode: (leader|follower|observer)$/m, "Mode:").replace(/^Proposal sizes.*\n/m, "");

const NO_IDS: ReadonlySet<string> = new Set(["0x0", "0xffffffffffffffff"]);
/** Milliseconds since 1970. No other number of the protocol is as large. */
const FIRST_TIME = 1_000_000_000_000;

/** Lists whose order means nothing. Java's is that of hashes. */
const SETS: ReadonlySet<string> = new Set(["children", "ephemerals", "clientInfo"]);

/** Replaces what differs between two runs on one server: ids, times, orders, the names of nodes. */
function plain(json: Json, name = ""): Json {
  if (Array.isArray(json)) {
    const items = json.map((item) => plain(item, name));
    if (!SETS.has(name)) return items;
    // The root lists the node of a run only if another case has created it already.
    return items.filter((item) => item !== "zkpeer-conform").map((item) => JSON.stringify(item))
      .sort()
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
  return json.replace(/(zkpeer-conform)[-:][\w+/=]{12,28}/g, "$1")
    .replace(/(\d)-(again|alone)\b/g, "$1");
}
