// A machine beside a simulated ensemble that runs the real unlisted observer. Its disk survives its
// processes, and its links may be slow.

import { Fault } from "../base/errors.ts";
import {
  unlistedObserverConfig,
  type UnlistedObserverOptions,
} from "../server/peer/unlisted_observer/config.ts";
import { Peer } from "../server/peer/peer.ts";
import type { Link, Network } from "../ports.ts";
import { CLOSE_REASONS } from "../server/requests/keeping.ts";
import type { Cluster } from "./cluster.ts";
import { SimDisk, SimStorage } from "./disk.ts";
import { SimNetwork } from "./network.ts";
import { Process, SimClock, SimTrace } from "./world.ts";

export class UnlistedObserverMachine {
  readonly name: string;
  readonly host: string;
  readonly storage: SimStorage;
  /** What its processes have warned of, and why they ended by themselves. */
  readonly warnings: string[] = [];
  readonly faults: Fault[] = [];
  /** The details of the log line about its last hold. */
  lastHold: Readonly<Record<string, unknown>> | null = null;
  /** How fast each link brings bytes to it. */
  bytesPerMs = Infinity;
  proc: Process | null = null;
  peer: Peer | null = null;
  readonly #cluster: Cluster;
  #starts = 0;

  constructor(cluster: Cluster, number: number, host: string = `10.0.4.${number}`) {
    this.#cluster = cluster;
    this.name = `guest${number}`;
    this.host = host;
    this.storage = new SimStorage(cluster.world, this.name);
  }

  get isJoined(): boolean {
    return (this.peer?.server ?? null) !== null;
  }

  /** Kills the running process, and starts one with this list of members. */
  start(members: readonly string[], options: Partial<UnlistedObserverOptions> = {}): void {
    this.kill();
    const { world, internet } = this.#cluster;
    const proc = new Process(world, this.name);
    const trace = new SimTrace(proc);
    const random = world.random(this.name);
    const config = unlistedObserverConfig({
      members,
      dataDir: options.isKept ? "/data" : `/tmp/${++this.#starts}`,
      isKept: false,
      settings: [
        "diskReserveSize=0",
        "preAllocSize=8",
        "extendedTypesEnabled=true",
        "minSessionTimeout=1",
      ],
      random,
      ...options,
    });
    const network = new SimNetwork(internet, proc, this.host);
    const slowed: Network = {
      listen: (...args) => network.listen(...args),
      dial: (to, within, done) =>
        network.dial(
          to,
          within,
          (link) => done(link instanceof Fault ? link : this.#slow(link, proc)),
        ),
    };
    const peer = new Peer(config, {
      newClock: () => new SimClock(proc, { offset: 0 }),
      network: slowed,
      disk: new SimDisk(this.storage, proc),
      random,
      note: (level, area, text, detail) => {
        if (level === "warn" && area === "observe") this.warnings.push(text);
        if (detail !== undefined && "heldMs" in detail) this.#held(detail);
        trace.note(level, area, text, detail);
      },
    }, {
      failed: (fault) => void this.faults.push(fault),
      established: () => world.count("an unlisted observer has joined"),
    });
    this.proc = proc;
    this.peer = peer;
    world.note(this.name, "starts", { members: members.join(",") });
    proc.run(() => peer.start());
  }

  kill(): void {
    const { proc } = this;
    if (proc === null) return;
    proc.end();
    this.proc = null;
    this.peer = null;
    this.#cluster.internet.died(proc);
    this.storage.crash();
  }

  #held({ heldMs: _, ...counts }: Readonly<Record<string, unknown>>): void {
    this.lastHold = counts;
    for (const reason of ["kept", ...CLOSE_REASONS]) {
      if (Number(counts[reason]) > 0) {
        this.#cluster.world.count(`an unlisted observer's clients: ${reason}`);
      }
    }
  }

  /** Each chunk takes its time, and the next ones wait at the sender meanwhile. */
  #slow(link: Link, proc: Process): Link {
    const attach = link.attach.bind(link);
    link.attach = (handler) =>
      attach({
        ...handler,
        bytes: (chunk) => {
          if (this.bytesPerMs === Infinity) return handler.bytes(chunk);
          link.hold(true);
          proc.after(chunk.length / this.bytesPerMs, () => {
            link.hold(false);
            handler.bytes(chunk);
          });
        },
      });
    return link;
  }
}
