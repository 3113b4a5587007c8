// An entry in the record of a case, in every kind of test.

import type { Millis } from "../../base/time.ts";
import type { Shown } from "./message.ts";

/** Something that happened on a connection. */
export interface Said {
  readonly on: string;
  readonly what: "sent" | "came" | "closed" | "cut" | "silent" | "garbage";
  readonly message: Shown | null;
  /** What happened, in words, where it was not on the wire. */
  readonly text?: string;
  /** The time, and the number of the connection in its conversation, for a capture. */
  readonly at?: Millis;
  readonly link?: number;
  /** The verdict is about it, so a transcript shows it however much follows. */
  matters?: true;
  /** It stands for so many older entries, which were not kept. */
  readonly dropped?: number;
}
