// Any number of alarms in the order of their times, as a binary heap. A process with thousands of
// clients has an alarm for each, and moves them all the time.

export interface Alarm {
  /** Infinity while it is not set. */
  due: number;
  /** Its index in the heap, while it is set. */
  place: number;
  ring(): void;
}

export class Alarms {
  readonly #heap: Alarm[] = [];

  /** Null if none is set. */
  get first(): Alarm | null {
    return this.#heap.length === 0 ? null : this.#heap[0];
  }

  /** Infinity clears the alarm. */
  set(alarm: Alarm, due: number): void {
    const heap = this.#heap;
    if (alarm.due === Infinity) alarm.place = heap.push(alarm) - 1;
    alarm.due = due;
    const moved = due === Infinity ? heap.pop() as Alarm : alarm;
    if (alarm.place < heap.length) this.#settle(moved, alarm.place);
  }

  /** Puts the alarm in the free place `at`, or as far above or below it as its time demands. */
  #settle(alarm: Alarm, at: number): void {
    const heap = this.#heap;
    for (;;) {
      const [parent, left] = [(at - 1) >> 1, 2 * at + 1];
      const child = left + 1 < heap.length && heap[left + 1].due < heap[left].due ? left + 1 : left;
      const rises = at > 0 && heap[parent].due > alarm.due;
      if (!rises && (child >= heap.length || heap[child].due >= alarm.due)) break;
      const next = rises ? parent : child;
      heap[at] = heap[next];
      heap[at].place = at;
      at = next;
    }
    heap[at] = alarm;
    alarm.place = at;
  }
}
