// Decides whether a snapshot shows transactions after a zxid. Transactions go on while a snapshot is
// written, and before 3.6 the file does not say how far they went (storage.md 7.3). Stats show most
// of them. But a deleted znode, a new access list and a session leave no zxid behind.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { DataDirs } from "../../server/store/data_dirs.ts";
import { LogReader } from "../../server/store/log/reader.ts";
import { filesFrom, filesOf, LOG, SNAPSHOT } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import type { LoadedSnapshot } from "../../server/store/survey.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { decodeTxn, isRefusedMulti, type Txn } from "../../codec/txn/txn.ts";

/** Unsure: a session ended later, and nothing tells whether its ephemerals are missing already. */
export type Fuzziness = "exact" | "ahead" | "unsure";

/** Transactions that are checked in one step. */
const STEP = 1000;

/** `tree` was made of `snapshot` and the transactions up to its last zxid. */
export function* fuzzinessOf(
  disk: ReadingDisk,
  dirs: DataDirs,
  snapshot: LoadedSnapshot,
  tree: Tree,
): Steps<Fuzziness> {
  if (snapshot.reach > tree.lastZxid) return "ahead";
  if (snapshot.hasEnd || snapshot.zxid === 0n) return "exact";
  // A server writes one snapshot at a time, so this one had ended when the next one began.
  const next = filesOf(disk, dirs.snapshots, SNAPSHOT).find(({ zxid }) => zxid > snapshot.zxid);
  const later = new LaterTxns(tree);
  let count = 0;
  for (const txn of txnsBetween(disk, dirs, tree.lastZxid, next?.zxid ?? null)) {
    if (later.isShown(txn)) return "ahead";
    if (++count % STEP === 0) yield;
  }
  return later.isUnsure ? "unsure" : "exact";
}

function* txnsBetween(
  disk: ReadingDisk,
  dirs: DataDirs,
  after: Zxid,
  upTo: Zxid | null,
): Generator<Txn, void> {
  for (const { path } of filesFrom(filesOf(disk, dirs.logs, LOG), after + 1n)) {
    const reader = new LogReader(disk, path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      if (upTo !== null && record.zxid > upTo) return;
      if (record.zxid > after) yield decodeTxn(record.entry);
    }
  }
}

/** Checks, in order, that the transactions after a tree still have their work to do in it. */
class LaterTxns {
  isUnsure = false;
  readonly #tree: Tree;
  /** Paths and sessions that the tree rightly lacks. */
  readonly #created = new Set<string | SessionId | null>();

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  isShown({ header, body }: Txn): boolean {
    if (body.kind !== "multi") return this.#shows(header.clientId, body);
    return !isRefusedMulti(body.parts) &&
      body.parts.some((part) => this.#shows(header.clientId, part.body));
  }

  #shows(session: SessionId, body: Txn["body"]): boolean {
    const tree = this.#tree;
    switch (body.kind) {
      case "create":
      case "createContainer":
      case "createTTL":
        this.#created.add(body.record.path);
        return false;
      case "delete":
        return this.#isGone(body.record.path);
      case "setACL": {
        const { path, version } = body.record;
        const node = this.#created.has(path) ? undefined : tree.get(path ?? "");
        return node !== undefined && tree.persisted(node).aversion === version;
      }
      case "createSession":
        this.#created.add(session);
        return tree.sessions.has(session);
      case "closeSession":
        if (this.#created.has(session)) return false;
        // A session may be closed twice, so its absence proves nothing.
        this.isUnsure ||= body.paths === null || !tree.sessions.has(session);
        return (body.paths ?? []).some((path) => this.#isGone(path));
      default:
        return false;
    }
  }

  #isGone(path: string | null): boolean {
    return !this.#created.has(path) && this.#tree.get(path ?? "") === undefined;
  }
}
