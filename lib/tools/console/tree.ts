// Reads the tree for one visitor, in a session that has the visitor's login. That session also has
// the address and the certificate of the console, so this file keeps their rights from the visitor.

import { Buffer } from "node:buffer";
import { Perm } from "../../server/auth/mod.ts";
import { hex } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { ZkClient } from "../../client/client.ts";
import { nullOn, ZkError } from "../../client/errors.ts";
import { type Acl, childPath, digestAcl } from "../../client/values.ts";
import type { Stat } from "../../codec/records/data.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { Question, SearchResult, VisitorLogin, ZnodeView } from "../web/console_data.ts";
import { type Branch, nextBatch } from "./turns.ts";

const PAGE_NAMES = 200;
const DATA_MAX = 1 << 20;
/** A search lists at most this many znodes, and so many at once. */
const SEARCH = { listsMax: 10_000, together: 16 };
/** A search keeps this many children for later. Beyond that, it keeps only a few of each znode. */
const KEPT = { max: 100_000, few: 100 };
const RIGHTS = ["READ", "WRITE", "CREATE", "DELETE", "ADMIN"] as const;

export interface Visit {
  readonly zk: ZkClient;
  readonly login: VisitorLogin | null;
  /** The console may have shown a certificate, even that of a super user. */
  readonly isTls: boolean;
}

export async function readZnode(visit: Visit, { path, find, after }: Question): Promise<ZnodeView> {
  const [{ data, stat }, listed] = await Promise.all([
    visit.zk.get(path),
    visit.zk.childrenWithStat(path),
  ]);
  const acl = await checkedAcl(visit, path, stat);
  const names = listed.children.filter(containing(find));
  const later = names.filter((name) => name > after);
  return {
    base64: Buffer.from(data?.subarray(0, DATA_MAX) ?? []).toString("base64"),
    dataLength: stat.dataLength,
    version: stat.version,
    created: { zxid: hex(stat.czxid), time: Number(stat.ctime) },
    changed: { zxid: hex(stat.mzxid), time: Number(stat.mtime) },
    owner: stat.ephemeralOwner === 0n ? null : hex(stat.ephemeralOwner),
    acl: acl.map(({ id: { scheme, id }, perms }) => ({
      id: `${scheme}:${scheme === "digest" ? id?.split(":")[0] : id}`, // without the password's hash
      rights: RIGHTS.filter((right) => perms & Perm[right]).join(", ").toLowerCase(),
    })),
    children: firstPage(later),
    count: names.length,
    skipped: names.length - later.length,
  };
}

export async function search(
  visit: Visit,
  { path, find }: Question,
  left: () => Millis,
): Promise<SearchResult> {
  const matches = containing(find);
  const top: Branch = { path, open: null };
  const paths: string[] = [];
  let [shut, listed, kept, seen] = [0, 0, 0, 1];
  const namesBelow = async (parent: string): Promise<string[]> => {
    const found = await nullOn(visit.zk.childrenWithStat(parent), ErrorCode.NONODE);
    if (found === null || found.children.length === 0) return [];
    return await nullOn(checkedAcl(visit, parent, found.stat), ErrorCode.NONODE)
      ? found.children
      : [];
  };
  while (listed < SEARCH.listsMax && paths.length <= PAGE_NAMES && left() > 0) {
    const batch = nextBatch(top, Math.min(SEARCH.together, SEARCH.listsMax - listed));
    if (batch.length === 0) break;
    listed += batch.length;
    await Promise.all(batch.map(async (branch) => {
      const found = await nullOn(namesBelow(branch.path), ErrorCode.NOAUTH);
      if (found === null) shut += 1;
      const names = found ?? [];
      const pathOf = (name: string): string => childPath(branch.path, name);
      paths.push(...names.filter(matches).slice(0, PAGE_NAMES + 1).map(pathOf));
      const room = Math.min(SEARCH.listsMax, Math.max(KEPT.few, KEPT.max - kept));
      branch.open = names.slice(0, room).map((name) => ({ path: pathOf(name), open: null }));
      kept += branch.open.length;
      seen += names.length;
    }));
  }
  const isComplete = listed === seen && paths.length <= PAGE_NAMES;
  return { paths: firstPage(paths), shut, isComplete };
}

/**
 * The access list of a znode that was just read with the stat `read`. Throws NOAUTH if that read may
 * have succeeded only through the console's address or certificate.
 */
async function checkedAcl(
  { zk, login, isTls }: Visit,
  path: string,
  read: Stat,
): Promise<readonly Acl[]> {
  const { acl, stat } = await zk.getAcl(path);
  const readers = acl.filter(({ perms }) => perms & Perm.READ).map(({ id }) => id);
  const own = login?.scheme === "digest"
    ? digestAcl(login.user, login.password).id.id
    : login?.user;
  const isGranted = readers.some(({ scheme, id }) =>
    scheme === "world" || (scheme === login?.scheme && id === own)
  );
  const isByLogin = login !== null && !isTls && readers.every(({ scheme }) => scheme !== "ip");
  const isSameList = stat.czxid === read.czxid && stat.aversion === read.aversion;
  if (isSameList && (isGranted || isByLogin)) return acl;
  throw new ZkError(ErrorCode.NOAUTH, path);
}

export function containing(part: string): (text: string) => boolean {
  const lower = part.toLowerCase();
  return (text) => lower === "" || text.toLowerCase().includes(lower);
}

/** Does not sort all names, because the console may share its thread with a server. */
function firstPage(names: readonly string[]): string[] {
  let kept: string[] = [];
  let bound: string | null = null;
  for (const name of names) {
    if (bound !== null && name > bound) continue;
    if (kept.push(name) < 2 * PAGE_NAMES) continue;
    kept = kept.sort().slice(0, PAGE_NAMES);
    bound = kept[PAGE_NAMES - 1];
  }
  return kept.sort().slice(0, PAGE_NAMES);
}
