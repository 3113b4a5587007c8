// The ZooKeeper client as its users see it (typescript_client.md). This file checks arguments
// and hands each call on: connection.ts keeps the session, requests.ts sends one request, watches.ts
// shares the watches, and recipes/ has locks, elections, caches and registrations.
//
// Each call ends in `throwAtCaller`. The frequent ones use `try`, which costs no further promise.

import type { Address } from "../base/address.ts";
import { present } from "../base/assert.ts";
import type { SessionId } from "../base/ids.ts";
import type { Output } from "../codec/bytes/output.ts";
import type { Clock, Network } from "../ports.ts";
import { readWhoAmIResponse, writeSyncRequest } from "../codec/records/client.ts";
import type { Stat } from "../codec/records/data.ts";
import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import type { MultiPart, MultiResult } from "../codec/wire/multi.ts";
import { ACL_LIST, BIGINT, BOOLEAN, DATA, FUNCTION, INT, SIGNAL, TEXT } from "./arguments.ts";
import {
  bytesOf,
  check,
  checkCall,
  checkOptions,
  checkSecret,
  checkZnodeCall,
  listOf,
  ONLY_SIGNAL,
} from "./arguments.ts";
import type { Stream } from "./async/queue.ts";
import { type ClientOptions, type ClientState, Connection } from "./connection.ts";
import { CREATE_OPTIONS, type CreateOptions, Creator } from "./create.ts";
import { deleteTree } from "./delete_tree.ts";
import { nullOn, throwAtCaller } from "./errors.ts";
import { namedOptions, PARTS } from "./parts.ts";
import { readMany, type ReadPart, type ReadResult, READS } from "./read_many.ts";
import { TreeCache } from "./recipes/cache.ts";
import type { Context } from "./recipes/context.ts";
import type { Lock } from "./recipes/hold.ts";
import { latest } from "./recipes/latest.ts";
import { acquire, firstInLine, type LockOptions, Mark, tryAcquire } from "./recipes/line.ts";
import { type RegisterOptions, Registration } from "./recipes/registration.ts";
import { exists, getChildren, getChildren2, getConfig, getData } from "./requests.ts";
import { multi, namesOf, ownZnode, request, succeeded } from "./requests.ts";
import type { Read, ReadOptions, Written } from "./requests.ts";
import type { ClientSession, Reply } from "./session.ts";
import { type PartResult, transaction } from "./transaction.ts";
import { type Acl, type CallOptions, type Data, textOf, WatchType, type Znode } from "./values.ts";
import { type Watch, Watches } from "./watches.ts";

export type { ClientOptions } from "./connection.ts";
export { ZkError } from "./errors.ts";
export { part } from "./parts.ts";
export { OPEN_ACL } from "./values.ts";

/** The options of calls that change a znode. */
export interface WriteOptions extends CallOptions {
  /** The call fails with BADVERSION unless the znode has this version. */
  readonly version?: number;
}

/** The options of `watch`. */
export interface WatchOptions extends CallOptions {
  /** Also reports every znode below the path. */
  readonly recursive?: boolean;
}

/** The options of `removeWatches` and `hasWatches`. */
export interface WatchTypeOptions extends CallOptions {
  /** Default: `WatchType.any`. */
  readonly type?: WatchType;
}

/** Either `members`, or `add` and `remove`. A member is a line such as `server.4=host:2888:3888`. */
export interface ReconfigOptions extends CallOptions {
  /** The members to add or change. */
  readonly add?: readonly string[];
  /** Server ids. */
  readonly remove?: readonly (number | bigint | string)[];
  /** All members of the new configuration. */
  readonly members?: readonly string[];
  /** The call fails with BADVERSION unless the membership has this version. */
  readonly version?: bigint;
}

const READ = { watch: BOOLEAN, signal: SIGNAL };
const WRITE = { version: INT, signal: SIGNAL };
const WATCH = { recursive: BOOLEAN, signal: SIGNAL };
const WATCH_TYPE = { type: INT, signal: SIGNAL };
const LOCK = { data: DATA, acl: ACL_LIST, outliveBreaks: BOOLEAN, signal: SIGNAL };
const REGISTER = { acl: ACL_LIST, parentAcl: ACL_LIST, signal: SIGNAL };
const RECONFIG = {
  add: listOf(TEXT),
  remove: listOf(["a server id", (id) => /^\d+$/.test(String(id))]),
  members: listOf(TEXT),
  version: BIGINT,
  signal: SIGNAL,
};

function writeOptions(call: string, path: string, given: WriteOptions | number): WriteOptions {
  const options = typeof given === "number" ? { version: given } : given;
  checkCall(call, path, options, WRITE);
  return options;
}

/**
 * A session with an ensemble, which moves to another server when its own fails. `connect` makes
 * one. Its calls reject with a `ZkError`.
 */
export class ZkClient {
  /** The state of the session, for zkpeer's own tools. */
  readonly session: ClientSession;
  readonly #connection: Connection;
  readonly #context: Context;

  /** Each client needs its own `clock`, because a clock has only one alarm. */
  constructor(network: Network, clock: Clock, options: ClientOptions) {
    const connection = this.#connection = new Connection(network, clock, options);
    this.#context = {
      connection,
      creator: new Creator(connection),
      watches: new Watches(connection),
    };
    this.session = connection.session;
  }

  // ---- the session ------------------------------------------------------------------------------

  /** The id of the session; 0n before the first connection. */
  get sessionId(): SessionId {
    return this.session.id;
  }

  /** The current server, or null. */
  get server(): Address | null {
    return this.#connection.server;
  }

  /** Whether the client is connected now. */
  get state(): ClientState {
    return this.#connection.state;
  }

  /** Calls `listener` with each later state. The result removes the listener. */
  onStateChange(listener: (state: ClientState) => unknown): () => void {
    check("onStateChange", "listener", listener, FUNCTION);
    return this.#connection.states.add(listener);
  }

  /** Resolves when connected; rejects when the session is over, or after `connectWithinMs`. */
  async connected(options: CallOptions = {}): Promise<void> {
    checkOptions("connected", options, ONLY_SIGNAL);
    await this.#connection.connected(options.signal).catch(throwAtCaller);
  }

  /** Adds a login, such as `auth("digest", "ann:password")`. It holds for later connections too. */
  async auth(scheme: string, auth: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    check("auth", "scheme", scheme, TEXT);
    checkOptions("auth", options, ONLY_SIGNAL);
    checkSecret("auth", "data", auth, DATA);
    const bytes = bytesOf("auth", auth) ?? new Uint8Array(0);
    const reply = await this.#connection.auth(scheme, bytes, options.signal).catch(throwAtCaller);
    succeeded(reply, OpCode.auth, null);
  }

  /** The logins of this connection. Needs ZooKeeper 3.7. */
  async whoAmI(options: CallOptions = {}): Promise<{ scheme: string; user: string }[]> {
    checkOptions("whoAmI", options, ONLY_SIGNAL);
    const { body } = await this.ask(OpCode.whoAmI, null, null, undefined, options.signal);
    return (readWhoAmIResponse(body).clientInfo ?? [])
      .map(({ authScheme, user }) => ({ scheme: authScheme ?? "", user: user ?? "" }));
  }

  /** Ends the session on the server, then closes the link. */
  close(): Promise<void> {
    return this.#connection.close();
  }

  /** For `await using zk = connect(…)`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Closes the link like a dead client. The session lives until it expires. */
  abandon(): void {
    this.#connection.abandon();
  }

  // ---- writes -----------------------------------------------------------------------------------

  /** Resolves to the path that the znode got. A number in place of options is a `CreateMode`. */
  async create(
    path: string,
    data: Data = null,
    options: CreateOptions | number = {},
    acl?: readonly Acl[],
  ): Promise<string> {
    const named = namedOptions(options, acl);
    checkCall("create", path, named, CREATE_OPTIONS);
    try {
      return (await this.#context.creator.create(path, data, named)).path;
    } catch (error) {
      throwAtCaller(error);
    }
  }

  /** As `create`, with the stat of the new znode. Needs ZooKeeper 3.5. */
  async createWithStat(
    path: string,
    data: Data = null,
    options: CreateOptions = {},
  ): Promise<{ path: string; stat: Stat }> {
    checkCall("createWithStat", path, options, CREATE_OPTIONS);
    const { creator } = this.#context;
    const made = await creator.create(path, data, options, OpCode.create2).catch(throwAtCaller);
    return { path: made.path, stat: present(made.stat, "create2 gives a stat") };
  }

  /** Replaces the data of a znode. A number in place of the options is the version. */
  async set(path: string, data: Data, options: WriteOptions | number = {}): Promise<Stat> {
    const { version = -1, signal } = writeOptions("set", path, options);
    const record = { path, data: bytesOf("set", data), version };
    try {
      return (await request(this.#connection, OpCode.setData, record, signal)).stat;
    } catch (error) {
      throwAtCaller(error);
    }
  }

  /** `version` is that of the list: `stat.aversion`. */
  async setAcl(path: string, acl: readonly Acl[], options: WriteOptions = {}): Promise<Stat> {
    const { version = -1, signal } = writeOptions("setAcl", path, options);
    check("setAcl", "acl", acl, ACL_LIST);
    const record = { path, acl: [...acl], version };
    const asked = request(this.#connection, OpCode.setACL, record, signal);
    return (await asked.catch(throwAtCaller)).stat;
  }

  /** Deletes a znode that has no children. A number in place of the options is the version. */
  async delete(path: string, options: WriteOptions | number = {}): Promise<Written> {
    const { version = -1, signal } = writeOptions("delete", path, options);
    try {
      return await request(this.#connection, OpCode.delete, { path, version }, signal);
    } catch (error) {
      throwAtCaller(error);
    }
  }

  /** Deletes a znode and everything below it, one by one. Resolves to their number. */
  async deleteTree(path: string, options: CallOptions = {}): Promise<number> {
    checkZnodeCall("deleteTree", path, options);
    return await deleteTree(this.#connection, path, options.signal).catch(throwAtCaller);
  }

  /** All parts or none. Rejects with a `TransactionError` that names the failed part. */
  async transaction(parts: readonly MultiPart[], options: CallOptions = {}): Promise<PartResult[]> {
    check("transaction", "parts", parts, PARTS);
    checkOptions("transaction", options, ONLY_SIGNAL);
    return await transaction(this.#connection, [...parts], options.signal).catch(throwAtCaller);
  }

  /** As `transaction`, but a failed multi also resolves: check the results. */
  async multi(
    parts: readonly MultiPart[],
    options: CallOptions = {},
  ): Promise<readonly MultiResult[]> {
    check("multi", "parts", parts, PARTS);
    checkOptions("multi", options, ONLY_SIGNAL);
    return await multi(this.#connection, OpCode.multi, parts, options.signal).catch(throwAtCaller);
  }

  /** Changes the members of the ensemble, and resolves to the new membership. Needs 3.5. */
  async reconfig(options: ReconfigOptions): Promise<Znode> {
    checkOptions("reconfig", options, RECONFIG);
    const response = await request(this.#connection, OpCode.reconfig, {
      joiningServers: options.add?.join(",") || null,
      leavingServers: options.remove?.join(",") || null,
      newMembers: options.members?.join(",") || null,
      curConfigId: options.version ?? -1n,
    }, options.signal).catch(throwAtCaller);
    return ownZnode(response);
  }

  // ---- reads ------------------------------------------------------------------------------------

  /** The caller owns the data. */
  get(path: string, options: ReadOptions | boolean = {}): Promise<Znode> {
    return this.#read("get", getData, path, options);
  }

  /** The data as UTF-8 text. */
  async getText(path: string, options: ReadOptions = {}): Promise<string> {
    return textOf((await this.#read("getText", getData, path, options)).data);
  }

  /** Null when there is no such znode. */
  exists(path: string, options: ReadOptions | boolean = {}): Promise<Stat | null> {
    return this.#read("exists", exists, path, options);
  }

  /** Names, in the server's order. */
  children(path: string, options: ReadOptions | boolean = {}): Promise<string[]> {
    return this.#read("children", getChildren, path, options);
  }

  /** The names of the children, with the stat of their parent. */
  childrenWithStat(
    path: string,
    options: ReadOptions = {},
  ): Promise<{ children: string[]; stat: Stat }> {
    return this.#read("childrenWithStat", getChildren2, path, options);
  }

  /** The access list of a znode, with its stat. */
  async getAcl(path: string, options: CallOptions = {}): Promise<{ acl: Acl[]; stat: Stat }> {
    checkCall("getAcl", path, options);
    const { acl, stat } = await request(this.#connection, OpCode.getACL, { path }, options.signal)
      .catch(throwAtCaller);
    return { acl: [...acl ?? []], stat };
  }

  /** The number of znodes below `path`, on all levels. Needs ZooKeeper 3.6. */
  async countDescendants(path: string, options: CallOptions = {}): Promise<number> {
    checkCall("countDescendants", path, options);
    const asked = request(this.#connection, OpCode.getAllChildrenNumber, { path }, options.signal);
    return (await asked.catch(throwAtCaller)).totalNumber;
  }

  /** The ephemerals of this session whose paths begin with `prefix`. Needs ZooKeeper 3.6. */
  async ephemerals(prefix = "/", options: CallOptions = {}): Promise<string[]> {
    checkCall("ephemerals", prefix, options);
    const { root } = this.#connection;
    const record = { prefixPath: root.outer(prefix || "/") };
    const found = await request(this.#connection, OpCode.getEphemerals, record, options.signal)
      .catch(throwAtCaller);
    return namesOf(found.ephemerals).map((path) => root.inner(path));
  }

  /**
   * Several reads of one state of the tree. Each succeeds or fails by itself, but the call fails
   * with BADARGUMENTS if the server refuses so many. Needs ZooKeeper 3.6.
   */
  async readMany(reads: readonly ReadPart[], options: CallOptions = {}): Promise<ReadResult[]> {
    check("readMany", "reads", reads, READS);
    checkOptions("readMany", options, ONLY_SIGNAL);
    return await readMany(this.#connection, reads, options.signal).catch(throwAtCaller);
  }

  /** The membership of the ensemble, also for a client with a root. Needs ZooKeeper 3.5. */
  async getConfig(options: ReadOptions = {}): Promise<Znode> {
    checkOptions("getConfig", options, READ);
    const result = getConfig(this.#connection, options);
    const path = this.#connection.root.inner("/zookeeper/config");
    if (options.watch) this.#context.watches.readWithWatch(path, WatchType.data, result);
    return await result.catch(throwAtCaller);
  }

  /** Lets the server catch up with its leader before the next read. */
  async sync(path = "/", options: CallOptions = {}): Promise<Written> {
    checkCall("sync", path, options);
    const record = { path: this.#connection.root.outer(path || "/") };
    const write = (out: Output): void => writeSyncRequest(out, record);
    return await this.ask(OpCode.sync, path, write, undefined, options.signal);
  }

  async #read<T>(
    call: string,
    read: Read<T>,
    path: string,
    given: ReadOptions | boolean,
  ): Promise<T> {
    const options = typeof given === "boolean" ? { watch: given } : given;
    checkCall(call, path, options, READ);
    const result = read(this.#connection, path, options);
    if (options.watch) {
      const type = call.startsWith("children") ? WatchType.children : WatchType.data;
      this.#context.watches.readWithWatch(path, type, result);
    }
    try {
      return await result;
    } catch (error) {
      throwAtCaller(error);
    }
  }

  /**
   * Sends any op. Resolves to a successful reply, rejects with a `ZkError`. `taken` receives every
   * reply, before the client reads what follows it in the same chunk. `write` and the reply have
   * the server's paths, also when the client has a root.
   */
  ask(
    op: number,
    path: string | null,
    write: ((out: Output) => void) | null,
    taken?: (reply: Reply) => void,
    signal?: AbortSignal,
  ): Promise<Reply> {
    return this.#connection.call(op, path, write, (reply) => {
      taken?.(reply);
      return succeeded(reply, op, path);
    }, signal).catch(throwAtCaller);
  }

  // ---- watches ----------------------------------------------------------------------------------

  /** The znode now and after changes; null while it does not exist. */
  watchData(path: string, options: CallOptions = {}): Stream<Znode | null> {
    checkZnodeCall("watchData", path, options);
    // Zxids repeat after the servers have lost their data, so the time counts too.
    const keyOf = ({ stat }: Znode): string => `${stat.mzxid} ${stat.mtime}`;
    return latest(this.#context, path, WatchType.data, getData, keyOf, options.signal);
  }

  /** The sorted names of the children now and after changes; null without such a znode. */
  watchChildren(path: string, options: CallOptions = {}): Stream<string[] | null> {
    checkZnodeCall("watchChildren", path, options);
    const sorted: Read<string[]> = async (...args) => (await getChildren(...args)).sort();
    const keyOf = (names: string[]): string => names.join("/");
    return latest(this.#context, path, WatchType.children, sorted, keyOf, options.signal);
  }

  /** The events of a znode or a subtree. Needs ZooKeeper 3.6. */
  watch(path: string, options: WatchOptions = {}): Watch {
    checkZnodeCall("watch", path, options, WATCH);
    return this.#context.watches.watch(path, options.recursive ?? false, options.signal);
  }

  /** Sets a persistent watch whose events go to `onEvent`. Needs ZooKeeper 3.6. */
  async addWatch(path: string, options: WatchOptions | boolean = {}): Promise<void> {
    const named = typeof options === "boolean" ? { recursive: options } : options;
    checkCall("addWatch", path, named, WATCH);
    const { recursive = false, signal } = named;
    await this.#context.watches.add(path, recursive, signal).catch(throwAtCaller);
  }

  /** Removes watches of `addWatch` and of reads. Streams and recipes go on. Needs 3.5. */
  async removeWatches(path: string, options: WatchTypeOptions = {}): Promise<void> {
    checkCall("removeWatches", path, options, WATCH_TYPE);
    const { type = WatchType.any, signal } = options;
    await this.#context.watches.remove(path, type, signal).catch(throwAtCaller);
  }

  /** Whether the server has such a watch of this connection. Needs ZooKeeper 3.5. */
  async hasWatches(path: string, options: WatchTypeOptions = {}): Promise<boolean> {
    checkCall("hasWatches", path, options, WATCH_TYPE);
    const { type = WatchType.any, signal } = options;
    const asked = request(this.#connection, OpCode.checkWatches, { path, type }, signal);
    return await nullOn(asked, ErrorCode.NOWATCHER).catch(throwAtCaller) !== null;
  }

  // ---- recipes ----------------------------------------------------------------------------------

  /** Waits for the lock, which Curator's InterProcessMutex can share. It is not reentrant. */
  lock(path: string, options: LockOptions = {}): Promise<Lock> {
    return this.#acquire("lock", path, Mark.lock, options);
  }

  /** As `lock`, but resolves to null if another holds the lock or waits for it. */
  async tryLock(path: string, options: LockOptions = {}): Promise<Lock | null> {
    checkZnodeCall("tryLock", path, options, LOCK);
    return await tryAcquire(this.#context, path, Mark.lock, options).catch(throwAtCaller);
  }

  /** Waits for earlier writers only. Curator's InterProcessReadWriteLock can share the lock. */
  readLock(path: string, options: LockOptions = {}): Promise<Lock> {
    return this.#acquire("readLock", path, Mark.read, options);
  }

  /** Waits for all earlier readers and writers. */
  writeLock(path: string, options: LockOptions = {}): Promise<Lock> {
    return this.#acquire("writeLock", path, Mark.write, options);
  }

  /** Waits until this client leads. Curator's LeaderLatch can take part in the election. */
  elect(path: string, options: LockOptions = {}): Promise<Lock> {
    return this.#acquire("elect", path, Mark.leader, options);
  }

  /** The `data` of an election's leader or of a lock's holder, or null if there is none. */
  async leader(path: string, options: CallOptions = {}): Promise<string | null> {
    checkZnodeCall("leader", path, options);
    return await firstInLine(this.#connection, path, options.signal).catch(throwAtCaller);
  }

  /** Reads a subtree and keeps the copy up to date. Needs ZooKeeper 3.6. */
  async cache(path: string, options: CallOptions = {}): Promise<TreeCache> {
    checkZnodeCall("cache", path, options);
    return await TreeCache.open(this.#context, path, options.signal).catch(throwAtCaller);
  }

  /** Creates an ephemeral znode with its parents, and creates it again whenever it is gone. */
  async register(
    path: string,
    data: Data = null,
    options: RegisterOptions = {},
  ): Promise<Registration> {
    checkZnodeCall("register", path, options, REGISTER);
    return await Registration.open(this.#context, path, data, options).catch(throwAtCaller);
  }

  async #acquire(call: string, path: string, mark: Mark, options: LockOptions): Promise<Lock> {
    checkZnodeCall(call, path, options, LOCK);
    return await acquire(this.#context, path, mark, options).catch(throwAtCaller);
  }
}
