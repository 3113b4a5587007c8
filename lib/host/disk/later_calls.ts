// The calls of Disk.later. Each does what the synchronous call of the same name in disk.ts does,
// and fails with the same fault, but the event loop does not wait for it.

import { dirname } from "node:path";
import type { DiskObstacle } from "../../base/errors.ts";
import type { Calls, FileCalls, FileFacts, FileSystemFacts } from "./file_calls.ts";
import { withHandleLater } from "./handles.ts";
import { diskFault, obstacleOf, systemCode } from "../system_errors.ts";

/** The name of the file that shows whether a folder takes new files. */
export const PROBE = ".zkpeer-probe";

/** The mode for the successor of a file. Another group gets only what everybody was allowed. */
export const modeLike = ({ mode }: FileFacts, hasGroup: boolean): number =>
  hasGroup ? mode & 0o777 : (mode & 0o707) | ((mode & 0o007) << 3);

type Call = <Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
) => Promise<ReturnType<Calls[Name]>>;

/** The same calls with promises, and with the reserve of handles. */
export const promised = (calls: FileCalls): Call => (name, ...args) =>
  new Promise((resolve, reject) =>
    withHandleLater(calls, name, args, (error, result) => {
      if (error === null) resolve(result);
      else reject(error);
    })
  );

export async function withFile<T>(
  call: Call,
  path: string,
  flags: string,
  use: (handle: number) => Promise<T>,
): Promise<T> {
  const handle = await call("open", path, flags);
  try {
    return await use(handle);
  } finally {
    await call("close", handle);
  }
}

export class LaterCalls {
  readonly #call: Call;
  readonly #freeIn: (path: string, facts: FileSystemFacts) => number;

  constructor(calls: FileCalls, freeIn: (path: string, facts: FileSystemFacts) => number) {
    this.#call = promised(calls);
    this.#freeIn = freeIn;
  }

  list(dir: string): Promise<string[] | null> {
    return attempt("listing the folder", dir, async () => {
      const names = await unlessMissing(this.#call("readdir", dir));
      return names?.sort() ?? null;
    });
  }

  size(path: string): Promise<number | null> {
    return attempt("reading the size of the file", path, async () => {
      const facts = await unlessMissing(this.#call("stat", path));
      return facts?.size ?? null;
    });
  }

  read(path: string, from = 0, length?: number): Promise<Uint8Array> {
    return attempt("reading", path, () =>
      withFile(this.#call, path, "r", async (handle) => {
        const wanted = length ?? Math.max(0, (await this.#call("stat", path)).size - from);
        const first = await this.#call("read", handle, from, wanted);
        if (first.length === wanted) return first;
        const bytes = new Uint8Array(wanted);
        let filled = 0;
        for (let piece = first; piece.length > 0;) {
          bytes.set(piece, filled);
          filled += piece.length;
          piece = await this.#call("read", handle, from + filled, wanted - filled);
        }
        return bytes.slice(0, filled);
      }));
  }

  remove(path: string): Promise<void> {
    return attempt("removing", path, async () => {
      await this.#call("rm", path, { force: true });
      await this.#flushFolder(dirname(path));
    });
  }

  replaceNow(path: string, bytes: Uint8Array, like?: string): Promise<void> {
    return attempt("replacing", path, async () => {
      const temporary = `${path}.tmp`;
      if (like !== undefined) {
        await this.#call("rm", temporary, { force: true });
        await this.#call("close", await this.#call("open", temporary, "wx", 0o600));
      }
      await withFile(this.#call, temporary, "w", async (handle) => {
        if (like !== undefined) await this.#copyPermissions(like, temporary);
        await this.#call("write", handle, bytes, 0, false);
        await this.#call("fsync", handle);
      });
      await this.#call("rename", temporary, path);
      await this.#flushFolder(dirname(path));
    });
  }

  free(path: string): Promise<number | null> {
    return this.#call("statfs", path).then((facts) => this.#freeIn(path, facts), () => null);
  }

  async obstacle(dir: string): Promise<DiskObstacle | null> {
    try {
      const { files, ffree } = await this.#call("statfs", dir);
      if (files > 0 && ffree === 0) return "no-inodes";
      await withFile(this.#call, `${dir}/${PROBE}`, "w", () => Promise.resolve());
      await this.#call("rm", `${dir}/${PROBE}`, { force: true });
      return null;
    } catch (error) {
      return obstacleOf(error);
    }
  }

  async #copyPermissions(from: string, to: string): Promise<void> {
    const original = await unlessMissing(this.#call("stat", from));
    if (original === null) return;
    const { uid, gid } = original;
    const own = await this.#call("stat", to);
    const giveTo = (owner: number): Promise<boolean> =>
      this.#call("chown", to, owner, gid).then(() => true, () => false);
    const wanted = modeLike(
      original,
      await giveTo(uid) || own.gid === gid || await giveTo(own.uid),
    );
    if (wanted !== (own.mode & 0o777)) await this.#call("chmod", to, wanted);
  }

  #flushFolder(dir: string): Promise<void> {
    return withFile(this.#call, dir, "r", (handle) => this.#call("fsync", handle));
  }
}

const unlessMissing = <T>(result: Promise<T>): Promise<T | null> =>
  result.catch((error) => systemCode(error) === "ENOENT" ? null : Promise.reject(error));

const attempt = <T>(doing: string, path: string, run: () => Promise<T>): Promise<T> =>
  run().catch((error) => Promise.reject(diskFault(error, doing, path)));
