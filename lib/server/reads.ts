// Answers everything that needs only this server's own tree and no txn. It makes the checks in the
// order of client.md 3.7 and sets watches (client.md 6). The common reads build no bigint and no
// object: the header, the data and the stat's own bytes go straight into the connection's buffer.
//
// Must agree with the reading half of FinalRequestProcessor.

import { isFault } from "../base/errors.ts";
import { maskDigest, Perm, permits, userNameOf } from "../auth/mod.ts";
import type { Input } from "../codec/input.ts";
import type { Output } from "../codec/output.ts";
import {
  readSetWatches,
  readSetWatches2,
  writeMultiHeader,
  writeWhoAmIResponse,
} from "../records/client.ts";
import { writeACL } from "../records/data.ts";
import { ROOT, STAT_SIZE } from "../tree/nodes.ts";
import { setWatches } from "../tree/rearm.ts";
import type { Tree, Znode } from "../tree/tree.ts";
import type { WatchTable } from "../tree/watch_table.ts";
import { NULL_PATH, WatchMode } from "../tree/watches.ts";
import { ErrorCode, OpCode, opName, Xid } from "../txn/opcodes.ts";
import { MULTI_END } from "../wire/multi.ts";
import type { Connection } from "./connection.ts";
import { readMultiReads } from "./multi_ops.ts";
import { NamespaceMeter } from "./namespaces.ts";
import { NO_ROOM } from "./refusals.ts";
import type { ServerState } from "./state.ts";

/**
 * Most bytes of results in one answer. Clients read far less, and one frame could ask for 50 GB.
 */
const MULTI_READ_MAX = 64 * 1024 * 1024;
/** Building the text of a path costs as much as visiting this number of znodes. */
const PATH_VISIT = 8;
/** The length in front of data. */
const INT_SIZE = 4;

export class Reads {
  readonly #state: ServerState;
  readonly #tree: Tree;
  readonly #namespaces: NamespaceMeter;
  readonly #multiReadMax: number;

  constructor(state: ServerState) {
    this.#state = state;
    this.#tree = state.tree;
    this.#namespaces = new NamespaceMeter(state.meters, "read_per_namespace");
    this.#multiReadMax = Math.min(MULTI_READ_MAX, state.limits.listBytes);
  }

  /** Answers one read whose body is in `input`. Returns the error code of the answer. */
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
      out.rewind(bodyAt);
    }
    if (err !== 0) {
      // The results that a multiRead already has stay after the error, as in Java (client.md 3.1).
      if (op !== OpCode.multiRead) out.rewind(bodyAt);
      out.patch(errAt, err);
    }
    out.patchLength(at);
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
    if (watch && !this.#setWatch(tree.watches.data, path, conn)) return NO_ROOM;
    const at = out.size;
    tree.writeData(node, out);
    tree.writeStat(node, out);
    this.#namespaces.add(path, out.size - at - INT_SIZE);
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
    if (!this.#writeChildren(conn, node, out)) return ErrorCode.MARSHALLINGERROR;
    if (watch && !this.#setWatch(tree.watches.child, path, conn)) return NO_ROOM;
    this.#state.longLists.listed(path, node, out.size - at, conn);
    const count = tree.childCount(node);
    // Java counts the names and a stat, also if it sends no stat.
    this.#namespaces.add(path, out.size - at - INT_SIZE * (1 + count) + STAT_SIZE);
    if (withStat) tree.writeStat(node, out);
    return 0;
  }

  /** False: the list is too long. */
  #writeChildren(conn: Connection, node: Znode, out: Output): boolean {
    const { flow, limits, room } = this.#state;
    flow.visited(this.#tree.childCount(node));
    if (this.#tree.writeChildren(node, out, limits.listBytes)) return true;
    room.refuse("a list", "listBytes", conn.client.host);
    return false;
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
    const number = this.#tree.descendants(node);
    if (node !== ROOT) this.#state.flow.visited(number);
    // With the path "" the root counts itself, because Java's prefix is then "" + "/".
    out.int(number + (path === "" ? 1 : 0));
    return 0;
  }

  /** Lists the ephemerals of this session only, by a prefix that is compared as text. */
  #getEphemerals(conn: Connection, input: Input, out: Output): number {
    const prefix = input.ustring();
    const all = prefix === null || isEverything(prefix);
    const count = out.reserve();
    let found = 0;
    const pathOf = this.#tree.pathMaker();
    for (const node of this.#tree.ephemeralNodesOf(conn.sessionId)) {
      const path = pathOf(node);
      this.#state.flow.visited(PATH_VISIT);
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
    let bytes = 0;
    let err = reads === null ? ErrorCode.MARSHALLINGERROR as number : 0;
    for (const { type, path } of reads ?? []) {
      if (out.size - start > this.#multiReadMax) return this.#tooLong(conn, out, start);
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
      const contentAt = out.size + INT_SIZE;
      if (type === OpCode.getData) tree.writeData(node, out);
      else if (!this.#writeChildren(conn, node, out)) {
        out.rewind(start);
        return ErrorCode.MARSHALLINGERROR;
      }
      bytes += out.size - contentAt;
      if (multiReadMaxBytes > 0 && bytes > multiReadMaxBytes) {
        out.rewind(start);
        return ErrorCode.BADARGUMENTS;
      }
      if (type === OpCode.getData) tree.writeStat(node, out);
      else longLists.listed(path, node, out.size - contentAt, conn);
      accounting.note(conn, type, path, 0, out.size - contentAt);
    }
    writeMultiHeader(out, MULTI_END);
    return err;
  }

  #tooLong(conn: Connection, out: Output, start: number): number {
    out.rewind(start);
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
