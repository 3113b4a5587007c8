// What a server expects of its role, and what it offers to the role. Every role works on the
// server's replica, and leaves it in good order. Leaders and learners also use the ensemble member
// that they belong to.
//
//   RoleContext    <-- every role: replica, network, clocks, the clients' side
//   MemberContext  <-- leader and learner: epochs, memberships, what the election must know

import type { Fault } from "../../../base/errors.ts";
import type { Epoch, Sid, Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Member } from "../../config/config.ts";
import type { Clock, Network } from "../../../ports.ts";
import type { Prepare } from "../../requests/prepare.ts";
import type {
  Backend,
  ReconfigAsked,
  ReconfigPlan,
  ReconfigPlanner,
} from "../../requests/request.ts";
import type { Server } from "../../requests/server.ts";
import type { SessionTracker } from "../../requests/sessions.ts";
import type { Tally } from "../../requests/stats.ts";
import type { Epochs } from "../../store/store.ts";
import type { Tree } from "../../tree/tree.ts";
import type { SyncMode } from "../../zab/serving/catch_up.ts";
import type { MembershipChange } from "../../zab/changeover.ts";
import type { EpochFile } from "../../zab/leader/events.ts";
import type { Membership } from "../../zab/quorums.ts";
import type { Replica } from "../replica.ts";

/** What a server gives to the role that it has. */
export interface RoleContext {
  readonly replica: Replica;
  /** Absent: the memory has no limit. */
  readonly memory?: {
    readonly isLow: boolean;
    readonly lagBytesMax: number;
    readonly hasRoomForSecondTree: boolean;
  };
  readonly network: Network;
  readonly note: Trace["note"];
  /** The process is ending: the next start reads the disk. */
  readonly isStopped: boolean;
  /** A clock with an alarm of its own. */
  newClock(): Clock;
  /** A metric by its name (operations.md 4.3). */
  tally(name: string): Tally;
  /** One metric of a set, by its key. */
  keyed(name: string, key: string): Tally;
  /** Something happened that a turn must end: {@link Role.flushTurn}, then the server's, the store's. */
  busy(): void;
  /** Packets of another member are about to be handled. The turn may end right after them. */
  heardMember(): void;
  /** The clients' side over the current tree. `tracker`: of a role that expires global sessions. */
  newServer(tree: Tree, backend: Backend, tracker: SessionTracker | null): Server;
  /** A tracker of global sessions. */
  newTracker(): SessionTracker;
  /**
   * For a role that orders writes. `hasSpace`: whether writes that add data are accepted.
   * `reconfig`: for a leader.
   */
  newPrepare(
    tree: Tree,
    tracker: SessionTracker,
    hasSpace: () => boolean,
    reconfig?: ReconfigPlanner,
  ): Prepare;
  /**
   * Sets the server for clients; null: no clients are served. Clients of the earlier server are
   * disconnected. `takesClients` false: the server has its turns, but no client may connect
   * (leaderServes=no).
   */
  serve(server: Server | null, takesClients?: boolean): void;
  /**
   * No clients are served, but those that are connected may wait for the next role. `heardAt`: the
   * last sign that the leader heard this member, or that a quorum followed it.
   */
  holdClients(heardAt: Millis): void;
  /** The addresses for clients that the committed membership has for this server. */
  moveClients(own: Member): void;
  /** The role has ended and has cleaned up. Called exactly once. */
  ended(why: string): void;
  /** The process must end; `exitCode` as Java's (operations.md 7). */
  fatal(fault: Fault, exitCode?: number): void;
}

/**
 * What an ensemble member offers to its leader or learner role, and what the role reports to it.
 */
export interface MemberContext {
  /** The epochs on disk. */
  readonly epochs: Epochs;
  /** Whether this member may order writes that add data. */
  readonly takesData: boolean;
  /** The role has begun to save the epoch that it promises. It may end before that is durable. */
  promising?(): void;
  /** The role has made another epoch durable. */
  epochSaved(file: EpochFile, epoch: Epoch): void;
  /** This member leads `epoch` or is synced with its leader: its votes say so (quorum.md 3.6). */
  established(epoch: Epoch): void;
  /** This leader has decided how to sync a learner. */
  syncing(by: SyncMode): void;
  /** The tree came from a leader or from disk: sets /zookeeper/config to ours (quorum.md 6.7). */
  treeReplaced(tree: Tree): void;
  /**
   * For a leader: the membership that a client asks for, as text, or an error code. `hasQuorum`:
   * whether enough voters of that membership follow.
   */
  planReconfig(
    asked: ReconfigAsked,
    zxid: Zxid,
    hasQuorum: (membership: Membership) => boolean,
  ): ReconfigPlan;
  /** This leader is about to propose this membership, so it is now the last-seen one. */
  reconfigProposed(text: string): MembershipChange;
  /** A membership is proposed: the last-seen one (quorum.md 8.5). */
  configSeen(text: string): void;
  /** A membership is committed. May stop the role. */
  configCommitted(text: string, leader: Sid | null, zxid: Zxid): void;
}

/** What a learner needs of that. An unlisted observer offers no more. */
export type LearnerContext = Pick<
  MemberContext,
  | "epochs"
  | "epochSaved"
  | "promising"
  | "established"
  | "treeReplaced"
  | "configSeen"
  | "configCommitted"
>;

/** A role that has begun: standalone, leading, following or observing. */
export interface Role {
  /** Learners that catch up need the log from this zxid on. */
  readonly logNeededFrom?: Zxid | null;
  /** The clients' side; null while they are not served. */
  readonly server: Server | null;
  /** The phase that operators see: discovery, synchronization (perhaps with its mode), broadcast. */
  readonly phase: string;
  start(): void;
  /** Everything up to this zxid is on disk. */
  durable(upTo: Zxid): void;
  /** For a role that collects the requests of a turn. {@link flushTurn} follows. */
  orderSubmitted?(): void;
  /** Sends the packets of this turn: one write per link. */
  flushTurn(): void;
  /** Ends the role; {@link RoleContext.ended} follows, perhaps within this call. */
  stop(why: string): void;
}

/** The clients' side of a member in an established epoch, with the clients that have waited for it. */
export function serverFor(
  context: RoleContext,
  epoch: Epoch,
  backend: Backend,
  tracker: SessionTracker | null,
): Server {
  const { hold, tree } = context.replica;
  const server = hold?.takeOver(epoch, backend, tracker) ??
    context.newServer(tree, backend, tracker);
  server.syncedTo(epoch);
  return server;
}

/** Makes an epoch durable, then tells the member and the role's machine. */
export function saveEpoch(
  context: RoleContext,
  member: LearnerContext,
  { file, epoch }: { readonly file: EpochFile; readonly epoch: Epoch },
  loop: { step(saved: { type: "saved"; file: EpochFile; epoch: Epoch }): void },
): void {
  if (file === "accepted") member.promising?.();
  context.replica.store.saveEpoch(`${file}Epoch`, epoch, (fault) => {
    if (fault !== null) return; // the store has told the process already
    member.epochSaved(file, epoch);
    loop.step({ type: "saved", file, epoch });
  });
}
