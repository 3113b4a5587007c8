// Data folders as an ensemble leaves them behind in a member that failed: made offline with the real
// store, so that a story can begin right there instead of waiting for the failure to happen.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isFault } from "../../../lib/base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid, zxidOf } from "../../../lib/base/ids.ts";
import type { Store } from "../../../lib/server/store/store.ts";
import type { Tree } from "../../../lib/server/tree/tree.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { DIGEST_VERSION, makeTxn } from "../../../lib/codec/txn/txn.ts";
import { closeStore, openStore } from "../data/data_dir.ts";
import { createPart } from "../data/tree_txns.ts";

/** The session that every write here belongs to; nobody has it any more. */
const CLIENT = 0x100000000000077n;

/** Java servers before 3.5 keep a log without a first snapshot. */
const TRUSTING = { snapshotTrustEmpty: true };

/** A folder that no server uses now. What is written becomes its newest history. */
export class Folder {
  readonly #dataDir: string;
  #store: Store;
  #tree: Tree;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    ({ store: this.#store, found: { tree: this.#tree } } = openStore(dataDir, TRUSTING));
  }

  get lastZxid(): Zxid {
    return this.#tree.lastZxid;
  }

  /** Logs the creation of a node as its leader proposed it: the next write of `epoch`. */
  create(path: string, epoch: Epoch = epochOf(this.lastZxid)): this {
    const zxid = epoch > epochOf(this.lastZxid) ? zxidOf(epoch, 1n) : this.lastZxid + 1n;
    const parent = this.#tree.get("");
    const cversion = parent === undefined ? 1 : this.#tree.persisted(parent).cversion + 1;
    const { type, body } = createPart(path, { cversion });
    const header = { clientId: CLIENT, cxid: 1, zxid, time: 1_700_000_000_000n + zxid, type };
    this.#tree.apply(makeTxn(header, body, null), false);
    const digest = { version: DIGEST_VERSION, treeDigest: this.#tree.digest() };
    this.#store.append(makeTxn(header, body, digest));
    return this;
  }

  /** Changes data without a transaction, as a wrong hand would, and writes a snapshot with it. */
  async alter(path: string, data: Uint8Array): Promise<this> {
    const node = this.#tree.get(path);
    assert.ok(node !== undefined, path);
    const { mzxid: zxid, mtime: time, version } = this.#tree.persisted(node);
    const { lastZxid } = this.#tree;
    const body = { kind: "setData", record: { path, data, version } } as const;
    const header = { clientId: CLIENT, cxid: 1, zxid, time, type: OpCode.setData };
    this.#tree.apply(makeTxn(header, body, null), false);
    this.#tree.lastZxid = lastZxid;
    await this.#snapshotNow();
    return this;
  }

  /** Writes a snapshot of all that is in the folder, as a Java server does when it wins a vote. */
  async snapshot(): Promise<void> {
    await this.#reopen();
    await this.#snapshotNow();
  }

  #snapshotNow(): Promise<void> {
    return new Promise<void>((done, failed) =>
      this.#store.takeSnapshot(true, (result) => isFault(result) ? failed(result) : done())
    );
  }

  /**
   * Adds a snapshot of another history, such as Java servers leave above the point to which they
   * truncated their log; `keep` says how much of it was written.
   */
  async stray(write: (other: Folder) => void, keep = 1): Promise<void> {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-stray-"));
    try {
      const other = new Folder(dir);
      write(other);
      await other.snapshot();
      const name = `snapshot.${other.lastZxid.toString(16)}`;
      await other.close();
      const bytes = readFileSync(join(dir, "version-2", name));
      const part = bytes.subarray(0, Math.floor(keep * bytes.length));
      writeFileSync(join(this.#dataDir, "version-2", name), part);
    } finally {
      rmSync(dir, { recursive: true });
    }
  }

  /** Removes all but the newest snapshot, as in a member that has everything from a leader. */
  async forgetOlder(): Promise<void> {
    await this.#reopen();
    const folder = join(this.#dataDir, "version-2");
    const names = readdirSync(folder).filter((name) => /^(log|snapshot)\./.test(name));
    const kept = `snapshot.${this.lastZxid.toString(16)}`;
    assert.ok(names.includes(kept), `${kept} is not among ${names.join(" ")}`);
    for (const name of names) if (name !== kept) rmSync(join(folder, name));
  }

  /** Ends the log file; the next write begins another. */
  async #reopen(): Promise<void> {
    await closeStore(this.#store);
    ({ store: this.#store, found: { tree: this.#tree } } = openStore(this.#dataDir, TRUSTING));
  }

  /** Ends the work. `epoch` is what the member has accepted and established. */
  async close(epoch: Epoch | null = null): Promise<void> {
    await closeStore(this.#store);
    if (epoch === null) return;
    for (const name of ["acceptedEpoch", "currentEpoch"]) {
      writeFileSync(join(this.#dataDir, "version-2", name), String(epoch));
    }
  }

  toString(): string {
    return `${this.#dataDir} up to ${hex(this.lastZxid)}`;
  }
}
