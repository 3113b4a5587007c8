// Calls users' listeners, so that an exception in one harms nothing else.

export type Report = (error: unknown) => void;

/** Reports what `listener` throws, or what its promise rejects with. */
export function guarded(listener: () => unknown, report: Report): void {
  try {
    const result = listener();
    if (result instanceof Promise) result.catch(report);
  } catch (error) {
    report(error);
  }
}

export class Listeners<T> {
  readonly #all = new Set<(value: T) => void>();
  readonly #untold: T[] = [];
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  /** The result removes the listener. */
  add(listener: (value: T) => unknown): () => void {
    const call = (value: T): void => guarded(() => listener(value), this.#report);
    this.#all.add(call);
    return () => void this.#all.delete(call);
  }

  /** If a listener causes the next value, all listeners still get both in order. */
  tell(value: T): void {
    if (this.#untold.push(value) > 1) return;
    for (const next of this.#untold) {
      for (const call of [...this.#all]) if (this.#all.has(call)) call(next);
    }
    this.#untold.length = 0;
  }
}
