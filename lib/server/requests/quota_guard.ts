// Quotas on the leader (client.md 4.9): decides whether a create or setData may go ahead. It
// measures the applied tree, so that two creates of one multi can pass a limit by one, as in Java.
//
// Must agree with ZooKeeperServer.checkQuota.

import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Tree } from "../tree/tree.ts";

/** Each limit is logged at most once in this time: a client may try 1000 times a second. */
const QUIET: Millis = 1000;
/** Most limits that are remembered as logged. Clients choose the paths, and so their number. */
const NOTED_MAX = 100;

export class QuotaGuard {
  /** Monotonic time of the current request. */
  now: Millis = 0;
  /** When each limit was last logged, and how often it was exceeded since. */
  readonly #noted = new Map<string, { readonly at: Millis; unsaid: number }>();
  readonly #tree: Tree;
  readonly #enforced: boolean;
  readonly #note: Trace["note"];
  readonly #refused: (path: string) => void;

  /** `refused` gets the path of each refusal, for the counter by namespace. */
  constructor(
    tree: Tree,
    enforced: boolean,
    note: Trace["note"],
    refused: (path: string) => void,
  ) {
    this.#tree = tree;
    this.#enforced = enforced;
    this.#note = note;
    this.#refused = refused;
  }

  refusesCreate(path: string, data: Uint8Array | null): boolean {
    return this.#enforced && this.#refuses(path, 1n, BigInt(data?.length ?? 0));
  }

  refusesSetData(path: string, lengthBefore: number, data: Uint8Array | null): boolean {
    return this.#enforced && this.#refuses(path, 0n, BigInt((data?.length ?? 0) - lengthBefore));
  }

  #refuses(path: string, count: bigint, bytes: bigint): boolean {
    const usage = this.#tree.quotas.usageOf(path);
    if (usage === null || usage.limits === null || usage.used === null) return false;
    const { limits, used, prefix } = usage;
    const over =
      this.#isOver(prefix, "count", used.count, count, limits.countHardLimit, limits.count) ||
      this.#isOver(prefix, "bytes", used.bytes, bytes, limits.byteHardLimit, limits.bytes);
    if (over) this.#refused(path);
    return over;
  }

  /** True when a hard limit is exceeded. A soft one is only logged. */
  #isOver(
    prefix: string,
    what: "count" | "bytes",
    used: bigint,
    more: bigint,
    hard: bigint,
    soft: bigint,
  ): boolean {
    const isHard = hard > -1n;
    const limit = isHard ? hard : soft;
    if (more === 0n || limit <= -1n || used + more <= limit) return false;
    const text = `the ${isHard ? "hard" : "soft"} ${what} quota of ${prefix} is exceeded`;
    this.#say(text, { path: prefix, [what]: used + more, limit });
    return isHard;
  }

  #say(text: string, facts: Parameters<Trace["note"]>[3]): void {
    const noted = this.#noted.get(text);
    if (noted !== undefined && this.now - noted.at < QUIET) {
      noted.unsaid += 1;
      return;
    }
    this.#noted.delete(text); // the newest is the last
    this.#noted.set(text, { at: this.now, unsaid: 0 });
    const [oldest] = this.#noted.keys();
    if (this.#noted.size > NOTED_MAX && oldest !== undefined) this.#noted.delete(oldest);
    const unsaid = noted?.unsaid ?? 0;
    this.#note("warn", "quota", text, unsaid === 0 ? facts : { ...facts, unsaid });
  }
}
