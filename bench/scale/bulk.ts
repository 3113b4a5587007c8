// Creates many znodes, watches and sessions quickly.

import { writeMultiHeader, writeSetWatches } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import type { TestServer } from "../../tests/support/servers/java.ts";
import { type Ask, type Burst, burstOf, type LoadConnection, noErrors } from "../support/load.ts";
import { createAsk, setAsk, times } from "../support/measures.ts";
import type { Trial } from "./trial.ts";

/** The paths in one request. It is short enough not to be a stall of its own. */
export const BATCH = 500;
const CONNECTING = 100;
/** No znode has changed after this zxid, so setWatches fires no event. */
const FAR_ZXID = 1n << 62n;

export const childOf = (parent: string, i: number): string =>
  `${parent}/instance-${String(i).padStart(7, "0")}`;

function* batches<T>(count: number, size: number, make: (i: number) => T): Generator<T[]> {
  for (let at = 0; at < count; at += size) {
    yield times(Math.min(size, count - at), (i) => make(at + i));
  }
}

const multiAsk = (asks: readonly Ask[]): Ask => ({
  op: OpCode.multi,
  write: (out) => {
    for (const { op, write } of asks) {
      writeMultiHeader(out, { type: op, done: false, err: -1 });
      write(out);
    }
    writeMultiHeader(out, { type: -1, done: true, err: -1 });
  },
});

/** The header of a reply does not show that a multi has failed, so the caller counts the znodes. */
export function* creates(
  count: number,
  pathOf: (i: number) => string,
  flags = 0,
): Generator<Burst> {
  for (const asks of batches(count, BATCH, (i) => createAsk(pathOf(i), flags))) {
    yield burstOf([multiAsk(asks)]);
  }
}

export function* watches(count: number, pathOf: (i: number) => string): Generator<Burst> {
  for (const dataWatches of batches(count, BATCH, pathOf)) {
    const record = { relativeZxid: FAR_ZXID, dataWatches, existWatches: [], childWatches: [] };
    yield burstOf([{ op: OpCode.setWatches, write: (out) => writeSetWatches(out, record) }]);
  }
}

/** Sends one burst at a time, and encodes the next one while the server works. */
export async function send(connection: LoadConnection, bursts: Iterable<Burst>): Promise<void> {
  let answered: Promise<unknown> = Promise.resolve();
  for (const burst of bursts) {
    await answered;
    noErrors([connection]);
    answered = connection.once(burst);
  }
  await answered;
  noErrors([connection]);
}

export const request = (connection: LoadConnection, ...asks: Ask[]): Promise<void> =>
  send(connection, [burstOf(asks)]);

/** A server keeps its last 500 txns in memory. Large ones would distort a figure of memory. */
export const displaceRecentTxns = (connection: LoadConnection): Promise<void> =>
  request(connection, ...times(1000, () => setAsk("/")));

export async function connectMany(
  trial: Trial,
  server: TestServer,
  count: number,
): Promise<LoadConnection[]> {
  const all: LoadConnection[] = [];
  for (const some of batches(count, CONNECTING, () => trial.connect(server))) {
    all.push(...await Promise.all(some));
  }
  return all;
}
