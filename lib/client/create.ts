// Creates a znode: with its missing parents, and exactly once although connections are lost.
//
// The names of protected znodes must agree with Curator's ProtectedUtils.

import type { Stat } from "../codec/records/data.ts";
import { nameOf } from "../server/tree/paths.ts";
import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import { ACL_LIST, BOOLEAN, type Kind, SIGNAL } from "./arguments.ts";
import type { Connection } from "./connection.ts";
import { isZkError, nullOn, PASSING_ERRORS, ZkError } from "./errors.ts";
import { createPart, ZNODE_OPTIONS, type ZnodeOptions } from "./parts.ts";
import { exists, getChildren, remove, request } from "./requests.ts";
import { cleanUp, retried } from "./retry.ts";
import { catchUp } from "./transaction.ts";
import {
  type Acl,
  type CallOptions,
  childPath,
  CreateMode,
  type Data,
  parentPath,
} from "./values.ts";

/** The options of `create`. */
export interface CreateOptions extends ZnodeOptions, CallOptions {
  /** Creates missing parents: persistent ones, or containers where the server has them. */
  readonly parents?: boolean | "containers";
  /** The access list of those parents. Default: `OPEN_ACL`. */
  readonly parentAcl?: readonly Acl[];
  /**
   * Survives a lost connection without an orphan. The name gets a unique prefix `_c_…-`, by which
   * the client finds the znode again. That needs the right to list the parent.
   */
  readonly protect?: boolean;
}

export const CREATE_OPTIONS: Readonly<Record<keyof CreateOptions, Kind>> = {
  ...ZNODE_OPTIONS,
  parents: ['true, false or "containers"', (is) => typeof is === "boolean" || is === "containers"],
  parentAcl: ACL_LIST,
  protect: BOOLEAN,
  signal: SIGNAL,
};

interface Created {
  readonly path: string;
  readonly stat?: Stat;
}

export class Creator {
  readonly #connection: Connection;
  #prefixes = 0;
  /** False once a server has refused a container. ZooKeeper 3.4 closes the connection for it. */
  #hasContainers = true;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** With create2 as `op`, the result has a stat. */
  create(path: string, data: Data, options: CreateOptions, op?: number): Promise<Created> {
    if (options.protect) return this.#protected(path, data, options, op);
    if (options.parents) return this.#withParents(path, data, options, op);
    return this.#send(path, data, options, op);
  }

  async #send(path: string, data: Data, options: CreateOptions, op?: number): Promise<Created> {
    const { header, record } = createPart(path, data, options, op);
    const type = header.type as typeof OpCode.create2;
    const made = await request(this.#connection, type, record, options.signal);
    return { path: this.#connection.root.inner(made.path ?? ""), stat: made.stat };
  }

  /** A parent may vanish again, for example an empty container. */
  async #withParents(
    path: string,
    data: Data,
    options: CreateOptions,
    op?: number,
  ): Promise<Created> {
    for (const parent = parentPath(path);;) {
      try {
        return await this.#send(path, data, options, op);
      } catch (error) {
        if (!isZkError(error, ErrorCode.NONODE)) throw error;
        if (parent === "/") {
          const why = `the client's root ${this.#connection.root.outer("/")} does not exist`;
          throw new ZkError(error.code, path, why, error.operation);
        }
      }
      await this.#makeParent(parent, options);
    }
  }

  async #makeParent(path: string, { parents, parentAcl, signal }: CreateOptions): Promise<void> {
    const container = parents === "containers" && this.#hasContainers;
    try {
      await this.#withParents(path, "", { parents, parentAcl, signal, container, acl: parentAcl });
    } catch (error) {
      if (container && isZkError(error, ErrorCode.UNIMPLEMENTED)) this.#hasContainers = false;
      else if (!isZkError(error, ErrorCode.NODEEXISTS)) throw error;
    }
  }

  async #protected(
    path: string,
    data: Data,
    options: CreateOptions,
    op?: number,
  ): Promise<Created> {
    const connection = this.#connection;
    const { signal } = options;
    await connection.connected(signal);
    const name = nameOf(path);
    const start = path.slice(0, path.length - name.length) + this.#newPrefix() + name;
    try {
      return await retried(connection, async (isRepeat) => {
        const found = isRepeat ? await this.#find(start, signal) : null;
        if (found !== null) {
          const lacksStat = op === OpCode.create2 && found.stat === undefined;
          if (!lacksStat && !this.#isOfOldSession(found, options)) return found;
          await remove(connection, found.path, signal);
        }
        return await this.create(start, data, { ...options, protect: false }, op);
      }, { signal, isBounded: true });
    } catch (error) {
      if (signal?.aborted || isZkError(error, ...PASSING_ERRORS)) {
        cleanUp(connection, async () => {
          const found = await this.#find(start);
          if (found !== null) await remove(connection, found.path);
        }).catch(connection.report);
      }
      throw error;
    }
  }

  /** The servers may still have a session that the client has given up. Its ephemerals will go. */
  #isOfOldSession({ stat }: Created, { ephemeral, mode }: CreateOptions): boolean {
    const isEphemeral = ephemeral === true || mode === CreateMode.ephemeral ||
      mode === CreateMode.ephemeralSequential;
    return isEphemeral && stat?.ephemeralOwner !== this.#connection.session.id;
  }

  /** Curator expects a UUID. The id of the session and a counter are as unique. */
  #newPrefix(): string {
    const id = BigInt.asUintN(64, this.#connection.session.id) << 64n | BigInt(++this.#prefixes);
    const digits = id.toString(16).padStart(32, "0");
    return `_c_${digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")}-`;
  }

  /** The znode whose path begins with `start`, if an earlier try has made it. */
  async #find(start: string, signal?: AbortSignal): Promise<Created | null> {
    const connection = this.#connection;
    const parent = parentPath(start);
    await catchUp(connection, signal);
    const names = await nullOn(getChildren(connection, parent, { signal }), ErrorCode.NONODE);
    const path = names?.map((name) => childPath(parent, name)).find((one) => one.startsWith(start));
    if (path === undefined) return null;
    try {
      const stat = await exists(connection, path, { signal });
      return stat === null ? null : { path, stat };
    } catch (error) {
      if (!isZkError(error, ErrorCode.NOAUTH)) throw error;
      return { path }; // its access list does not let its creator read it
    }
  }
}
