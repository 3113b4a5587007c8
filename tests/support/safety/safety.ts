// Stories of members that fail and come back, in ensembles of ours and of Java's releases, and the
// one judgement on all of them: every member holds the same tree, each acknowledged write is there,
// no write that no quorum had is there, and no Java server logs a digest that does not match.
//
// The same story with Java servers only shows which results are Java's own.

import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, it } from "node:test";
import type { Epoch } from "../../../lib/base/ids.ts";
import { type ZkClient, ZkError } from "../../../lib/client/client.ts";
import { recordsOf } from "../servers/java_errors.ts";
import { MixedEnsemble, OURS } from "../servers/mixed_ensemble.ts";
import { Folder } from "./folders.ts";
import { readTree } from "../servers/trees.ts";
import { eventually } from "../until.ts";

/** What one seat of a story is, and what it has been through before the story begins. */
export interface Part {
  /** {@link OURS} or a release of Java's. */
  readonly kind: string;
  readonly isObserver?: boolean;
  /** In quorums; 1 unless given. One of weight 0 follows as any other, but no quorum needs it. */
  readonly weight?: number;
  /** What stands in its data folder, and which epoch it has established; nothing unless given. */
  readonly past?: (folder: Folder) => Promise<Epoch | null>;
}

/** By then a member that is going to serve does, on a machine that is busy with other things. */
const SERVE_MS = 90_000;
const READ_MS = 60_000;
/** Every server makes these itself. */
const GIVEN = new Set(["/", "/zookeeper/quota"]);

/** The causes in the last log lines of a server that has ended, or its state if it still runs. */
function whyOf({ message }: Error): string {
  const [first = "", ...rest] = message.split("\n");
  const causes = rest.filter((line) => /^Caused by:|Exception: |ERROR/.test(line));
  return [first, ...causes.slice(-3)].join("; ").slice(0, 600);
}

export const isJava = (kind: string): boolean => kind !== OURS;

export class Story {
  readonly made: MixedEnsemble;
  /** Writes that were acknowledged, or that a quorum had before the story began. */
  readonly #promised: Set<string>;
  readonly #silent = new Map<number, string>();

  private constructor(made: MixedEnsemble, promised: readonly string[]) {
    this.made = made;
    this.#promised = new Set(promised);
  }

  /** Lays out the seats, with sids from 1 on, and their folders. `promised`: what a quorum has. */
  static async lay(
    parts: readonly Part[],
    promised: readonly string[],
    options: {
      settings?: Readonly<Record<string, string>>;
      jvmArgs?: readonly string[];
      env?: Readonly<Record<string, string>>;
    } = {},
  ): Promise<Story> {
    const made = await MixedEnsemble.lay(parts.map(({ kind }) => kind), {
      observers: parts.flatMap(({ isObserver }, i) => isObserver === true ? [i + 1] : []),
      settings: { ...weights(parts), ...options.settings },
      jvmArgs: ["-Xmx128m", ...options.jvmArgs ?? []],
      env: options.env,
    });
    for (const [i, { past }] of parts.entries()) {
      if (past === undefined) continue;
      const folder = new Folder(made.seats[i].dataDir);
      await folder.close(await past(folder));
    }
    return new Story(made, promised);
  }

  /** Starts members and waits until they serve, or notes down which do not. */
  async start(...sids: number[]): Promise<void> {
    await this.made.start(...sids);
    await Promise.all(sids.map(async (sid) => {
      this.#silent.delete(sid);
      await this.made.serving([sid], SERVE_MS).catch((error: Error) =>
        this.#silent.set(sid, whyOf(error))
      );
    }));
  }

  /** Waits until members serve that were started before. */
  async serve(...sids: number[]): Promise<void> {
    await this.made.serving(sids, SERVE_MS);
  }

  /** Waits until a member has logged something, and no longer. */
  async said(sid: number, what: RegExp): Promise<void> {
    const { file } = this.made.seat(sid).logs.at(-1) ?? assert.fail("it never ran");
    const isLogged = (): boolean => existsSync(file) && what.test(readFileSync(file, "utf8"));
    await eventually(isLogged, `server ${sid} logs ${what}`, { limitMs: SERVE_MS, everyMs: 1 });
  }

  /** Kills members at once and starts them again together. */
  async restart(...sids: number[]): Promise<void> {
    await this.end(...sids);
    await this.start(...sids);
  }

  /** The story works only if this member leads. */
  async isLedBy(sid: number): Promise<void> {
    assert.equal(await this.made.leader(), sid, "another member leads");
  }

  /** Gives members that do not run the data of another one that does not run either. */
  copyFolder(from: number, ...to: number[]): void {
    const data = join(this.made.seat(from).dataDir, "version-2");
    for (const sid of to) {
      cpSync(data, join(this.made.seat(sid).dataDir, "version-2"), { recursive: true });
    }
  }

  /** Kills those of these members that run. */
  async end(...sids: number[]): Promise<void> {
    await this.made.kill(...sids.filter((sid) => this.made.isRunning(sid)));
  }

  /** Another kind of server runs in these seats from the next start on. */
  become(kind: string, ...sids: number[]): void {
    for (const sid of sids) this.made.seat(sid).kind = kind;
  }

  /** Writes through one of these members. */
  async write(
    sids: readonly number[],
    path: string,
    data: Uint8Array | null = null,
  ): Promise<void> {
    await this.made.persist(sids, path, data);
    this.#promised.add(path);
  }

  /** What is wrong with each of these members now; empty lists when all is well. */
  async judge(sids: readonly number[] = this.made.sids): Promise<Map<number, string[]>> {
    const trees = new Map<number, Map<string, string>>();
    const wrong = new Map<number, string[]>(sids.map((sid) => [sid, []]));
    await Promise.all(sids.map(async (sid) => {
      const why = this.#silent.get(sid);
      if (why !== undefined) wrong.get(sid)?.push(`does not serve: ${why}`);
      else trees.set(sid, await this.#read(sid));
    }));
    const right: Map<string, string>[] = [];
    for (const [sid, tree] of trees) {
      const paths = astray(tree, this.#promised);
      if (paths.length === 0) right.push(tree);
      wrong.get(sid)?.push(...(paths.length > 0 ? paths : differences(tree, right)));
    }
    for (const sid of sids) wrong.get(sid)?.push(...this.digestRecords(sid));
    return wrong;
  }

  /** Where a Java server that ran in this seat says that its tree is not its leader's. */
  digestRecords(sid: number): string[] {
    return this.made.seat(sid).logs.filter(({ kind, file }) => isJava(kind) && existsSync(file))
      .flatMap(({ file }) => recordsOf(readFileSync(file, "utf8")))
      .filter((record) => /Digests are not matching/.test(record))
      .slice(0, 3).map((record) => `logs ${record.trim()}`);
  }

  /** The tree of a member with all that is committed, one line for each znode. */
  async #read(sid: number): Promise<Map<string, string>> {
    let found = new Map<string, string>();
    await this.made.eventually(`the tree of server ${sid}`, READ_MS, async () => {
      const client: ZkClient = this.made.client([sid]);
      try {
        await client.connected();
        await this.made.level(client, sid, "/");
        const tree = await readTree(client);
        found = new Map([...tree].map(([path, { line }]) => [path, line]));
        return true;
      } catch (error) {
        if (!(error instanceof ZkError)) throw error; // a link broke: once more
        return false;
      } finally {
        client.abandon();
      }
    });
    return found;
  }

  async close(): Promise<void> {
    await this.made.close();
  }

  /** Removes logs and data, which a failed test keeps. */
  clear(): void {
    rmSync(this.made.dir, { recursive: true, force: true });
  }
}

/** A seat that must be sound at the end, with the title of its test. */
export interface Row {
  readonly sid: number;
  readonly title: string;
  /** What Java servers among themselves show in the same situation, too. */
  readonly excuse?: RegExp;
}

export interface Telling {
  readonly lay: () => Promise<Story>;
  readonly run: (story: Story) => Promise<void>;
  readonly rows: readonly Row[];
}

/** Runs a story once, and checks each member in its own test. */
export function tell({ lay, run, rows }: Telling): void {
  let story: Story | null = null;
  let found = new Map<number, string[]>();
  before(async () => {
    story = await lay();
    await run(story);
    found = await story.judge(rows.map(({ sid }) => sid));
    for (const { sid, excuse } of rows) {
      found.set(sid, found.get(sid)?.filter((what) => excuse?.test(what) !== true) ?? []);
    }
  });
  after(async () => {
    await story?.close();
    if (found.size > 0 && [...found.values()].flat().length === 0) story?.clear();
  });
  for (const { sid, title } of rows) {
    it(title, () => assert.deepEqual(found.get(sid), [], `logs and data: ${story?.made.dir}`));
  }
}

/** Quorums are plain majorities unless a weight is given. */
function weights(parts: readonly Part[]): Record<string, string> {
  if (parts.every(({ weight }) => weight === undefined)) return {};
  const voters = parts.flatMap((part, i) => part.isObserver === true ? [] : [{ part, sid: i + 1 }]);
  return {
    "group.1": voters.map(({ sid }) => sid).join(":"),
    ...Object.fromEntries(
      voters.map(({ part, sid }) => [`weight.${sid}`, String(part.weight ?? 1)]),
    ),
  };
}

/** What a member's tree must not have, and lacks. */
const astray = (tree: ReadonlyMap<string, string>, promised: ReadonlySet<string>): string[] => [
  ...[...promised].filter((path) => !tree.has(path)).map((path) => `lacks ${path}`),
  ...[...tree.keys()].filter((path) => !GIVEN.has(path) && !promised.has(path))
    .map((path) => `has ${path}, which no quorum had`),
];

/** Where a tree says of a znode something else than the first one that has it. */
function differences(
  tree: ReadonlyMap<string, string>,
  others: readonly ReadonlyMap<string, string>[],
): string[] {
  return [...tree].flatMap(([path, line]) => {
    const shown = others.find((other) => other.has(path))?.get(path) ?? line;
    return shown === line ? [] : [`shows ${line}, and others ${shown}`];
  });
}
