// A machine beside a simulated ensemble that runs `zkpeer observe --backup`: the unlisted observer,
// the feed and the recorder of production. Its disk survives its processes.

import { writeDataDir } from "../../lib/tools/backup/rebuild.ts";
import { Recorder, type RecorderOptions } from "../../lib/tools/backup/recorder.ts";
import { resumeSteps, type Resumption } from "../../lib/tools/backup/resume.ts";
import { type Fault, isFault } from "../../lib/base/errors.ts";
import { epochOf } from "../../lib/base/ids.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { sourceOf } from "../../lib/tools/feed/peer_source.ts";
import { unlistedObserverConfig } from "../../lib/server/peer/unlisted_observer/config.ts";
import { Peer, type PeerPorts } from "../../lib/server/peer/peer.ts";
import { type Cluster, memberLine } from "../../lib/sim/cluster.ts";
import { SimDisk, SimStorage } from "../../lib/sim/disk.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { Process, SimClock, SimTrace } from "../../lib/sim/world.ts";

const NAME = "backup";

export class BackupMachine {
  readonly host = "10.0.3.1";
  readonly storage: SimStorage;
  /** Why its processes ended by themselves. */
  readonly faults: Fault[] = [];
  peer: Peer | null = null;
  readonly #cluster: Cluster;
  readonly #options: RecorderOptions;
  #proc: Process | null = null;
  #recorder: Recorder | null = null;
  #starts = 0;

  constructor(cluster: Cluster, options: RecorderOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.storage = new SimStorage(cluster.world, NAME);
  }

  get isUp(): boolean {
    return this.#proc !== null;
  }

  /** Starts a process, unless one runs. */
  start(): void {
    if (this.#proc !== null) return;
    const { world, internet } = this.#cluster;
    const proc = new Process(world, NAME);
    const trace = new SimTrace(proc);
    const ports: PeerPorts = {
      newClock: () => new SimClock(proc, { offset: 0 }),
      network: new SimNetwork(internet, proc, this.host),
      disk: new SimDisk(this.storage, proc),
      random: world.random(NAME),
      note: (...line) => trace.note(...line),
    };
    const dataDir = `/tmp/${++this.#starts}`;
    this.#proc = proc;
    world.note(NAME, "starts");
    proc.run(() => {
      const resumption = atOnce(resumeSteps(ports.disk, this.#options.path, ports.note));
      const { tree } = resumption;
      if (tree === null) return this.#join(ports, dataDir, resumption);
      writeDataDir(ports.disk, `${dataDir}/version-2`, tree, epochOf(tree.lastZxid), (result) => {
        if (isFault(result)) this.#failed(result);
        else this.#join(ports, dataDir, resumption);
      });
    });
  }

  /** Shuts the process down, as an operator would. */
  stop(): void {
    const { peer } = this;
    if (peer === null) return this.#end();
    const closed = (fault: Fault | null): void => fault ? this.#failed(fault) : this.#end();
    this.#proc?.run(() => peer.stop(() => this.#recorder?.close(closed)));
  }

  /** Cuts the power. */
  crash(): void {
    this.#end();
    this.storage.crash();
  }

  #join(ports: PeerPorts, dataDir: string, resumption: Resumption): void {
    const members = this.#cluster.voters.map(({ sid }) => memberLine(sid, false));
    const settings = ["diskReserveSize=0"];
    const config = unlistedObserverConfig({
      members,
      settings,
      dataDir,
      isKept: false,
      random: ports.random,
    });
    const failed = (fault: Fault): void => this.#failed(fault);
    this.peer = new Peer(config, ports, {
      failed,
      role: (name) => {
        if (name === null) this.#recorder?.feed.left();
      },
      established: () => this.#recorder?.feed.joined(),
      committed: (txn) => this.#recorder?.feed.committed(txn),
      treeReplaced: (zxid) => this.#recorder?.feed.treeReplaced(zxid),
    });
    this.peer.start();
    const source = sourceOf(this.peer, ports.disk);
    this.#recorder = new Recorder(source, resumption, this.#options, ports, failed);
  }

  #failed(fault: Fault): void {
    this.faults.push(fault);
    this.#end();
  }

  #end(): void {
    const proc = this.#proc;
    if (proc === null) return;
    this.#cluster.world.note(NAME, "ends");
    proc.end();
    this.#proc = null;
    this.peer = null;
    this.#recorder = null;
    this.#cluster.internet.died(proc);
  }
}
