// Resolves host names. Node resolves them in the pool of four threads that also writes files, and a
// name whose server does not answer blocks its thread for up to half a minute. So there is one
// look-up per name at a time, and two in total. A caller that has waited for a moment gets the last
// known address, or an answer directly from the name server, which needs no thread.

import { lookup, promises } from "node:dns";
import { isIP } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import type { Millis } from "../../base/time.ts";
import { awaited } from "../loop_work.ts";

/** `isOld`: the look-up has failed, and these are the last known addresses. */
export type Answer = (result: readonly string[] | Error, isOld?: boolean) => void;

/** The two ways to resolve names: by the system with its files, and directly by a name server. */
export interface NameSources {
  bySystem(host: string, answer: Answer): void;
  byServer(host: string, answer: Answer): void;
}

const THREADS_MAX = 2;
const PATIENCE: Millis = 300;
/** Maximum number of names with a known address. Members and their clients have far fewer. */
const KNOWN_MAX = 1000;

const SOURCES: NameSources = {
  bySystem: (host, answer) =>
    lookup(
      host,
      { all: true, verbatim: true },
      awaited((error, found) => {
        answer(error ?? [...new Set(found.map(({ address }) => address))]);
      }),
    ),
  byServer: (host, answer) => {
    const first = Promise.any([promises.resolve4(host), promises.resolve6(host)]);
    first.catch((error: Error) => error).then(awaited(answer));
  },
};

interface Waiting {
  readonly answer: Answer;
  readonly timer: ReturnType<typeof setTimeout>;
}

export class Names {
  readonly #sources: NameSources;
  readonly #known = new Map<string, readonly string[]>();
  /** For each name: the callers that wait for its look-up, which is in progress or queued. */
  readonly #waiting = new Map<string, Set<Waiting>>();
  readonly #queue: string[] = [];
  #running = 0;

  constructor(sources: NameSources = SOURCES) {
    this.#sources = sources;
  }

  /** Calls `answer` once, with at least one address or with the error of the look-up. */
  addressesOf(host: string, answer: Answer): void {
    let waiting = this.#waiting.get(host);
    if (waiting === undefined) {
      waiting = new Set();
      this.#waiting.set(host, waiting);
      this.#queue.push(host);
    }
    const one: Waiting = { answer, timer: setTimeout(() => this.#hurry(host, one), PATIENCE) };
    waiting.add(one);
    this.#next();
  }

  #next(): void {
    const host = this.#running < THREADS_MAX ? this.#queue.shift() : undefined;
    if (host === undefined) return;
    this.#running += 1;
    this.#sources.bySystem(host, (result) => {
      this.#running -= 1;
      const waiting = this.#waiting.get(host) ?? [];
      this.#waiting.delete(host);
      const found = this.#learn(host, result);
      for (const { answer, timer } of waiting) {
        clearTimeout(timer);
        answer(found, result instanceof Error);
      }
      this.#next();
    });
    this.#next();
  }

  /** The look-up takes long, or waits for others that do. */
  #hurry(host: string, one: Waiting): void {
    const known = this.#known.get(host);
    const finish = (found: readonly string[]): void => {
      if (this.#waiting.get(host)?.delete(one)) one.answer(found);
    };
    if (known !== undefined) return finish(known);
    this.#sources.byServer(host, (result) => {
      if (result instanceof Error || result.length === 0) return; // the system may still know the name
      this.#learn(host, result);
      finish(result);
    });
  }

  #learn(host: string, result: readonly string[] | Error): readonly string[] | Error {
    if (result instanceof Error) return this.#known.get(host) ?? result;
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(host, result);
    return result;
  }
}

/** A process must use only this one, because Node has two threads for all its look-ups. */
export const SYSTEM_NAMES: Names = new Names();

/** None for a name that is gone, because another machine may have its last address by now. */
export function currentAddresses(
  host: string,
  done: (found: readonly string[]) => void,
  names: Names = SYSTEM_NAMES,
): void {
  if (isIP(host) !== 0) return done([host]);
  names.addressesOf(host, (found, isOld) => done(found instanceof Error || isOld ? [] : found));
}
