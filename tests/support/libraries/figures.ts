// What the test of the libraries measures: its cells, and the figures of each. program.ts fills
// them in, judge.ts compares them, and table.ts prints them.

import type { State } from "./driver.ts";
import type { Library } from "./libraries.ts";
import type { Role } from "./roles.ts";

/** The member to which a session is connected when the day begins. */
export type Place = "leader" | "follower" | "observer";

export interface Cell {
  readonly library: Library;
  readonly role: Role;
  readonly place: Place;
  readonly timeoutMs: number;
}

/** Times count from the start of the day. What has never happened takes an infinite time. */
export interface Figures {
  /** What the library has said on the day. */
  readonly states: readonly { readonly state: State; readonly afterMs: number }[];
  readonly disconnects: number;
  /** The library has said so. */
  readonly isExpired: boolean;
  /** A request that is still open counts until the end of the day. */
  readonly longestWaitMs: number;
  /** For each change of its role, from the moment at which the write was sent. */
  readonly eventDelaysMs: readonly number[];
  /** It was told that it has its ephemeral. */
  readonly hasHeld: boolean;
  /** Until the rival had its ephemeral. */
  readonly lockFreeAfterMs: number;
  /** For how long the library said "connected" after that. */
  readonly twoHoldersMs: number;
}

export interface Result extends Cell {
  readonly ours: Figures;
  readonly java: Figures;
}
