// `zkpeer inspect`: prints transaction logs and snapshots, ours or Java's, as text or as JSON
// lines. A damaged file is printed up to the damage, and its position is reported. This replaces
// Java's TxnLogToolkit and SnapshotFormatter, for files of any version and any length.

import { statSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { isAbsolute, join } from "node:path";
import { Fault, isFault } from "../../base/errors.ts";
import { hex, parseId, type Zxid } from "../../base/ids.ts";
import { globToRegExp } from "../../capture/output/filter.ts";
import { readable, readableJson } from "../../text/safe.ts";
import type { Json } from "../../codec/json.ts";
import { HostDisk } from "../../host/disk.ts";
import { LogReader } from "../../store/log/reader.ts";
import { filesOf } from "../../store/names.ts";
import { readSnapshotSteps, type SnapshotTail } from "../../store/snapshot/reader.ts";
import { decodeTxn, type Txn } from "../../txn/txn.ts";
import { helpText, readArgs } from "../frame/args.ts";
import { adviceFor, kindOfFile } from "./file_kinds.ts";
import { nodeJson, nodeText, txnJson, txnPaths, txnText } from "./show.ts";
import type { CliIo } from "../frame/io.ts";

const spec = {
  name: "inspect",
  words: "log|snapshot FILE...",
  wordsMax: 100_000,
  summary: "show the content of transaction logs or snapshots",
  options: [
    { name: "json", short: "j", help: "print one JSON object per line" },
    { name: "zxid", value: "A..B", help: "only zxids in this range; either end may be omitted" },
    { name: "session", value: "ID", many: true, help: "only this session" },
    {
      name: "path",
      value: "GLOB",
      many: true,
      help: "only matching paths: * within a segment, ** across segments",
    },
    {
      name: "quiet",
      short: "q",
      help: "only check the files; print no transactions and no znodes",
    },
  ],
  more: `
  zkpeer inspect log version-2/log.* --path '/app/**'
  zkpeer inspect log --json version-2/log.1 | jq 'select(.type == "delete")'
  zkpeer inspect snapshot --json snapshot.1f.gz | jq 'select(.kind == "node")'

A folder stands for the files in it, in order of their zxids.

Exit codes: 0 all files are undamaged (an unfinished last record in a log is not damage: the server
stopped while it wrote it), 1 a file is damaged, 2 wrong arguments.
`,
} as const;

export const help = helpText(spec);

/** For files of at least this size, a terminal shows the progress. */
const LARGE = 16 << 20;

interface Wanted {
  readonly from: Zxid | null;
  readonly to: Zxid | null;
  readonly sessions: ReadonlySet<bigint>;
  readonly paths: readonly RegExp[];
  readonly isJson: boolean;
  readonly isQuiet: boolean;
}

export async function run(args: string[], io: CliIo): Promise<number> {
  const parsed = readArgs(spec, args);
  if (!parsed.ok) return usageError(io, parsed.error);
  if (parsed.isHelp) {
    io.stdout.write(help);
    return 0;
  }
  const [kind, ...files] = parsed.words;
  const pathOf = (file: string): string => isAbsolute(file) ? file : join(io.cwd, file);
  if ((kind !== "log" && kind !== "snapshot") || files.length === 0) {
    const found = kind === undefined ? null : kindOfFile(pathOf(kind));
    if (found !== null) return usageError(io, `${kind}: ${adviceFor(found, kind)}`);
    return usageError(io, `name a kind and files: zkpeer inspect ${spec.words}`);
  }
  const range = zxidRange(parsed.options.zxid);
  if (typeof range === "string") return usageError(io, range);
  const sessions = parsed.options.session.map(parseId);
  const bad = sessions.indexOf(null);
  if (bad >= 0) return usageError(io, `${parsed.options.session[bad]} is not a session id`);
  const wanted: Wanted = {
    ...range,
    sessions: new Set(sessions.filter((id) => id !== null)),
    paths: parsed.options.path.map(globToRegExp),
    isJson: parsed.options.json,
    isQuiet: parsed.options.quiet,
  };
  let isWhole = true;
  for (const file of files.flatMap((name) => filesIn(name, pathOf(name), kind))) {
    const inspector = new Inspector(pathOf(file), file, wanted, io);
    if (!await inspector.run(kind)) isWhole = false;
    if (io.signal.aborted) return 130;
  }
  return isWhole ? 0 : 1;
}

/** The files of a kind in a data directory or in its folder version-2; a file stands for itself. */
function filesIn(name: string, path: string, kind: "log" | "snapshot"): readonly string[] {
  const disk = new HostDisk();
  if (!isFolder(path)) return [name];
  for (const folder of ["", "version-2"]) {
    const files = filesOf(disk, join(path, folder), kind);
    if (files.length > 0) return files.map((file) => join(name, folder, file.name));
  }
  return [name];
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false; // reading the file reports why it cannot be reached
  }
}

function usageError(io: CliIo, text: string): number {
  io.stderr.write(`${text}\n`);
  return 2;
}

/** Parses `A..B`, `A..`, `..B` or one zxid. Returns an error text if it is none of them. */
function zxidRange(text: string | null): { from: Zxid | null; to: Zxid | null } | string {
  if (text === null) return { from: null, to: null };
  const [first, last = first] = text.split("..");
  const from = first === "" ? null : parseId(first);
  const to = last === "" ? null : parseId(last);
  const isBad = (first !== "" && from === null) || (last !== "" && to === null) || text === "..";
  return isBad
    ? `--zxid wants a range such as 0x100000001..0x1000000ff, not ${text}`
    : { from, to };
}

class Inspector {
  readonly #path: string;
  /** As the user wrote it. */
  readonly #name: string;
  readonly #wanted: Wanted;
  readonly #io: CliIo;
  readonly #disk = new HostDisk();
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
    const { sessions, paths, isJson } = this.#wanted;
    const txn = this.#decoded(at, entry);
    if (sessions.size > 0 && !sessions.has(txn.header.clientId)) return;
    if (paths.length > 0 && !txnPaths(txn.body).some((path) => this.#isPath(path))) return;
    this.#show(isJson ? { file: this.#name, at, ...txnJson(txn) } : txnText(txn));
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
    const { sessions, paths, isJson } = this.#wanted;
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
        const acl = (list ?? []).map(({ perms, id }) => ({
          perms,
          scheme: id.scheme,
          id: id.id,
        }));
        const text = acl.map((each) => `${each.scheme}:${each.id}=${each.perms}`).join(", ");
        this.#show(isJson ? { kind: "acl", acl: Number(id), list: acl } : `acl ${id} ${text}`);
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
