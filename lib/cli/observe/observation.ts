// Joins an ensemble as an observer and hands to a view what the ensemble commits. Each option of
// `zkpeer observe` that shows or saves something has its own view. This file depends on none of
// them.

import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import type { ProcessFamily } from "../../server/admin/prometheus.ts";
import { addressText } from "../../base/address.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Config } from "../../server/config/config.ts";
import { exitCodeOf, exitWithin } from "../../host/system/process.ts";
import { onQuitSignal } from "../../host/system/harmless_signals.ts";
import type { UnlistedObserver } from "../../server/peer/unlisted_observer/unlisted_observer.ts";
import { UNLISTED_SID } from "../../server/peer/unlisted_observer/ids.ts";
import { STATE_TEXT, stateOf } from "../../server/peer/operators/state_report.ts";
import { Peer } from "../../server/peer/peer.ts";
import type { PeerPorts } from "../../server/peer/peer.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { hostPorts } from "../../host/wiring/host_ports.ts";
import type { CliIo } from "../frame/io.ts";
import { Log } from "../frame/log.ts";
import type { LogLevels } from "../../server/config/log_levels.ts";
import type { Admission } from "../../tools/observe/admission.ts";
import type { MetricsKeeper } from "../../tools/observe/metrics_keeper.ts";

/** Joining a healthy ensemble takes well under a second. */
const JOIN_HINT_MS = 15_000;
const LINGER_MS = 1000;
/** The runtime closes a socket a moment after it was asked to. */
const CLOSING_MS = 20;
const CAN_SUSPEND = process.platform !== "win32";

/** What a view can use. */
export interface ViewContext {
  readonly config: Config;
  readonly io: CliIo;
  readonly log: Log;
  readonly ports: PeerPorts;
  /** Ends the command with this exit code; the first call counts. */
  end(code: number): void;
}

/** Shows or keeps what an ensemble commits. */
export interface View {
  /** Standard output belongs to this view, so what happens to the observer goes to the log. */
  readonly ownsOutput: boolean;
  /** Called first, for example to fill the data folder. A fault ends the command. */
  prepare?(signal: AbortSignal): Promise<void>;
  /** The data folder was read, but the observer has not joined yet. */
  started?(peer: Peer): void;
  /** Synced with a leader that a quorum follows. */
  joined(peer: Peer): void;
  /** The leader is lost, or the command ends. */
  left(): void;
  /** See HistoryHandler in peer/replica.ts: until `joined`, a leader may still fail. */
  committed(txn: Txn): void;
  treeReplaced?(zxid: Zxid): void;
  /** Its own metrics, for --metrics-port. */
  families?(): readonly ProcessFamily[];
  /** The observer has left the ensemble. `asked` resolves if the command was asked to end. */
  finish?(asked: Promise<void>): Promise<void>;
}

export class Observation {
  readonly #config: Config;
  readonly #io: CliIo;
  readonly #log: Log;
  readonly #note: PeerPorts["note"];
  readonly #peer: Peer;
  readonly #view: View;
  readonly #metrics: MetricsKeeper | null;
  /** Null once the observer may serve clients. */
  #admission: Admission | null;
  #isAsking = false;
  /** It has said so. */
  #isJoined = false;
  /** Prints what to check if no leader is found for a long time. */
  #hint: ReturnType<typeof setTimeout> | null = null;
  #end: (code: number) => void = () => {};

  constructor(
    config: Config,
    levels: LogLevels,
    io: CliIo,
    makeView: (context: ViewContext) => View,
    metrics: MetricsKeeper | null = null,
    admission: Admission | null = null,
  ) {
    this.#config = config;
    this.#io = io;
    this.#log = new Log(io, {
      levels,
      format: "text",
      myid: "guest",
      now: () => Date.now(),
    });
    const hosted = hostPorts(config, (...line) => this.#log.note(...line));
    const ports = metrics === null
      ? hosted
      : withFamilies(hosted, () => [...metrics.families(), ...this.#view.families?.() ?? []]);
    this.#metrics = metrics;
    this.#admission = admission;
    this.#note = ports.note;
    const view = makeView({ config, io, log: this.#log, ports, end: (code) => this.#end(code) });
    this.#view = view;
    this.#peer = new Peer(config, ports, {
      failed: (fault) => this.#failed(fault),
      needsClearance: admission !== null,
      role: (name) => {
        if (name === null) this.#left();
      },
      established: () => this.#joined(),
      committed: (txn) => {
        this.#admission?.committed(txn);
        metrics?.committed(txn);
        view.committed(txn);
      },
      treeReplaced: (zxid) => view.treeReplaced?.(zxid),
    });
  }

  /** Resolves to the exit code. `isKept`: the data folder outlasts the command. */
  async run(codeIfStopped: number, isKept: boolean): Promise<number> {
    const { signal } = this.#io;
    const over = new Promise<number>((done) => void (this.#end = done));
    const asked = new Promise<void>((done) => {
      if (signal.aborted) done();
      else signal.addEventListener("abort", () => done(), { once: true });
    });
    asked.then(() => this.#end(codeIfStopped));
    this.#expectLeader();
    onQuitSignal(() => this.#log.always("warn", "observe", STATE_TEXT, stateOf(this.#peer)));
    if (CAN_SUSPEND) process.on("SIGTSTP", this.#suspend);
    try {
      await this.#view.prepare?.(signal);
      this.#peer.start();
      this.#view.started?.(this.#peer);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#failed(error);
    }
    let code = await over;
    if (CAN_SUSPEND) process.off("SIGTSTP", this.#suspend);
    this.#stopHint();
    this.#metrics?.stop();
    const fault = await new Promise<Fault | null>((stopped) => this.#peer.stop(stopped));
    if (fault !== null && isKept) {
      this.#log.note("error", "observe", fault.message);
      code ||= exitCodeOf(fault);
    }
    await this.#view.finish?.(asked);
    exitWithin(LINGER_MS, code);
    return code;
  }

  /** Ctrl-Z. A Java leader that sends a snapshot would wait for a stopped process without limit. */
  readonly #suspend = (): void => {
    this.#peer.unlistedObserver?.fellBehind("the process was suspended");
    setTimeout(() => process.kill(process.pid, "SIGSTOP"), CLOSING_MS);
  };

  #failed(fault: Fault): void {
    this.#log.note("error", "observe", fault.message);
    this.#end(exitCodeOf(fault));
  }

  #joined(): void {
    const { unlistedObserver, tree } = this.#peer;
    if (unlistedObserver === null || unlistedObserver.leaderAddress === null || tree === null) {
      return;
    }
    this.#stopHint();
    if (this.#admission === null) this.#sayJoined(unlistedObserver);
    else if (!this.#isAsking) void this.#ask(this.#admission, unlistedObserver);
    this.#metrics?.joined(this.#peer);
    this.#view.joined(this.#peer);
  }

  async #ask(admission: Admission, unlistedObserver: UnlistedObserver): Promise<void> {
    this.#isAsking = true;
    const answer = await admission.decide(unlistedObserver, this.#note);
    if (this.#peer.isStopped) return;
    if (answer instanceof Fault) return this.#failed(answer);
    this.#admission = null;
    unlistedObserver.clear(answer);
    this.#sayJoined(unlistedObserver);
  }

  /** Users take this line as the sign that the client port serves. */
  #sayJoined({ epoch, leader, leaderAddress }: UnlistedObserver): void {
    if (epoch === null || leaderAddress === null) return;
    this.#isJoined = true;
    const zxid = hex(this.#peer.replica.tree.lastZxid);
    this.#say(
      `joined server ${leader} (${
        addressText(leaderAddress)
      }) as observer ${UNLISTED_SID}, zxid ${zxid}`,
    );
  }

  #left(): void {
    this.#view.left();
    if (!this.#isJoined) return;
    this.#isJoined = false;
    if (this.#peer.isStopped) return;
    this.#say("lost the leader, looking for the next");
    this.#expectLeader();
  }

  #say(text: string): void {
    if (this.#view.ownsOutput) this.#log.note("info", "observe", text);
    else this.#io.stdout.write(`${text}\n`);
  }

  #expectLeader(): void {
    this.#hint = setTimeout(() => this.#noLeader(), JOIN_HINT_MS);
  }

  #stopHint(): void {
    if (this.#hint !== null) clearTimeout(this.#hint);
    this.#hint = null;
  }

  #noLeader(): void {
    if (this.#peer.unlistedObserver?.lacksLeader !== true) return this.#expectLeader();
    const { membership } = this.#peer.unlistedObserver ?? this.#config;
    const members = [...membership.members.values()].map(({ sid, addresses }) =>
      `${sid}=${addresses.map((a) => `${a.host}:${a.quorumPort}:${a.electionPort}`).join("|")}`
    );
    this.#log.note("warn", "observe", "no leader was found for 15 seconds", {
      members: members.join(","),
      hint:
        "check that the ensemble has a quorum, and that these addresses can be reached from here. " +
        "With TLS, a member's log says if it refuses this certificate",
    });
  }
}

/** Adds families to those of the process, which Prometheus scrapes. */
function withFamilies(ports: PeerPorts, more: () => readonly ProcessFamily[]): PeerPorts {
  const { facts } = ports;
  if (facts === undefined) return ports;
  const processFamilies = () => [...facts.processFamilies(), ...more()];
  return { ...ports, facts: { ...facts, processFamilies } };
}
