// The root path of a client. Its user names the znodes below it as if they were the whole tree.
// Must agree with what Java's ZooKeeper class does with the path of a connect string.

import { Fault } from "../base/errors.ts";
import { validatePath } from "../server/tree/paths.ts";
import { ErrorCode } from "../codec/txn/opcodes.ts";
import type { MultiPart, MultiResult } from "../codec/wire/multi.ts";
import { ZkError } from "./errors.ts";

const HINT = "write it once, after the last server: host:port,host:port/app";

/**
 * The servers and the root of a connect string; the root is empty when there is none. Throws Fault
 * "CONFIG" when servers follow the root. Java takes them for a part of it.
 */
export function splitRoot(text: string): [servers: string, root: string] {
  const slash = text.indexOf("/");
  if (slash < 0) return [text, ""];
  const root = text.slice(slash);
  if (/,[^/,]+:\d+(?:[/,]|$)/.test(root)) {
    throw new Fault("CONFIG", `'${text}' has servers after the root path`, { hint: HINT });
  }
  return [text.slice(0, slash), root];
}

export class PathRoot {
  /** Empty when the client sees the whole tree. */
  readonly #root: string;

  /** Throws Fault "CONFIG" for a path that no znode can have. */
  constructor(root: string) {
    const wrong = root === "" ? null : validatePath(root);
    if (wrong !== null) {
      throw new Fault("CONFIG", `'${root}' cannot be the root of a client: ${wrong}`, {
        hint: HINT,
      });
    }
    this.#root = root === "/" ? "" : root;
  }

  /**
   * The path that the server knows. An invalid one stays as it is, and the server refuses it. The
   * empty path throws BADARGUMENTS, because a server takes it for its own root.
   */
  outer(path: string): string {
    if (this.#root === "") return path;
    if (path === "") {
      throw new ZkError(ErrorCode.BADARGUMENTS, null, "the path is empty; the client's root is /");
    }
    if (!path.startsWith("/")) return path;
    return path === "/" ? this.#root : this.#root + path;
  }

  /** The path that the user knows. Events of znodes outside of the root keep the server's path. */
  inner(path: string): string {
    if (this.#root === "") return path;
    if (path === this.#root) return "/";
    return path.startsWith(`${this.#root}/`) ? path.slice(this.#root.length) : path;
  }

  outerPart(part: MultiPart): MultiPart {
    const { path } = part.record;
    if (this.#root === "" || path === null) return part;
    // The kind still matches the record; the compiler loses that.
    return { ...part, record: { ...part.record, path: this.outer(path) } } as MultiPart;
  }

  innerResult(result: MultiResult): MultiResult {
    if (this.#root === "" || (result.kind !== "create" && result.kind !== "create2")) return result;
    const path = this.inner(result.record.path ?? "");
    return { ...result, record: { ...result.record, path } } as MultiResult;
  }
}
