// Which paths are valid, and how to split them (client.md 4.1 and 4.3). Only the leader validates,
// when it prepares a request. Transactions are applied unchecked, since older servers allowed more
// paths.
//
// Must agree with Java's PathUtils and with the checks of PrepRequestProcessor.

/** Why create, setData, setACL and check must refuse `path`; null when it is valid. */
export function validatePath(path: string | null): string | null {
  if (path === null) return "the path is null";
  if (path.length === 0) return "the path is empty";
  if (path.charCodeAt(0) !== SLASH) return "the path does not start with /";
  if (path.length === 1) return null;
  if (path.charCodeAt(path.length - 1) === SLASH) return "the path ends with /";
  let segment = 1;
  for (let i = 1; i <= path.length; i++) {
    const unit = i < path.length ? path.charCodeAt(i) : SLASH;
    if (unit !== SLASH) {
      if (isRefused(unit)) return `the character U+${hex4(unit)} at ${i} is not allowed`;
      continue;
    }
    if (i === segment) return `there is an empty name at ${i}`;
    if (isDots(path, segment, i)) return `a name at ${segment} is relative`;
    segment = i + 1;
  }
  return null;
}

/** The weaker check of delete, and of create before it looks up the parent. */
export function validatePartialPath(path: string | null): string | null {
  if (path === null || path.indexOf("/") < 0) return "the path contains no /";
  return path.indexOf("\0") < 0 ? null : "the path contains U+0000";
}

/**
 * The text before the last `/`; for a child of the root this is `""`. Null when there is no `/`.
 */
export function parentOf(path: string): string | null {
  let slash = path.length - 1; // lastIndexOf is a call into the runtime
  while (slash >= 0 && path.charCodeAt(slash) !== SLASH) slash -= 1;
  return slash < 0 ? null : path.slice(0, slash);
}

/** Text after the last `/`. */
export const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/**
 * What a sequential create appends to the name: the stored cversion of the parent before the
 * create, printed like C's `%010d` (client.md 4.3).
 */
export function sequenceSuffix(cversion: number): string {
  const digits = String(Math.abs(cversion));
  return cversion < 0 ? `-${digits.padStart(9, "0")}` : digits.padStart(10, "0");
}

/** Whether a path or name ends as a sequential one does. */
export const isSequential = (path: string): boolean => /\d{10}$/.test(path);

const SLASH = 0x2f;
const DOT = 0x2e;

function isRefused(unit: number): boolean {
  return unit <= 0x1f || (unit >= 0x7f && unit <= 0x9f) || (unit >= 0xd800 && unit <= 0xf8ff) ||
    unit >= 0xfff0;
}

function isDots(path: string, start: number, end: number): boolean {
  const length = end - start;
  return path.charCodeAt(start) === DOT &&
    (length === 1 || (length === 2 && path.charCodeAt(start + 1) === DOT));
}

const hex4 = (unit: number): string => unit.toString(16).toUpperCase().padStart(4, "0");
