// The entry `zkpeer/conform`. The command `zkpeer conform server` calls the same function.

/**
 * Tests whether a server behaves as Apache ZooKeeper does on its client port.
 *
 * ```ts
 * import { conformServer } from "zkpeer/conform";
 *
 * const results = await conformServer("127.0.0.1:2181", { only: ["create"] });
 * if (!results.hasPassed) throw new Error(results.text());
 * ```
 *
 * @module
 */

import { type Address, parseAddress } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { BOOLEAN, check, checkOptions, FUNCTION, type Kind } from "../../client/arguments.ts";
import { listOf, SIGNAL, TEXT } from "../../client/arguments.ts";
import { wireOf } from "../../tools/conform/capture_file.ts";
import { choose, GROUPS } from "../../tools/conform/groups.ts";
import { isRelease } from "../../tools/conform/release.ts";
import type { ConformResults, JudgeOptions } from "../../tools/conform/results.ts";
import { PATIENCE_SECONDS, releaseOf, runCases } from "../../tools/conform/run.ts";
import { USUAL_PORTS } from "../../tools/remote/target.ts";
import { runSuite } from "./conform_files.ts";
import { hostRemote } from "./connect.ts";

export type { CaseResult, ConformResults, JudgeOptions } from "../../tools/conform/results.ts";

/** The options of {@link conformServer}. Each is an option of `zkpeer conform server` too. */
export interface ConformOptions extends JudgeOptions {
  /** Groups such as `watch`, and cases such as `create/7`; all by default. */
  readonly only?: readonly string[] | undefined;
  /** The release of Java to compare with, such as `3.8`; by default the one that `srvr` reports. */
  readonly as?: string | undefined;
  /** How long to wait for one answer, in milliseconds; 5000 by default. */
  readonly waitMs?: number | undefined;
  /** `host:port` of a reference server. Failures that it has too do not count. */
  readonly like?: string | undefined;
  /** `host:port` of another member of the same ensemble. */
  readonly second?: string | undefined;
  /** `host:port` of a member of any ensemble that has lost its majority. */
  readonly minority?: string | undefined;
  /** `user:password` of a super user of the server. */
  readonly superUser?: string | undefined;
  /** Stops the server if it runs, and starts it. It throws if it cannot. */
  readonly restart?: (() => unknown) | undefined;
  /** Also runs the cases that disturb other clients. */
  readonly mayHarm?: boolean | undefined;
  /** Also runs the cases that wait, such as for the end of a session. */
  readonly slow?: boolean | undefined;
}

const KINDS: { readonly [name in keyof ConformOptions]-?: Kind } = {
  only: listOf(TEXT),
  as: ["a release such as 3.8", (value) => typeof value === "string" && isRelease(value)],
  waitMs: ["a number above 0", (value) => Number.isFinite(value) && Number(value) > 0],
  like: TEXT,
  second: TEXT,
  minority: TEXT,
  superUser: TEXT,
  restart: FUNCTION,
  mayHarm: BOOLEAN,
  slow: BOOLEAN,
  strict: BOOLEAN,
  expect: TEXT,
  writeExpect: TEXT,
  repeat: ["a whole number from 0", (value) => Number.isInteger(value) && Number(value) >= 0],
  signal: SIGNAL,
  onCase: FUNCTION,
  onRepeat: FUNCTION,
};

/**
 * Runs the cases against the server at `host:port`. It writes only below one node with a random
 * name, and removes that at the end.
 *
 * A failed case does not reject the promise: look at `hasPassed`. It rejects with an error whose
 * `code` is `LINK`, `RESOLVE` or `TIMEOUT` when the server cannot be reached, and `CONFIG` for an
 * unknown case, a wrong address or a file that cannot be used. A wrong option is a TypeError.
 * If `onCase` or `onRepeat` throws, it stops, removes its node, and rejects with that error.
 */
export async function conformServer(
  server: string,
  options: ConformOptions = {},
): Promise<ConformResults> {
  check("conformServer", "server", server, TEXT);
  checkOptions("conformServer", options, KINDS);
  const { superUser, restart, mayHarm, slow, signal } = options;
  const address = addressOf(server);
  const [like, second, minority] = [options.like, options.second, options.minority]
    .map((text) => text === undefined ? undefined : addressOf(text));
  const ports = hostRemote();
  const patienceMs = options.waitMs ?? PATIENCE_SECONDS * 1000;
  let chosenRelease = options.as;
  return await runSuite({
    mode: "server",
    groups: GROUPS,
    cases: choose(options.only ?? []),
    tested: server,
    async run(cases, ended) {
      chosenRelease ??= await releaseOf(ports, like ?? address) ?? ZOOKEEPER_VERSION;
      const release = chosenRelease;
      /** What `onCase` has thrown. It waits until the nodes are removed. */
      const thrown: unknown[] = [];
      const isStopped = (): boolean => signal?.aborted === true || thrown.length > 0;
      const common = { ports, release, patienceMs, slow, isStopped };
      const [{ outcomes, left, isGone }, other] = await Promise.all([
        runCases(cases, {
          ...common,
          address,
          second,
          minority,
          superUser,
          mayHarm,
          restart: restart === undefined ? undefined : () => troubleOf(restart),
          ended(outcome) {
            try {
              if (thrown.length === 0) ended?.(outcome, release);
            } catch (error) {
              thrown.push(error);
            }
          },
        }),
        like === undefined || ended === null ? null : runCases(cases, { ...common, address: like }),
      ]);
      if (thrown.length > 0) throw thrown[0];
      return {
        outcomes,
        isGone,
        release,
        left: [left, other?.left ?? null].filter((node) => node !== null),
        reference: other && new Map(other.outcomes.map((one) => [one.case.id, one])),
        wire: () => wireOf(outcomes, address),
      };
    },
  }, options);
}

function addressOf(text: string): Address {
  const address = parseAddress(text, USUAL_PORTS.client);
  if (address !== null) return address;
  throw new Fault("CONFIG", `'${text}' is not a server address`, { hint: "write host:port" });
}

/** What `work` has thrown, as a sentence; null: nothing. */
async function troubleOf(work: () => unknown): Promise<string | null> {
  try {
    await work();
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
