// Every kind of sync between us and Java servers of every release, in both directions, for
// followers and observers. The logs of both sides show which kind was used, and the trees of all
// members show the result.
//
// Runs first: it is long.

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { eventually } from "../support/until.ts";

/** 1 and 3 keep running, 3 is the leader; 2 returns as a follower, 4 as an observer. */
const [STAYS, FOLLOWER, LEADS, OBSERVER] = [1, 2, 3, 4];
const JOINERS = [FOLLOWER, OBSERVER];
const SETTINGS = {
  tickTime: "500",
  initLimit: "20",
  syncLimit: "40",
  maxSessionTimeout: "60000",
  snapshotSizeFactor: "0",
};
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

class Story {
  readonly mixed: MixedEnsemble;
  readonly dir: string;
  #written = 0;

  constructor(mixed: MixedEnsemble, dir: string) {
    this.mixed = mixed;
    this.dir = dir;
  }

  /** Writes through the leader, many at a time. */
  async write(count: number): Promise<void> {
    const client = this.mixed.client([LEADS]);
    await client.connected();
    const first = this.#written;
    this.#written += count;
    const paths = Array.from({ length: count }, (_, i) => `/n${first + i}`);
    await Promise.all(paths.map((path) => client.create(path, bytes(`data of ${path}`))));
    await client.close();
  }

  /** Stops the joiners, calls `between` and starts them again; returns how they were synced. */
  async rejoin(between: () => Promise<void> | void): Promise<string[]> {
    for (const sid of JOINERS) await this.mixed.kill(sid);
    await between();
    const offsets = this.mixed.seats.map(({ logs }) => readFileSync(logs[0].file, "utf8").length);
    await this.mixed.start(...JOINERS);
    assert.deepEqual(await this.mixed.serving(JOINERS), ["follower", "observer"]);
    return await Promise.all(JOINERS.map((sid) => this.#way(sid, offsets[sid - 1] ?? 0)));
  }

  async #way(sid: number, offset: number): Promise<string> {
    const ours = /synced with the leader .*by=(diff|trunc|snap)/;
    const java = /Getting a (diff|snap)[a-z]* from|(Trunc)ating log to get in sync/;
    const pattern = this.mixed.seat(sid).kind === OURS ? ours : java;
    const log = () => this.mixed.server(sid).log().slice(offset);
    const match = await eventually(() => pattern.exec(log()), () => `${pattern} in\n${log()}`);
    return (match[1] ?? match[2] ?? "").toLowerCase();
  }

  /** All members must have the same tree, with names, data and stats, and no digest mismatches. */
  async check(): Promise<void> {
    const seen: string[] = [];
    for (const sid of [STAYS, FOLLOWER, LEADS, OBSERVER]) {
      const client = this.mixed.client([sid]);
      await client.connected();
      await client.sync("/");
      const names = (await client.children("/")).filter((name) => name !== "zookeeper").sort();
      assert.equal(names.length, this.#written, `server ${sid}`);
      const nodes = await Promise.all(names.map((name) => client.get(`/${name}`)));
      const lines = nodes.map(({ data, stat }, i) =>
        `${names[i]} ${new TextDecoder().decode(data ?? bytes(""))} ${stat.czxid} ${stat.mzxid}`
      );
      seen.push(lines.join("\n"));
      await client.close();
    }
    for (const tree of seen) assert.equal(tree, seen[0]);
    for (const sid of [STAYS, FOLLOWER, LEADS, OBSERVER]) await this.#checkDigests(sid);
  }

  async #checkDigests(sid: number): Promise<void> {
    if (!this.mixed.knowsDigests(sid)) return;
    assert.doesNotMatch(this.mixed.server(sid).log(), /[Dd]igests? (are|is) not matching|differ/);
    const gauges = await this.mixed.gauges(sid);
    assert.equal(gauges.get("digest_mismatches_count"), "0", `server ${sid}`);
  }

  /**
   * Gives the joiners a disk that ends with a txn that no quorum ever had: the leader proposed it
   * while its follower was stopped. Then all servers start with the history without that txn.
   */
  async makeTail(): Promise<void> {
    const { mixed } = this;
    const client = mixed.client([LEADS], { timeoutMs: 60_000 });
    await client.connected();
    await client.set("/n0", bytes("marks the end of what is committed"));
    mixed.server(STAYS).kill("SIGSTOP");
    client.create("/tail", bytes("never committed")).catch(() => {}); // its answer never comes
    await this.logged(LEADS, "never committed");
    for (const sid of [LEADS, STAYS]) await mixed.kill(sid);
    client.abandon();
    for (const sid of JOINERS) this.#copyLog(LEADS, sid); // a 3.4 server may have no snapshot yet
    mixed.wipe(LEADS);
    cpSync(mixed.versionDir(STAYS), mixed.versionDir(LEADS), { recursive: true });
    await mixed.start(STAYS, LEADS);
    assert.deepEqual(await mixed.serving([STAYS, LEADS]), ["follower", "leader"]);
  }

  /** Waits until a text is in the transaction log of a member. */
  async logged(sid: number, text: string): Promise<void> {
    const dir = this.mixed.versionDir(sid);
    const isThere = () => logsIn(dir).some((name) => readFileSync(join(dir, name)).includes(text));
    await eventually(isThere, `${text} in the log of server ${sid}`);
  }

  /** Copies the log of `from` to `to`, which keeps its snapshots. Neither may run. */
  #copyLog(from: number, to: number): void {
    const [source, target] = [this.mixed.versionDir(from), this.mixed.versionDir(to)];
    for (const name of logsIn(target)) rmSync(join(target, name));
    for (const name of logsIn(source)) cpSync(join(source, name), join(target, name));
  }
}

const logsIn = (dir: string): string[] =>
  existsSync(dir) ? readdirSync(dir).filter((name) => name.startsWith("log.")) : [];

async function begin(stayers: string, joiners: string): Promise<Story> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-sync-"));
  const specs = [stayers, joiners, stayers, joiners].map((version, i) => ({
    version,
    sid: i + 1,
    observer: i + 1 === OBSERVER,
  }));
  const mixed = await MixedEnsemble.lay(specs, {
    dir,
    settings: SETTINGS,
    jvmArgs: ["-Dzookeeper.snapshotSizeFactor=0"],
  });
  await mixed.start(STAYS, LEADS);
  assert.deepEqual(await mixed.serving([STAYS, LEADS]), ["follower", "leader"]);
  await mixed.start(...JOINERS);
  await mixed.serving(JOINERS);
  return new Story(mixed, dir);
}

function cells(stayers: string, joiners: string): void {
  let story: Story;
  /** Leaders before 3.5 cannot send a DIFF from the log on disk. */
  const fromDisk = stayers === "3.4.14" ? "snap" : "diff";
  before(async () => {
    story = await begin(stayers, joiners);
  });
  after(async () => {
    await story.mixed.close();
    rmSync(story.dir, { recursive: true });
  });

  it("empty DIFF", async () => {
    await story.write(1);
    // Killed earlier, an observer has nothing on disk, and then only a SNAP would be correct.
    for (const sid of JOINERS) await story.logged(sid, "data of /n0");
    assert.deepEqual(await story.rejoin(() => {}), ["diff", "diff"]);
    await story.check();
  });

  it("DIFF from memory", async () => {
    assert.deepEqual(await story.rejoin(() => story.write(7)), ["diff", "diff"]);
    await story.check();
  });

  it(fromDisk === "diff" ? "DIFF from disk" : "SNAP instead of DIFF from disk", async () => {
    assert.deepEqual(await story.rejoin(() => story.write(600)), [fromDisk, fromDisk]);
    await story.check();
  });

  it("SNAP to empty disks", async () => {
    const wiped = async (): Promise<void> => {
      for (const sid of JOINERS) story.mixed.wipe(sid);
      await story.write(1);
    };
    assert.deepEqual(await story.rejoin(wiped), ["snap", "snap"]);
    await story.check();
  });

  it("TRUNC of a tail that was never committed", async () => {
    // A zkpeer leader has the tail cut and sends a SNAP on the next link. Java logs the TRUNC, and
    // zkpeer the SNAP with which it is synced.
    const way = stayers === OURS && joiners === OURS ? "snap" : "trunc";
    assert.deepEqual(await story.rejoin(() => story.makeTail()), [way, way]);
    await story.check();
    await story.write(3);
    await story.check();
  });
}

for (const version of rows(SUPPORTED_RELEASES, ["3.4.14", "3.10.0"])) {
  const skip = javaUnavailable(version) ?? false;
  describe(`we follow and observe a leader of ${version}, and get`, { skip }, () => {
    cells(version, OURS);
  });
  describe(`followers and observers of ${version} get from us`, { skip }, () => {
    cells(OURS, version);
  });
}

describe("our followers and observers get from us", () => {
  cells(OURS, OURS);
});
