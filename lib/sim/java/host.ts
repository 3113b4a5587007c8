// What a role of a simulated Java server may ask of its server, and what the server may ask of its
// role.

import type { Epoch, Sid, Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import type { Memberships } from "../../server/peer/memberships.ts";
import type { Clock, Network } from "../../ports.ts";
import type { Backend, ReconfigPlanner } from "../../server/requests/request.ts";
import type { Prepare } from "../../server/requests/prepare.ts";
import type { Server } from "../../server/requests/server.ts";
import type { SessionTracker } from "../../server/requests/sessions.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { SyncMode } from "../../server/zab/serving/catch_up.ts";
import type { JavaDatabase } from "./database.ts";
import type { JavaLogWriter } from "./log_writer.ts";
import type { Release } from "./release.ts";

export interface JavaHost {
  readonly config: Config;
  readonly release: Release;
  readonly network: Network;
  readonly note: Trace["note"];
  readonly database: JavaDatabase;
  readonly members: Memberships;
  readonly log: JavaLogWriter;
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  /** Whether the server of this sid is a simulated Java one as well (release.ts, "spared"). */
  isJava(sid: Sid): boolean;
  /** The zxid of the last SNAP from a Java leader. It outlives the process. */
  readonly javaSnap: { zxid: Zxid | null };
  saveEpoch(file: "acceptedEpoch" | "currentEpoch", epoch: Epoch): void;
  newClock(): Clock;
  newServer(tree: Tree, backend: Backend, tracker: SessionTracker | null): Server;
  newTracker(): SessionTracker;
  newPrepare(tree: Tree, tracker: SessionTracker, planner: ReconfigPlanner): Prepare;
  /** setLastSeenQuorumVerifier */
  configSeen(text: string): void;
  /** processReconfig. `leader`: the designated one, if any. True: the current role cannot go on. */
  configCommitted(text: string, leader: Sid | null, zxid: Zxid): boolean;
  /** Sets the server for clients; null: no clients are served. */
  serve(server: Server | null): void;
  /** /zookeeper/config is the server's own. */
  setConfigNode(): void;
  /** Logs a transaction and takes a snapshot when one is due. */
  logTxn(txn: Parameters<JavaLogWriter["append"]>[0], flushed?: () => void): void;
  established(epoch: Epoch): void;
  syncing(by: SyncMode): void;
  /** A turn must follow, in which everything written is sent together. */
  busy(): void;
  /** The role is over. `isRunning`: its server had started, and the log may be ahead of memory. */
  ended(why: string, isRunning: boolean): void;
  /** The process ends, with Java's exit code. */
  exit(code: number, why: string): void;
}

export interface JavaRole {
  readonly name: "leading" | "following" | "observing";
  start(): void;
  flushTurn(): void;
  stop(why: string): void;
  voterLooks(sid: Sid): void;
}
