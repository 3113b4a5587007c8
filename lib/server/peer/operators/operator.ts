// What operators see of this server: four-letter words and metrics, made from the state of the
// process, of its clients' side and of its role. This file only reads; the words that reset counts
// do so themselves.

import { type AdminView, FourLetterWords } from "../../admin/four_letter.ts";
import { namesBelow, whyHidden } from "../../admin/hiding.ts";
import { buildDate } from "../../admin/java_text.ts";
import { lostLine } from "../../admin/lost_history.ts";
import { Metrics } from "../../admin/metrics.ts";
import { adminPortLine, selfTestGauges, selfTestLine } from "../../admin/self_test_report.ts";
import { hex } from "../../../base/ids.ts";
import { VERSION as OWN_VERSION, ZOOKEEPER_VERSION } from "../../../base/version.ts";
import { processLine } from "../../admin/process_report.ts";
import type { ProcessFamily, PrometheusView } from "../../admin/prometheus.ts";
import { type AccessView, mayListRoot, type Sender } from "../../admin/page_auth.ts";
import type { PagesView } from "../../admin/page_views.ts";
import { treeLine } from "../../admin/tree_report.ts";
import type { BoundAddress } from "../../../ports.ts";
import type { Inspection } from "../../requests/inspect.ts";
import type { Server } from "../../requests/server.ts";
import type { Tally } from "../../requests/stats.ts";
import type { FlushInfo, Store } from "../../store/store.ts";
import { type Config, configText } from "../../config/config.ts";
import { withoutSecrets } from "../../config/secrets.ts";
import { ROOT } from "../../tree/nodes.ts";
import type { Tree } from "../../tree/tree.ts";
import type { UnlistedObserver } from "../unlisted_observer/unlisted_observer.ts";
import type { ClientHold } from "../client_hold.ts";
import type { EnsembleMember } from "../member.ts";
import type { MemoryWatch } from "../memory_watch.ts";
import type { SelfTest } from "../self_test/self_test.ts";
import { adminPagesOptions, authOptions, clientPortsAt } from "../settings.ts";
import type { LateLoop } from "./late_loop.ts";
import { memberGauges, memberView } from "./member_view.ts";

/** Facts about the machine; absent in the simulator. */
export interface HostFacts {
  environment(zookeeperVersion: string): Iterable<readonly [string, string]>;
  gauges(): Iterable<readonly [string, number]>;
  /** Memory, processor time and files of the process, for Prometheus. */
  processFamilies(): Iterable<ProcessFamily>;
  tlsCounts?(): TlsCounts;
  /** When a file was changed last, in wall-clock ms; null when the file does not exist. */
  fileTime(path: string): number | null;
  /** A path as it is valid in any working folder. */
  wholePath?(path: string): string;
}

/** TLS connections of clients: handshakes under way, failed ones, and those above the limit. */
export interface TlsCounts {
  readonly handshakes: number;
  readonly failed: number;
  readonly exceeded: number;
  /** Connections to the AdminServer without TLS, on a port that takes both. */
  readonly plainAdmin: number;
}

/** The server whose state is shown. */
export interface ShownServer {
  readonly config: Config;
  readonly memory: MemoryWatch;
  readonly hold: ClientHold;
  readonly store: Store;
  /** The clients' side; null while no clients are served. */
  readonly server: Server | null;
  readonly tree: Tree | null;
  /** Null on a standalone server. */
  readonly ensemble: EnsembleMember | null;
  readonly clientAddress?: BoundAddress | null;
  readonly secureClientAddress?: BoundAddress | null;
  readonly unlistedObserver?: UnlistedObserver | null;
  readonly selfTest?: SelfTest | null;
}

/** When this version was made; Java prints the time of its build. */
const BUILT = 1_795_219_200_000;

const VERSION = `${ZOOKEEPER_VERSION}-zkpeer, built on ${buildDate(BUILT)} GMT`;

type Value = number | bigint | string | { readonly double: number };

export class Operator {
  readonly meters: Metrics;
  readonly #shown: ShownServer;
  readonly #facts: HostFacts | null;
  readonly words: FourLetterWords;
  readonly lateLoop: LateLoop | null;
  /** Where the AdminServer listens; null without one. */
  adminPort: number | null = null;
  readonly #fsyncTime: Tally;
  readonly #batchSize: Tally;
  readonly #queuedForLog: Tally;
  readonly #flushTime: Tally;
  #slowFlushes = 0;
  readonly #followed = new Map<string, number>();
  /** Two trees may not fit into memory. A WeakRef would keep its tree until the event loop turns. */
  readonly #treesFollowed = new WeakSet<Tree>();

  constructor(shown: ShownServer, facts: HostFacts | null, lateLoop: LateLoop | null = null) {
    this.lateLoop = lateLoop;
    this.meters = new Metrics(shown.config.prometheus !== null);
    this.#fsyncTime = this.meters.tally("fsynctime");
    this.#batchSize = this.meters.tally("sync_processor_batch_size");
    this.#queuedForLog = this.meters.tally("sync_processor_request_queued");
    this.#flushTime = this.meters.tally("sync_processor_queue_flush_time_ms");
    this.#shown = shown;
    this.#facts = facts;
    const { fourLetterWords, readOnlyModeEnabled } = shown.config;
    this.words = new FourLetterWords(fourLetterWords.join(","), readOnlyModeEnabled);
  }

  /** The answer to a four-letter word; `mask` as in requests/words.ts. */
  word(word: string, mask: bigint | null): string {
    const answer = this.words.answer(word, mask, this.#view());
    const { selfTest, ensemble } = this.#shown;
    if (word !== "srvr" || mask === null || !selfTest) return answer;
    if (mask >= 0n) selfTest.renew(Number(mask));
    const reports = (ensemble === null ? "" : processLine(ensemble.processReport)) +
      this.#treeLine() +
      this.#lostLine();
    return selfTestLine(selfTest.report) + adminPortLine(this.adminPort) + reports + answer;
  }

  #lostLine(): string {
    const whole = (path: string): string => this.#facts?.wholePath?.(path) ?? path;
    return lostLine(this.#shown.store.lostHistories.all.map(({ dirs, record }) => ({
      snapshots: whole(dirs.snapshots),
      logs: whole(dirs.logs),
      isProven: record && record.isProven,
      zxid: record && hex(record.zxid),
    })));
  }

  #treeLine(): string {
    const tree = this.#shown.server?.tree;
    if (tree === undefined) return "";
    const { lastZxid: zxid, nodeCount: znodes, check } = tree;
    const digest = tree.options.digest ? tree.digest() : null;
    return treeLine({ zxid, znodes, digest, fitsLeader: check.fitsLeaderOf(zxid) });
  }

  gauges(): Iterable<readonly [string, Value]> {
    return this.#gauges(this.#serving());
  }

  /** `sender`: who will read it, unless that is this process. */
  prometheusView(sender?: Sender): PrometheusView {
    this.#shown.server?.inspection.readClock();
    this.#catchUp();
    const isProcessShown = this.#shown.config.prometheus?.exportsProcess === true;
    return {
      metrics: this.meters,
      gauges: this.#gauges(this.#serving()),
      process: isProcessShown ? this.#facts?.processFamilies() ?? [] : [],
      hidesNames: sender &&
        !mayListRoot(sender, this.#access(), adminPagesOptions(this.#shown.config)),
    };
  }

  /** For the AdminServer. */
  pagesView(): PagesView {
    const { config, ensemble, store, server } = this.#shown;
    server?.inspection.readClock();
    return {
      ...this.#view(),
      serving: this.#serving(),
      member: ensemble === null ? null : memberView(ensemble, config),
      access: () => this.#access(),
      diskObstacle: () => store.diskObstacle,
      failures: () => this.#shown.selfTest?.report.failures ?? [],
      slowFlushes: this.#slowFlushes,
      configuration: () => this.#configuration(),
      initialConfiguration: () =>
        config.configPath === null ? null : withoutSecrets(config.configFileText),
      properties: () => this.#properties(),
      lastSnapshot: () => {
        const { lastSnapshot: last, lastSnapshotTime: wall } = store;
        return last === null || wall === null
          ? null
          : { zxid: last.zxid, seconds: Math.floor(wall / 1000) };
      },
    };
  }

  #access(): AccessView {
    const { config, server, clientAddress: plain, secureClientAddress: secure } = this.#shown;
    const tree = server?.tree ?? this.#shown.tree;
    const hasData = tree !== null && (server !== null || tree.lastZxid > 0n);
    return {
      lists: hasData
        ? {
          rootAcl: tree.aclShown(ROOT),
          hasProtectedZnodes: tree.hasProtectedZnodes,
          hasUnreadableZnodes: tree.hasUnreadableZnodes,
          remembersUnreadableZnodes: server?.inspection.remembersUnreadableZnodes,
        }
        : null,
      clientPorts: clientPortsAt(config, plain?.ip ?? plain?.host, secure?.ip ?? secure?.host),
    };
  }

  flushed({ txns, millis, diskMs }: FlushInfo): void {
    const { forceSync, fsyncWarningThresholdMs, mode } = this.#shown.config;
    if (mode === "standalone") this.lateLoop?.mayHaveWaited(diskMs);
    // Without a flush, the time says little about the disk. Java does not count it either.
    if (forceSync) this.#fsyncTime.add(diskMs);
    if (forceSync && diskMs > fsyncWarningThresholdMs) this.#slowFlushes += 1;
    this.#batchSize.add(txns);
    this.#queuedForLog.add(txns);
    this.#flushTime.add(millis);
  }

  quotaExceeded(path: string): void {
    const namespace = path.split("/")[1] ?? "";
    this.meters.keyed("quota_exceeded_error_per_namespace", namespace).add(1);
  }

  /**
   * What the server for clients shows of itself. That server keeps it, so nothing of an earlier one
   * remains here.
   */
  #serving(): Inspection | null {
    const { server } = this.#shown;
    if (server === null) return null;
    const view = server.inspection;
    const sizes = this.#shown.ensemble?.leaderRole?.proposalSizes ?? null;
    view.onReset = () => sizes?.reset();
    view.proposalSizes = sizes;
    return view;
  }

  #view(): AdminView {
    this.#catchUp();
    const { config, server, store } = this.#shown;
    const serving = this.#serving();
    return {
      version: VERSION,
      serving,
      metrics: this.meters,
      whyHidden: () => server && whyHidden(server.tree, authOptions(config), "paths"),
      isRootListable: () =>
        server !== null &&
        whyHidden(namesBelow(server.tree.aclShown(ROOT)), authOptions(config), "paths") === null,
      gauges: () => this.#gauges(serving),
      environment: () => this.#facts?.environment(VERSION) ?? [],
      settings: () => this.#settings(),
      membership: () => {
        const ensemble = this.#shown.unlistedObserver ?? this.#shown.ensemble;
        return ensemble === null ? null : configText(ensemble.membership);
      },
      sizes: () => {
        const { snapshots, logs } = store.dirSizes();
        const { dirs } = store;
        // When one folder holds both, Java counts all its files for each, and so do the scripts of
        // operators.
        const both = dirs.snapshots === dirs.logs;
        return both
          ? { data: snapshots + logs, log: snapshots + logs }
          : { data: snapshots, log: logs };
      },
    };
  }

  /**
   * Updates the counters that other parts keep as plain numbers. Called before metrics are shown.
   */
  #catchUp(): void {
    const { tree } = this.#shown;
    if (tree === null || !this.#treesFollowed.has(tree)) { // a new tree counts from 0
      this.#followed.delete("ttl_node_created_count");
      this.#followed.delete("ttl_node_deleted_count");
      if (tree !== null) this.#treesFollowed.add(tree);
    }
    this.#follow("ttl_node_created_count", tree?.ttlCounts.created);
    this.#follow("ttl_node_deleted_count", tree?.ttlCounts.removed);
    const tls = this.#facts?.tlsCounts?.();
    this.#follow("unsuccessful_handshake", tls?.failed);
    this.#follow("tls_handshake_exceeded", tls?.exceeded);
    this.#follow("insecure_admin_count", tls?.plainAdmin);
  }

  /** `srst` sets a counter to 0, so only what is new is added. */
  #follow(name: string, count = 0): void {
    this.meters.tally(name).add(count - (this.#followed.get(name) ?? 0));
    this.#followed.set(name, count);
  }

  *#gauges(serving: Inspection | null): Iterable<readonly [string, Value]> {
    if (serving !== null) {
      yield* serving.gauges();
      yield ["outstanding_tls_handshake", this.#facts?.tlsCounts?.().handshakes ?? 0];
    }
    if (this.#facts !== null) yield* this.#facts.gauges();
    const { store } = this.#shown;
    const [freeBytes, isSpaceLow] = [store.freeBytes(), store.isSpaceLow];
    if (freeBytes !== null) yield ["disk_free_bytes", freeBytes];
    yield ["disk_space_low", isSpaceLow ? 1 : 0];
    yield ["zkpeer_version", OWN_VERSION];
    yield* this.#shown.memory.gauges();
    const { ensemble, unlistedObserver, selfTest } = this.#shown;
    if (selfTest) {
      yield* selfTestGauges(selfTest.report);
      yield ["lost_histories", store.lostHistories.provenCount];
    }
    if (unlistedObserver) yield* unlistedObserver.gauges();
    if (ensemble === null) return;
    yield* memberGauges(ensemble);
    yield* this.#shown.hold.gauges();
  }

  *#configuration(): Iterable<readonly [string, string | number]> {
    const { config, store, clientAddress } = this.#shown;
    // With clientPort=0, the system has chosen the port.
    yield ["client_port", (config.client?.port === 0 ? clientAddress : config.client)?.port ?? -1];
    yield ["data_dir", store.dirs.snapshots];
    yield ["data_log_dir", store.dirs.logs];
    yield ["tick_time", config.tickTimeMs];
    yield ["max_client_cnxns", config.maxClientCnxns];
    yield ["min_session_timeout", config.minSessionTimeoutMs];
    yield ["max_session_timeout", config.maxSessionTimeoutMs];
    yield ["server_id", Number(config.sid)];
    yield ["client_port_listen_backlog", config.clientPortListenBacklog];
  }

  /**
   * What Java would have as system properties: settings that were given, and the machine's facts.
   */
  *#properties(): Iterable<readonly [string, string]> {
    yield* this.#facts?.environment(VERSION) ?? [];
    for (const { key, value, isSet } of this.#shown.config.effective) {
      if (isSet && key.property !== null) yield [key.property, value];
    }
  }

  *#settings(): Iterable<readonly [string, string | number]> {
    const { config, store, ensemble } = this.#shown;
    const { snapshots, logs } = store.dirSizes();
    yield ["clientPort", config.client?.port ?? -1];
    yield ["secureClientPort", config.secureClient?.port ?? -1];
    yield ["dataDir", store.dirs.snapshots];
    yield ["dataDirSize", snapshots + (store.dirs.snapshots === store.dirs.logs ? logs : 0)];
    yield ["dataLogDir", store.dirs.logs];
    yield ["dataLogSize", logs + (store.dirs.snapshots === store.dirs.logs ? snapshots : 0)];
    yield ["tickTime", config.tickTimeMs];
    yield ["maxClientCnxns", config.maxClientCnxns];
    yield ["minSessionTimeout", config.minSessionTimeoutMs];
    yield ["maxSessionTimeout", config.maxSessionTimeoutMs];
    yield ["clientPortListenBacklog", config.clientPortListenBacklog];
    yield ["serverId", String(config.sid)];
    if (ensemble === null) return;
    const own = ensemble.membership.members.get(config.sid);
    yield ["initLimit", config.initLimitTicks];
    yield ["syncLimit", config.syncLimitTicks];
    yield ["electionAlg", config.electionAlg];
    yield ["electionPort", own?.addresses[0]?.electionPort ?? -1];
    yield ["quorumPort", own?.addresses[0]?.quorumPort ?? -1];
    yield ["peerType", own?.role === "observer" ? 1 : 0];
  }
}
