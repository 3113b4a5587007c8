// Everything a peer knows of the outside world: interfaces only. lib/host implements them with
// sockets, files and timers, lib/sim with virtual ones. Results arrive by callback, never by
// promise, so that a whole ensemble can run in plain calls (docs/internals/architecture.md).

import type { Address, AddressOrder } from "./base/address.ts";
import type { CertificateLife } from "./base/certificate_life.ts";
import type { ClientTurns, Pace } from "./base/client_turns.ts";
import type { DiskObstacle, Fault } from "./base/errors.ts";
import type { Instant, Millis } from "./base/time.ts";

export interface Clock {
  now(): Instant;
  /** Wakes once at or after `mono`; a later call replaces the earlier, null cancels. */
  wakeAt(mono: Millis | null, wake: () => void): void;
  /** How late the latest alarm rang. A clock that tests move forward reports 0. */
  readonly lateMs: Millis;
  /** Runs `task` after the current work, before the next network, disk or timer event. */
  soon(task: () => void): void;
  /** Runs `task` right after the current event. A chain of such tasks would block other events. */
  afterEvent(task: () => void): void;
}

export interface Closable {
  close(): void;
}

export interface LinkHandler {
  /** The handler owns `chunk`. */
  bytes(chunk: Uint8Array): void;
  /** {@link Link.write} had returned false; the handler may write again. */
  drained(): void;
  /**
   * The other side will send no more but may still read: answer, then call {@link Link.end}. If a
   * handler has no such method, its link is ended at once.
   */
  ended?(): void;
  /** The last call. Null: the other side closed the connection normally. */
  closed(why: Fault | null): void;
}

export interface Link {
  readonly remote: Address;
  readonly local: Address;
  /** Owner of the certificate that the other side has shown, as in ids of the scheme x509. */
  readonly certificateName?: string;
  /** On a link that we have dialled: the lives of that certificate and of its issuers. */
  readonly certificateLives?: readonly CertificateLife[];
  /** Nothing is read before the first call. A later call replaces the handler. */
  attach(handler: LinkHandler): void;
  /**
   * False: stop writing until `drained`. The link owns the bytes from here on, but does not change
   * them. `hasMore`: another write follows at once, and may share a packet with this one.
   */
  write(bytes: Uint8Array, hasMore?: boolean): boolean;
  /** True: whenever `queued` is 0, the writer may use the memory of its bytes again. */
  readonly releasesBytes: boolean;
  /** With TLS. */
  readonly isEncrypted?: boolean;
  /** Bytes written here that the operating system has not accepted yet. */
  readonly queued: number;
  /** True: stop reading, so that the other side has to slow down. */
  hold(on: boolean): void;
  /**
   * Sends what was written, then closes; `closed` follows. Until then, bytes of the other side may
   * still arrive. If the other side does not read the rest, the link is cut after a while.
   */
  end(): void;
  /** Closes at once; `closed` is not called. */
  destroy(): void;
  /**
   * The same with a reset, which also drops the bytes that the operating system has accepted and
   * not sent yet. Real sockets that we have accepted have it.
   */
  abort?(): void;
}

export interface ListenOptions {
  /**
   * For a port of clients: handshakes, reading and sending then take turns with other work. The
   * links also report a short queue, so that the server can count what is unsent.
   */
  readonly turns?: ClientTurns;
  /** For another port: only its handshakes take turns. */
  readonly handshakes?: Pace;
  readonly backlog?: number;
  readonly keepAlive?: boolean;
  /** A problem of a listener that continues to listen, for example no free file handles. */
  readonly troubled?: (fault: Fault) => void;
}

export type DialOptions = Pick<ListenOptions, "keepAlive">;

export interface Network {
  /**
   * `ready` receives the bound address (for port 0, the system chooses the port) or the reason why
   * binding failed; it is never called from within `listen`. Closing the listener keeps accepted
   * links.
   */
  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
    options?: ListenOptions,
  ): Closable;
  /**
   * Resolves the name at each call and tries every address it has. `done` is called exactly once
   * and never from within `dial`. It is not called if the dial was closed before. Without `order`,
   * the system decides which address comes first.
   */
  dial(
    to: Address,
    within: Millis,
    done: (link: Link | Fault) => void,
    order?: AddressOrder,
    options?: DialOptions,
  ): Closable;
}

/** Where a listener listens. `host` is as it was asked for; if that is a name, `ip` is its address. */
export interface BoundAddress extends Address {
  readonly ip?: string;
}

/** One request over HTTP and its answer. Head first, then bytes, then `end`. */
export interface HttpExchange {
  readonly method: string;
  /** As sent: path and query. */
  readonly target: string;
  /** Names in lower case; values of repeated headers are joined. */
  readonly headers: ReadonlyMap<string, string>;
  readonly remote: Address;
  /** The address of this machine that was called. */
  readonly localHost: string;
  /** Owner of the caller's certificate, as in ids of the scheme x509. */
  readonly certificateName?: string;
  /**
   * Starts to receive the body; without this call the body is discarded. Either `ended` or `broken`
   * is called, once; neither is called after {@link destroy}.
   */
  receive(handler: { bytes(chunk: Uint8Array): void; ended(): void; broken(): void }): void;
  /** True: stop reading the body for now. */
  hold(on: boolean): void;
  answer(status: number, headers: Readonly<Record<string, string>>): void;
  /** False: stop writing until `drained`. The exchange owns the bytes from here on. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  /** Cuts the connection, so that the other side sees that the answer is incomplete. */
  destroy(): void;
  /** Called when the answer can be written again, or when the client has disconnected. */
  onDrained: () => void;
  onGone: () => void;
}

export interface HttpOptions {
  /** A connection without traffic for this long is closed; 0 for never. */
  readonly idleMs: Millis;
  /** Handshakes and requests then take turns with the server's other work. */
  readonly turns?: ClientTurns;
}

export interface Http {
  /** As {@link Network.listen}, but closing also cuts the exchanges in progress. */
  listen(
    at: Address,
    asked: (exchange: HttpExchange) => void,
    ready: (bound: Address | Fault) => void,
    options: HttpOptions,
  ): Closable;
}

/** Files. Callers pass absolute paths with `/`. */
export interface Disk {
  // Synchronous calls, for tools and for the time before serving. They throw Fault. Their
  // changes are durable when they return, including the names in a folder. They do not wait for
  // asynchronous calls in progress on the same path: callers must not mix both kinds on one path.
  /** Names in a folder, sorted; null when there is no such folder. */
  list(dir: string): string[] | null;
  /** Creates a folder with its parents. Other users cannot enter it; if `isPrivate`, nor can the group. */
  makeDir(dir: string, isPrivate?: boolean): void;
  /** Whether files can be created and changed in this folder. */
  isWritable(dir: string): boolean;
  /** Length in bytes; null when there is no such file. */
  size(path: string): number | null;
  /** A word that an existing folder keeps for life, and that no copy of it has. */
  identity?(dir: string): string;
  /**
   * Bytes of a file or of a part of it; fewer than requested at its end. The caller owns them. The
   * disk may put them into `spare`, which must have room for them.
   */
  read(path: string, from?: number, length?: number, spare?: Uint8Array): Uint8Array;
  truncate(path: string, length: number): void;
  /** Succeeds when there is no such file. What is written to `path` afterwards is a new file. */
  remove(path: string): void;
  /** Gives a file another name, in the same folder. What is written to `path` then is a new file. */
  move(path: string, to: string): void;
  /**
   * Reads the bytes `[from, to)` of a file and writes them again. After a failed flush, the system
   * may show bytes that are not on the device, and no later flush would write them.
   */
  rewrite(path: string, from: number, to: number): void;
  /**
   * Replaces a small file; a crash leaves the old or the new one: write a temporary file, flush,
   * rename. Where files have permissions, the new one gets those of the file `like`.
   */
  replaceNow(path: string, bytes: Uint8Array, like?: string): void;
  /** Free bytes of the file system that holds `path`; null when unknown. */
  free(path: string): number | null;
  /** Tries to create a file in `dir`. Null: the file system has nothing against it. */
  obstacle(dir: string): DiskObstacle | null;

  // Asynchronous calls, for the time of serving. Calls on one path are executed in order. After one
  // has failed, every later call on that path fails with the same fault until `release`.
  /**
   * Writes at an offset. Creates the file if it does not exist, and fills a gap before the offset
   * with zeros. The disk owns the bytes until the write is done.
   */
  write(path: string, at: number, bytes: Uint8Array, done?: Done): void;
  /** Sets the length: appends zeros or cuts the tail. */
  resize(path: string, length: number): void;
  /** When `done(null)` is called, all earlier calls on `path` and its name are durable. */
  flush(path: string, done: Flushed): void;
  /** Flushes the file, renames it, replacing an existing file, and makes the new name durable. */
  rename(path: string, to: string, done: Done): void;
  /** Closes the file handle after all calls so far. A later write opens it again. */
  release(path: string): void;
  /** Removes a file that is no longer needed. After a crash it may exist again. */
  discard(path: string, done: Done): void;
  /**
   * Whether `path` is open for writing, but names another file now. False if that cannot be found
   * out. It has no order with other calls. A disk that keeps no file open does not need this.
   */
  isReplaced?(path: string, done: (isReplaced: boolean) => void): void;
  /**
   * Makes a synchronous call without waiting for it: `later("size", [path], done)`. `done` gets its
   * result or its fault, never from within this call. Such calls have no order among themselves,
   * nor with other calls on their path.
   */
  later<Name extends LaterName>(...call: Later<Name>): void;
}

/** Keeps other zkpeers out of a folder until it is closed. */
export interface FolderLock extends Closable {
  /** False if its file was removed or replaced, as with the whole folder. Waits for the disk. */
  isInPlace(): boolean;
}

export type LaterName = "list" | "size" | "read" | "remove" | "replaceNow" | "free" | "obstacle";

/** The arguments of {@link Disk.later}. */
export type Later<Name extends LaterName> = [
  name: Name,
  args: Parameters<Disk[Name]>,
  done: (result: ReturnType<Disk[Name]> | Fault) => void,
];

/** Null: done. Never called from within the call that it reports on. */
export type Done = (fault: Fault | null) => void;

/**
 * As {@link Done}. `diskMs` is the time that the disk took for the flush and the writes before it,
 * without the time in which the process was busy or did not run. A disk may leave it out.
 */
export type Flushed = (fault: Fault | null, diskMs?: Millis) => void;

/** A security context of Kerberos. Its calls throw Fault "PROTOCOL". */
interface GssContext {
  /** Protects bytes against changes; they stay readable. */
  wrap(bytes: Uint8Array): Uint8Array;
  unwrap(bytes: Uint8Array): Uint8Array;
  /** Frees the context. It may be called again. */
  close(): void;
}

export interface GssAcceptor extends GssContext {
  /** `peer` is the principal of the other side when the context is established. */
  accept(token: Uint8Array): { readonly token: Uint8Array; readonly peer: string | null };
}

export interface GssInitiator extends GssContext {
  /** Asks the key centre for a ticket if it needs one. `token` is null at the start. */
  initiate(
    token: Uint8Array | null,
    done: (result: { readonly token: Uint8Array; readonly isEstablished: boolean } | Fault) => void,
  ): void;
}

/** The Kerberos logins of a server's configuration. */
export interface Kerberos {
  /** The realm of names that have none. */
  readonly defaultRealm: string;
  /** For a client that authenticates. */
  acceptClient(): GssAcceptor;
  /** For a member that authenticates. */
  acceptMember(): GssAcceptor;
  /** To authenticate to the member with this host name. */
  dialMember(host: string): GssInitiator;
}

export interface CertificateEnd {
  /** Who sees the certificate. */
  readonly use: "members" | "clients" | "the AdminServer" | "metrics" | "port unification";
  /** Its own life, and those of its issuers. */
  readonly lives: readonly CertificateLife[];
}

/** The certificates that this server shows. */
export interface Certificates {
  ends(): readonly CertificateEnd[];
  /** Loads changed stores where that is allowed. `done` gets why one is not loaded, or null. */
  lookAtFiles(done: (why: string | null) => void): void;
  /** Why other members must refuse the certificate with which we dial them, or null. */
  whyUnfit(): string | null;
}

/** A control group that limits the processor time of this process. */
export interface ProcessorGroup {
  readonly name: string;
  /** Its quota. 0.5 is half of one processor. */
  readonly processors: number;
  /** The periods of the quota in which it has run so far, and those in which it used the quota up. */
  readonly periods: number;
  readonly throttledPeriods: number;
}

export interface Processor {
  /** The processor time of all threads of this process so far. */
  usedMs(): Millis;
  /** This may take some milliseconds. Empty if there is no limit, or if it cannot be read. */
  groups(): readonly ProcessorGroup[];
}
