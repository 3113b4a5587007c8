// The calls of the system on files, as types. calls_now.ts makes them at once. pool.ts and
// file_thread.ts make them while the event loop goes on.

export interface FileFacts {
  readonly size: number;
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  readonly ino: number;
  readonly mtimeMs: number;
}

export interface FileSystemFacts {
  readonly bsize: number;
  readonly frsize?: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly files: number;
  readonly ffree: number;
}

/** Arguments and results. Without a comment, a call is that of node:fs. */
export interface Calls {
  open(path: string, flags: string, mode?: number): number;
  close(handle: number): void;
  /** Writes all the bytes. With `flushes`, they are durable at the end. `at` is null to append. */
  write(handle: number, bytes: Uint8Array, at: number | null, flushes: boolean): void;
  /** May return fewer bytes; none at the end of the file. It may put them into `spare`. */
  read(handle: number, from: number, length: number, spare?: Uint8Array): Uint8Array;
  ftruncate(handle: number, length: number): void;
  fdatasync(handle: number): void;
  fsync(handle: number): void;
  rename(path: string, to: string): void;
  rm(path: string, options: { force: true }): void;
  stat(path: string): FileFacts;
  fstat(handle: number): FileFacts;
  statfs(path: string): FileSystemFacts;
  readdir(dir: string): string[];
  chmod(path: string, mode: number): void;
  chown(path: string, uid: number, gid: number): void;
}

/**
 * `error` is null when the call has succeeded. `callMs` is the time of the system call, if the thread
 * that made it could measure that.
 */
export type Ended<T> = (error: unknown, result: T, callMs?: number) => void;

export type FileCalls = <Name extends keyof Calls>(
  name: Name,
  args: Parameters<Calls[Name]>,
  ended: Ended<ReturnType<Calls[Name]>>,
) => void;

/**
 * Files that may be on different file systems have different drivers, and a call that hangs holds
 * up only its own. The log's driver also serves the rest of its folder, and the files of a
 * reconfig, for which the log waits anyway.
 */
export type Driver =
  | "log"
  | "snapshots"
  | "audit log"
  | "log file"
  | "key stores"
  | "configuration";
