// zkCli's commands that read znodes.

import { Buffer } from "node:buffer";
import { ZkError } from "../../../client/errors.ts";
import { textOf } from "../../../client/values.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import type { Call, ShellCommands } from "../call.ts";
import { writeWhole } from "../files.ts";
import {
  aclJson,
  aclLines,
  dataJson,
  hexLines,
  statJson,
  statLines,
  toBase64,
} from "../formats.ts";
import { listSubtree } from "../walks.ts";

/** At the prompt, `ls` prints no more names than this. */
const NAMES_MAX = 1000;

export const STAT_FLAG = { s: "also print the stat" };
export const WATCH_FLAG = { w: "report the next change" };

export const READS: ShellCommands = {
  ls: {
    usage: "[-s] [-w] [-R] path",
    summary: "list the children",
    flags: {
      ...STAT_FLAG,
      ...WATCH_FLAG,
      R: "list the whole subtree",
      all: `print more than ${NAMES_MAX} names at the prompt`,
    },
    wordsRead: watchedWords,
    async run(call) {
      const { shell, flags, out } = call;
      const path = watchedPath(call, "ls", "[-w]");
      if (flags.has("R")) {
        return await listSubtree(call, path, (path) => {
          out.unread.throwIfAborted();
          out.result({ path }, [path]);
        });
      }
      const { children, stat } = await call.tree.childrenWithStat(path);
      const isWhole = shell.settings.input !== "terminal" || flags.has("all") || out.isJson;
      const shown = children.sort().slice(0, isWhole ? Infinity : NAMES_MAX);
      call.withStat(stat, { path, children }, [`[${shown.join(", ")}]`]);
      const more = children.length - shown.length;
      if (more > 0) out.note(`and ${more.toLocaleString("en-US")} more; ls --all prints them`);
    },
  },
  get: {
    usage: `[-s] [-w] [-b] [-x] path
 -b   Output data in base64 format
 -s   Print znode stats additionally
 -w   Watch for changes on the znode
 -x   Output data in hexdump format
`,
    summary: "print the data",
    flags: {
      ...STAT_FLAG,
      ...WATCH_FLAG,
      b: "as Base64",
      x: "as a hex dump",
      "file FILE": "write the exact bytes to a file; - is standard output",
    },
    wordsRead: watchedWords,
    async run(call) {
      const { flags } = call;
      const path = watchedPath(call, "get", "[-s] [-w]");
      const { data, stat } = await call.tree.get(path);
      const file = flags.get("file");
      const bytes = data ?? Buffer.from(file === undefined ? "null" : "");
      if (file === "-") return call.out.bytes(bytes);
      if (file !== undefined) {
        await writeWhole(call, file, (write) => write(bytes));
        return call.withStat(stat, { path, file });
      }
      const text = flags.has("b") ? toBase64(bytes) : textOf(bytes);
      const json = flags.has("b") && data !== null ? { base64: text } : dataJson(data);
      call.withStat(stat, { path, ...json }, flags.has("x") ? hexLines(bytes) : text.split("\n"));
    },
  },
  stat: {
    usage: "[-w] path",
    summary: "print zxids, times and versions",
    flags: WATCH_FLAG,
    wordsRead: watchedWords,
    async run(call) {
      const path = watchedPath(call, "stat", "[-w]");
      const stat = await call.tree.exists(path);
      if (stat === null) throw new ZkError(ErrorCode.NONODE, path);
      call.out.result({ path, stat: statJson(stat) }, statLines(stat));
    },
  },
  getAcl: {
    usage: "[-s] path",
    summary: "print the access list",
    flags: STAT_FLAG,
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const path = call.path();
      const { acl, stat } = await call.tree.getAcl(path);
      const entries = acl.map(aclJson);
      call.withStat(stat, { path, acl: entries }, entries.flatMap(aclLines));
    },
  },
  getAllChildrenNumber: {
    usage: "path",
    summary: "count the znodes below a path",
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const path = call.path();
      const descendants = await call.tree.countDescendants(path);
      call.out.result({ path, descendants }, [String(descendants)]);
    },
  },
  getEphemerals: {
    usage: "path",
    summary: "list this session's ephemerals",
    wordsRead: 1,
    async run(call) {
      const ephemerals = await call.zk.ephemerals(call.path(), { signal: call.signal });
      call.out.result({ ephemerals }, [`[${ephemerals.join(", ")}]`]);
    },
  },
  sync: {
    usage: "path",
    summary: "let the server catch up with its leader",
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const path = call.path();
      await call.zk.sync(path, { signal: call.signal });
      call.out.result({ path }, ["Sync is OK"]);
    },
  },
};

/** A word such as a second path was not meant to ask for a watch. */
function watchedWords({ words }: Call): number {
  return /^(true|watch|1)$/i.test(words.at(1) ?? "") ? 2 : 1;
}

/** Any word behind the path sets a watch, as in zkCli of 3.4. */
function watchedPath(call: Call, name: string, options: string): string {
  if (call.words.length === 0 && call.shell.current === null) throw call.misuse();
  if (call.words.length > 1) {
    call.out.note(deprecation(name, "watch", options));
    call.flags.set("w", "");
  }
  return call.path();
}

export const deprecation = (name: string, word: string, options: string): string =>
  `'${name} path [${word}]' has been deprecated. Please use '${name} ${options} path' instead.`;
