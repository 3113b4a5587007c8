// Values that wait for a `for await` loop.

import { Deque } from "../../base/deque.ts";
import { throwAtCaller } from "../errors.ts";
import { onAbort } from "./abort.ts";

/** Leaving the loop closes the stream. So do `close()`, `using` and `await using`. */
export interface Stream<T> extends AsyncIterableIterator<T>, Disposable, AsyncDisposable {
  /** Ends the stream. */
  close(): void;
}

export class Queue<T> implements Stream<T> {
  readonly #values = new Deque<T>();
  readonly #readers: (() => void)[] = [];
  readonly #end = new AbortController();
  #failure: { readonly error: unknown } | null = null;

  /** When `signal` aborts, the loop throws its reason. */
  constructor(signal?: AbortSignal) {
    this.onEnd(onAbort(signal, (reason) => {
      this.#values.clear();
      this.fail(reason);
    }));
  }

  get size(): number {
    return this.#values.size;
  }

  /** Aborts when the queue takes no more values. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  onEnd(task: () => void): void {
    onAbort(this.ended, task);
  }

  push(value: T): void {
    if (this.ended.aborted) return;
    this.#values.push(value);
    this.#wake();
  }

  /** Drops the values that nobody has read. */
  replaceAll(value: T): void {
    if (!this.ended.aborted) this.#values.clear();
    this.push(value);
  }

  /** The loop gets the waiting values, and then ends. */
  finish(): void {
    this.#end.abort();
    this.#wake();
  }

  /** The loop gets the waiting values, and then throws. */
  fail(error: unknown): void {
    if (!this.ended.aborted) this.#failure = { error };
    this.#end.abort(error);
    this.#wake();
  }

  close(): void {
    this.#values.clear();
    this.finish();
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    while (this.size === 0 && !this.ended.aborted) {
      await new Promise<void>((wake) => this.#readers.push(wake));
    }
    if (this.size > 0) return { done: false, value: this.#values.shift() as T };
    if (this.#failure !== null) throwAtCaller(this.#failure.error);
    return { done: true, value: undefined };
  }

  /** All waiting values, at least one. Null at the end. */
  async nextBatch(): Promise<T[] | null> {
    const first = await this.next();
    if (first.done) return null;
    return [first.value, ...Array.from({ length: this.size }, () => this.#values.shift() as T)];
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return Promise.resolve(this.close());
  }

  #wake(): void {
    for (const wake of this.#readers.splice(0)) wake();
  }
}
