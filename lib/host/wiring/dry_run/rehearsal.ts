// Starts a real server on ports that change nothing: its disk only reads, its network only notes
// where it would listen, and its alarms never ring. So a rehearsal judges with the code of a start.

import { isIP } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { Address } from "../../../base/address.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import { memoryFor, MIB } from "../../../base/memory.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Config } from "../../../server/config/config.ts";
import { HostClock } from "../../clock.ts";
import { releaseMemory } from "../../system/engine.ts";
import { checkLockFile } from "../../disk/folder_lock.ts";
import { freeMemory } from "../../system/free_memory.ts";
import { wouldListen } from "../../net/listeners.ts";
import { engineHeapLimit, memoryLimit } from "../../system/memory_limit.ts";
import { exitCodeOf, memoryUse } from "../../system/process.ts";
import { HostRandom } from "../../random.ts";
import { untouchedDisk } from "../../disk/untouched_disk.ts";
import { Peer } from "../../../server/peer/peer.ts";
import type { Clock, Closable, Disk } from "../../../ports.ts";
import { Usage } from "../../../server/requests/usage.ts";
import { type DataDirs, openDataDirs, versionDirs } from "../../../server/store/data_dirs.ts";
import { EPOCH_STORED_LATE } from "../../../server/store/epochs.ts";
import { loadSize } from "../../../server/store/load_size.ts";
import { LOGS_SET_ASIDE } from "../../../server/store/mend.ts";
import { sizeText } from "../../../base/text/amounts.ts";
import type { Tree } from "../../../server/tree/tree.ts";
import { kerberosOf } from "../kerberos.ts";
import { hasLess, isEpochStart, lessFault, type Served } from "./served_data.ts";

/** The rehearsal leaves at least this much memory to the server that runs. */
const SPARED_BYTES = 64 * MIB;
/** For buffers and compiled code while the files are read. */
const READING_BYTES = 32 * MIB;
/** How often the files are read while a running server removes them. */
const TRIES_MAX = 10;
/** A follower may apply txns before its own log has them. It gets these pauses to write them. */
const LAG_PAUSES: readonly Millis[] = [500, 2000];

/** Warnings in which a start tells what it has changed, and the words for a rehearsal. */
const NOT_DONE: ReadonlyMap<string, string> = new Map([
  [LOGS_SET_ASIDE, "logs that do not reach the newest snapshot would be renamed by a start"],
  [EPOCH_STORED_LATE, "a crash came before the current epoch was stored; a start would store it"],
]);

type Note = Parameters<Trace["note"]>;

export interface Rehearsal {
  /** Null: the start would end before it has a tree. */
  readonly loaded: Loaded | null;
  /** What the start would log as a warning or an error. */
  readonly notes: readonly Note[];
  /** What the running server had before the files were read; null if it has not told that twice. */
  readonly served: Served | null;
  /** What would end the start, or make it lose data. */
  readonly failure: { readonly fault: Fault; readonly exitCode: number } | null;
}

export interface Loaded {
  readonly tree: Tree;
  readonly millis: Millis;
  /** The memory that a server needs for this tree, without clients. */
  readonly neededBytes: number;
}

/**
 * `taken`: the addresses at which other programs will still listen. `ask` gets the state of the
 * server that runs on these folders.
 */
export async function rehearse(
  config: Config,
  taken: readonly Address[],
  ask: () => Promise<Served | null> = () => Promise.resolve(null),
): Promise<Rehearsal> {
  const dirs = versionDirs(config.dataDir, config.dataLogDir);
  const guard = memoryGuard();
  const pauses = [...LAG_PAUSES];
  let served = await ask();
  for (let tries = 1;; tries++) {
    const disk = untouchedDisk();
    const before = namesIn(disk, dirs);
    const run = new Run(config, disk, served);
    run.start(guard);
    const isMoving = run.failure !== null && namesIn(disk, dirs) !== before;
    const after = served === null ? null : await ask();
    const isLess = run.compare(after, dirs.logs);
    // The first txn of an epoch has come, and its zxid says more than the one before.
    const isOutdated = served !== null && after !== null && isEpochStart(served) &&
      !isEpochStart(after);
    const pauseMs = isLess ? pauses.shift() : isMoving || isOutdated ? 0 : undefined;
    if (pauseMs === undefined || tries === TRIES_MAX) {
      // Without the second answer, the numbers of znodes and the digests were not compared.
      if (after === null && !isLess) run.served = null;
      if (run.failure === null) await run.listen(taken);
      return run;
    }
    if (isOutdated) served = after;
    run.forget();
    releaseMemory();
    await pause(pauseMs);
  }
}

/** Changes when a running server rolls its log, writes a snapshot or purges. */
function namesIn(disk: Disk, { snapshots, logs }: DataDirs): string {
  try {
    return String([disk.list(snapshots), disk.list(logs)]);
  } catch {
    return ""; // the start reports this
  }
}

/** Returns a function that throws unless this process may grow by so many more bytes. */
function memoryGuard(): (more: number) => void {
  const [free, atFirst] = [freeMemory(), memoryUse().resident];
  return (more) => {
    const needed = memoryUse().resident - atFirst + more + SPARED_BYTES;
    if (needed <= free) return;
    const amounts = `it needs at least ${sizeText(needed)}, and ${
      sizeText(Math.max(0, free))
    } are free`;
    throw new Fault(
      "UNSUPPORTED",
      `the rehearsal does not have the memory to load the data: ${amounts}`,
      {
        hint: "rehearse on a copy of the data on another machine, or after the server has stopped",
      },
    );
  };
}

class Run implements Rehearsal {
  loaded: Loaded | null = null;
  readonly notes: Note[] = [];
  failure: Rehearsal["failure"] = null;
  served: Served | null;
  readonly #config: Config;
  readonly #disk: Disk;
  readonly #listens: { at: Address; ready: (bound: Address | Fault) => void }[] = [];

  constructor(config: Config, disk: Disk, served: Served | null) {
    this.served = served;
    // A start tries the election port several times, with pauses.
    this.#config = { ...config, electionPortBindRetry: 1 };
    this.#disk = disk;
  }

  start(guard: (more: number) => void): void {
    const [config, disk] = [this.#config, this.#disk];
    try {
      const dirs = openDataDirs(disk, config.dataDir, config.dataLogDir, config.dataDirAutocreate);
      guard(memoryFor(loadSize(disk, dirs)) - memoryFor(0) + READING_BYTES);
      const began = performance.now();
      const peer = this.#newPeer(() => guard(0));
      peer.start();
      const millis = performance.now() - began;
      const { mono } = peer.newClock().now();
      peer.store.tick(mono);
      peer.memory.look(mono);
      const { tree, limits } = peer;
      if (tree === null) return;
      this.loaded = { tree, millis, neededBytes: memoryFor(new Usage(tree, limits).bytes) };
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#failed(error);
    }
  }

  /** True: the rehearsal fails because it has loaded less than the server had. */
  compare(after: Served | null, where: string): boolean {
    const { loaded, served, failure } = this;
    if (loaded === null || served === null || failure !== null) return false;
    if (hasLess(loaded.tree, served, after)) this.#failed(lessFault(loaded.tree, served, where));
    return this.failure !== null;
  }

  /** Lets go of the tree, which the listeners' callbacks reach too. */
  forget(): void {
    this.loaded = null;
    this.#listens.length = 0;
  }

  /** Tells the server how each of its listeners would fare. It decides whether it can go on. */
  async listen(taken: readonly Address[]): Promise<void> {
    const used = [...taken];
    // A name is looked up first, so its listener comes after the others.
    const isName = ({ host }: Address): number => Number(host !== "" && isIP(host) === 0);
    const listens = this.#listens.toSorted((a, b) => isName(a.at) - isName(b.at));
    for (const { at, ready } of listens) {
      const bound = await wouldListen(at, used, this.#config);
      const [told, hadFailed] = [this.notes.length, this.failure !== null];
      ready(bound);
      if (!(bound instanceof Fault)) used.push(bound);
      else if (this.notes.length === told && (hadFailed || this.failure === null)) {
        this.notes.push(["warn", "serve", bound.message]);
      }
    }
  }

  #newPeer(lookAtGarbage: () => void): Peer {
    const closable: Closable = { close() {} };
    const network = {
      listen: (at: Address, _accepted: unknown, ready: (bound: Address | Fault) => void) => {
        this.#listens.push({ at, ready });
        return closable;
      },
      dial: () => closable,
    };
    return new Peer(this.#config, {
      newClock: silentClock,
      network,
      secureNetwork: network,
      http: network,
      disk: this.#disk,
      lockFolder: (dir) => {
        checkLockFile(dir);
        // On a full disk, a server could store neither its lock nor its next epoch.
        this.#disk.replaceNow(`${dir}/zkpeer.lock`, new Uint8Array());
        return { ...closable, isInPlace: () => true };
      },
      memoryLimit: memoryLimit(),
      heapLimit: engineHeapLimit(),
      lookAtGarbage,
      random: new HostRandom(),
      kerberos: kerberosOf(this.#config),
      note: (...note) => {
        const [level, area, text, detail] = note;
        const isShown = (level === "warn" || level === "error") && !text.startsWith("Severe");
        if (isShown) this.notes.push([level, area, NOT_DONE.get(text) ?? text, detail]);
      },
    }, { failed: (fault, exitCode) => this.#failed(fault, exitCode) });
  }

  #failed(fault: Fault, exitCode: number = exitCodeOf(fault)): void {
    this.failure ??= { fault, exitCode };
  }
}

function silentClock(): Clock {
  const clock = new HostClock();
  return { now: () => clock.now(), wakeAt() {}, lateMs: 0, soon() {}, afterEvent() {} };
}
