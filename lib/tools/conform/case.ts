// What a case is made of: steps that send something and say exactly what must come back. Cases are
// plain data, so that they can be listed, selected and shown. run.ts carries them out, value.ts
// compares the answers. The functions here only make steps shorter to write.
//
// In every text, `$` stands for the case's own node, `$root` for the node above it, `$owner` for a
// digest id with all rights there, `$super` for the name and password of the super user.

import { hex } from "../../base/ids.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Operation } from "./operations.ts";

/** `must`: ZooKeeper promises it, or a real program depends on it. It decides the exit code. */
export type Level = "must" | "should";

/** What lists and reports say about a case of any kind. */
export interface CaseFacts {
  /** `group/number`, as in docs/protocol/conformance-cases.md. */
  readonly id: string;
  readonly level: Level;
  /** The first releases with this behaviour; absent: all from 3.4 on. */
  readonly since?: string;
  /** The rule, as a sentence about the tested program. */
  readonly title: string;
  /** Page and section of the protocol reference: `client.md 3.7`. */
  readonly see: string;
  /** What Java's newest release does instead; absent: it passes. */
  readonly java?: string;
  /** Right answers depend on the moment, so those of two servers are not compared. */
  readonly varies?: true;
  /**
   * The operations whose rule this is. A server that lacks one of them fails the case. If it lacks
   * another one that the steps use, the case is not judged.
   */
  readonly about?: readonly Operation[];
}

/**
 * What a case needs beyond a port: another member, one without a majority, a super user, a way to
 * restart the server, leave to do what disturbs other clients, or much time.
 */
export type Need = "second" | "minority" | "super" | "restart" | "harm" | "slow";

export interface Case extends CaseFacts {
  readonly needs?: readonly Need[];
  readonly steps: readonly Step[];
}

export interface GroupOf<C extends CaseFacts> {
  readonly name: string;
  readonly about: string;
  readonly cases: readonly C[];
}

export type Group = GroupOf<Case>;

// ---- values -------------------------------------------------------------------------------------

/** What a field must be, or in a request: what it is. Fields that an object omits may be anything. */
export type Value =
  | null
  | boolean
  | number
  | string
  | readonly Value[]
  | Rule
  | { readonly [field: string]: Value };

export type Rule =
  /** The same as a field of an earlier answer, plus a number. */
  | { readonly rule: "same"; readonly as: string; readonly plus: number }
  /** Greater than a number or a field of an earlier answer, plus a number. */
  | { readonly rule: "above"; readonly than: string | number; readonly plus: number }
  | { readonly rule: "oneOf"; readonly values: readonly number[] }
  | { readonly rule: "not"; readonly value: string }
  | { readonly rule: "anyOrder"; readonly items: readonly Value[] }
  /** A list that has this item, among others. */
  | { readonly rule: "having"; readonly item: string }
  /** A list of so many different entries. */
  | { readonly rule: "distinct"; readonly count: number }
  | { readonly rule: "bytes"; readonly length: number }
  /** A path with ten digits behind `prefix`, which sorts behind a field of an earlier answer. */
  | { readonly rule: "numbered"; readonly prefix: string; readonly after: string | null }
  | { readonly rule: "absent" }
  /** Milliseconds since 1970, within a day of the clock here. */
  | { readonly rule: "now" }
  /** In no other answer of the case, at the same place. */
  | { readonly rule: "unique" }
  /** Bytes that are a text which matches this regular expression. */
  | { readonly rule: "says"; readonly pattern: string }
  /** Releases differ. */
  | {
    readonly rule: "since";
    readonly releases: string;
    readonly then: Value;
    readonly before: Value;
  };

/** `as` is `NAME.FIELD`, where NAME is the `as` of an earlier step, or `this` answer. */
export const same = (as: string, plus = 0): Rule => ({ rule: "same", as, plus });
export const above = (than: string | number, plus = 0): Rule => ({ rule: "above", than, plus });
export const oneOf = (...values: readonly number[]): Rule => ({ rule: "oneOf", values });
export const not = (value: string): Rule => ({ rule: "not", value });
export const anyOrder = (...items: readonly Value[]): Rule => ({ rule: "anyOrder", items });
export const having = (item: string): Rule => ({ rule: "having", item });
export const distinct = (count: number): Rule => ({ rule: "distinct", count });
export const bytes = (length: number): Rule => ({ rule: "bytes", length });
export const numbered = (prefix: string, after: string | null = null): Rule => ({
  rule: "numbered",
  prefix,
  after,
});
export const absent: Rule = { rule: "absent" };
export const now: Rule = { rule: "now" };
export const unique: Rule = { rule: "unique" };
export const says = (pattern: string): Rule => ({ rule: "says", pattern });
export const since = (releases: string, then: Value, before: Value): Rule => ({
  rule: "since",
  releases,
  then,
  before,
});

// ---- requests -----------------------------------------------------------------------------------

export interface Request {
  readonly op: number;
  /** The op whose record it has, where that is another one. */
  readonly recordOf?: number;
  /** The fields of the op's record; null: it has none. */
  readonly record: Value;
  /** The parts of a multi. */
  readonly parts?: readonly Request[];
  /** Bytes as hex instead of the record, or after it. */
  readonly raw?: string;
  /** Zero bytes are added until the frame has this length. */
  readonly paddedTo?: number;
}

const request = (op: number, record: Value = null): Request => ({ op, record });

export const READ = 1;
export const ALL = 31;
export const acl = (perms: number, scheme: string, id: string): Value => ({
  perms,
  id: { scheme, id },
});
export const OPEN: Value = [acl(ALL, "world", "anyone")];
/** The kit itself keeps its rights, so that it can remove the node. */
export const OWNER: Value = acl(ALL, "digest", "$owner");

export const EPHEMERAL = 1;
export const SEQUENTIAL = 2;

/** Text as the data of a node. */
export const text = (characters: string): string => btoa(characters);

export interface NodeOptions {
  /** Base64, see {@link text}. */
  readonly data?: string | null;
  readonly acl?: Value;
  readonly flags?: number;
}

const node = (path: string, options: NodeOptions): Value => ({
  path,
  data: options.data === undefined ? "" : options.data,
  acl: options.acl ?? OPEN,
  flags: options.flags ?? 0,
});

export const create = (path: string, options: NodeOptions = {}): Request =>
  request(OpCode.create, node(path, options));
export const create2 = (path: string, options: NodeOptions = {}): Request =>
  request(OpCode.create2, node(path, options));
export const createContainer = (path: string): Request =>
  request(OpCode.createContainer, node(path, { flags: 4 }));
export const createTTL = (path: string, ttl: number, flags = 5): Request =>
  request(OpCode.createTTL, { path, data: "", acl: OPEN, flags, ttl: hex(BigInt(ttl)) });
export const remove = (path: Value, version: Value = -1): Request =>
  request(OpCode.delete, { path, version });
export const exists = (path: string, watch = false): Request =>
  request(OpCode.exists, { path, watch });
export const getData = (path: string, watch = false): Request =>
  request(OpCode.getData, { path, watch });
export const setData = (path: string, data: string | null, version: Value = -1): Request =>
  request(OpCode.setData, { path, data, version });
export const getACL = (path: string): Request => request(OpCode.getACL, { path });
export const setACL = (path: string, list: Value, version: Value = -1): Request =>
  request(OpCode.setACL, { path, acl: list, version });
export const getChildren = (path: string, watch = false): Request =>
  request(OpCode.getChildren, { path, watch });
export const getChildren2 = (path: string, watch = false): Request =>
  request(OpCode.getChildren2, { path, watch });
export const sync = (path: string): Request => request(OpCode.sync, { path });
export const check = (path: string, version: Value): Request =>
  request(OpCode.check, { path, version });
export const multi = (...parts: readonly Request[]): Request => ({
  op: OpCode.multi,
  record: null,
  parts,
});
export const multiRead = (...parts: readonly Request[]): Request => ({
  op: OpCode.multiRead,
  record: null,
  parts,
});
export interface Membership {
  readonly join?: string | null;
  readonly leave?: string | null;
  readonly members?: string | null;
  readonly version?: string;
}
export const reconfig = (change: Membership): Request =>
  request(OpCode.reconfig, {
    joiningServers: change.join ?? null,
    leavingServers: change.leave ?? null,
    newMembers: change.members ?? null,
    curConfigId: change.version ?? "0xffffffffffffffff",
  });
export const addWatch = (path: string, mode: number): Request =>
  request(OpCode.addWatch, { path, mode });
export const removeWatches = (path: string, type: number): Request =>
  request(OpCode.removeWatches, { path, type });
export const checkWatches = (path: string, type: number): Request =>
  request(OpCode.checkWatches, { path, type });
export const getEphemerals = (prefixPath: string): Request =>
  request(OpCode.getEphemerals, { prefixPath });
export const countChildren = (path: string): Request =>
  request(OpCode.getAllChildrenNumber, { path });
export const whoAmI: Request = request(OpCode.whoAmI);
/** xid -8 is the client's habit; `lists` are those of the op's record. */
export const setWatches = (relativeZxid: Value, lists: { readonly [list: string]: Value }) =>
  request(OpCode.setWatches, {
    relativeZxid,
    dataWatches: [],
    existWatches: [],
    childWatches: [],
    ...lists,
  });
export const setWatches2 = (relativeZxid: Value, lists: { readonly [list: string]: Value }) =>
  request(OpCode.setWatches2, {
    relativeZxid,
    dataWatches: [],
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    persistentRecursiveWatches: [],
    ...lists,
  });
export const ping: Request = request(OpCode.ping);
export const closeSession: Request = request(OpCode.closeSession);
export const auth = (scheme: string, who: string): Request =>
  request(OpCode.auth, { type: 0, scheme, auth: text(who) });
export const authSuper: Request = request(OpCode.auth, {
  type: 0,
  scheme: "digest",
  auth: "$super",
});
/** An op without a record, or with bytes that are not its record. */
export const rawRequest = (op: number, raw = ""): Request => ({ op, record: null, raw });

// ---- steps --------------------------------------------------------------------------------------

/**
 * What must come back. A number: this error, and no body. Null: a header without error and nothing
 * else. An object: these fields of the body. `closed`: the connection is closed without an answer.
 */
export type Answer = Value;

interface Common {
  /** Name of the connection; it is opened with a new session when a step first uses it. */
  readonly on: string;
  /** Later steps find the answer under this name. */
  readonly as?: string;
  /**
   * `setUp`: the step only prepares the case, which is not judged if it goes wrong. `served`: the
   * rule is that the server carries the request out, and gives the session for it.
   */
  readonly role?: "setUp" | "served";
}

export interface Ask extends Common {
  readonly kind: "ask";
  readonly request: Request;
  readonly answer: Answer;
  /** Counted from 1 on each connection when absent. */
  readonly xid?: number;
  /** Fields of the reply's header, beyond the request's xid and the error. */
  readonly header?: Value;
  /** Watch events that must arrive before the reply. */
  readonly events?: readonly WatchEvent[];
  /** The request is sent in two halves with a pause between them. */
  readonly halves?: boolean;
  /** The case does not fit a server that answers with one of these errors, for the reason given. */
  readonly unfit?: { readonly [error: number]: string };
  /** Answers that are right too. */
  readonly also?: readonly (number | "closed")[];
  /** The answer may come before those of earlier requests. */
  readonly isEarly?: boolean;
}

/** The server that a connection goes to. */
export type Place = "tested" | "second" | "minority";

export interface Connect extends Common {
  readonly kind: "connect";
  /** Fields that differ from the connect request of a new session. */
  readonly request: { readonly [field: string]: Value };
  /** Null: the request does not have the flag. */
  readonly readOnly: boolean | null;
  readonly answer: Answer;
  /** Requests in the same segment. */
  readonly asks: readonly Ask[];
  /** Each byte is a segment of its own. */
  readonly bytewise: boolean;
  readonly at: Place;
  /** The connection that `dial` has opened is used. */
  readonly isDialled: boolean;
  /** The client tries again, as long as the server closes the connection without a response. */
  readonly isPatient: boolean;
  /** The server may also close the connection without a response. */
  readonly mayClose: boolean;
  /** Why the case does not fit a server that answers otherwise; null: another answer is wrong. */
  readonly elseUnfit: string | null;
}

/** A four-letter word on a connection of its own. */
export interface Word {
  readonly kind: "word";
  readonly word: string;
  /** Bytes after the word. */
  readonly after: string;
  /** The sending side is shut behind the word. */
  readonly isShut: boolean;
  /** The whole answer must match this regular expression. */
  readonly says: string;
  /** The case does not fit a server whose answer matches the expression, for the reason given. */
  readonly unfit: readonly [says: string, why: string];
  readonly at: Place;
}

/** Type, path and optionally the zxid in the header. */
export type WatchEvent = readonly [type: number, path: string, zxid?: Value];

export type Step =
  | Ask
  | Connect
  /** Requests in one segment; their answers must come in this order. */
  | { readonly kind: "together"; readonly asks: readonly Ask[] }
  /** All events since the last look, in this order unless `isUnordered`. */
  | {
    readonly kind: "events";
    readonly on: string;
    readonly events: readonly WatchEvent[];
    readonly isUnordered?: true;
  }
  /** Bytes as hex, after which the server must close the connection without an answer. */
  | { readonly kind: "refused"; readonly on: string; readonly hex: string }
  /** The server must close the connection without sending anything else. */
  | { readonly kind: "closed"; readonly on: string }
  /** The kit cuts the connection; the session stays. */
  | { readonly kind: "cut"; readonly on: string }
  /** Waits for a share of a session timeout that an earlier answer has, or of milliseconds. */
  | { readonly kind: "wait"; readonly share: number; readonly timeout: string | number }
  /** A TCP connection without a request. */
  | { readonly kind: "dial"; readonly on: string }
  /** The client reads nothing any more, or reads again. */
  | { readonly kind: "hold"; readonly on: string; readonly isHeld: boolean }
  /** Requests in one segment whose answers nobody reads. The connection is of no use afterwards. */
  | { readonly kind: "post"; readonly asks: readonly Ask[] }
  /** Repeats a request until its answer is right. */
  | { readonly kind: "until"; readonly ask: Ask; readonly seconds: number }
  /** Opens connections until the server closes one at once. */
  | { readonly kind: "surplus"; readonly most: number }
  /** TCP connections without a request, one after the other. */
  | { readonly kind: "probes"; readonly count: number }
  | Word
  /** Connect requests that arrive at the same time. */
  | { readonly kind: "atOnce"; readonly connects: readonly Connect[] }
  /** The server is stopped and started again. */
  | { readonly kind: "restart" };

export type AskOptions = Partial<
  Pick<Ask, "on" | "as" | "xid" | "header" | "events" | "halves" | "unfit" | "also" | "isEarly">
>;

export const ask = (request: Request, answer: Answer, options: AskOptions = {}): Ask => ({
  kind: "ask",
  on: "a",
  request,
  answer,
  ...options,
});
/** The step only prepares the case. */
export const setUp = <S extends Ask | Connect>(step: S): S => ({ ...step, role: "setUp" });
/** A request that only prepares the case, and wants any answer without error. */
export const ok = (request: Request, options: AskOptions = {}): Ask =>
  setUp(ask(request, {}, options));
/** A request that the rule is about, and that wants any answer without error. */
export const served = (request: Request, options: AskOptions = {}): Ask => ({
  ...ask(request, {}, options),
  role: "served",
});
export const together = (...asks: readonly Ask[]): Step => ({ kind: "together", asks });
export const connect = (
  on: string,
  request: Connect["request"],
  answer: Answer,
  options: Partial<Omit<Connect, "kind" | "on" | "request" | "answer">> = {},
): Connect => ({
  kind: "connect",
  on,
  request,
  answer,
  readOnly: false,
  asks: [],
  bytewise: false,
  at: "tested",
  isDialled: false,
  isPatient: false,
  mayClose: false,
  elseUnfit: null,
  ...options,
});
/** A new session that only prepares the case. */
export const opened = (
  on: string,
  request: Connect["request"] = {},
  options: Partial<Pick<Connect, "as" | "at">> = {},
): Connect => setUp(connect(on, request, { timeOut: above(0) }, options));
/** Opens `on` for the session of an earlier connect answer. */
export const resume = (
  on: string,
  as: string,
  answer: Answer = {},
  options: Partial<Pick<Connect, "at" | "elseUnfit">> = {},
): Connect => {
  const session = { sessionId: same(`${as}.sessionId`), passwd: same(`${as}.passwd`) };
  return connect(on, session, answer, options);
};
export const events = (on: string, ...list: readonly WatchEvent[]): Step => ({
  kind: "events",
  on,
  events: list,
});
/** Events of one change, among which ZooKeeper promises no order. */
export const eventsInAnyOrder = (on: string, ...list: readonly WatchEvent[]): Step => ({
  kind: "events",
  on,
  events: list,
  isUnordered: true,
});
export const refused = (on: string, hex: string): Step => ({ kind: "refused", on, hex });
export const closed = (on: string): Step => ({ kind: "closed", on });
export const cut = (on: string): Step => ({ kind: "cut", on });
export const wait = (share: number, timeout: string | number): Step => ({
  kind: "wait",
  share,
  timeout,
});
export const dial = (on: string): Step => ({ kind: "dial", on });
export const hold = (on: string, isHeld = true): Step => ({ kind: "hold", on, isHeld });
export const post = (...asks: readonly Ask[]): Step => ({ kind: "post", asks });
export const until = (ask: Ask, seconds: number): Step => ({ kind: "until", ask, seconds });
export const surplus = (most: number): Step => ({ kind: "surplus", most });
export const probes = (count: number): Step => ({ kind: "probes", count });
export const atOnce = (connects: readonly Connect[]): Step => ({ kind: "atOnce", connects });
export const restart: Step = { kind: "restart" };
export const word = (
  letters: string,
  says: string,
  options: Partial<Pick<Word, "after" | "isShut" | "unfit" | "at">> = {},
): Word => ({
  kind: "word",
  word: letters,
  after: "",
  isShut: false,
  says,
  unfit: ["not in the whitelist", `the server does not allow the word ${letters}`],
  at: "tested",
  ...options,
});
