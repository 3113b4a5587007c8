// What a case about a client is made of. The kit is the server. A step gives the client's program a
// command, changes how the server behaves, or says what the client must do next. Cases are plain
// data; trial.ts carries them out. The functions here only make steps shorter to write.

import type { Json } from "../../../codec/bytes/json.ts";
import { ErrorCode, OpCode } from "../../../codec/txn/opcodes.ts";
import { type CaseFacts, same, text, type Value } from "../case.ts";

export interface ClientCase extends CaseFacts {
  /** How the program is started, where it matters. */
  readonly start?: Partial<Start>;
  readonly steps: readonly ClientStep[];
}

export interface Start {
  /** The session timeout that the client asks for. */
  readonly timeoutMs: number;
  /** How many addresses the client gets. */
  readonly servers: number;
  /** The path at the end of the connect string, below which the client works. */
  readonly root: string;
}

/** The root path of the case that has one. */
export const ROOT = "/root";
export const START: Start = { timeoutMs: 10_000, servers: 1, root: "" };

/** What the server sends instead of the usual reply to an operation. */
export interface Reply {
  readonly err?: number;
  readonly zxid?: bigint;
  /** Bytes as hex after the header of an error. */
  readonly body?: string;
  /** Error codes of the parts of a multi. */
  readonly errors?: readonly number[];
  /** The server closes the connection after it. */
  readonly closes?: boolean;
}

/** How the server behaves. */
export interface Manner {
  /**
   * The answer to a connect request. `nothing`: connections are closed at once. An object: a frame
   * with these bytes, then closed.
   */
  readonly welcome: "session" | "expired" | "nothing" | { readonly hex: string };
  /** The session timeout that the server grants; null: what the client asks for. */
  readonly timeoutMs: number | null;
  /** Whether the connect response ends with the read-only flag; `asked`: if the request does. */
  readonly flag: "asked" | "always" | "never";
  readonly replies: { readonly [op: number]: Reply };
  /** The replies to these operations wait for the step `release`. */
  readonly held: readonly number[];
  /** Every byte is sent as a segment of its own. */
  readonly isBytewise: boolean;
  /** The server pauses between two reads. */
  readonly isSlow: boolean;
  /** The address that was dialled first closes all connections, like a member without a quorum. */
  readonly isFirstCutOff: boolean;
  /** The server lacks what its client has seen, so it closes a connect request that has a zxid. */
  readonly isBehind: boolean;
}

export const MANNER: Manner = {
  welcome: "session",
  timeoutMs: null,
  flag: "asked",
  replies: {},
  held: [],
  isBytewise: false,
  isSlow: false,
  isFirstCutOff: false,
  isBehind: false,
};

/** What a client does on the wire: dials, asks for a session, or sends a request with this op. */
export type Act = "dial" | "connect" | number;

export type ClientStep =
  /** What it does to the library's users if one of the following steps goes wrong. */
  | { readonly kind: "harm"; readonly text: string }
  /** The server behaves like this from now on. */
  | { readonly kind: "serve"; readonly manner: Partial<Manner> }
  /** Gives the program a command. */
  | { readonly kind: "tell"; readonly command: string }
  /** The program must answer the command with one of these. A text may replace an error code. */
  | {
    readonly kind: "answered";
    readonly command: string;
    readonly wanted: readonly Json[];
    /** These are right too, but a failure does not name them. */
    readonly tolerated?: readonly Json[];
  }
  /** The program must say one of these next. */
  | {
    readonly kind: "reported";
    readonly wanted: readonly Json[];
    /** It may stay silent: in any case, or if its client can read data. */
    readonly silence?: "allowed" | "if it works";
  }
  /** The errors that the program has answered these two commands with must be the same. */
  | { readonly kind: "sameError"; readonly commands: readonly [string, string] }
  /** The client must read data again soon, whatever has happened to its connection. */
  | { readonly kind: "recovers" }
  /** The client must do one of these next, with fields like one of `wanted`. */
  | {
    readonly kind: "does";
    readonly acts: readonly Act[];
    readonly wanted: readonly Value[];
    /** Later steps find the message under this name. */
    readonly as?: string;
    /** For what a client must do by itself in this time. */
    readonly withinMs?: number;
    /** The client may spread the lists of the request over several requests. */
    readonly isDivisible?: boolean;
  }
  /** The client may do this so many times while the time passes, each time like one of `wanted`. */
  | {
    readonly kind: "atMost";
    readonly times: number;
    readonly acts: readonly Act[];
    readonly ms: number;
    readonly wanted: readonly Value[];
  }
  /** The client must close its connection in this time. */
  | { readonly kind: "leaves"; readonly withinMs: number }
  /** The client must keep its connection for this time. */
  | { readonly kind: "stays"; readonly ms: number }
  /** Nothing happens for a moment, so that the client deals with what it got. */
  | { readonly kind: "pause"; readonly ms: number }
  /** A watch event. */
  | {
    readonly kind: "event";
    readonly type: number;
    readonly path: string;
    readonly zxid: bigint | null;
  }
  /** Bytes that are no message. */
  | { readonly kind: "bytes"; readonly hex: string }
  /** All replies that were held, in one segment. */
  | { readonly kind: "release" }
  /** The server says nothing more on this connection. */
  | { readonly kind: "mute" }
  /** The server cuts the connection; the session stays. */
  | { readonly kind: "cut" }
  /** Of so many clients, one at least must try another server first than the others. */
  | { readonly kind: "differ"; readonly starts: number };

export type StepOf<Kind extends ClientStep["kind"]> = Extract<ClientStep, { readonly kind: Kind }>;

/** Stands for any value in what a program must answer. */
export const ANY = "*";
/** The data of every node. */
export const DATA = "data";
/** Some clients ask for the Stat as well. */
export const CREATES: readonly number[] = [OpCode.create, OpCode.create2];
/** Some clients use the newer request for all watches. */
export const SET_WATCHES: readonly number[] = [OpCode.setWatches, OpCode.setWatches2];

export const harm = (text: string): ClientStep => ({ kind: "harm", text });
export const serve = (manner: Partial<Manner>): ClientStep => ({ kind: "serve", manner });
export const reply = (op: number, instead: Reply): ClientStep =>
  serve({ replies: { [op]: instead } });
export const tell = (command: string): ClientStep => ({ kind: "tell", command });
export const answered = (command: string, ...wanted: readonly Json[]): StepOf<"answered"> => ({
  kind: "answered",
  command,
  wanted,
});
export const ask = (command: string, ...wanted: readonly Json[]): readonly ClientStep[] => [
  tell(command),
  answered(command, ...wanted),
];
/** The command must fail with one of these codes. A timeout also says that the outcome is unknown. */
export const fails = (command: string, ...codes: readonly number[]): ClientStep => ({
  ...answered(command, ...codes.map((error) => ({ error }))),
  tolerated: [{ error: ErrorCode.OPERATIONTIMEOUT }],
});
export const reported = (...wanted: readonly Json[]): StepOf<"reported"> => ({
  kind: "reported",
  wanted,
});
export const connects = (...wanted: readonly Value[]): StepOf<"does"> => ({
  kind: "does",
  acts: ["connect"],
  wanted,
});
export const sends = (
  act: Act | readonly Act[],
  ...wanted: readonly Value[]
): StepOf<"does"> => ({ kind: "does", acts: [act].flat(), wanted });
/** The client sets these watches again, in one request or in several. */
export const setsWatches = (wanted: Value, ops = SET_WATCHES): ClientStep => ({
  ...sends(ops, wanted),
  isDivisible: true,
});
export const sendsAs = (as: string, op: number, ...wanted: readonly Value[]): ClientStep => ({
  kind: "does",
  acts: [op],
  wanted,
  as,
});
export const pings = (withinMs: number): ClientStep => ({
  kind: "does",
  acts: [OpCode.ping],
  wanted: [],
  withinMs,
});
export const atMost = (
  times: number,
  act: Act | readonly Act[],
  ms: number,
  ...wanted: readonly Value[]
): ClientStep => ({ kind: "atMost", times, acts: [act].flat(), ms, wanted });
/** The client need not do this. But each time that it does, it must do it like one of `wanted`. */
export const eachTime = (
  act: Act | readonly Act[],
  ms: number,
  ...wanted: readonly Value[]
): ClientStep => atMost(Infinity, act, ms, ...wanted);
export const leaves = (withinMs: number): ClientStep => ({ kind: "leaves", withinMs });
export const stays = (ms: number): ClientStep => ({ kind: "stays", ms });
export const pause = (ms: number): ClientStep => ({ kind: "pause", ms });
export const event = (type: number, path: string, zxid: bigint | null = null): ClientStep => ({
  kind: "event",
  type,
  path,
  zxid,
});
export const bytes = (hex: string): ClientStep => ({ kind: "bytes", hex });
export const sameError = (...commands: [string, string]): ClientStep => ({
  kind: "sameError",
  commands,
});
export const recovers: ClientStep = { kind: "recovers" };
export const release: ClientStep = { kind: "release" };
export const mute: ClientStep = { kind: "mute" };
export const cut: ClientStep = { kind: "cut" };
export const differ = (starts: number): ClientStep => ({ kind: "differ", starts });

/** A connect request for the session that the client has. */
export const resumed = { sessionId: same("server.sessionId"), passwd: same("server.passwd") };
/** The client gets a session, and its program knows. */
export const session: readonly ClientStep[] = [connects(), reported({ state: "connected" })];
/** The client connects again. Some libraries hide that from their callers. */
export const reconnects: readonly ClientStep[] = [
  connects(),
  { ...reported({ state: "connected" }), silence: "if it works" },
];
/** The connection works. */
export const works: readonly ClientStep[] = ask("get /works", { data: DATA });

// Harms that several cases find.
export const NEVER_CONNECTS = harm("it does not get a working connection");
export const NEVER_RETURNS = harm("it does not work again after it has lost a connection");
export const DROPS_SESSION = harm("it does not resume its session, so its locks are lost");
export const LOSES_WATCHES = harm("its watches are lost");
export const LOSES_EVENT = harm("its callers miss an event");
export { text };
