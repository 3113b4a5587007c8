// Commands that explore a tree as their Unix namesakes explore files.

import { isUtf8 } from "node:buffer";
import { ZkError } from "../../../client/errors.ts";
import { textOf } from "../../../client/values.ts";
import type { Stat } from "../../../codec/records/data.ts";
import { nameOf } from "../../../server/tree/paths.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import { DURATION, ID, SIZE, whole } from "../../../base/text/kinds.ts";
import type { Call, ShellCommands } from "../call.ts";
import { Failure } from "../failure.ts";
import { statJson } from "../formats.ts";
import { checkPath, withoutLastSlash } from "../paths.ts";
import { readSubtree, type Visitor } from "../walks.ts";

const DEPTH = whole(0, 1_000_000);
const DEPTH_FLAG = { "depth N": "enter only this many levels" };

export const EXPLORE: ShellCommands = {
  cd: {
    usage: "[path | -]",
    summary: "set the base of relative paths",
    wordsMax: 1,
    async run({ shell, tree, words: [word = "/"] }) {
      const old = shell.current ?? "/";
      const path = word === "-" ? shell.previous : withoutLastSlash(shell.resolve(word, old));
      // If this fails in a script, relative paths must not lead into the old znode.
      if (shell.settings.input !== "terminal") shell.current = null;
      checkPath(path);
      if (await tree.exists(path) === null) throw new ZkError(ErrorCode.NONODE, path);
      [shell.previous, shell.current] = [old, path];
    },
  },
  pwd: {
    usage: "",
    summary: "print the base of relative paths",
    wordsMax: 0,
    run: (call) => call.out.result({ path: call.path() }, [call.path()]),
  },
  tree: {
    usage: "[--depth N] [path]",
    summary: "draw a subtree",
    flags: DEPTH_FLAG,
    wordsMax: 1,
    run: drawTree,
  },
  find: {
    usage: "[path] [options]",
    summary: "find znodes by name, size, age or owner",
    flags: {
      "name GLOB": "the name matches, with * and ?",
      "larger SIZE": "the data is larger, such as 100K",
      "newer TIME": "the data was written within this time, such as 10m",
      "older TIME": "the data was not",
      ephemeral: "a session owns it",
      "owner ID": "this session owns it",
      ...DEPTH_FLAG,
    },
    wordsMax: 1,
    run(call) {
      const matches = filterOf(call);
      return explore(call, call.path(), ({ path, znode }) => {
        if (znode === null || !matches(path, znode.stat)) return;
        call.out.result({ path, stat: statJson(znode.stat) }, [path]);
      });
    },
  },
  grep: {
    usage: "[-i] [-l] [-F] [--depth N] pattern [path]",
    summary: "search the data of a subtree",
    flags: {
      i: "ignore case",
      l: "print only the paths",
      F: "the pattern is plain text, not a regular expression",
      ...DEPTH_FLAG,
    },
    wordsMin: 1,
    wordsMax: 2,
    textAt: 0,
    run: grep,
  },
  du: {
    usage: "[--depth N] [path]",
    summary: "sum up the bytes and znodes of subtrees",
    flags: { "depth N": "print this many levels (default 1)" },
    wordsMax: 1,
    run: sumUp,
  },
};

function explore(call: Call, top: string, visit: Visitor["visit"]): Promise<void> {
  const deepest = call.option("depth", DEPTH) ?? Infinity;
  return readSubtree(call, top, {
    enters: (_, depth) => depth <= deepest,
    visit(found) {
      call.out.unread.throwIfAborted();
      return visit(found);
    },
  });
}

function drawTree(call: Call): Promise<void> {
  const deepest = call.option("depth", DEPTH);
  const parents: { indent: string; lastChild: string | undefined }[] = [];
  return explore(call, call.path(), ({ path, depth, znode }) => {
    let [line, indent] = [path, ""];
    if (depth > 0) {
      const parent = parents[depth - 1];
      const isLast = parent.lastChild === nameOf(path);
      line = `${parent.indent}${isLast ? "└── " : "├── "}${nameOf(path)}`;
      indent = parent.indent + (isLast ? "    " : "│   ");
    }
    parents[depth] = { indent, lastChild: znode?.children.at(-1) };
    if (depth === deepest && znode?.stat.numChildren) line += ` (+${znode.stat.numChildren})`;
    call.out.result({ path, depth, stat: znode && statJson(znode.stat) }, [line]);
  });
}

const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

function filterOf(call: Call): (path: string, stat: Stat) => boolean {
  const glob = (call.flags.get("name") ?? "*").split(/\*+/);
  const source = glob.map((piece) => piece.split("?").map(literal).join(".")).join(".*");
  const name = new RegExp(`^${source}$`, "su");
  const larger = call.option("larger", SIZE) ?? -1;
  const after = Date.now() - (call.option("newer", DURATION) ?? Infinity);
  const before = Date.now() - (call.option("older", DURATION) ?? -Infinity);
  const owner = call.option("owner", ID);
  return (path, { dataLength, mtime, ephemeralOwner }) =>
    name.test(nameOf(path)) && dataLength > larger && mtime >= after && mtime < before &&
    (owner === null || ephemeralOwner === owner) &&
    (!call.flags.has("ephemeral") || ephemeralOwner !== 0n);
}

async function grep(call: Call): Promise<void> {
  const { flags, out } = call;
  const pattern = patternOf(call);
  let hasFound = false;
  await explore(call, call.path(1), ({ path, znode }) => {
    if (!znode?.data) return;
    const lines = textOf(znode.data).split(/\r?\n/).filter((line) => pattern.test(line));
    if (lines.length === 0) return;
    hasFound = true;
    if (flags.has("l")) out.result({ path }, [path]);
    else if (isUtf8(znode.data)) out.result({ path, lines }, lines.map((one) => `${path}:${one}`));
    else out.result({ path, binary: true }, [`${path}: binary data matches`]);
  });
  if (!hasFound) throw new Failure("");
}

function patternOf({ flags, words: [text] }: Call): RegExp {
  try {
    return new RegExp(flags.has("F") ? literal(text) : text, flags.has("i") ? "i" : "");
  } catch (error) {
    throw error instanceof SyntaxError
      ? new Failure(`${error.message}; -F takes plain text`)
      : error;
  }
}

function sumUp(call: Call): Promise<void> {
  const { out } = call;
  const deepest = call.option("depth", DEPTH) ?? 1;
  const row = (bytes: unknown, znodes: unknown, path: string): string =>
    `${String(bytes).padStart(11)} ${String(znodes).padStart(8)}  ${path}`;
  const open: { path: string; bytes: number; znodes: number }[] = [];
  const closeFrom = (depth: number): void => {
    for (const sum of open.splice(depth).reverse()) {
      out.result(sum, [row(sum.bytes, sum.znodes, sum.path)]);
    }
  };
  return readSubtree(call, call.path(), {
    visit({ path, depth, znode }) {
      out.unread.throwIfAborted();
      if (depth === 0 && !out.isJson) out.lines([row("bytes", "znodes", "path")]);
      closeFrom(depth);
      if (depth <= deepest) open.push({ path, bytes: 0, znodes: 0 });
      for (const sum of open) {
        sum.bytes += znode?.stat.dataLength ?? 0;
        sum.znodes += 1;
      }
    },
    end: () => closeFrom(0),
  });
}
