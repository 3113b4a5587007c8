// Opens a store on a memory disk and records its log; creates disks with a history.

import assert from "node:assert/strict";
import { Fault } from "../../../lib/base/errors.ts";
import {
  Store,
  type StoreHandler,
  type StoreOptions,
  type StoreRecovered,
} from "../../../lib/server/store/store.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import type { Txn } from "../../../lib/codec/txn/txn.ts";
import { MemoryDisk } from "../fakes/memory_disk.ts";
import { type Kit, kit, storeOptions, treeOptions } from "./store_kit.ts";

export interface Opened extends Kit {
  readonly store: Store;
  readonly found: StoreRecovered;
  readonly durable: bigint[];
  readonly fatal: Fault[];
}

export function open(
  disk: MemoryDisk,
  changes: Partial<StoreOptions> = {},
  seed = 1,
  handler: StoreHandler = {},
): Opened {
  const around = kit(disk, seed);
  const durable: bigint[] = [];
  const fatal: Fault[] = [];
  const store = new Store(around.ports, storeOptions(changes), {
    durable: (zxid) => void durable.push(zxid),
    failed: (fault) => void fatal.push(fault),
    ...handler,
  });
  const found = store.recover(treeOptions(around.ports.note));
  return { ...around, store, found, durable, fatal };
}

/** Appends and applies transactions, like a leader without followers. */
export function feed({ store, found }: Opened, txns: readonly Txn[]): void {
  for (const txn of txns) {
    store.append(txn);
    found.tree.apply(txn, false);
  }
  store.commitTurn();
}

export function newDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.makeDir("/");
  return disk;
}

/** A disk on which these transactions are durable, after its server was killed. */
export function diskWith(txns: readonly Txn[], changes: Partial<StoreOptions> = {}): MemoryDisk {
  const opened = open(newDisk(), changes);
  for (const txn of txns) {
    feed(opened, [txn]);
    opened.settle();
  }
  return opened.disk.kill();
}

export const treeAfter = (txns: readonly Txn[]): Tree => {
  const tree = new Tree(treeOptions());
  for (const txn of txns) tree.apply(txn, false);
  return tree;
};

export const isCorrupt = (...parts: string[]) => (error: unknown): boolean => {
  assert.ok(error instanceof Fault && error.code === "CORRUPT", String(error));
  for (const part of parts) assert.ok(error.message.includes(part), `${part} in ${error.message}`);
  return true;
};
