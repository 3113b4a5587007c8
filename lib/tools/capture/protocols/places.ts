// Remembers at which places in growing data a message may still begin. A refused place is never
// checked again. A place that needs more bytes is checked again when they have arrived. So a search
// checks each byte once, however small the arriving pieces are.

/** At most this many open places are kept: the newest, and the oldest, where a long message begins. */
const OPEN_MAX = 256;

export class Places {
  #open: number[] = [];
  #next = 0;

  /** Starts again at `from`. */
  reset(from: number): void {
    this.#open = [];
    this.#next = from;
  }

  /** How many of `length` bytes may belong to an unfinished message, of which `most` can be kept. */
  unfinished(length: number, most: number): number {
    return length - (this.#open.find((place) => length - place <= most) ?? length);
  }

  /** The first `count` bytes are gone. */
  drop(count: number): void {
    this.#open = this.#open.filter((place) => place >= count).map((place) => place - count);
    this.#next = Math.max(0, this.#next - count);
  }

  /**
   * The first place before `length` for which `judge` says 1; -1 when there is none. It says 0
   * where nothing begins and -1 where more bytes are needed.
   */
  find(length: number, judge: (place: number) => number): number {
    const still: number[] = [];
    for (const place of this.#open) {
      const verdict = judge(place);
      if (verdict > 0) return place;
      if (verdict < 0) still.push(place);
    }
    for (let place = this.#next; place < length; place++) {
      const verdict = judge(place);
      if (verdict > 0) return place;
      if (verdict < 0) still.push(place);
    }
    this.#next = Math.max(this.#next, length);
    if (still.length > OPEN_MAX) still.splice(OPEN_MAX / 2, still.length - OPEN_MAX);
    this.#open = still;
    return -1;
  }
}
