// Puts lines in the order of their times. The decoder finds some things late: it waits for packets
// that may be out of order, and for the last hop of a write. So each line is held for a while.

import type { Decoded } from "../message.ts";

/** Longer than a write waits for its hops. */
const HOLD_NS = 3e9;
const LINES_MAX = 1 << 14;
const CHARACTERS_MAX = 8 << 20;

export class TimeOrder {
  readonly #show: (decoded: Decoded) => string;
  /** Sorted by time. Those before `#first` are released. */
  readonly #lines: { readonly time: number; text: string }[] = [];
  #first = 0;
  #characters = 0;
  #released = -Infinity;
  #mark = -Infinity;

  constructor(show: (decoded: Decoded) => string) {
    this.#show = show;
  }

  /** Returns the text that is due. A late incident is dated when it is told; a message never is. */
  add(decoded: Decoded): string {
    const isLate = decoded.type !== "message" && decoded.time < this.#released;
    const time = isLate ? this.#released : decoded.time;
    const text = this.#show(isLate ? { ...decoded, time } : decoded);
    if (text === "") return "";
    const lines = this.#lines;
    let at = lines.length;
    while (at > this.#first && lines[at - 1].time > time) at -= 1;
    lines.splice(at, 0, { time, text });
    this.#characters += text.length;
    return this.release(time - HOLD_NS);
  }

  /** For live traffic: releases what was already held at the previous call. */
  tick(): string {
    const text = this.release(this.#mark);
    this.#mark = this.#lines.at(-1)?.time ?? this.#mark;
    return text;
  }

  release(until: number): string {
    const lines = this.#lines;
    let text = "";
    for (; this.#first < lines.length; this.#first++) {
      const line = lines[this.#first];
      const isFull = lines.length - this.#first > LINES_MAX || this.#characters > CHARACTERS_MAX;
      if (line.time > until && !isFull) break;
      text += line.text;
      this.#characters -= line.text.length;
      this.#released = Math.max(this.#released, line.time);
      line.text = "";
    }
    if (this.#first > LINES_MAX) {
      lines.splice(0, this.#first);
      this.#first = 0;
    }
    return text;
  }
}
