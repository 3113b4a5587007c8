// A standalone server: it orders its own writes (requests/standalone.ts) and commits them when they
// are on disk.
//
// Must agree with ZooKeeperServerMain and ZooKeeperServer.loadData.

import { ExitCode, Fault } from "../../../base/errors.ts";
import { hex, type Zxid } from "../../../base/ids.ts";
import type { Server } from "../../requests/server.ts";
import { Standalone } from "../../requests/standalone.ts";
import type { Role, RoleContext } from "./role.ts";

export class StandaloneRole implements Role {
  readonly phase = "";
  readonly #context: RoleContext;
  readonly #hasSnapshot: boolean;
  #backend: Standalone | null = null;
  #server: Server | null = null;

  /** `hasSnapshot`: the tree is on disk as it is, because it was restored. */
  constructor(context: RoleContext, hasSnapshot: boolean) {
    this.#context = context;
    this.#hasSnapshot = hasSnapshot;
  }

  get server(): Server | null {
    return this.#server;
  }

  start(): void {
    const context = this.#context;
    const { replica, note } = context;
    const { tree, store } = replica;
    const orphans = tree.killOrphanEphemerals();
    if (orphans.length > 0) {
      note("info", "peer", "removed ephemerals whose sessions have ended", {
        count: orphans.length,
      });
    }
    // No other server can have the data of a standalone one (storage.md 7.5).
    if (tree.lastZxid < 0n) tree.lastZxid = 0n;
    const clock = context.newClock();
    const tracker = context.newTracker();
    tracker.load(tree.sessions, clock.now().mono);
    const backend = new Standalone({
      prepare: context.newPrepare(tree, tracker, () => !store.isSpaceLow),
      append: (txn) => store.append(txn),
      committed: (txn, now) => replica.commit(txn, this.#server, now),
      now: () => clock.now(),
    });
    this.#backend = backend;
    if (!this.#hasSnapshot) this.#takeSnapshot();
    this.#server = context.newServer(tree, backend, tracker);
    context.serve(this.#server);
    note("info", "peer", "serving alone", { zxid: hex(tree.lastZxid), znodes: tree.nodeCount });
  }

  durable(upTo: Zxid): void {
    this.#backend?.durable(upTo);
    this.#context.busy();
  }

  flushTurn(): void {}

  stop(why: string): void {
    const { replica } = this.#context;
    const proposed = this.#backend?.proposed ?? [];
    this.#backend = null;
    this.#server = null;
    this.#context.serve(null);
    // What was logged is our history, though its clients got no answer.
    replica.catchUpWithLog(proposed);
    this.#context.ended(why);
  }

  /** Java writes a snapshot at each start of a standalone server (storage.md 6.3). */
  #takeSnapshot(): void {
    const { replica, note } = this.#context;
    replica.store.takeSnapshot(false, (result) => {
      if (!(result instanceof Fault) || result.code === "PROTOCOL") return;
      if (result.detail.isEarly !== true) return this.#context.fatal(result, ExitCode.disk);
      note("warn", "store", "startup snapshot skipped", { why: result.message });
    });
  }
}
