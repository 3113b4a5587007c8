// Numbered records of one size, in pages outside the garbage-collected heap. Record 0 is never
// handed out, and has only zeros. Taking a record may move the first page, so nobody may keep a
// page's memory across that.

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
  /** The first free record. Word 0 of a free record names the next one. */
  #free = 0;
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
    return this.#ints.length * this.#ints[0].byteLength;
  }

  /** Bytes of the records in use. */
  get used(): number {
    return 4 * this.#words * this.#count;
  }

  /** A record of zeros. */
  take(): number {
    this.#count += 1;
    return this.#free !== 0 ? this.#reuse() : this.#open();
  }

  give(record: number): void {
    this.setWord(record, 0, this.#free);
    this.#free = record;
    this.#count -= 1;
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

  #reuse(): number {
    const record = this.#free;
    this.#free = this.word(record, 0);
    const first = this.start(record) >> 2;
    this.#ints[record >>> PAGE_BITS].fill(0, first, first + this.#words);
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
    this.#ints[page] = ints;
    this.#views[page] = new DataView(ints.buffer);
  }
}
