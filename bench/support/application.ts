// The load that YARN, BookKeeper and Flink send: one session waits for each of its small writes,
// while many other sessions only ping.

import { clearInterval, setInterval } from "node:timers";
import type { Output } from "../../lib/codec/bytes/output.ts";
import { writeDeleteRequest, writeMultiHeader } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { type Ask, burstOf, noErrors, openSpread, type Target } from "./load.ts";
import { createAsk, type Scene, setAsk } from "./measures.ts";
import type { Facts } from "./table.ts";
import { waitingLoad } from "./waiting_load.ts";

export const APPLICATION: Facts = {
  name: "application",
  title: "create, multi, delete at a follower, 1,000 idle sessions",
  unit: "/s",
  expected: { atLeast: 1.3 },
};

const IDLE_SESSIONS = 1000;
/** So each session pings every 10 s, as one with a timeout of 30 s does. */
const PING_EVERY_MS = 10;
const CYCLES = 170;
const PATH = "/bench/job";

const deleteAsk = (path: string): Ask => ({
  op: OpCode.delete,
  write: (out) => writeDeleteRequest(out, { path, version: -1 }),
});

const multiAsk = (...parts: Ask[]): Ask => ({
  op: OpCode.multi,
  write: (out: Output) => {
    for (const { op, write } of parts) {
      writeMultiHeader(out, { type: op, done: false, err: -1 });
      write(out);
    }
    writeMultiHeader(out, { type: -1, done: true, err: -1 });
  },
});

/** Each write needs the one before it, so a refused multi shows as an error of the next delete. */
const CYCLE = [
  createAsk(PATH),
  multiAsk(deleteAsk(PATH), setAsk("/bench/n1"), createAsk(`${PATH}-done`)),
  deleteAsk(`${PATH}-done`),
].map((ask) => burstOf([ask]));
const PING = burstOf([{ op: OpCode.ping, write: () => {} }]);

/** The idle sessions are spread over `all`. A round returns the writes per second. */
export async function application(follower: Target, all: readonly Target[]): Promise<Scene> {
  const idle = await openSpread(all, IDLE_SESSIONS);
  const load = await waitingLoad([follower], 1, CYCLE);
  let next = 0;
  return {
    round: async () => {
      const pings: Promise<number>[] = [];
      const timer = setInterval(
        () => pings.push(idle[next++ % IDLE_SESSIONS].once(PING)),
        PING_EVERY_MS,
      );
      const writes = CYCLES * CYCLE.length;
      const { seconds } = await load.round(writes).finally(() => clearInterval(timer));
      await Promise.all(pings);
      noErrors(idle);
      return writes / seconds;
    },
    end: async () => void await Promise.all([load.end(), ...idle.map((one) => one.close())]),
  };
}
