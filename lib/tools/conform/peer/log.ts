// What the kit and the tested server have said to each other, for the report of a failed case.

import type { Layout } from "../../capture/message.ts";
import type { Clock } from "../../../ports.ts";
import type { Said } from "../conversation.ts";
import { shownOf } from "../message.ts";
import { keep } from "../transcript.ts";

export class SaidLog {
  readonly #clock: Clock;
  #entries: Said[] = [];
  /** The entries of the packets and votes that came. */
  readonly #entryOf = new WeakMap<object, Said>();
  #judged = new Set<Said | undefined>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** In the order of time: the messages of clients are added late. */
  get entries(): readonly Said[] {
    return this.#entries.toSorted((a, b) => (a.at ?? 0) - (b.at ?? 0))
      .map((entry) => this.#judged.has(entry) ? { ...entry, matters: true } : entry);
  }

  clear(): void {
    this.#entries = [];
  }

  /** `bytes` are copied. */
  message(on: string, what: "sent" | "came", layout: Layout, bytes: Uint8Array): Said {
    return this.add({ on, what, message: shownOf(layout, bytes.slice()) });
  }

  /** Notes that a packet or vote was read from this entry. */
  read(thing: object, entry: Said): void {
    this.#entryOf.set(thing, entry);
  }

  /** The case looks at these packets or votes now. If it fails, the transcript shows them. */
  judge(things: readonly object[]): void {
    this.#judged = new Set(things.map((thing) => this.#entryOf.get(thing)));
  }

  happened(on: string, what: "closed" | "cut" | "silent" | "garbage"): void {
    this.add({ on, what, message: null });
  }

  add(entry: Said): Said {
    const timed = { at: this.#clock.now().wall, ...entry };
    keep(this.#entries, timed);
    return timed;
  }
}
