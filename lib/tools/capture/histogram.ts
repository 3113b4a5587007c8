// Counts durations in buckets of about six percent, from 100 ns to days: percentiles of any number
// of values. It keeps only the buckets from its shortest value to its longest, four kilobytes at
// most, so that each connection can have one.

const UNIT = 100;
const BUCKETS = 16 * 30;

/** @internal */
export class Histogram {
  /** The counts of the buckets from `#first` on. */
  #counts: number[] = [];
  #first = 0;
  count = 0;
  sum = 0;
  max = 0;
  /** How often something happened whose duration is not known. */
  unknown = 0;

  /** `ns` below zero (clocks of two capture points) counts as zero. */
  add(ns: number): void {
    const value = ns > 0 ? ns : 0;
    this.count += 1;
    this.sum += value;
    if (value > this.max) this.max = value;
    this.#count(bucketOf(value), 1);
  }

  #count(bucket: number, times: number): void {
    if (bucket < this.#first || bucket >= this.#first + this.#counts.length) this.#widen(bucket);
    this.#counts[bucket - this.#first] += times;
  }

  #widen(bucket: number): void {
    const old = this.#counts;
    const from = old.length === 0 ? bucket : this.#first;
    this.#first = Math.min(from, bucket);
    const length = Math.max(from + old.length, bucket + 1) - this.#first;
    this.#counts = new Array<number>(length).fill(0);
    for (let i = 0; i < old.length; i++) this.#counts[from - this.#first + i] = old[i];
  }

  get mean(): number {
    return this.count === 0 ? 0 : this.sum / this.count;
  }

  /** The duration that a share `q` (0 to 1) of the values does not exceed, ns. */
  quantile(q: number): number {
    if (this.count === 0) return 0;
    let left = Math.max(1, Math.ceil(q * this.count));
    for (let i = 0; i < this.#counts.length; i++) {
      left -= this.#counts[i];
      if (left <= 0) return Math.min(topOf(this.#first + i), this.max);
    }
    return this.max;
  }

  merge(other: Histogram): void {
    const counts = other.#counts;
    if (counts.length > 0) this.#count(other.#first + counts.length - 1, 0); // widens it only once
    for (let i = 0; i < counts.length; i++) this.#count(other.#first + i, counts[i]);
    this.count += other.count;
    this.sum += other.sum;
    this.max = Math.max(this.max, other.max);
  }
}

function bucketOf(ns: number): number {
  const units = ns / UNIT;
  if (units < 32) return units | 0;
  if (units >= 0x7fffffff) return BUCKETS - 1;
  const shift = 27 - Math.clz32(units | 0);
  return Math.min(BUCKETS - 1, (shift << 4) + ((units | 0) >> shift));
}

/** The highest duration of a bucket. */
function topOf(bucket: number): number {
  if (bucket < 32) return (bucket + 1) * UNIT;
  const shift = (bucket >> 4) - 1;
  return (((bucket & 15) + 17) * 2 ** shift) * UNIT;
}
