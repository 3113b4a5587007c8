// The definition of a protocol: how to recognise it and how to read it. Each protocol has a file
// here that exports one definition; recognise.ts lists them all.

import type { Connection, Conversation } from "../connection.ts";
import type { Protocol } from "../message.ts";
import type { CaptureState } from "../state.ts";
import type { ConversationHandler } from "./handler.ts";

/** Which side of a protocol sends a message: the one that dialled, or the one that listens. */
export type Role = "client" | "server";

/** Bytes by which a protocol was recognised. */
export interface Sign {
  /** Who sent them. */
  readonly role: Role;
  /** For people: "a connect request". */
  readonly why: string;
  /** Either side may send them, so they do not show who dialled. */
  readonly isSymmetric?: boolean;
}

/** Messages that can be recognised in the middle of a connection. */
export interface MessageSign extends Sign {
  /**
   * Size of a message at `at` that is beyond doubt; 0 when there is none, -1 when there may be one
   * that has not all arrived.
   */
  readonly check: (bytes: Uint8Array, at: number, end: number) => number;
  /** This many messages must follow one another, up to the last byte that has arrived. */
  readonly least: number;
  /** Who sent the message at `at`, where not all have the same sender. */
  readonly roleOf?: (bytes: Uint8Array, at: number) => Role;
  /** Other protocols have similar messages, so this one is tried after them. */
  readonly isWeak?: boolean;
}

/**
 * All that one side said while the other was silent. It is too little to identify the protocol, so
 * a connection counts only on a port that is known to speak one of `services`.
 */
export interface LoneSign extends Sign {
  readonly matches: (bytes: Uint8Array) => boolean;
  readonly services: readonly Protocol[];
  /** No byte of either side may be missing. */
  readonly isWhole: boolean;
}

/** What a conversation gets when it begins. */
export interface Opening {
  readonly conn: Connection;
  readonly state: CaptureState;
  readonly handler: ConversationHandler;
  /** For each side, whether its next bytes begin a message. */
  readonly inStep: readonly [boolean, boolean];
}

export interface ProtocolDefinition {
  readonly name: Exclude<Protocol, "unknown">;
  /** The port that usually speaks it. */
  readonly port?: number;
  /**
   * Judges the first bytes that one side sends: how they identify this protocol; "more" while they
   * may become its beginning; null when they do not. `hint` is what the port suggests.
   */
  readonly start?: (
    bytes: Uint8Array,
    start: number,
    end: number,
    hint: Protocol | null,
  ) => Sign | "more" | null;
  readonly messages?: readonly MessageSign[];
  readonly lone?: LoneSign;
  open(opening: Opening): Conversation;
}
