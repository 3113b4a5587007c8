// Sessions that each wait for one reply before they send the next request. A program in C makes
// this load, because load.ts would be the limit. load.ts serves for TLS, and without a compiler.

import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { compiled } from "./compiled.ts";
import { type Burst, CLOSE, connectFrame, noErrors, openSpread, type Target } from "./load.ts";

export interface Round {
  readonly seconds: number;
  /** The milliseconds of each request of a lone session; empty for several. */
  readonly latencies: Float64Array;
}

export interface WaitingLoad {
  /** Each session sends this many requests. Rejects if one is refused. */
  round(each: number): Promise<Round>;
  end(): Promise<void>;
}

let program: string | null | undefined;

/** Spreads the sessions over the targets. Each burst is one request, and they are sent in turn. */
export function waitingLoad(
  targets: readonly Target[],
  sessions: number,
  requests: readonly Burst[],
): Promise<WaitingLoad> {
  if (targets[0].authority !== undefined) return inProcess(targets, sessions, requests);
  if (program === undefined) {
    program = compiled("waiting_load");
    if (program === null) console.error("  without Linux and cc, the load itself may be the limit");
  }
  return program === null
    ? inProcess(targets, sessions, requests)
    : inC(program, targets, sessions, requests);
}

async function inC(
  program: string,
  targets: readonly Target[],
  sessions: number,
  requests: readonly Burst[],
): Promise<WaitingLoad> {
  const frames = [connectFrame(), Buffer.concat(requests.map(({ bytes }) => bytes)), CLOSE.bytes];
  const child = spawn(program, [
    String(sessions),
    ...frames.map((bytes) => Buffer.from(bytes).toString("hex")),
    ...targets.flatMap(({ host, port }) => [host, String(port)]),
  ], { stdio: ["pipe", "pipe", "inherit"] });
  const ended = new Promise<void>((done) => child.on("close", () => done()));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const line = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done) throw new Error("the load generator has ended: nothing was measured");
    return value;
  };
  await line();
  return {
    async round(each) {
      child.stdin.write(`${each}\n`);
      const [errors, seconds, ...latencies] = (await line()).split(" ").map(Number);
      noErrors([{ errors }]);
      return { seconds, latencies: Float64Array.from(latencies) };
    },
    end() {
      child.stdin.end();
      return ended;
    },
  };
}

/** Each session begins with another request, so that they do not all write at the same time. */
const beginningAt = (first: number, requests: readonly Burst[]): Burst[] =>
  requests.map((_, i) => requests[(first + i) % requests.length]);

async function inProcess(
  targets: readonly Target[],
  sessions: number,
  requests: readonly Burst[],
): Promise<WaitingLoad> {
  const all = await openSpread(targets, sessions);
  return {
    async round(each) {
      const begun = performance.now();
      let latencies: Float64Array = new Float64Array(0);
      if (sessions === 1) latencies = await all[0].oneAtATime(requests, each);
      else await Promise.all(all.map((one, i) => one.flood(beginningAt(i, requests), each, 1)));
      noErrors(all);
      return { seconds: (performance.now() - begun) / 1000, latencies };
    },
    end: async () => void await Promise.all(all.map((one) => one.close())),
  };
}
