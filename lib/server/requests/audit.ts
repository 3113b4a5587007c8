// Writes audit lines: who changed what, from where, and with which result (operations.md 6.1). A
// server writes them for its own clients, after the commit.
//
// Must agree with Java's AuditHelper, ZKAuditProvider and DataTree.deleteNodes, quirks included.
// Unlike theirs, the lines show no password and no hash of one.

import type { AuthOptions } from "../auth/mod.ts";
import { userNameOf } from "../auth/mod.ts";
import { isFault } from "../../base/errors.ts";
import { hex, type SessionId } from "../../base/ids.ts";
import { Input } from "../../codec/bytes/input.ts";
import {
  readCreateRequest,
  readCreateTTLRequest,
  readDeleteRequest,
  readSetACLRequest,
  readSetDataRequest,
} from "../../codec/records/client.ts";
import { withoutSecret } from "../auth/secret_ids.ts";
import type { ACL, Id } from "../../codec/records/data.ts";
import type { Applied } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { readMultiRequest } from "../../codec/wire/multi.ts";
import type { Waiting } from "./connection.ts";
import { readable } from "../../base/text/safe.ts";

/** Takes finished lines; Java logs failures as errors. */
export type AuditSink = (line: string, isFailure: boolean) => void;

type Result = "success" | "failure" | "invoked";

/** The fields in Java's order. Null: the field is left out. */
interface Fields {
  readonly session?: string;
  readonly user: string | null;
  readonly ip?: string;
  readonly operation: string;
  readonly znode?: string | null;
  readonly znode_type?: string | null;
  readonly acl?: string | null;
}

/** The parts of a client's request that its txn does not contain. */
type Asked = Pick<Fields, "operation" | "znode" | "znode_type" | "acl">;

/** The kinds of znodes by the flags of a create. */
const MODES = [
  "persistent",
  "ephemeral",
  "persistent_sequential",
  "ephemeral_sequential",
  "container",
  "persistent_with_ttl",
  "persistent_sequential_with_ttl",
];

/** The parts of a multi that have their own line, by the type of their txn. */
const PARTS: ReadonlyMap<number, string> = new Map([
  [OpCode.create, "create"],
  [OpCode.create2, "create"],
  [OpCode.createTTL, "create"],
  [OpCode.createContainer, "create"],
  [OpCode.delete, "delete"],
  [OpCode.deleteContainer, "delete"],
  [OpCode.setData, "setData"],
]);

export class Audit {
  /** The user that the server runs as. */
  readonly #server: string;
  readonly #auth: AuthOptions;
  readonly #sink: AuditSink;
  readonly #users = new WeakMap<readonly Id[], string>();

  constructor(server: string, auth: AuthOptions, sink: AuditSink) {
    this.#server = server;
    this.#auth = auth;
    this.#sink = sink;
  }

  started(isFailure = false): void {
    this.#write(
      { user: this.#server, operation: "serverStart" },
      isFailure ? "failure" : "success",
    );
  }

  stopped(): void {
    this.#write({ user: this.#server, operation: "serverStop" }, "invoked");
  }

  /** The end of a session has removed this node. */
  removedEphemeral(session: SessionId, znode: string, isDone: boolean): void {
    this.#write({
      session: hex(session),
      user: this.#server,
      operation: "ephemeralZNodeDeletionOnSessionCloseOrExpire",
      znode,
    }, isDone ? "success" : "failure");
  }

  /** A write of one of our clients was applied or refused. */
  wrote({ conn, sessionId, op, body, ids }: Waiting, applied: Applied): void {
    const isRefused = applied.type === OpCode.error;
    const by = { session: hex(sessionId), user: this.#userOf(ids), ip: conn.address };
    try {
      if (op === OpCode.multi && !isRefused) return this.#multi(by, body, applied);
      const asked = askedOf(op, body, this.#auth);
      if (asked === null) return;
      const znode = isRefused ? asked.znode : applied.path;
      this.#write({ ...by, ...asked, znode }, applied.err === 0 ? "success" : "failure");
    } catch (error) {
      if (!isFault(error)) throw error; // a request that cannot be read has no line, as in Java
    }
  }

  #multi(by: Omit<Fields, "operation">, body: Uint8Array, { parts }: Applied): void {
    // Java looks the kind up by the requested path, so sequential nodes have none.
    const modes = new Map<string | null, string>();
    for (const { kind, record } of readMultiRequest(new Input(body)).parts) {
      if (kind !== "create") continue;
      if (MODES[record.flags] === undefined) return;
      modes.set(record.path, MODES[record.flags]);
    }
    let isRefused = false;
    for (const { type, path } of parts ?? []) {
      if (type === OpCode.error) isRefused = true;
      const operation = PARTS.get(type);
      if (operation === undefined) continue;
      const znode_type = operation === "create" ? modes.get(path) : null;
      this.#write({ ...by, operation, znode: path, znode_type }, "success");
    }
    if (isRefused) this.#write({ ...by, operation: "multiOperation" }, "failure");
  }

  /** The names of a client's ids; null when there are none. */
  #userOf(ids: readonly Id[]): string | null {
    let users = this.#users.get(ids);
    if (users === undefined) {
      const names = inJavaOrder(ids).map((id) => nameOf(id, this.#auth));
      users = names.filter((name) => name.trim() !== "").join(",");
      this.#users.set(ids, users);
    }
    return users === "" ? null : users;
  }

  #write(fields: Fields, result: Result): void {
    const { session, user, ip, operation, znode, znode_type, acl } = fields;
    const pairs = Object.entries({ session, user, ip, operation, znode, znode_type, acl, result })
      .filter(([, value]) => value !== null && value !== undefined)
      .map(([key, value]) => `${key}=${readable(value ?? "")}`);
    this.#sink(pairs.join("\t"), result === "failure");
  }
}

/** A login without a colon makes the whole password the name of its user. */
function nameOf(id: Id, auth: AuthOptions): string {
  const { length } = userNameOf(id, auth);
  return (withoutSecret(id, [auth.digestAlg]).id ?? "").slice(0, length);
}

/** Null: requests of this kind have no line. */
function askedOf(op: number, body: Uint8Array, auth: AuthOptions): Asked | null {
  const input = new Input(body);
  switch (op) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
      return created(readCreateRequest(input));
    case OpCode.createTTL:
      return created(readCreateTTLRequest(input));
    case OpCode.delete:
      return { operation: "delete", znode: readDeleteRequest(input).path };
    case OpCode.setData:
      return { operation: "setData", znode: readSetDataRequest(input).path };
    case OpCode.setACL: {
      const { path, acl } = readSetACLRequest(input);
      const entries = (acl ?? []).map((entry) => aclText(entry, auth));
      return { operation: "setAcl", znode: path, acl: entries.join("") };
    }
    case OpCode.multi:
      return { operation: "multiOperation" };
    case OpCode.reconfig:
      return { operation: "reconfig" };
    default:
      return null;
  }
}

function created({ path, flags }: { path: string | null; flags: number }): Asked | null {
  const znode_type = MODES[flags];
  return znode_type === undefined ? null : { operation: "create", znode: path, znode_type };
}

const LETTERS: readonly (readonly [number, string])[] = [
  [4, "c"],
  [8, "d"],
  [1, "r"],
  [2, "w"],
  [16, "a"],
];

function aclText({ perms, id: given }: ACL, { digestAlg }: AuthOptions): string {
  const { scheme, id } = withoutSecret(given, [digestAlg]);
  const letters = LETTERS.filter(([bit]) => (perms & bit) !== 0).map(([, letter]) => letter);
  return `${scheme}:${id}:${letters.join("")}`;
}

/** The ids in the order in which Java's set of them, a ConcurrentHashMap, is read. */
function inJavaOrder(ids: readonly Id[]): readonly Id[] {
  if (ids.length < 2) return ids;
  let size = 16;
  while (ids.length >= 0.75 * size) size *= 2;
  const slot = ({ scheme, id }: Id): number => {
    const hash = Math.imul(37, Math.imul(37, 17) + textHash(scheme)) + textHash(id);
    return (hash ^ (hash >>> 16)) & (size - 1);
  };
  return ids.map((id) => ({ id, slot: slot(id) })).sort((a, b) => a.slot - b.slot)
    .map(({ id }) => id);
}

/** Java's String.hashCode. */
function textHash(text: string | null): number {
  let hash = 0;
  for (let at = 0; at < (text?.length ?? 0); at++) {
    hash = (Math.imul(31, hash) + (text?.charCodeAt(at) ?? 0)) | 0;
  }
  return hash;
}
