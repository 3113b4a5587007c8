// How a server that serves asks its disk. A member of an ensemble never waits for the answer,
// because the others wait for its heartbeats. A standalone server with one folder waits, and gets
// the answer at once. With two folders it does not, so that its log goes on while the other hangs.

import { type Fault, isFault } from "../../base/errors.ts";
import type { Disk, LaterName } from "../../ports.ts";

/** As {@link Disk.later}, but `done` may be called from within the call. */
export type Ask = Disk["later"];

export const askLater = (disk: Disk): Ask => (...call) => disk.later(...call);

export const askNow = (disk: Disk): Ask => (name, args, done) => done(resultOf(disk, name, args));

/** The result of a synchronous call, or its fault. */
export function resultOf<Name extends LaterName>(
  disk: Disk,
  name: Name,
  args: Parameters<Disk[Name]>,
): ReturnType<Disk[Name]> | Fault {
  try {
    return Reflect.apply(disk[name], disk, args);
  } catch (error) {
    if (!isFault(error)) throw error;
    return error;
  }
}

/** The bytes of some files together. One that is gone or cannot be looked at counts as empty. */
export function sizeOfAll(ask: Ask, paths: readonly string[], done: (bytes: number) => void): void {
  let [sum, left] = [0, paths.length];
  if (left === 0) return done(0);
  for (const path of paths) {
    ask("size", [path], (size) => {
      if (typeof size === "number") sum += size;
      if (--left === 0) done(sum);
    });
  }
}

/** A question that is open at most once at a time, so that a frozen disk collects no calls. */
export class Question<Subject = void> {
  readonly #put: (subject: Subject, answered: () => void) => void;
  #isOpen = false;
  /** What was asked since the open question was put. */
  #next: { readonly subject: Subject; readonly done: (() => void) | undefined } | null = null;

  constructor(put: (subject: Subject, answered: () => void) => void) {
    this.#put = put;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Puts the question now, or after the open one. Of the callbacks that wait, the last is kept. */
  renew(subject: Subject, done?: () => void): void {
    if (this.#isOpen) return void (this.#next = { subject, done: done ?? this.#next?.done });
    this.#isOpen = true;
    this.#put(subject, () => {
      const next = this.#next;
      this.#isOpen = false;
      this.#next = null;
      done?.();
      if (next !== null) this.renew(next.subject, next.done);
    });
  }
}
