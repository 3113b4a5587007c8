// A table by number that forgets what has not been used for long, in constant time for each use.

export class Recent<Value> {
  readonly #size: number;
  #newer = new Map<number, Value>();
  #older = new Map<number, Value>();

  /** Keeps at least the last `size` entries, and at most twice as many. */
  constructor(size: number) {
    this.#size = size;
  }

  get(key: number): Value | undefined {
    const newer = this.#newer.get(key);
    if (newer !== undefined) return newer;
    const older = this.#older.get(key);
    if (older !== undefined) this.set(key, older);
    return older;
  }

  set(key: number, value: Value): void {
    if (this.#newer.size >= this.#size) [this.#older, this.#newer] = [this.#newer, new Map()];
    this.#newer.set(key, value);
  }

  clear(): void {
    this.#newer.clear();
    this.#older.clear();
  }
}
