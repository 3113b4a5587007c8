// Clients that ask for much: what they ask, and the znodes that they need. `bench server` lets a quiet
// client wait beside them, and `bench bad-day` sends them to a leader all at once.

import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { type Ask, burstOf, LoadConnection, type Target } from "../support/load.ts";
import { createAsk, getAsk, setAsk, times } from "../support/measures.ts";

export interface Load {
  readonly clients: number;
  /** The request of the client with this number. */
  ask(client: number): Ask;
  /** Each client has `depth` bursts of this many requests under way. */
  readonly burst: number;
  readonly depth: number;
  /** The creates that it needs. */
  needs(): Ask[];
}

export const QUIET_PATH = "/small";
const CHILDREN = 40_000;

const listAsk = (path: string): Ask => ({ ...getAsk(path), op: OpCode.getChildren2 });
const dataOf = (bytes: number): Uint8Array<ArrayBuffer> => new Uint8Array(bytes).fill(7);

const lists = (clients: number, depth: number): Load => ({
  clients,
  ask: () => listAsk("/jobs"),
  burst: 1,
  depth,
  needs: () => [
    createAsk("/jobs"),
    ...times(CHILDREN, (i) => createAsk(`/jobs/job-${String(i).padStart(10, "0")}`, 0, dataOf(0))),
  ],
});

const reads = (clients: number, depth: number, bytes: number, znodes = 1): Load => ({
  clients,
  ask: (client) => getAsk(`/state-${bytes}-${client % znodes}`),
  burst: 1,
  depth,
  needs: () => times(znodes, (i) => createAsk(`/state-${bytes}-${i}`, 0, dataOf(bytes))),
});

const pipelines = (ask: Ask): Load => ({
  clients: 1,
  ask: () => ask,
  burst: 1000,
  depth: 20,
  needs: () => [],
});

export const LOADS = {
  "one lister": lists(1, 50),
  "small reads": pipelines(getAsk(QUIET_PATH)),
  "large reads": reads(1, 200, 500_000),
  "writes": pipelines(setAsk(QUIET_PATH)),
  "50 listers": lists(50, 1),
  "herd of listers": lists(1000, 1),
  "herd of readers": reads(1000, 1, 900_000),
  "herd of different readers": reads(1000, 1, 300_000, 1000),
  "wave": { ...pipelines(getAsk(QUIET_PATH)), clients: 2000, burst: 1, depth: 1 },
} as const satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

/** Creates the znodes of a load. Those that exist stay as they are. */
export async function prepareFor(load: Load, target: Target): Promise<void> {
  const connection = await LoadConnection.open(target);
  const asks = [createAsk(QUIET_PATH), ...load.needs()];
  for (let at = 0; at < asks.length; at += 100) {
    await connection.once(burstOf(asks.slice(at, at + 100)));
  }
  await connection.close();
}
