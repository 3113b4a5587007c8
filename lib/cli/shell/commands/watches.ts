// zkCli's commands for watches, and `watch`, which prints changes until it is stopped.

import { onAbort } from "../../../client/async/abort.ts";
import { nullOn, PASSING_ERRORS, ZkError } from "../../../client/errors.ts";
import { textOf, WatchType } from "../../../client/values.ts";
import { KINDS_OF_TYPE, type WatchEvent } from "../../../client/watches.ts";
import { readable } from "../../../base/text/safe.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";
import { whole } from "../../../base/text/kinds.ts";
import type { Call, ShellCommand, ShellCommands } from "../call.ts";
import { dataJson } from "../formats.ts";

const TYPE_OF_FLAG = {
  c: WatchType.children,
  d: WatchType.data,
  p: WatchType.persistent,
  r: WatchType.persistentRecursive,
};

/** Java's client makes these events itself. */
const REMOVED = {
  child: "ChildWatchRemoved",
  data: "DataWatchRemoved",
  exist: "DataWatchRemoved",
  persistent: "PersistentWatchRemoved",
  persistentRecursive: "PersistentWatchRemoved",
};

export const WATCHES: ShellCommands = {
  addWatch: {
    usage: "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - " +
      "default is PERSISTENT_RECURSIVE",
    summary: "report all later changes",
    flags: { "m MODE": "PERSISTENT leaves out the subtree" },
    wordsMin: 1,
    wordsMax: 1,
    async run(call) {
      const mode = call.flags.get("m")?.toUpperCase() ?? "PERSISTENT_RECURSIVE";
      if (!/^PERSISTENT(_RECURSIVE)?$/.test(mode)) throw call.misuse();
      const path = call.path();
      await call.zk.addWatch(path, { recursive: mode !== "PERSISTENT", signal: call.signal });
      call.out.result({ path });
    },
  },
  removewatches: {
    usage: "path [-c|-d|-a] [-l]",
    summary: "remove this session's watches",
    flags: {
      c: "those of children",
      d: "those of data",
      p: "persistent ones",
      r: "persistent recursive ones",
      a: "all (the default)",
      l: "also without a connection",
    },
    wordsMin: 1,
    wordsRead: 1,
    async run(call) {
      const { zk, flags, signal, shell: { live } } = call;
      const path = call.path();
      const outer = live.root.outer(path);
      const [, type = WatchType.any] = Object.entries(TYPE_OF_FLAG).find(([f]) => flags.has(f)) ??
        [];
      const kinds = KINDS_OF_TYPE[type].filter((kind) => zk.session.isWatching(outer, [kind]));
      if (kinds.length === 0) throw new ZkError(ErrorCode.NOWATCHER, path);
      if (flags.has("l") && zk.state !== "connected") {
        for (const kind of kinds) zk.session.disarm(kind, outer);
      } else await zk.removeWatches(path, { type, signal });
      for (const event of new Set(kinds.map((kind) => REMOVED[kind]))) live.announce(event, path);
    },
  },
  printwatches: {
    usage: "on|off",
    summary: "show or hide the events of watches",
    wordsRead: 1,
    run(call) {
      const { shell, words, out } = call;
      if (!/^(on|off)$/.test(words.at(0) ?? "on")) call.doubt("any word but on means off");
      if (words.length > 0) shell.printsWatches = words[0] === "on";
      else {
        const isOn = shell.printsWatches;
        out.result({ printwatches: isOn }, [`printwatches is ${isOn ? "on" : "off"}`]);
      }
    },
  },
};

export const watch: ShellCommand = {
  usage: "[-R] [--count N] [--no-data] [path]",
  summary: "print changes until Ctrl-C",
  flags: {
    R: "those of the whole subtree",
    "count N": "stop after this many",
    "no-data": "do not read the changed znodes",
  },
  wordsMax: 1,
  async run(call) {
    const { zk, shell, out, signal } = call;
    const path = call.path();
    let left = call.option("count", whole(1, 1e9)) ?? Infinity;
    // A server would accept the watch and then send nothing, if we may not read the znode.
    const znode = await nullOn(call.tree.get(path), ErrorCode.NONODE);
    const events = zk.watch(path, { recursive: call.flags.has("R"), signal });
    const listeners = [
      onAbort(out.unread, () => events.close()),
      zk.onStateChange((state) => state === "suspended" && out.note("the connection was lost")),
    ];
    const { printsWatches } = shell;
    shell.printsWatches = false;
    try {
      await events.ready;
      shell.live.limitWait(null);
      out.note(`watching ${path}${znode === null ? ", which does not exist yet" : ""}`);
      for await (const event of events) {
        await printEvent(call, event);
        if (--left === 0) return;
      }
      out.unread.throwIfAborted();
    } finally {
      events.close();
      for (const forget of listeners) forget();
      // Events come until the server has removed the watch. They are before this reply.
      await zk.exists("/", { signal: AbortSignal.timeout(1000) }).catch(() => null);
      shell.printsWatches = printsWatches;
    }
  },
};

async function printEvent({ tree, flags, out }: Call, { type, path }: WatchEvent): Promise<void> {
  const now = new Date();
  const znode = (type === "created" || type === "changed") && !flags.has("no-data")
    ? await nullOn(tree.get(path), ErrorCode.NONODE, ErrorCode.NOAUTH, ...PASSING_ERRORS)
    : null;
  const data = znode?.data ? ` = ${readable(textOf(znode.data))}` : "";
  out.result(
    { time: now.getTime(), event: type, path, ...znode && dataJson(znode.data) },
    [`${now.toTimeString().slice(0, 8)} ${type.padEnd(8)} ${path}${data}`],
  );
}
