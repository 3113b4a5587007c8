// Numbered records of one size, in pages outside the garbage-collected heap. Record 0 is never
// handed out, and has only zeros. Taking a record may move the first page, so nobody may keep a
// page's memory across that. A page without records goes back to the system, and reads as zeros.

const PAGE_BITS = 12;
const PAGE_RECORDS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_RECORDS - 1;
/** The first page starts with this many records, enough for small trees, and grows to a full one. */
const FIRST_RECORDS = 1 << 8;

export class RecordPages {
  readonly #words: number;
  readonly #ints: Int32Array[] = [];
  readonly #views: DataView[] = [];
  #fresh = 1;
  /** For each page: its first free record. Word 0 of a free record names the next one. */
  readonly #free: number[] = [];
  /** For each page: its records in use. */
  readonly #live: number[] = [];
  /** Pages with free records. The last one is used first. */
  readonly #room: number[] = [];
  readonly #released: number[] = [];
  /** Stands in for all released pages. */
  #zeros: Int32Array | null = null;
  #count = 0;

  /** `size`: bytes of a record, a multiple of 4. */
  constructor(size: number) {
    this.#words = size >> 2;
    this.#allocate(0, FIRST_RECORDS);
  }

  /** Records in use. */
  get count(): number {
    return this.#count;
  }

  /** Greater than every number so far. */
  get bound(): number {
    return this.#fresh;
  }

  /** Bytes allocated from the system. */
  get reserved(): number {
    return (this.#ints.length - this.#released.length) * this.#ints[0].byteLength;
  }

  /** Bytes of the records in use. */
  get used(): number {
    return 4 * this.#words * this.#count;
  }

  /** A record of zeros. */
  take(): number {
    this.#count += 1;
    if (this.#room.length === 0 && this.#released.length > 0) this.#reopen();
    const record = this.#room.length > 0 ? this.#reuse() : this.#open();
    this.#live[record >>> PAGE_BITS] += 1;
    return record;
  }

  give(record: number): void {
    const page = record >>> PAGE_BITS;
    this.#addFree(page, record);
    this.#count -= 1;
    if (--this.#live[page] > 0) return;
    // The only page with room would be needed again at once, and the last one has fresh records.
    if (page > 0 && page < this.#ints.length - 1 && this.#room.length > 1) this.#release(page);
  }

  /** An int in the byte order of this machine. */
  word(record: number, field: number): number {
    return this.#ints[record >>> PAGE_BITS][(record & PAGE_MASK) * this.#words + field];
  }

  setWord(record: number, field: number, value: number): void {
    this.#ints[record >>> PAGE_BITS][(record & PAGE_MASK) * this.#words + field] = value;
  }

  /** The memory that holds a record, from {@link start} on. */
  view(record: number): DataView {
    return this.#views[record >>> PAGE_BITS];
  }

  /** The same memory as words. */
  ints(record: number): Int32Array {
    return this.#ints[record >>> PAGE_BITS];
  }

  /** In bytes. */
  start(record: number): number {
    return ((record & PAGE_MASK) * this.#words) << 2;
  }

  #addFree(page: number, record: number): void {
    if (this.#free[page] === 0) this.#room.push(page);
    this.setWord(record, 0, this.#free[page]);
    this.#free[page] = record;
  }

  #release(page: number): void {
    this.#room.splice(this.#room.lastIndexOf(page), 1);
    this.#released.push(page);
    this.#free[page] = 0;
    this.#ints[page] = this.#zeros ??= this.#ints[page].fill(0);
    this.#views[page] = new DataView(this.#zeros.buffer);
  }

  #reopen(): void {
    const page = this.#released.pop() as number;
    this.#allocate(page, PAGE_RECORDS);
    for (let place = PAGE_MASK; place >= 0; place--) this.#addFree(page, page << PAGE_BITS | place);
  }

  #reuse(): number {
    const page = this.#room[this.#room.length - 1];
    const record = this.#free[page];
    this.#free[page] = this.word(record, 0);
    if (this.#free[page] === 0) this.#room.pop();
    // `fill` would call the runtime.
    for (let field = 0; field < this.#words; field++) this.setWord(record, field, 0);
    return record;
  }

  #open(): number {
    const record = this.#fresh++;
    const page = record >>> PAGE_BITS;
    if (page === this.#ints.length) this.#allocate(page, PAGE_RECORDS);
    else if (page === 0 && record * this.#words === this.#ints[0].length) {
      this.#allocate(0, 2 * record);
    }
    return record;
  }

  #allocate(page: number, records: number): void {
    const ints = new Int32Array(records * this.#words);
    if (page < this.#ints.length) ints.set(this.#ints[page]);
    else this.#free[page] = this.#live[page] = 0;
    this.#ints[page] = ints;
    this.#views[page] = new DataView(ints.buffer);
  }
}
