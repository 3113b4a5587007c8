// `zkpeer inspect`: prints transaction logs and snapshots, ours or Java's, as text or as JSON
// lines. A damaged file is printed up to the damage, and its position is reported. This replaces
// Java's TxnLogToolkit and SnapshotFormatter, for files of any version and any length.

import { statSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { relative } from "node:path";
import { historiesIn } from "../../tools/backup/histories.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import { globToRegExp } from "../../tools/capture/output/criteria.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { readable, readableJson } from "../../base/text/safe.ts";
import type { Json } from "../../codec/bytes/json.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { noteStrays } from "../../server/store/copies.ts";
import { LogReader } from "../../server/store/log/reader.ts";
import { filesOf, join, TEMPORARY } from "../../server/store/names.ts";
import { readSnapshotSteps, type SnapshotTail } from "../../server/store/snapshot/reader.ts";
import { decodeTxn, type Txn } from "../../codec/txn/txn.ts";
import { followingRenames } from "../../host/wiring/while_written.ts";
import { command, Refusal } from "../frame/command.ts";
import { ID, ZXID_RANGE } from "../../base/text/kinds.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { inspectData } from "./inspect_data.ts";
import { adviceFor, kindOfFile } from "../frame/file_kinds.ts";
import {
  aclJson,
  aclText,
  nodeJson,
  nodeText,
  SHOW_SECRETS,
  txnJson,
  txnPaths,
  txnSummary,
  txnText,
} from "../frame/show.ts";
import type { CliIo } from "../frame/io.ts";

export const inspect = command({
  name: "inspect",
  words: "log|snapshot FILE... | data DIR...",
  wordsMax: 100_000,
  summary: "show the content of transaction logs or snapshots",
  options: {
    json: { short: "j", help: "print one JSON object per line" },
    zxid: { kind: ZXID_RANGE, help: "only zxids in this range; either end may be omitted" },
    session: { kind: ID, many: true, help: "only this session" },
    path: {
      value: "GLOB",
      many: true,
      help: "only matching paths: * within a segment, ** across segments",
    },
    full: { help: "print every part of a large multi, as --json does" },
    "show-secrets": SHOW_SECRETS,
    quiet: { short: "q", help: "only check the files; print no transactions and no znodes" },
    ...SOURCE_OPTIONS,
  },
  more: `
  zkpeer inspect log /backup --path '/app/**'
  zkpeer inspect log --json version-2/log.1 | jq 'select(.type == "delete")'
  zkpeer inspect snapshot --json snapshot.1f.gz | jq 'select(.kind == "node")'
  zkpeer inspect data /conf/zoo.cfg

A data directory or a backup stands for the files in it, in order of their zxids. "data" checks
the files together, as a start does, and also takes a zoo.cfg.

Exit codes: 0 all files are undamaged (an unfinished last record in a log is not damage: the server
stopped while it wrote it), 1 a file is damaged, 2 wrong arguments.
`,
  async run(options, io, [kind, ...names]) {
    const { zxid, session, path, json: isJson, quiet: isQuiet, "data-log-dir": dataLogDir } =
      options;
    if ((kind !== "log" && kind !== "snapshot" && kind !== "data") || names.length === 0) {
      const found = kind === undefined ? null : kindOfFile(wholePath(io.cwd, kind));
      if (found !== null) throw new Refusal(`${kind}: ${adviceFor(found, kind)}`);
      throw new Refusal("name a kind and files: log FILE..., snapshot FILE... or data DIR");
    }
    if (kind === "data" && (zxid !== null || session.length + path.length > 0)) {
      throw new Refusal("--zxid, --session and --path filter logs and snapshots only");
    }
    if (kind !== "data" && dataLogDir !== null) {
      throw new Refusal("--data-log-dir is for zkpeer inspect data");
    }
    const wanted: Wanted = {
      ...zxid ?? { from: null, to: null },
      sessions: new Set(session),
      paths: path.map(globToRegExp),
      isJson,
      isQuiet,
      isFull: options.full,
      showsSecrets: options["show-secrets"],
    };
    let isWhole = true;
    for (const name of kind === "data" ? names : names.flatMap((each) => filesIn(each, kind, io))) {
      const isRight = kind === "data"
        ? await inspectData(name, { dataLogDir, isJson, isQuiet }, io)
        : await new Inspector(wholePath(io.cwd, name), name, wanted, io).run(kind);
      isWhole &&= isRight;
      if (io.signal.aborted) return 130;
    }
    return isWhole ? 0 : 1;
  },
});

/** For files of at least this size, a terminal shows the progress. */
const LARGE = 16 << 20;

interface Wanted {
  readonly from: Zxid | null;
  readonly to: Zxid | null;
  readonly sessions: ReadonlySet<bigint>;
  readonly paths: readonly RegExp[];
  readonly isJson: boolean;
  readonly isQuiet: boolean;
  readonly isFull: boolean;
  readonly showsSecrets: boolean;
}

/** The files of a kind in a data directory, its version-2 or a backup; a file stands for itself. */
function filesIn(name: string, kind: "log" | "snapshot", io: CliIo): readonly string[] {
  const disk = new HostDisk();
  const path = wholePath(io.cwd, name);
  if (!isFolder(path)) return [name];
  const note = warningsTo(io);
  const folders = filesOf(disk, path, kind).length > 0
    ? []
    : historiesIn(disk, path).map(({ files }) => files);
  const found: string[] = [];
  for (const folder of folders.length > 0 ? folders : [path]) {
    noteStrays(disk, { snapshots: folder, logs: folder }, note);
    for (const file of filesOf(disk, folder, kind)) {
      if (kind === "snapshot" && file.name.endsWith(TEMPORARY)) {
        note("warn", "store", "an unfinished snapshot is left out", { file: file.path });
      } else found.push(join(name, relative(path, file.path)));
    }
  }
  return found.length > 0 ? found : [name];
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false; // reading the file reports why it cannot be reached
  }
}

class Inspector {
  readonly #path: string;
  /** As the user wrote it. */
  readonly #name: string;
  readonly #wanted: Wanted;
  readonly #io: CliIo;
  readonly #disk = followingRenames(new HostDisk());
  #lines: string[] = [];
  #shown = 0;
  #total = 0;
  #percent = -1;

  constructor(path: string, name: string, wanted: Wanted, io: CliIo) {
    this.#path = path;
    this.#name = name;
    this.#wanted = wanted;
    this.#io = io;
  }

  /** False when the file is damaged or cannot be read. */
  async run(kind: "log" | "snapshot"): Promise<boolean> {
    try {
      if (isFolder(this.#path)) return this.#failed(`there is no ${kind} file in this folder`);
      const size = this.#disk.size(this.#path);
      if (size === null) return this.#failed("no such file");
      const found = kindOfFile(this.#path);
      if (found !== null && found !== kind) return this.#failed(adviceFor(found, this.#name));
      return kind === "log" ? await this.#log(size) : await this.#snapshot(size);
    } catch (error) {
      if (!isFault(error)) throw error;
      return this.#failed(error.message);
    }
  }

  async #log(size: number): Promise<boolean> {
    const reader = new LogReader(this.#disk, this.#path);
    let first: Zxid | null = null;
    let last: Zxid | null = null;
    for (let record = reader.next(); record !== null; record = reader.next()) {
      this.#total += 1;
      first ??= record.zxid;
      last = record.zxid;
      if (this.#isInRange(record.zxid)) this.#record(record.at, record.entry.slice());
      if (this.#total % 1000 === 0 && await this.#isStopped(reader.offset, size)) break;
    }
    const { end } = reader;
    const range = first === null || last === null ? "" : `, ${hex(first)} to ${hex(last)}`;
    const ending = end === null ? "" : `; ${end.why} at byte ${end.at} of ${size}`;
    this.#summary(`${this.#total} transactions${range}${ending}`);
    if (end?.kind !== "damaged") return true;
    const next = end.next === null ? "" : `; the next complete record is at byte ${end.next}`;
    return this.#failed(`damaged at byte ${end.at}: ${end.why}${next}`);
  }

  #record(at: number, entry: Uint8Array): void {
    const { sessions, paths, isJson, showsSecrets } = this.#wanted;
    const txn = this.#decoded(at, entry);
    if (sessions.size > 0 && !sessions.has(txn.header.clientId)) return;
    if (paths.length > 0 && !txnPaths(txn.body).some((path) => this.#isPath(path))) return;
    const textOf = this.#wanted.isFull ? txnText : txnSummary;
    if (isJson) this.#show({ file: this.#name, at, ...txnJson(txn, true, showsSecrets) });
    else this.#show(textOf(txn, showsSecrets));
  }

  #decoded(at: number, entry: Uint8Array): Txn {
    try {
      return decodeTxn(entry);
    } catch (error) {
      if (!isFault(error)) throw error;
      throw new Fault(
        error.code,
        `the record at byte ${at} cannot be decoded: ${error.message}`,
      );
    }
  }

  async #snapshot(size: number): Promise<boolean> {
    const { sessions, paths, isJson, showsSecrets } = this.#wanted;
    const isAll = paths.length === 0 && this.#wanted.from === null && this.#wanted.to === null;
    let sessionCount = 0;
    let aclCount = 0;
    const steps = readSnapshotSteps(this.#disk, this.#path, {
      session: (id, timeout) => {
        sessionCount += 1;
        if (!isAll || (sessions.size > 0 && !sessions.has(id))) return;
        const session = hex(id);
        const text = `session ${session} timeout ${timeout}`;
        this.#show(isJson ? { kind: "session", session, timeout } : text);
      },
      acl: (id, list) => {
        aclCount += 1;
        if (!isAll || sessions.size > 0) return;
        const acl = list ?? [];
        if (isJson) this.#show({ kind: "acl", acl: Number(id), list: aclJson(acl, showsSecrets) });
        else this.#show(`acl ${id} ${aclText(acl, showsSecrets, ", ")}`);
      },
      node: (path, data, acl, stat) => {
        this.#total += 1;
        if (sessions.size > 0 && !sessions.has(stat.ephemeralOwner)) return;
        if (![stat.czxid, stat.mzxid, stat.pzxid].some((zxid) => this.#isInRange(zxid))) return;
        const name = path === "" ? "/" : path;
        if (paths.length > 0 && !this.#isPath(name)) return;
        this.#show(isJson ? nodeJson(name, data, acl, stat) : nodeText(name, data, acl, stat));
      },
    });
    const tail = await this.#toTheEnd(steps, size);
    if (tail === null) {
      this.#summary(`${this.#total} znodes so far`);
      return true;
    }
    const { digest, lastZxid } = tail;
    if (isJson && isAll && sessions.size === 0) {
      this.#show({
        kind: "end",
        digest: digest === null ? null : hex(digest.digest),
        digestZxid: digest === null ? null : hex(digest.zxid),
        lastZxid: lastZxid === null ? null : hex(lastZxid),
      });
    }
    const facts = [`${this.#total} znodes, ${sessionCount} sessions, ${aclCount} access lists`];
    if (digest !== null) facts.push(`digest ${hex(digest.digest)} at ${hex(digest.zxid)}`);
    if (lastZxid !== null) facts.push(`last zxid ${hex(lastZxid)}`);
    this.#summary(`${facts.join(", ")}; all checksums are correct`);
    return true;
  }

  /** Reads to the end of the snapshot. Null when a signal stopped it before. */
  async #toTheEnd(
    steps: Generator<number, SnapshotTail, void>,
    size: number,
  ): Promise<SnapshotTail | null> {
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      if (await this.#isStopped(step.value, size)) return null;
    }
  }

  /** Lets signals arrive. Returns whether one has asked the process to end. */
  async #isStopped(offset: number, size: number): Promise<boolean> {
    this.#progress(offset, size);
    await setImmediate();
    return this.#io.signal.aborted;
  }

  #isInRange(zxid: Zxid): boolean {
    const { from, to } = this.#wanted;
    return (from === null || zxid >= from) && (to === null || zxid <= to);
  }

  #isPath(path: string): boolean {
    return this.#wanted.paths.some((glob) => glob.test(path));
  }

  #show(what: string | { readonly [key: string]: Json }): void {
    if (this.#wanted.isQuiet) return;
    this.#shown += 1;
    this.#lines.push(typeof what === "string" ? readable(what) : readableJson(what));
    if (this.#lines.length >= 256) this.#flush();
  }

  #flush(): void {
    if (this.#lines.length > 0) this.#io.stdout.write(this.#lines.join("\n") + "\n");
    this.#lines = [];
  }

  #summary(text: string): void {
    this.#flush();
    this.#clearProgress();
    const shown = this.#shown === this.#total || this.#wanted.isQuiet
      ? ""
      : ` (${this.#shown} lines shown)`;
    this.#io.stderr.write(`${this.#name}: ${text}${shown}\n`);
  }

  #failed(text: string): false {
    this.#flush();
    this.#clearProgress();
    this.#io.stderr.write(`${this.#name}: ${text}\n`);
    return false;
  }

  /** Shows the progress on a terminal, unless the output goes there. */
  #progress(offset: number, size: number): void {
    const { isTerminal, stderr } = this.#io;
    if (size < LARGE || !isTerminal.stderr || (isTerminal.stdout && !this.#wanted.isQuiet)) return;
    const percent = Math.min(99, Math.floor((offset / size) * 100));
    if (percent === this.#percent) return;
    this.#percent = percent;
    stderr.write(`\r${this.#name}: ${percent} %`);
  }

  #clearProgress(): void {
    if (this.#percent >= 0) this.#io.stderr.write("\r\x1b[K");
    this.#percent = -1;
  }
}
