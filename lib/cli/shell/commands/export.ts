// `export`: writes a subtree with its data and access lists.

import { nullOn } from "../../../client/errors.ts";
import { OPEN_ACL, type Znode } from "../../../client/values.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import { znodesText } from "../../../base/text/amounts.ts";
import type { Call, ShellCommand } from "../call.ts";
import { headLine, lastLine, znodeLine } from "../export_file.ts";
import { Failure } from "../failure.ts";
import { writeWhole } from "../files.ts";
import { readSubtree } from "../walks.ts";

/** The access lists of so many znodes are read at once. */
const BATCH = 64;

export const exportTree: ShellCommand = {
  usage: "[--no-acl] path [file]",
  summary: "save a subtree with its access lists",
  flags: { "no-acl": "save every znode as open to anyone" },
  wordsMin: 1,
  wordsMax: 2,
  async run(call) {
    const { out, words: [, file = "-"] } = call;
    const path = call.path();
    if (file === "-") {
      await writeLines(call, path, (lines) => {
        out.unread.throwIfAborted();
        out.lines(lines);
      });
      return;
    }
    let znodes = 0;
    await writeWhole(call, file, async (write) => {
      znodes = await writeLines(call, path, (lines) => write(`${lines.join("\n")}\n`));
    });
    out.result({ path, file, znodes }, [`Exported ${znodesText(znodes)} to ${file}`]);
  },
};

/** Resolves to the number of znodes. */
async function writeLines(
  call: Call,
  top: string,
  write: (lines: readonly string[]) => void,
): Promise<number> {
  const batch: { path: string; znode: Znode }[] = [];
  let count = 0;
  /** A znode that was deleted meanwhile. Its subtree is left out, even if it exists again. */
  let gone: string | null = null;
  const writeBatch = async (): Promise<void> => {
    const acls = await Promise.all(batch.map(({ path }) => aclAt(call, path)));
    const lines = batch.splice(0).flatMap(({ path, znode }, at) => {
      const acl = acls[at];
      if (gone !== null && path.startsWith(`${gone}/`)) return [];
      if (acl !== null) {
        return znodeLine(path.slice(top === "/" ? 0 : top.length) || "/", znode, acl);
      }
      gone = path;
      return [];
    });
    count += lines.length;
    if (lines.length > 0) write(lines);
  };
  await readSubtree(call, top, {
    enters: (path) => top !== "/" || !call.shell.isReserved(path),
    async visit({ path, depth, znode }) {
      if (depth === 0) write([headLine(top)]);
      if (znode !== null && batch.push({ path, znode }) === BATCH) await writeBatch();
    },
    end: writeBatch,
  });
  write([lastLine(count)]);
  return count;
}

async function aclAt({ tree, flags, shell }: Call, path: string): Promise<typeof OPEN_ACL | null> {
  if (flags.has("no-acl")) return OPEN_ACL;
  const acl = (await nullOn(tree.getAcl(path), ErrorCode.NONODE))?.acl ?? null;
  if (shell.session && acl?.some(({ id }) => id.scheme === "digest" && id.id?.endsWith(":x"))) {
    throw new Failure(
      `the server hides the password hashes of ${path}; log in as a user with the permission a, ` +
        "or use --no-acl",
    );
  }
  return acl;
}
