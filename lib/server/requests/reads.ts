// Answers everything that needs only this server's own tree and no txn. It makes the checks in the
// order of client.md 3.7 and sets watches (client.md 6). The common reads build no bigint and no
// object: the header, the data and the stat's own bytes go straight into the connection's buffer.
//
// Long data and long lists are shared by all who read them, and are not copied. Before a long reply,
// flow.ts is asked. If that says no, the read has had no effect, and is made anew in a later turn.
//
// Must agree with the reading half of FinalRequestProcessor.

import { isFault } from "../../base/errors.ts";
import { maskDigest, Perm, permits, userNameOf } from "../auth/mod.ts";
import type { Input } from "../../codec/bytes/input.ts";
import type { Output } from "../../codec/bytes/output.ts";
import {
  readSetWatches,
  readSetWatches2,
  writeMultiHeader,
  writeWhoAmIResponse,
} from "../../codec/records/client.ts";
import { writeACL } from "../../codec/records/data.ts";
import { ROOT, STAT_SIZE } from "../tree/nodes.ts";
import { setWatches } from "../tree/rearm.ts";
import type { Tree, Znode } from "../tree/tree.ts";
import type { WatchTable } from "../tree/watch_table.ts";
import { NULL_PATH, WatchMode } from "../tree/watches.ts";
import { ErrorCode, OpCode, opName, Xid } from "../../codec/txn/opcodes.ts";
import { MULTI_END } from "../../codec/wire/multi.ts";
import { SMALL_REPLY } from "./client_memory.ts";
import type { Connection, Splice } from "./connection.ts";
import { costOfVisits } from "./costs.ts";
import { readMultiReads } from "./multi_ops.ts";
import { NamespaceMeter } from "./namespaces.ts";
import type { ReadEstimate } from "./read_estimate.ts";
import { NO_ROOM } from "./refusals.ts";
import type { ServerState } from "./state.ts";

/** In place of an error code: the reply must wait. */
export const LATER = 1;

/**
 * Most bytes of results in one answer. Clients read far less, and one frame could ask for 50 GB.
 */
const MULTI_READ_MAX = 64 * 1024 * 1024;
/** The length in front of data. */
const INT_SIZE = 4;

export class Reads {
  readonly #state: ServerState;
  readonly #tree: Tree;
  readonly #estimate: ReadEstimate;
  readonly #namespaces: NamespaceMeter;
  readonly #multiReadMax: number;
  readonly #sharedFrom: number;
  /** The shared parts of the reply that is being written, and the sum of their lengths. */
  readonly #splices: Splice[] = [];
  #splicedBytes = 0;

  constructor(state: ServerState) {
    this.#state = state;
    this.#tree = state.tree;
    this.#estimate = state.estimate;
    this.#sharedFrom = state.limits.sharedFromBytes;
    this.#namespaces = new NamespaceMeter(state.meters, "read_per_namespace");
    this.#multiReadMax = Math.min(MULTI_READ_MAX, state.limits.listBytes);
  }

  /** Answers one read whose body is in `input`. Returns the answer's error code, or LATER. */
  answer(conn: Connection, xid: number, op: number, input: Input): number {
    if (op === OpCode.setWatches || op === OpCode.setWatches2) {
      return this.#setWatches(conn, xid, op, input);
    }
    const out = conn.output();
    const at = out.reserve();
    out.int(op === OpCode.ping ? Xid.ping : xid);
    out.long(this.#tree.lastZxid);
    const errAt = out.reserve();
    out.patch(errAt, 0);
    const bodyAt = out.size;
    let err: number;
    try {
      err = this.#body(conn, op, input, out);
    } catch (fault) {
      this.#undecoded(conn, op, fault);
      err = ErrorCode.MARSHALLINGERROR;
      this.#rewind(out, bodyAt);
    }
    if (err === LATER) {
      this.#rewind(out, at);
      return LATER;
    }
    if (err !== 0) {
      // The results that a multiRead already has stay after the error, as in Java (client.md 3.1).
      if (op !== OpCode.multiRead) this.#rewind(out, bodyAt);
      out.patch(errAt, err);
    }
    out.patch(at, this.#sizeOf(out) - at - INT_SIZE);
    if (this.#splicedBytes > 0) this.#state.outbox.splice(conn, this.#splices.splice(0));
    this.#splicedBytes = 0;
    return err;
  }

  /** Writes the body. Returns the error code; 0: no error. */
  #body(conn: Connection, op: number, input: Input, out: Output): number {
    switch (op) {
      case OpCode.getData:
        return this.#getData(conn, input, out);
      case OpCode.exists:
        return this.#exists(conn, input, out);
      case OpCode.getChildren:
        return this.#getChildren(conn, input, out, false);
      case OpCode.getChildren2:
        return this.#getChildren(conn, input, out, true);
      case OpCode.ping:
        return 0;
      case OpCode.sync:
        out.ustring(input.ustring());
        return 0;
      case OpCode.getACL:
        return this.#getACL(conn, input, out);
      case OpCode.multiRead:
        return this.#multiRead(conn, input, out);
      case OpCode.getEphemerals:
        return this.#getEphemerals(conn, input, out);
      case OpCode.getAllChildrenNumber:
        return this.#getAllChildrenNumber(conn, input, out);
      case OpCode.whoAmI:
        return this.#whoAmI(conn, out);
      default:
        return this.#watch(conn, op, input, out);
    }
  }

  #getData(conn: Connection, input: Input, out: Output): number {
    const tree = this.#tree;
    const path = input.ustring();
    const watch = input.boolean();
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const node = tree.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#may(conn, node, Perm.READ)) return ErrorCode.NOAUTH;
    const length = tree.dataLength(node);
    if (length > SMALL_REPLY && !this.#admits(conn, OpCode.getData, node)) return LATER;
    if (watch && !this.#setWatch(tree.watches.data, path, conn)) return NO_ROOM;
    this.#writeData(node, out);
    tree.writeStat(node, out);
    this.#namespaces.add(path, length + STAT_SIZE);
    return 0;
  }

  #exists(conn: Connection, input: Input, out: Output): number {
    const tree = this.#tree;
    const path = input.ustring();
    const watch = input.boolean();
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    if (path.includes("\0")) return ErrorCode.BADARGUMENTS;
    const node = tree.get(path);
    if (node !== undefined && !this.#may(conn, node, Perm.READ)) return ErrorCode.NOAUTH;
    if (watch && !this.#setWatch(tree.watches.data, path, conn)) return NO_ROOM;
    if (node === undefined) return ErrorCode.NONODE;
    const at = out.size;
    tree.writeStat(node, out);
    this.#namespaces.add(path, out.size - at);
    return 0;
  }

  #getChildren(conn: Connection, input: Input, out: Output, withStat: boolean): number {
    const tree = this.#tree;
    const path = input.ustring();
    const watch = input.boolean();
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const node = tree.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#may(conn, node, Perm.READ)) return ErrorCode.NOAUTH;
    const at = out.size;
    if (!this.#writeShortList(conn, node, out, SMALL_REPLY)) {
      if (!this.#admits(conn, OpCode.getChildren, node)) return LATER;
      if (!this.#writeList(conn, node, out)) return ErrorCode.MARSHALLINGERROR;
    }
    if (watch && !this.#setWatch(tree.watches.child, path, conn)) return NO_ROOM;
    const size = this.#sizeOf(out) - at;
    this.#state.longLists.listed(path, node, size, conn);
    const count = tree.childCount(node);
    // Java counts the names and a stat, also if it sends no stat.
    this.#namespaces.add(path, size - INT_SIZE * (1 + count) + STAT_SIZE);
    if (withStat) tree.writeStat(node, out);
    return 0;
  }

  #admits(conn: Connection, op: number, node: Znode): boolean {
    const { cost, bytes } = this.#estimate.ofNode(conn, op, node);
    return this.#state.flow.admits(conn, cost, bytes);
  }

  #writeData(node: Znode, out: Output): void {
    const tree = this.#tree;
    const shared = tree.dataLength(node) > this.#sharedFrom ? tree.lendData(node) : null;
    if (shared === null) return tree.writeData(node, out);
    this.#state.memory.unsent.borrowed(shared.buffer);
    out.int(shared.length);
    this.#share(shared, out);
  }

  /** False, with nothing written: the list is longer than `bytesMax`, or probably is. */
  #writeShortList(conn: Connection, node: Znode, out: Output, bytesMax: number): boolean {
    const { flow, limits } = this.#state;
    if (this.#tree.guessListBytes(node) > bytesMax) return false;
    const at = out.size;
    flow.charge(conn, costOfVisits(this.#tree.childCount(node)));
    if (this.#tree.writeChildren(node, out, Math.min(bytesMax, limits.listBytes))) return true;
    out.rewind(at);
    return false;
  }

  /** False: the list is too long. */
  #writeList(conn: Connection, node: Znode, out: Output): boolean {
    const { flow, room, sharedLists } = this.#state;
    let list = sharedLists.find(node) ?? null;
    if (list === null) {
      if (this.#writeShortList(conn, node, out, this.#sharedFrom)) return true;
      flow.charge(conn, costOfVisits(this.#tree.childCount(node)));
      list = sharedLists.make(node);
    }
    if (list === null) room.refuse("a list", "listBytes", conn.client.host);
    else this.#share(list, out);
    return list !== null;
  }

  #share(bytes: Uint8Array, out: Output): void {
    this.#splices.push({ at: out.size, bytes });
    this.#splicedBytes += bytes.length;
  }

  /** The position in the buffer, as if the shared parts of this reply were in it. */
  #sizeOf(out: Output): number {
    return out.size + this.#splicedBytes;
  }

  /** `at` is before all shared parts of this reply. */
  #rewind(out: Output, at: number): void {
    out.rewind(at);
    this.#splices.length = this.#splicedBytes = 0;
  }

  /** False: there is no room for it. */
  #setWatch(table: WatchTable, path: string, conn: Connection): boolean {
    if (this.#state.room.refusesWatch(conn)) return false;
    table.add(path, conn, WatchMode.standard);
    return true;
  }

  #getACL(conn: Connection, input: Input, out: Output): number {
    const path = input.ustring();
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const node = this.#tree.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#may(conn, node, Perm.READ | Perm.ADMIN)) return ErrorCode.NOAUTH;
    const acl = this.#tree.aclShown(node);
    out.vector(this.#may(conn, node, Perm.ADMIN) ? acl : maskDigest(acl), writeACL);
    this.#tree.writeStat(node, out);
    return 0;
  }

  #getAllChildrenNumber(conn: Connection, input: Input, out: Output): number {
    const path = input.ustring();
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const node = this.#tree.get(path);
    if (node === undefined) return ErrorCode.NONODE;
    if (!this.#may(conn, node, Perm.READ)) return ErrorCode.NOAUTH;
    if (!this.#admits(conn, OpCode.getAllChildrenNumber, node)) return LATER;
    const number = this.#tree.descendants(node);
    if (node !== ROOT) this.#state.flow.charge(conn, costOfVisits(number));
    // With the path "" the root counts itself, because Java's prefix is then "" + "/".
    out.int(number + (path === "" ? 1 : 0));
    return 0;
  }

  /** Lists the ephemerals of this session only, by a prefix that is compared as text. */
  #getEphemerals(conn: Connection, input: Input, out: Output): number {
    const prefix = input.ustring();
    const all = prefix === null || isEverything(prefix);
    const { cost, bytes } = this.#estimate.ofEphemerals(conn);
    if (!this.#state.flow.admits(conn, cost, bytes)) return LATER;
    this.#state.flow.charge(conn, cost);
    const count = out.reserve();
    let found = 0;
    const pathOf = this.#tree.pathMaker();
    for (const node of this.#tree.ephemeralNodesOf(conn.sessionId)) {
      const path = pathOf(node);
      if (!all && !path.startsWith(prefix)) continue;
      out.ustring(path);
      found += 1;
      if (out.size - count <= this.#state.limits.listBytes) continue;
      this.#state.room.refuse("a list", "listBytes", conn.client.host);
      return ErrorCode.MARSHALLINGERROR;
    }
    out.patch(count, found);
    return 0;
  }

  #whoAmI(conn: Connection, out: Output): number {
    writeWhoAmIResponse(out, {
      clientInfo: conn.ids.map((id) => ({
        authScheme: id.scheme,
        user: userNameOf(id, this.#state.auth),
      })),
    });
    return 0;
  }

  /** Every part has its own result; one that fails does not stop the others. */
  #multiRead(conn: Connection, input: Input, out: Output): number {
    const tree = this.#tree;
    const { accounting, longLists } = this.#state;
    const reads = readMultiReads(input);
    const start = out.size;
    const { multiReadMaxOps, multiReadMaxBytes } = this.#state.options.throttle;
    if (multiReadMaxOps > 0 && (reads?.length ?? 0) > multiReadMaxOps) {
      return ErrorCode.BADARGUMENTS;
    }
    const need = this.#estimate.ofParts(conn, reads ?? []);
    if (!this.#state.flow.admits(conn, need.cost, Math.min(need.bytes, this.#multiReadMax))) {
      return LATER;
    }
    let bytes = 0;
    let err = reads === null ? ErrorCode.MARSHALLINGERROR as number : 0;
    for (const { type, path } of reads ?? []) {
      if (this.#sizeOf(out) - start > this.#multiReadMax) return this.#tooLong(conn, out, start);
      if (path === null) {
        err = ErrorCode.MARSHALLINGERROR;
        break;
      }
      const node = tree.get(path);
      if (node === undefined || !this.#may(conn, node, Perm.READ)) {
        const refusal = node === undefined ? ErrorCode.NONODE : ErrorCode.NOAUTH;
        writeMultiHeader(out, { type: OpCode.error, done: false, err: refusal });
        out.int(refusal);
        accounting.note(conn, type, path, refusal, 0);
        continue;
      }
      writeMultiHeader(out, { type, done: false, err: 0 });
      const contentAt = this.#sizeOf(out) + INT_SIZE;
      if (type === OpCode.getData) this.#writeData(node, out);
      else if (!this.#writeList(conn, node, out)) {
        this.#rewind(out, start);
        return ErrorCode.MARSHALLINGERROR;
      }
      bytes += this.#sizeOf(out) - contentAt;
      if (multiReadMaxBytes > 0 && bytes > multiReadMaxBytes) {
        this.#rewind(out, start);
        return ErrorCode.BADARGUMENTS;
      }
      if (type === OpCode.getData) tree.writeStat(node, out);
      else longLists.listed(path, node, this.#sizeOf(out) - contentAt, conn);
      accounting.note(conn, type, path, 0, this.#sizeOf(out) - contentAt);
    }
    writeMultiHeader(out, MULTI_END);
    return err;
  }

  #tooLong(conn: Connection, out: Output, start: number): number {
    this.#rewind(out, start);
    this.#state.note("warn", "server", "refused a multiRead: its answer would be too long", {
      client: conn.client.host,
      limit: this.#multiReadMax,
    });
    return ErrorCode.MARSHALLINGERROR;
  }

  #watch(conn: Connection, op: number, input: Input, out: Output): number {
    const { watches } = this.#tree;
    switch (op) {
      case OpCode.addWatch: {
        const path = input.ustring() ?? NULL_PATH;
        if (this.#state.room.refusesWatch(conn)) return NO_ROOM;
        if (!watches.add(path, conn, input.int())) return ErrorCode.MARSHALLINGERROR;
        out.int(0);
        return 0;
      }
      case OpCode.checkWatches:
        return watchAnswer(input, (path, type) => watches.has(path, conn, type));
      case OpCode.removeWatches:
        return watchAnswer(input, (path, type) => watches.remove(path, conn, type));
      default:
        return ErrorCode.UNIMPLEMENTED; // the intake lets nothing else through
    }
  }

  /** The events go out first, then the reply. */
  #setWatches(conn: Connection, xid: number, op: number, input: Input): number {
    // Clients ignore an error of this request, and would wait for events that never come.
    if (this.#state.room.refusesReturningWatches(conn)) {
      this.#state.close(conn);
      return NO_ROOM;
    }
    let err = ErrorCode.MARSHALLINGERROR as number;
    try {
      const asked = op === OpCode.setWatches2
        ? readSetWatches2(input)
        : { ...readSetWatches(input), persistentWatches: [], persistentRecursiveWatches: [] };
      if (setWatches(this.#tree, conn, asked.relativeZxid, asked)) err = 0;
    } catch (fault) {
      this.#undecoded(conn, op, fault);
    }
    this.#state.outbox.replyNow(conn, xid, err);
    return err;
  }

  #undecoded(conn: Connection, op: number, fault: unknown): void {
    if (!isFault(fault)) throw fault;
    this.#state.note("warn", "server", `cannot decode a request: ${fault.message}`, {
      client: conn.client.host,
      op: opName(op),
    });
  }

  #may(conn: Connection, node: Znode, permission: number): boolean {
    const acl = this.#tree.acl(node);
    if (acl === null || permits(acl, permission, conn.ids, this.#state.auth)) return true;
    this.#state.lacksPermission(conn);
    return false;
  }
}

function watchAnswer(
  input: Input,
  look: (path: string, type: number) => boolean | null,
): number {
  const found = look(input.ustring() ?? NULL_PATH, input.int());
  if (found === null) return ErrorCode.MARSHALLINGERROR;
  return found ? 0 : ErrorCode.NOWATCHER;
}

/** An empty prefix and the root ask for all ephemerals. */
const isEverything = (prefix: string): boolean => ["", "/"].includes(trimmed(prefix));

/**
 * Java's trim: removes every character up to the space, not only what Unicode calls white space.
 */
function trimmed(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && text.charCodeAt(start) <= 0x20) start += 1;
  while (end > start && text.charCodeAt(end - 1) <= 0x20) end -= 1;
  return text.slice(start, end);
}
