// Paths as people type them: checked with the messages of Java's client, relative to the current
// znode, and with escapes for characters that a terminal cannot show.

import { posix } from "node:path";
import { readable } from "../../base/text/safe.ts";
import { validatePath } from "../../server/tree/paths.ts";
import { Failure } from "./failure.ts";

export function checkPath(path: string): void {
  if (validatePath(path) === null) return;
  if (path === "") throw new Failure("Path length must be > 0");
  if (!path.startsWith("/")) throw new Failure("Path must start with / character");
  if (path.endsWith("/")) throw new Failure("Path must not end with / character");
  for (let at = 1; at < path.length; at++) {
    const problem = problemAt(path, at);
    if (problem !== null) {
      throw new Failure(`Invalid path string "${path}" caused by ${problem} @${at}`);
    }
  }
}

function problemAt(path: string, at: number): string | null {
  const char = path[at];
  if (char === "\0") return "null character not allowed";
  if (char === "/") return path[at - 1] === "/" ? "empty node name specified" : null;
  const endsDots = path.endsWith("/.", at + 1) || path.endsWith("/..", at + 1);
  if (endsDots && (path[at + 1] ?? "/") === "/") return "relative paths not allowed";
  return validatePath(`/a${char}`) === null ? null : "invalid character";
}

/** An empty name stays, and is refused later: it often comes from a variable that was not set. */
export function absolute(current: string, path: string): string {
  if (path === "" || path.startsWith("/")) return path;
  return path.includes("//") ? posix.join(current, "/") + path : posix.join(current, path);
}

export const withoutLastSlash = (path: string): string => path.replace(/(?<=[^/])\/$/, "");

/** A name as one word, which {@link unescaped} reads back. */
export const escaped = (name: string): string =>
  readable(name.replace(/[ "']|\\(?=u)/g, (char) => `\\u00${char.charCodeAt(0).toString(16)}`));

export const unescaped = (word: string): string =>
  word.replace(
    /\\u(?:([\da-f]{4})|\{((?:10|[\da-f])[\da-f]{4})\})/gi,
    (_, unit, point) => String.fromCodePoint(parseInt(unit ?? point, 16)),
  );
