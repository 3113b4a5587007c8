// Decides whether something meets the criteria of a filter. The command and the script of its report
// both run this file, so it uses nothing that a browser lacks. filter.ts makes the subjects.

import type { SessionId, Sid, Zxid } from "../../../base/ids.ts";
import type { MessagePart } from "../message.ts";

/** What a `Filter` accepts. Every criterion that is given must hold. */
export interface Criteria {
  /** Op, packet or word names, lower case. */
  readonly ops?: ReadonlySet<string>;
  /** Globs: `*` within a path segment, `**` across, `?` for one character. */
  readonly paths?: readonly string[];
  /** Only these sessions. */
  readonly sessions?: ReadonlySet<SessionId>;
  /** Only from or to these servers. */
  readonly sids?: ReadonlySet<Sid>;
  /** `address` or `address:port`. */
  readonly clients?: readonly string[];
  /** The lowest zxid. */
  readonly zxidFrom?: Zxid;
  /** The highest zxid. */
  readonly zxidTo?: Zxid;
  /** Only what has failed. */
  readonly errors?: boolean;
  /** Nanoseconds. */
  readonly slower?: number;
  /** Nanoseconds after the first packet. */
  readonly since?: number;
  /** The latest time, in nanoseconds after the first packet. */
  readonly until?: number;
}

/** What the criteria ask of a message or an incident. Nothing meets a criterion with a null. */
export interface Subject {
  /** Nanoseconds after the first packet. */
  readonly time: number;
  readonly names: readonly string[];
  readonly path: string | null;
  readonly parts: readonly MessagePart[];
  readonly session: SessionId | null;
  readonly sids: readonly (Sid | null)[];
  readonly addresses: readonly string[];
  readonly zxid: Zxid | null;
  readonly hasFailed: boolean;
  /** Nanoseconds from the request to its reply. */
  readonly took: number | null;
}

export function matcherOf(criteria: Criteria): (subject: Subject) => boolean {
  const { ops, sessions, sids, clients, errors, slower, zxidFrom, zxidTo } = criteria;
  const { since = -Infinity, until = Infinity } = criteria;
  const globs = (criteria.paths ?? []).map(globToRegExp);
  const isOp = (name: string): boolean => ops === undefined || ops.has(name.toLowerCase());
  const isPath = (path: string | null): boolean =>
    globs.length === 0 || (path !== null && globs.some((glob) => glob.test(path)));
  /** A multi counts as its parts, and one part must match both op and path. */
  const isAbout = ({ names, path, parts }: Subject): boolean => {
    const isNamed = ops === undefined || names.some(isOp);
    return (isNamed && isPath(path)) ||
      parts.some((part) => (isNamed || isOp(part.op)) && isPath(part.path));
  };
  const isZxid = (zxid: Zxid | null): boolean =>
    (zxidFrom === undefined || (zxid !== null && zxid >= zxidFrom)) &&
    (zxidTo === undefined || (zxid !== null && zxid <= zxidTo));
  return (one) =>
    one.time >= since && one.time <= until && (errors !== true || one.hasFailed) &&
    (slower === undefined || (one.took !== null && one.took >= slower)) &&
    (sessions === undefined || (one.session !== null && sessions.has(one.session))) &&
    (sids === undefined || one.sids.some((sid) => sid !== null && sids.has(sid))) &&
    (clients === undefined || clients.some((client) => isAt(one.addresses, client))) &&
    isZxid(one.zxid) && isAbout(one);
}

/** `client` is an address with or without its port. */
export const isAt = (addresses: readonly string[], client: string): boolean =>
  addresses.some((one) =>
    one === client || one.startsWith(`${client}:`) || one.startsWith(`[${client}]`)
  );

/** A path glob as a regular expression over the whole path. */
export function globToRegExp(glob: string): RegExp {
  const source = glob.replace(
    /\*\*|[*?]|[.+^${}()|[\]\\]/g,
    (token) =>
      token === "**" ? ".*" : token === "*" ? "[^/]*" : token === "?" ? "[^/]" : `\\${token}`,
  );
  return new RegExp(`^${source}$`, "u");
}

/** The glob for a path as it is shown: with escapes for invisible characters, and perhaps cut. */
export const globOf = (shown: string): string =>
  shown.replace(/(\\u([0-9a-f]{4}|\{\w+\}))+/g, "*").replace(/…$/, "**");
