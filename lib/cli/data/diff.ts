// `zkpeer diff`: prints the znodes that differ between two saved states, or between one and a running
// ensemble.

import { existsSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import type { Target } from "../../tools/backup/contents.ts";
import { present } from "../../base/assert.ts";
import { hex } from "../../base/ids.ts";
import { isZkError } from "../../client/errors.ts";
import type { Json } from "../../codec/bytes/json.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { openSession } from "../../tools/remote/remote.ts";
import { numberText, znodesText } from "../../base/text/amounts.ts";
import { readable, readableJson } from "../../base/text/safe.ts";
import { ttlOf } from "../../server/tree/owner.ts";
import {
  type Content,
  type Field,
  type Pair,
  pairsOf,
  savedSide,
  type Side,
} from "../../tools/undo/diff.ts";
import { liveSide } from "../../tools/undo/live_side.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { warnOfLosses } from "../frame/losses.ts";
import { MOMENT, MOMENT_BEFORE, pointText } from "../frame/moment.ts";
import type { Values } from "../../base/text/options.ts";
import { SOURCE_OPTIONS } from "../frame/saved_state.ts";
import { aclJson, aclText, dataJson, dataText, SHOW_SECRETS } from "../frame/show.ts";
import { ACCESS_OPTIONS, remoteWithFlags, targetNamed } from "../frame/target.ts";
import { withProgress, type Working } from "../frame/progress.ts";
import { stateOf, ZNODE_PATH } from "./states.ts";

/** The output is written after so many znodes, or so many characters. */
const STEP = 1000;
const TEXT_MAX = 1 << 20;
/** A connect string begins with a host and a port. */
const SERVERS = /^[^/]+:\d+(,|\/|$)/;
const CONNECT_WITHIN_MS = 10_000;

const OPTIONS = {
  from: { kind: MOMENT, help: "the first state; with two sources, latest by default" },
  before: {
    kind: MOMENT_BEFORE,
    excludes: "from",
    help: "the first state is the one just before this transaction or time",
  },
  to: { kind: MOMENT, fallback: "latest", help: "the second state" },
  path: { kind: ZNODE_PATH, fallback: "/", help: "compare only this subtree" },
  json: { short: "j", help: "print one JSON object per znode, with all of its data" },
  "show-secrets": SHOW_SECRETS,
  "exit-code": { help: "exit with 4 if the states differ" },
  ...SOURCE_OPTIONS,
  ...ACCESS_OPTIONS,
} as const;

interface Named extends Side {
  readonly name: string;
}

export const diff = command({
  name: "diff",
  words: "SOURCE [SOURCE]",
  wordsMin: 1,
  wordsMax: 2,
  summary: "show the znodes that differ between saved states, or from a running ensemble",
  options: OPTIONS,
  more: `
  zkpeer diff /backup --from '10 minutes ago' --to latest --path /prod
  zkpeer diff /backup zk1:2181 --from 14:03 --path /prod
  zkpeer diff snapshot.100000107 snapshot.2000004c1
  zkpeer diff /data1 /data2

A SOURCE is a backup, a data directory, a zoo.cfg, a snapshot, or HOST:PORT,... of a running
ensemble. Lines begin with - for a deleted znode, + for a created one, ~ for other data, another
access list or another kind, and ? for one that this login cannot compare.

Exit codes: 0 done; 1 a source is damaged, or could not be read whole; 2 wrong arguments, or a state
that a source does not have; 10 disk.`,
  run(options, terminal, [first, second]) {
    const { path, "data-log-dir": dataLogDir } = options;
    const moment = options.before ?? options.from;
    if (second === undefined && moment === null) {
      throw new Refusal(
        "say what to compare: --from TIME or ZXID, --before ZXID, or a second source",
      );
    }
    const isSaved = (source: string): boolean => !isLive(source, terminal);
    if (second !== undefined && dataLogDir !== null && [first, second].every(isSaved)) {
      throw new Refusal("--data-log-dir is for one source; name the zoo.cfg of each server");
    }
    if (options["exit-code"]) terminal.stdout.closed = () => {};
    return withProgress(terminal, "comparing the states", async (working) => {
      const { io } = working;
      for (const source of new Set([first, second ?? first].filter(isSaved))) {
        warnOfLosses(source, io);
      }
      const from = await sideOf(first, moment ?? { kind: "latest" }, options, working);
      if (typeof from === "number") return from;
      const to = await sideOf(second ?? first, options.to, options, working);
      if (typeof to === "number") return to;
      if (from.get(path) === undefined && to.get(path) === undefined) {
        throw new Refusal(`neither state has a znode ${readable(path)}`);
      }
      const lineOf = (pair: Pair): string =>
        (options.json ? jsonOf : textOf)(pair, options["show-secrets"]);
      const counts = await print(from, to, path, lineOf, io);
      if (counts === null) return 130;
      const { deleted, created, changed, unknown } = counts;
      if (unknown === 0) return deleted + created + changed > 0 && options["exit-code"] ? 4 : 0;
      io.stderr.write(`could not compare ${znodesText(unknown)}; log in as their owner\n`);
      return 1;
    });
  },
});

const isLive = (source: string, { cwd }: CliIo): boolean =>
  SERVERS.test(source) && !existsSync(wholePath(cwd, source));

/** An exit code if the source cannot be read. */
async function sideOf(
  source: string,
  moment: Target,
  options: Values<typeof OPTIONS>,
  { io, progress }: Working,
): Promise<Named | number> {
  if (!isLive(source, io)) {
    const state = await stateOf(source, moment, options["data-log-dir"], io);
    if (typeof state === "number") return state;
    return { ...savedSide(state.tree), name: pointText(state.point) };
  }
  if (moment.kind !== "latest") {
    throw new Refusal(`a running ensemble has only its latest state: ${readable(source)}`);
  }
  const target = targetNamed(source, remoteWithFlags(options, io), io);
  const servers = target.members.map(({ client }) => client);
  const settings = { servers, root: target.root, connectWithinMs: CONNECT_WITHIN_MS };
  try {
    await using zk = await openSession(target, settings, io.signal);
    const side = await liveSide(zk, options.path, (count) => {
      if (io.signal.aborted) zk.abandon();
      progress(`reading ${readable(source)}: ${znodesText(count)}`);
    });
    return { ...side, name: readable(source) };
  } catch (error) {
    if (!isZkError(error)) throw error;
    if (io.signal.aborted) return 130;
    io.stderr.write(`${readable(`zkpeer diff: ${source}: ${error.message}`)}\n`);
    return 1;
  }
}

type Counts = Record<NonNullable<Pair["change"]> | "unchanged", number>;

/** Null if a signal came. */
async function print(
  from: Named,
  to: Named,
  top: string,
  lineOf: (pair: Pair) => string,
  io: CliIo,
): Promise<Counts | null> {
  const counts = { deleted: 0, created: 0, changed: 0, unchanged: 0, unknown: 0 };
  let [text, seen] = ["", 0];
  for (const pair of pairsOf(from, to, top)) {
    counts[pair.change ?? "unchanged"] += 1;
    if (pair.change !== null) text += `${lineOf(pair)}\n`;
    if (++seen % STEP !== 0 && text.length < TEXT_MAX) continue;
    io.stdout.write(text);
    text = "";
    await setImmediate();
    if (io.signal.aborted) return null;
  }
  io.stdout.write(text);
  const sums = Object.entries(counts).filter(([what]) => what !== "unknown")
    .map(([what, count]) => `${numberText(count)} ${what}`);
  io.stderr.write(`${from.name} to ${to.name}: ${sums.join(", ")}\n`);
  return counts;
}

const FIELD_TEXTS: Readonly<Record<Field, (content: Content, showsSecrets: boolean) => string>> = {
  data: ({ data }) => dataText(data),
  acl: ({ acl }, showsSecrets) => `acl ${aclText(acl, showsSecrets)}`,
  kind: (content) => Object.values(kindJson(content)).join(" "),
};

function kindJson({ kind, owner }: Content): Record<string, Json> {
  if (kind === "ephemeral") return { kind, session: hex(owner) };
  return kind === "ttl" ? { kind, ttl: ttlOf(owner) } : { kind };
}

function textOf({ path, change, fields, from, to }: Pair, showsSecrets: boolean): string {
  if (change === "unknown") return readable(`? ${path}`);
  const shown = (field: Field, content: Content | null): string =>
    FIELD_TEXTS[field](present(content, "this side has the znode"), showsSecrets);
  if (change === "changed") {
    const changes = fields.map((field) => `${shown(field, from)} -> ${shown(field, to)}`);
    return readable(`~ ${path} ${changes.join("; ")}`);
  }
  const [sign, content] = change === "created" ? ["+", to] : ["-", from];
  const kind = shown("kind", content);
  const isUsual = kind === "persistent" || kind === "not ephemeral";
  return readable(`${sign} ${path} ${shown("data", content)}${isUsual ? "" : ` (${kind})`}`);
}

function jsonOf({ path, change, fields, from, to }: Pair, showsSecrets: boolean): string {
  const side = (content: Content | null): Json =>
    content &&
    { ...dataJson(content.data), acl: aclJson(content.acl, showsSecrets), ...kindJson(content) };
  return readableJson({ change, path, fields: [...fields], from: side(from), to: side(to) });
}
