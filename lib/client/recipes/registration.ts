// An ephemeral znode that is created again whenever it is gone, as service discovery needs it. A
// znode of another session is never changed: the registration waits until that one is gone.

import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import { bytesOf } from "../arguments.ts";
import { abortable, onAbort } from "../async/abort.ts";
import { isZkError, nullOn, PASSING_ERRORS, throwAtCaller, ZkError } from "../errors.ts";
import { exists, remove, request } from "../requests.ts";
import { cleanUp, persistently, retried } from "../retry.ts";
import { catchUp } from "../transaction.ts";
import type { Acl, CallOptions, Data } from "../values.ts";
import { type Context, wasClosedByUser } from "./context.ts";

/** The options of `register`. */
export interface RegisterOptions extends CallOptions {
  /** Default: `OPEN_ACL`. */
  readonly acl?: readonly Acl[];
  /** For missing parents. Default: `OPEN_ACL`. */
  readonly parentAcl?: readonly Acl[];
}

/** An ephemeral znode that is created again when it is lost. */
export class Registration implements AsyncDisposable {
  /** The path of the znode. */
  readonly path: string;
  readonly #context: Context;
  readonly #options: RegisterOptions;
  readonly #end = new AbortController();
  #data: Uint8Array | null;
  /** The latest write. Each waits for the one before, so that old data never replaces new data. */
  #writing: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | null = null;

  private constructor(context: Context, path: string, data: Data, options: RegisterOptions) {
    this.#context = context;
    this.#options = options;
    this.#data = bytesOf("register", data);
    this.path = path;
  }

  /** Resolves when the znode exists and belongs to this session. */
  static async open(
    context: Context,
    path: string,
    data: Data,
    options: RegisterOptions,
  ): Promise<Registration> {
    const registration = new Registration(context, path, data, options);
    await context.connection.connected(options.signal);
    await registration.#start();
    return registration;
  }

  /** Aborts when the client no longer keeps the znode. Its reason says why. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Changes the data of the znode, and of those that replace it. */
  async set(value: Data): Promise<void> {
    const { connection } = this.#context;
    const { path, signal } = this;
    const data = bytesOf("set", value);
    const write = (link: AbortSignal): Promise<unknown> =>
      nullOn(
        request(connection, OpCode.setData, { path, data, version: -1 }, link),
        ErrorCode.NONODE,
      );
    await this.#inTurn(async () => {
      await retried(connection, () => this.#ifOwn(write), { signal, isBounded: true });
      this.#data = data;
    }).catch(throwAtCaller);
  }

  /** Deletes the znode for good. */
  close(): Promise<void> {
    const { connection } = this.#context;
    this.#end.abort();
    const removeOwn = (): Promise<void> =>
      this.#ifOwn((link) => remove(connection, this.path, link));
    return this.#closed ??= cleanUp(connection, removeOwn);
  }

  /** Ends the registration, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(): Promise<void> {
    const { connection, watches } = this.#context;
    const { path, signal } = this;
    const forget = onAbort(this.#options.signal, (reason) => this.#end.abort(reason));
    /** The link on which this call has created the znode. */
    let madeOn: AbortSignal | undefined;
    try {
      const create = async (isRepeat: boolean): Promise<boolean> => {
        const link = connection.linkEnded;
        if (await this.#create() === null) return !isRepeat;
        madeOn = link;
        return false;
      };
      const existed = await retried(connection, create, { signal, isBounded: true });
      // An earlier znode of this session has other data.
      if (existed) await abortable(this.set(this.#data), signal);
      await watches.until(path, (watch) => this.#look(watch), signal);
    } catch (error) {
      const mayExist = signal.aborted || isZkError(error, ...PASSING_ERRORS);
      if (mayExist) this.close().catch(connection.report);
      else if (madeOn !== undefined && isZkError(error, ErrorCode.NOAUTH)) {
        // Its access list hides its owner, so `close` would not delete it.
        await remove(connection, path, madeOn).catch(connection.report);
      }
      throw error;
    } finally {
      forget();
    }
    const keep = (mended: () => void): Promise<void> =>
      watches.until(path, (watch) => this.#look(watch).then(mended).then(() => false), signal);
    persistently(connection, keep, signal).catch((error) => {
      if (!signal.aborted && !wasClosedByUser(this.#context)) connection.report(error);
      this.#end.abort(error);
    });
  }

  /** Creates the znode if it is missing. True if it belongs to this session. */
  async #look(watch: () => boolean): Promise<boolean> {
    const { connection } = this.#context;
    const { path, signal } = this;
    for (;;) {
      const stat = await exists(connection, path, { watch: watch(), signal });
      if (stat?.ephemeralOwner === 0n) {
        throw new ZkError(ErrorCode.NODEEXISTS, path, "a persistent znode has this path", "create");
      }
      if (stat !== null) return stat.ephemeralOwner === connection.session.id;
      await this.#create();
    }
  }

  #create(): Promise<unknown> {
    const { creator } = this.#context;
    const options = { ...this.#options, ephemeral: true, parents: true, signal: this.signal };
    return this.#inTurn(() =>
      nullOn(creator.create(this.path, this.#data, options), ErrorCode.NODEEXISTS)
    );
  }

  #inTurn(write: () => Promise<unknown>): Promise<unknown> {
    return this.#writing = this.#writing.then(write, write);
  }

  /** The write stays on the link of the read, because the next link may have another session. */
  async #ifOwn(write: (link: AbortSignal) => Promise<unknown>): Promise<void> {
    const { connection } = this.#context;
    await catchUp(connection);
    const link = connection.linkEnded;
    const stat = await exists(connection, this.path, { signal: link });
    if (stat?.ephemeralOwner === connection.session.id) await write(link);
  }
}
