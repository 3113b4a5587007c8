// `zkpeer diff`: prints the znodes that differ between two saved states.

import { setImmediate } from "node:timers/promises";
import type { State } from "../../backup/state.ts";
import { present } from "../../base/assert.ts";
import { hex } from "../../base/ids.ts";
import type { Json } from "../../codec/json.ts";
import { numberText } from "../../text/amounts.ts";
import { readable, readableJson } from "../../text/safe.ts";
import type { Znode } from "../../tree/nodes.ts";
import type { TreeView } from "../../tree/view.ts";
import { type Field, type Pair, pairsOf } from "../../undo/diff.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { MOMENT, pointText } from "../frame/moment.ts";
import { SOURCE_OPTIONS } from "../frame/saved_state.ts";
import { aclJson, aclText, dataJson, dataText } from "../frame/show.ts";
import { withProgress } from "./progress.ts";
import { stateOf, ZNODE_PATH } from "./states.ts";

/** The output is written after so many znodes, or so many characters. */
const STEP = 1000;
const TEXT_MAX = 1 << 20;

export const diff = command({
  name: "diff",
  words: "SOURCE [SOURCE]",
  wordsMin: 1,
  wordsMax: 2,
  summary: "show the znodes that differ between two saved states",
  options: {
    from: { kind: MOMENT, help: "the first state; with two sources, latest by default" },
    to: { kind: MOMENT, fallback: "latest", help: "the second state" },
    path: { kind: ZNODE_PATH, fallback: "/", help: "compare only this subtree" },
    json: { short: "j", help: "print one JSON object per znode, with all of its data" },
    "exit-code": { help: "exit with 4 if the states differ" },
    ...SOURCE_OPTIONS,
  },
  more: `
  zkpeer diff /backup --from '10 minutes ago' --to latest --path /prod
  zkpeer diff snapshot.100000107 snapshot.2000004c1
  zkpeer diff /data1 /data2

A SOURCE is a backup, a data directory, a zoo.cfg or a snapshot. Lines begin with - for a deleted
znode, + for a created one, and ~ for other data, another access list or another kind.

Exit codes: 0 done; 1 a source is damaged; 2 wrong arguments, or a state that a source does not
have; 10 disk.`,
  run(options, terminal, [first, second]) {
    const { path, "data-log-dir": dataLogDir } = options;
    if (second === undefined && options.from === null) {
      throw new Refusal("say what to compare: --from TIME or ZXID, or a second source");
    }
    if (second !== undefined && dataLogDir !== null) {
      throw new Refusal("--data-log-dir is for one source; name the zoo.cfg of each server");
    }
    if (options["exit-code"]) terminal.stdout.closed = () => {};
    return withProgress(terminal, "comparing the states", async ({ io }) => {
      const from = await stateOf(first, options.from ?? { kind: "latest" }, dataLogDir, io);
      if (typeof from === "number") return from;
      const to = await stateOf(second ?? first, options.to, dataLogDir, io);
      if (typeof to === "number") return to;
      if (from.tree.get(path) === undefined && to.tree.get(path) === undefined) {
        throw new Refusal(`neither state has a znode ${readable(path)}`);
      }
      const differs = await print(from, to, path, options.json ? jsonOf : textOf, io);
      if (io.signal.aborted) return 130;
      return differs && options["exit-code"] ? 4 : 0;
    });
  },
});

/** Resolves to whether the states differ. */
async function print(
  from: State,
  to: State,
  top: string,
  lineOf: typeof textOf,
  io: CliIo,
): Promise<boolean> {
  const counts = { deleted: 0, created: 0, changed: 0, unchanged: 0 };
  let [text, seen] = ["", 0];
  for (const pair of pairsOf(from.tree, to.tree, top)) {
    counts[pair.change ?? "unchanged"] += 1;
    if (pair.change !== null) text += `${lineOf(pair, from.tree, to.tree)}\n`;
    if (++seen % STEP !== 0 && text.length < TEXT_MAX) continue;
    io.stdout.write(text);
    text = "";
    await setImmediate();
    if (io.signal.aborted) return false;
  }
  io.stdout.write(text);
  const sums = Object.entries(counts).map(([what, count]) => `${numberText(count)} ${what}`);
  io.stderr.write(`${pointText(from.point)} to ${pointText(to.point)}: ${sums.join(", ")}\n`);
  return counts.unchanged < seen;
}

const FIELD_TEXTS: Readonly<Record<Field, (tree: TreeView, node: Znode) => string>> = {
  data: (tree, node) => dataText(tree.dataOf(node)),
  acl: (tree, node) => aclText(tree.aclShown(node)),
  kind: (tree, node) => Object.values(kindJson(tree, node)).join(" "),
};

function kindJson(tree: TreeView, node: Znode): Record<string, Json> {
  const kind = tree.kindOf(node);
  if (kind === "ephemeral") return { kind, session: hex(tree.ownerOf(node)) };
  return kind === "ttl" ? { kind, ttl: tree.ttlOf(node) } : { kind };
}

function textOf({ path, change, fields }: Pair, from: TreeView, to: TreeView): string {
  const shown = (field: Field, tree: TreeView): string =>
    FIELD_TEXTS[field](tree, present(tree.get(path), "the tree has the znode"));
  if (change === "changed") {
    const changes = fields.map((field) => `${shown(field, from)} -> ${shown(field, to)}`);
    return readable(`~ ${path} ${changes.join("; ")}`);
  }
  const [sign, tree] = change === "created" ? ["+", to] : ["-", from];
  const kind = shown("kind", tree);
  return readable(
    `${sign} ${path} ${shown("data", tree)}${kind === "persistent" ? "" : ` (${kind})`}`,
  );
}

function jsonOf({ path, change, fields }: Pair, from: TreeView, to: TreeView): string {
  const side = (tree: TreeView): Json => {
    const node = tree.get(path);
    if (node === undefined) return null;
    return {
      ...dataJson(tree.dataOf(node)),
      acl: aclJson(tree.aclShown(node)),
      ...kindJson(tree, node),
    };
  };
  return readableJson({ change, path, fields: [...fields], from: side(from), to: side(to) });
}
