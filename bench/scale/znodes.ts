// A large tree is filled, snapshotted under load, restarted, and copied to a Java member. The same
// happens at a tenth of the size, to show whether the cost of a znode grows with the tree.
//
// The server is the only voter and the Java member is an observer, so that two trees are enough.

import { readdirSync, statSync } from "node:fs";
import { totalmem } from "node:os";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { digestsOf } from "../../lib/tools/remote/facts.ts";
import { wholeSnapshots } from "../../lib/server/store/snapshot/reader.ts";
import type { TestServer } from "../../tests/support/servers/java.ts";
import type { MixedEnsemble } from "../../tests/support/servers/mixed_ensemble.ts";
import { eventually } from "../../tests/support/until.ts";
import { burstOf } from "../support/load.ts";
import { setAsk, times } from "../support/measures.ts";
import { counted } from "../support/table.ts";
import { JAVA, JAVA_ZNODE_BYTES, tunedJava } from "../support/tuned_java.ts";
import { BATCH, childOf, connectMany, creates, displaceRecentTxns, request, send } from "./bulk.ts";
import { type Bystander, bystanderOf } from "./bystander.ts";
import { expectGauge, gauge, wordOf } from "./gauges.ts";
import type { Memory } from "./memory.ts";
import { BURSTS_PER_SECOND, underStream } from "./stream.ts";
import { type Part, STEP_MS, type Trial } from "./trial.ts";

const [VOTER, OBSERVER] = [1, 2];
const FILLERS = 3;
const WRITES_PER_SECOND = 10_000;
/** The size in the log of one write of the stream. */
const WRITE_BYTES = 195;
/** A server records its digest once in this many txns. */
const DIGEST_EVERY = 128;
/** The share of the machine's memory that two trees of Java may take. */
const MEMORY_SHARE = 0.7;

/** Each multi creates one parent and its children, so the multis need no order. */
function pathOf(i: number): string {
  const parent = `/group-${String(Math.floor(i / BATCH)).padStart(5, "0")}`;
  return i % BATCH === 0 ? parent : childOf(parent, i % BATCH);
}

export const ZNODES: Part = {
  name: "znodes",
  title: "2 and 20 million znodes: fill, snapshot, restart, copy to Java",
  run: async (trial) => {
    const small = await costsOf(trial, trial.size(2_000_000));
    await trial.cleanUp();
    const large = await costsOf(trial, trial.size(20_000_000));
    for (const [what, cost] of large) {
      trial.record(`large to small, ${what}`, cost / (small.get(what) ?? NaN), "", { atMost: 1.3 });
    }
  },
};

async function costsOf(trial: Trial, count: number): Promise<ReadonlyMap<string, number>> {
  // A snapshot is due after half of snapCount at the earliest. The fill stays well below that.
  const snapCount = 10_000 + 4 * Math.ceil(count / BATCH);
  const ensemble = await trial.ensemble([trial.kind, trial.plan.hasJava ? JAVA : trial.kind], {
    observers: [OBSERVER],
    jvmArgs: tunedJava(count * JAVA_ZNODE_BYTES),
    settings: { standaloneEnabled: "false", snapCount: String(snapCount) },
  });
  return await new LargeTree(trial, ensemble, count).measure();
}

class LargeTree {
  readonly #trial: Trial;
  readonly #ensemble: MixedEnsemble;
  readonly #count: number;
  /** Microseconds or bytes for a znode, by step. */
  readonly #costs = new Map<string, number>();

  constructor(trial: Trial, ensemble: MixedEnsemble, count: number) {
    this.#trial = trial;
    this.#ensemble = ensemble;
    this.#count = count;
  }

  async measure(): Promise<ReadonlyMap<string, number>> {
    await this.#start(VOTER);
    const total = this.#count + await gauge(this.#voter, "znode_count");
    const bystander = await bystanderOf(this.#trial, this.#voter);
    const empty = await this.#trial.memory(this.#voter);
    await bystander.during(this.#title("fill"), () => this.#timed("fill", () => this.#fill()));
    await expectGauge(this.#voter, "znode_count", total);
    await displaceRecentTxns(await this.#trial.connect(this.#voter));
    await this.#weigh("filled", empty);

    await this.#snapshot(bystander);
    bystander.stop();

    await this.#ensemble.kill(VOTER);
    await this.#timed("restart", () => this.#start(VOTER));
    await expectGauge(this.#voter, "znode_count", total);
    await this.#weigh("restarted", empty);

    const obstacle = this.#obstacleToCopy();
    if (obstacle === null) await this.#copy(total);
    else this.#trial.notes.push(`${counted(this.#count)} znodes were not copied: ${obstacle}`);
    return this.#costs;
  }

  get #voter(): TestServer {
    return this.#ensemble.server(VOTER);
  }

  async #start(sid: number): Promise<void> {
    await this.#ensemble.start(sid);
    await this.#ensemble.serving([sid], STEP_MS);
  }

  async #fill(): Promise<void> {
    const multis = creates(this.#count, pathOf);
    const fillers = await connectMany(this.#trial, this.#voter, FILLERS);
    await Promise.all(fillers.map((filler) => send(filler, multis)));
  }

  /** Snapshots keep up if the log grows by less than one of them while it is written. */
  async #snapshot({ during }: Bystander): Promise<void> {
    const dir = this.#ensemble.versionDir(VOTER);
    const files = (): number =>
      readdirSync(dir).filter((name) => name.startsWith("snapshot.")).length;
    const newest = (): string => wholeSnapshots(new HostDisk(), dir, 1)[0].path;
    const [filesBefore, newestBefore] = [files(), newest()];
    const size = WRITES_PER_SECOND / BURSTS_PER_SECOND;
    const writes = burstOf(
      times(size, (i) => setAsk(pathOf(Math.floor(i * this.#count / size) | 1))),
    );
    const writer = await this.#trial.connect(this.#voter);
    const isWhole = (): boolean => newest() !== newestBefore;
    const finished = () => eventually(isWhole, "the end of the snapshot", { limitMs: STEP_MS });
    const { seconds, rate } = await during(this.#title("snapshot"), async () => {
      while (files() === filesBefore) await send(writer, [writes]);
      return await underStream(writer, writes, finished);
    }, { untilIdle: false });
    this.#recordTime("snapshot", seconds);
    this.#trial.record(this.#title("snapshot: writes answered"), rate, "/s");
    const growth = seconds * WRITES_PER_SECOND * WRITE_BYTES / statSync(newest()).size;
    this.#trial.record(this.#title("snapshot: new log to its size"), growth, "", { atMost: 1 });
  }

  #obstacleToCopy(): string | null {
    if (!this.#trial.plan.hasJava) return "--no-java is set";
    const fitsTwice = 2 * this.#count * JAVA_ZNODE_BYTES < MEMORY_SHARE * totalmem();
    return this.#trial.isJava && !fitsTwice ? "two Java heaps do not fit into this machine" : null;
  }

  async #copy(total: number): Promise<void> {
    const { during, stop } = await bystanderOf(this.#trial, this.#voter);
    const copy = (): Promise<void> => this.#timed("copy to Java", () => this.#start(OBSERVER));
    await during(this.#title("copy to Java"), copy, { untilIdle: false });
    stop();
    const observer = this.#ensemble.server(OBSERVER);
    await expectGauge(observer, "znode_count", total);

    // Java has computed its digest from the znodes that it received.
    const writes = times(2 * DIGEST_EVERY, () => setAsk(pathOf(0)));
    await request(await this.#trial.connect(observer), ...writes);
    const copied = digestsOf(await wordOf(observer, "hash"));
    const shared = [...digestsOf(await wordOf(this.#voter, "hash"))].filter(([zxid]) =>
      copied.has(zxid)
    );
    if (shared.length === 0 || shared.some(([zxid, digest]) => copied.get(zxid) !== digest)) {
      throw new Error("the Java member does not have the digest of its leader");
    }
    await expectGauge(observer, "digest_mismatches_count", 0);
  }

  async #timed(step: string, work: () => Promise<void>): Promise<void> {
    const begun = performance.now();
    await work();
    this.#recordTime(step, (performance.now() - begun) / 1000);
  }

  #recordTime(step: string, seconds: number): void {
    this.#recordCost(`${step}: time`, 1e6 * seconds, "µs");
  }

  async #weigh(state: string, empty: Memory): Promise<void> {
    const { live, resident } = await this.#trial.memory(this.#voter);
    this.#recordCost(`${state}: live memory`, live - empty.live, "B");
    if (this.#trial.isJava) return;
    this.#recordCost(`${state}: resident memory`, resident - empty.resident, "B");
  }

  #recordCost(what: string, total: number, unit: string): void {
    this.#costs.set(what, total / this.#count);
    this.#trial.record(this.#title(what), total / this.#count, `${unit}/znode`);
  }

  #title(what: string): string {
    return `${counted(this.#count)}, ${what}`;
  }
}
