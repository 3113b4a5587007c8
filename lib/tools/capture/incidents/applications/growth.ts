// Tells a number that only grows from one that rises once or goes up and down. A program that starts
// takes its sessions and watches in a burst and then stops. A leak goes on until the capture ends.

const BUCKETS = 128;
const FIRST_WIDTH_NS = 250e6;
/** A shorter rise may be the start of a program. */
export const RISE_MIN_NS = 10e9;
/** Each of these parts of a steady rise has at least half of its even share. */
const PARTS = 4;

export interface Rise {
  readonly from: number;
  readonly until: number;
  readonly gain: number;
}

export class Growth {
  /** The changes in each stretch of time. The stretches widen as the capture goes on. */
  #changes: number[] = [];
  #width = FIRST_WIDTH_NS;

  /** The times may come in any order. */
  add(time: number, change: number): void {
    if (!Number.isFinite(time)) return;
    while (time >= this.#width * BUCKETS) this.#widen();
    const at = Math.max(0, Math.floor(time / this.#width));
    while (this.#changes.length <= at) this.#changes.push(0);
    this.#changes[at] += change;
  }

  #widen(): void {
    const old = this.#changes;
    this.#changes = Array.from(
      { length: Math.ceil(old.length / 2) },
      (_, i) => old[2 * i] + (old[2 * i + 1] ?? 0),
    );
    this.#width *= 2;
  }

  /**
   * The longest steady rise by at least `least` that is not given back. It must last until about
   * `end`, or with `mayStop` for half of the capture.
   */
  rise(least: number, end: number, mayStop: boolean): Rise | null {
    const levels = [0];
    for (const change of this.#changes) levels.push(levels[levels.length - 1] + change);
    const top = levels.indexOf(Math.max(...levels));
    const until = Math.min(end, top * this.#width);
    for (let start = 0; start < top; start++) {
      const [from, gain] = [start * this.#width, levels[top] - levels[start]];
      const took = until - from;
      const goesOn = end - until <= took / PARTS || (mayStop && took >= end / 2);
      const isKept = levels[levels.length - 1] - levels[start] >= gain * 3 / 4;
      if (this.#changes[start] <= 0 || gain < least || took < RISE_MIN_NS) continue;
      const levelAt = (part: number): number =>
        levels[start + Math.round((top - start) * part / PARTS)];
      const steps = Array.from({ length: PARTS }, (_, part) => levelAt(part + 1) - levelAt(part));
      if (goesOn && isKept && Math.min(...steps) >= gain / PARTS / 2) return { from, until, gain };
    }
    return null;
  }
}
