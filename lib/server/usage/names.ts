// The names of an account's rows: who counts as one client, which paths share a row, and where the
// counts of a row go when there is no room for it.

import { readable } from "../../base/text/safe.ts";
import { unslicedCopy } from "../tree/text_map.ts";

/** Clients choose paths and logins. Longer ones are cut. */
const PATH_MAX = 256;
const LOGIN_MAX = 100;
/** A row for the rest of a subtree has at most this many segments. */
const REST_DEPTH_MAX = 6;

/** The row of all clients that have none of their own. */
export const OTHER_CLIENTS = "(others)";
const ALL_PATHS = "/**";

/** `10.0.0.7`, or `billing@10.0.0.7` for a client with a login. */
export const clientName = (host: string, login: string | null = null): string =>
  login === null ? host : `${cut(readable(cut(login, LOGIN_MAX)), LOGIN_MAX)}@${host}`;

/** What makes a name unique: the counter of a sequential znode, a time in ms, or a UUID. */
const UNIQUE = /[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}|\d{10,}(?=\/|$)/g;

/** `/jobs/job-0000000017` becomes `/jobs/job-*`, so that all such names share one row. */
export const foldedPath = (path: string): string =>
  path.length <= 10 ? path : shortPath(path).replace(UNIQUE, "*");

export const shortPath = (path: string): string => cut(path, PATH_MAX);

/** Copies, because a slice would keep the whole text in memory. */
const cut = (text: string, length: number): string =>
  text.length <= length ? text : unslicedCopy(`${text.slice(0, length - 1)}…`);

/** Whether the row stands for all paths below a znode that have no row of their own. */
export const isRest = (path: string): boolean => path.endsWith(ALL_PATHS);

/** `/a/b/c` becomes `/a/b/**`, that becomes `/a/**`, and that `/**`, which stays. */
export function widerPath(path: string): string {
  const segments = path.split("/", REST_DEPTH_MAX + 2);
  const isWhole = segments.length <= REST_DEPTH_MAX + 1;
  const kept = isWhole ? segments.length - (isRest(path) ? 2 : 1) : REST_DEPTH_MAX - 1;
  return segments[0] === ""
    ? segments.slice(0, Math.max(1, kept)).join("/") + ALL_PATHS
    : ALL_PATHS;
}

/** The narrowest row that has room for both paths. `row` may be a row for a subtree already. */
export function commonPath(row: string, path: string): string {
  if (row === path) return row;
  let wide = isRest(row) ? row : widerPath(row);
  while (wide !== ALL_PATHS && !path.startsWith(wide.slice(0, -2))) wide = widerPath(wide);
  return wide;
}

/** One kind of request of one client. Without a path, `path` is empty. */
export interface Action {
  readonly client: string;
  readonly op: string;
  readonly path: string;
}

/** Only the path may contain a line break. */
export const actionName = (client: string, op: string, path: string): string =>
  `${client}\n${op}\n${path}`;

export function actionOf(name: string): Action {
  const first = name.indexOf("\n");
  const second = name.indexOf("\n", first + 1);
  const client = name.slice(0, first);
  return { client, op: name.slice(first + 1, second), path: name.slice(second + 1) };
}

/** Gives up the path first, and the client last. */
export function widerAction(name: string): string {
  const { client, op, path } = actionOf(name);
  if (path === "" || path === ALL_PATHS) return actionName(OTHER_CLIENTS, op, path);
  return actionName(client, op, widerPath(path));
}
