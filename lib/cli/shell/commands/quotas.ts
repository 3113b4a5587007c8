// zkCli's commands for quotas. A quota is a pair of znodes below /zookeeper/quota, which the client
// writes (client.md 4.9).

import { nullOn } from "../../../client/errors.ts";
import { childPath, parentPath } from "../../../client/values.ts";
import { parseSize } from "../../../base/text/amounts.ts";
import { nameOf } from "../../../server/tree/paths.ts";
import { LIMITS_NAME, limitsPath, QUOTA_ROOT, statsPath } from "../../../server/tree/quota.ts";
import { QuotaText } from "../../../server/tree/quota_text.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import type { Call, ShellCommands } from "../call.ts";
import { Failure, mild } from "../failure.ts";
import { checkPath } from "../paths.ts";
import { type Flags, integerOf, parserFailure } from "../syntax.ts";
import { listSubtree } from "../walks.ts";

const LIMITS = [
  { flag: "n", key: "count", help: "num soft quota" },
  { flag: "b", key: "bytes", help: "bytes soft quota" },
  { flag: "N", key: "countHardLimit", help: "num hard quota" },
  { flag: "B", key: "byteHardLimit", help: "bytes hard quota" },
] as const;
type Limit = (typeof LIMITS)[number];

const flagsWith = (value: string): Flags =>
  Object.fromEntries(LIMITS.map(({ flag, help }) => [flag + value, help]));

export const QUOTAS: ShellCommands = {
  setquota: {
    usage: "-n|-b|-N|-B val path",
    summary: "limit the znodes or bytes of a subtree",
    flags: flagsWith(" N"),
    wordsRead: 1,
    run: setQuota,
  },
  listquota: {
    usage: "path",
    summary: "print a quota and its use",
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const path = call.path();
      if (!call.out.isJson) call.out.note(`absolute path is ${limitsPath(path)}`);
      const limits = await quotaAt(call, limitsPath(path));
      const usage = await quotaAt(call, statsPath(path));
      if (limits === null || usage === null) throw mild(`quota for ${path} does not exist.`);
      call.out.result({
        path,
        limits: Object.fromEntries(LIMITS.map(({ key }) => [key, Number(limits[key])])),
        usage: { count: Number(usage.count), bytes: Number(usage.bytes) },
      }, [`Output quota for ${path} ${limits}`, `Output stat for ${path} ${usage}`]);
    },
  },
  delquota: {
    usage: "[-n|-b|-N|-B] path",
    summary: "remove a quota, or one of its limits",
    flags: flagsWith(""),
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const { zk, signal } = call;
      const [limit, path] = [chosenLimit(call), call.path()];
      const limits = await quotaAt(call, limitsPath(path));
      if (limits === null) throw mild(`Quota does not exist for ${path}`, "stdout");
      if (limit === undefined) await removeQuota(call, QUOTA_ROOT + path);
      else {
        limits[limit.key] = -1n;
        await zk.set(limitsPath(path), limits.toBytes(), { signal });
      }
      call.out.result({ path });
    },
  },
};

async function setQuota(call: Call): Promise<void> {
  const { zk, tree, signal } = call;
  const limit = chosenLimit(call);
  if (limit === undefined) {
    const all = LIMITS.map(({ flag, help }) => `-${flag} ${help}`).join(", ");
    throw parserFailure("MissingOption", `Missing required option: [${all}]`);
  }
  if (call.words.length === 0) throw call.misuse();
  const path = call.path();
  if (path.startsWith(QUOTA_ROOT)) throw mild(`cannot set a quota under the path: ${QUOTA_ROOT}`);
  const value = valueOf(call, limit);
  if (await tree.exists(path) === null) throw new Failure(`${path} does not exist.`);
  await refuseNesting(call, path);
  const old = await quotaAt(call, limitsPath(path));
  const limits = old ?? new QuotaText();
  if (old === null) limits.countHardLimit = limits.byteHardLimit = -1n;
  limits[limit.key] = value;
  if (old !== null) await zk.set(limitsPath(path), limits.toBytes(), { signal });
  else {
    await createMissing(call, QUOTA_ROOT + path);
    await zk.create(limitsPath(path), limits.toBytes(), { signal });
    await zk.create(statsPath(path), QuotaText.usage(0, 0).toBytes(), { signal });
  }
  const usage = await quotaAt(call, statsPath(path)) ?? new QuotaText();
  const warning = (what: "count" | "bytes", hard: bigint): string[] =>
    [limits[what], hard].some((most) => most >= 0n && most < usage[what])
      ? [`[Warning]: the ${what} quota you create is less than the existing ${what}:${usage[what]}`]
      : [];
  const warnings = warning("count", limits.countHardLimit).concat(
    warning("bytes", limits.byteHardLimit),
  );
  call.out.result({ path, warnings }, warnings);
}

function chosenLimit({ flags }: Call): Limit | undefined {
  const [first, second] = [...flags.keys()].flatMap((name) =>
    LIMITS.filter(({ flag }) => flag === name)
  );
  if (second === undefined) return first;
  throw parserFailure(
    "AlreadySelected",
    `The option '${second.flag}' was specified but an option from this group has already been ` +
      `selected: '${first.flag}'`,
  );
}

function valueOf({ flags }: Call, { flag, key }: Limit): bigint {
  const isCount = key.startsWith("count");
  const text = flags.get(flag) ?? "";
  const size = isCount ? null : parseSize(text);
  const value = integerOf(size === null ? text : String(Math.floor(size)), isCount ? 32 : 64);
  if (value === null) throw mild("NumberFormatException happens when parsing the option value");
  if (isCount && value <= 0n) throw mild("the num quota must be greater than zero");
  if (value < 0n) throw mild("the bytes quota must be greater than or equal to zero");
  return value;
}

async function quotaAt({ tree }: Call, path: string): Promise<QuotaText | null> {
  checkPath(path);
  const znode = await nullOn(tree.get(path), ErrorCode.NONODE);
  if (znode === null) return null;
  const quota = QuotaText.parse(znode.data);
  if (quota === null) throw new Failure(`the data of ${path} is not a quota`);
  return quota;
}

/** A server counts each znode for one quota only. */
async function refuseNesting(call: Call, path: string): Promise<void> {
  checkPath(QUOTA_ROOT + path);
  const below = listSubtree(call, QUOTA_ROOT + path, (found) => {
    if (nameOf(found) !== LIMITS_NAME || found === limitsPath(path)) return;
    const child = parentPath(found).slice(QUOTA_ROOT.length);
    throw new Failure(`${path} has a child ${child} which has a quota`);
  });
  await nullOn(below, ErrorCode.NONODE);
  for (let above = parentPath(path); above !== "/"; above = parentPath(above)) {
    if (await call.tree.exists(limitsPath(above)) === null) continue;
    throw new Failure(`${path} has a parent ${above} which has a quota`);
  }
}

/** It looks first, as zkCli does. The client's option `parents` would log failed transactions. */
async function createMissing(call: Call, path: string): Promise<void> {
  if (path === "/" || await call.tree.exists(path) !== null) return;
  await createMissing(call, parentPath(path));
  await nullOn(call.zk.create(path, null, { signal: call.signal }), ErrorCode.NODEEXISTS);
}

async function removeQuota({ zk, tree, signal }: Call, top: string): Promise<void> {
  for (const name of await tree.children(top)) await zk.delete(childPath(top, name), { signal });
  for (let path = top; path !== QUOTA_ROOT; path = parentPath(path)) {
    if ((await tree.children(path)).length > 0) return;
    await zk.delete(path, { signal });
  }
}
