// zkCli's commands that change znodes.

import { Buffer } from "node:buffer";
import { pipelined } from "../../../client/async/pipeline.ts";
import {
  isZkError,
  nullOn,
  PASSING_ERRORS,
  TransactionError,
  ZkError,
} from "../../../client/errors.ts";
import { part, type ZnodeOptions } from "../../../client/parts.ts";
import { levelsOf } from "../../../client/subtree.ts";
import type { Acl, Data } from "../../../client/values.ts";
import { parseDuration } from "../../../base/text/amounts.ts";
import { TTL_MAX, ttlOwner } from "../../../server/tree/owner.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import type { Call, ShellCommands } from "../call.ts";
import { Failure, keeperText, mild } from "../failure.ts";
import { readData } from "../files.ts";
import { fromBase64, parseAcl } from "../formats.ts";
import { integerOf, requireInt } from "../syntax.ts";
import { listSubtree } from "../walks.ts";
import { deprecation, STAT_FLAG } from "./reads.ts";

/** A batch of deletes stays far below the usual `jute.maxbuffer`. */
const BATCH_BYTES_MAX = 512 * 1024;
/** What a delete in a multi needs besides its path. */
const DELETE_BYTES = 17;
const PARTLY_DELETED = "Failed to delete some node(s) in the subtree!";

const VERSION_FLAG = { "v N": "only if it has this version" };
const FILE_FLAG = { "file FILE": "take the data from a file; - is standard input" };

export const WRITES: ShellCommands = {
  create: {
    usage: "[-s] [-e] [-c] [-t ttl] path [data] [acl]",
    summary: "create a znode",
    flags: {
      s: "sequential: append a number to the name",
      e: "ephemeral: it ends with this session",
      c: "a container: it ends with its last child",
      "t TIME": "it ends after this time without a child or a change: 30s, or milliseconds",
      p: "create missing parents, open to anyone",
      ...FILE_FLAG,
    },
    wordsMin: 1,
    wordsRead: ({ flags }) => flags.has("file") ? 2 : 3,
    textAt: 1,
    async run(call) {
      const { zk, flags, words, out, signal } = call;
      const options = { ...kindOf(flags), parents: flags.has("p"), signal };
      const wanted = call.path(0, { isSequential: flags.has("s") });
      const aclText = words.at(flags.has("file") ? 1 : 2);
      try {
        const acl = aclText === undefined ? undefined : aclOf(call, aclText);
        const path = await zk.create(wanted, await dataOf(call), { ...options, acl });
        if (out.isJson) out.result({ path });
        else out.note(`Created ${path}`);
      } catch (error) {
        if (isZkError(error, ErrorCode.INVALIDACL)) out.note(keeperText(error));
        if (isZkError(error, ErrorCode.EPHEMERALONLOCALSESSION)) {
          out.note("Unable to create ephemeral node on a local session");
        }
        throw error;
      }
    },
  },
  set: {
    usage: `path data [-s] [-v version] [-b]
 -b         Supply data in base64 format
 -s         Print znode stats additionally
 -v <arg>   Set with an expected version
`,
    summary: "replace the data",
    flags: { ...STAT_FLAG, ...VERSION_FLAG, b: "the data is Base64", ...FILE_FLAG },
    wordsMin: 1,
    wordsRead: 2,
    textAt: 1,
    async run(call) {
      const { zk, flags, words, signal } = call;
      if (flags.has("file") === (words.length > 1)) throw call.misuse();
      const [version, path] = [versionOf(call), call.path()];
      call.withStat(await zk.set(path, await dataOf(call), { version, signal }), { path });
    },
  },
  setAcl: {
    usage: "[-s] [-v version] [-R] path acl",
    summary: "replace the access list: scheme:id:cdrwa,...",
    flags: { ...STAT_FLAG, ...VERSION_FLAG, R: "in the whole subtree" },
    wordsMin: 2,
    wordsRead: 2,
    async run(call) {
      const { zk, signal } = call;
      const options = { version: versionOf(call), signal };
      const [path, acl] = [call.path(), aclOf(call, call.words[1])];
      if (!call.flags.has("R")) return call.withStat(await zk.setAcl(path, acl, options), { path });
      // The new list may forbid reading, so the subtree is listed first.
      const paths: string[] = [];
      await listSubtree(call, path, (each) => paths.push(each));
      const refusals: string[] = [];
      await pipelined(paths, async (each) => {
        await zk.setAcl(each, acl, options).catch((error) => {
          if (!isZkError(error) || PASSING_ERRORS.includes(error.code)) throw error;
          refusals.push(keeperText(error));
        });
        await call.step("changed", each);
      });
      if (refusals.length > 0) throw mild(refusals.join("\n"), "stdout");
      call.out.result({ path, znodes: paths.length });
    },
  },
  delete: {
    usage: "[-v version] path",
    summary: "delete a znode without children",
    flags: VERSION_FLAG,
    wordsMin: 1,
    // The old form with a version ignores it. zkCli's own notice is the warning there.
    wordsRead: ({ words, shell }) => shell.isLenient && /^-?\d+$/.test(words.at(1) ?? "") ? 2 : 1,
    async run(call) {
      const { zk, out, signal } = call;
      if (call.words.length > 1) out.note(deprecation("delete", "version", "[-v version]"));
      const [version, path] = [versionOf(call), call.path()];
      await zk.delete(path, { version, signal });
      out.result({ path });
    },
  },
  deleteall: {
    usage: "path [-b batch size]",
    summary: "delete a subtree",
    flags: { "b N": "deletes in one transaction (default 1000)" },
    wordsMin: 1,
    wordsRead: 1,
    run: deleteAll,
  },
};

const versionOf = ({ flags }: Call): number => requireInt("-v", flags.get("v") ?? "-1");

function aclOf({ out, shell }: Call, text: string): Acl[] {
  const acl = parseAcl(text, (warning) => {
    if (!shell.isLenient) throw new Failure(warning);
    out.note(warning);
  });
  if (acl.length === 0) throw new ZkError(ErrorCode.INVALIDACL, null);
  return acl;
}

async function dataOf(call: Call): Promise<Data> {
  const file = call.flags.get("file");
  const given = file === undefined ? call.words.at(1) ?? null : await readData(call, file);
  if (!call.flags.has("b")) return given;
  const data = fromBase64(String(given).replace(/\r?\n/g, ""));
  if (data === null) throw new Failure("the data is not Base64", { endsScript: true });
  return data;
}

function kindOf(flags: Call["flags"]): ZnodeOptions {
  const [ephemeral, sequential, container] = [..."esc"].map((name) => flags.has(name));
  if (container && (ephemeral || sequential)) {
    throw new Failure(
      "-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.",
    );
  }
  const text = flags.get("t");
  if (text === undefined) return { ephemeral, sequential, container };
  const millis = parseDuration(text);
  const ttl = millis === null ? integerOf(text, 64) : BigInt(Math.round(millis));
  if (ttl === null) throw new Failure("-t argument must be a long value");
  if (ephemeral || container) {
    throw new Failure(`TTLs cannot be used with ${ephemeral ? "Ephemeral" : "Container"} znodes`);
  }
  if (ttlOwner(ttl) === null) {
    throw new Failure(`ttl must be positive and cannot be larger than: ${TTL_MAX}`);
  }
  return { sequential, ttlMs: Number(ttl) };
}

/** Unlike the client's `deleteTree`, zkCli deletes in transactions: a small subtree wholly or not. */
async function deleteAll(call: Call): Promise<void> {
  const { zk, tree, shell, signal } = call;
  const size = integerOf(call.flags.get("b") ?? "1000", 32);
  if (size === null) throw new Failure("-b argument must be an int value");
  const top = call.path();
  // The last batch would fail, after the others have emptied the tree.
  if (top === "/" && shell.live.seesWholeTree) throw mild(PARTLY_DELETED);
  const levels = await levelsOf(top, async (path) => {
    await call.step("listed", path);
    return await (path === top
      ? tree.children(path)
      : nullOn(tree.children(path), ErrorCode.NONODE));
  });
  const paths = levels.flat().reverse();
  for (const batch of batchesOf(paths, Number(size))) {
    await zk.transaction(batch.map((path) => part.delete(path)), { signal }).catch((error) => {
      if (!(error instanceof TransactionError) || size <= 0n) throw error;
      if (!shell.settings.isZkCli) call.out.note(keeperText(error));
      throw mild(PARTLY_DELETED);
    });
    await call.step("deleted", batch[0], batch.length);
  }
  call.out.result({ path: top, znodes: paths.length });
}

function* batchesOf(paths: readonly string[], size: number): Generator<readonly string[]> {
  let [start, bytes] = [0, 0];
  for (let end = 1; end <= paths.length; end++) {
    bytes += Buffer.byteLength(paths[end - 1]) + DELETE_BYTES;
    if (end - start < size && bytes < BATCH_BYTES_MAX && end < paths.length) continue;
    yield paths.slice(start, end);
    [start, bytes] = [end, 0];
  }
}
