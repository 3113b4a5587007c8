// The data that the AdminServer's pages show, in addition to that of the four-letter words.
// Interfaces only, so that pages depend on nothing else.

import type { Address } from "../../base/address.ts";
import type { DiskObstacle } from "../../base/errors.ts";
import type { SessionId, Sid, Zxid } from "../../base/ids.ts";
import type { UsagePage } from "../usage/report.ts";
import type { AdminView, ServingView } from "./four_letter.ts";
import type { SelfTestFailure } from "./self_test_report.ts";
import type { AccessView } from "./page_auth.ts";

/** What a serving server reports on pages. */
export interface ServingPages extends ServingView {
  /**
   * Monotonic ms to the sessions that expire then; empty on a server that does not expire sessions.
   */
  expiries(): Iterable<readonly [number, readonly SessionId[]]>;
  readonly responseSizes: { readonly last: number; readonly min: number; readonly max: number };
  readonly uptimeMs: number;
  readonly authFailed: number;
  readonly nonMtlsRemote: number;
  readonly nonMtlsLocal: number;
  /** Who did what in the last so many ms; null if the account is turned off. */
  usage(lastMs: number): UsagePage | null;
  /** Resets latencies, packet counts and response sizes. */
  resetCounts(): void;
}

export interface VoterView {
  readonly sid: Sid;
  readonly quorum: readonly Address[];
  readonly election: readonly Address[];
  readonly client: Address | null;
}

/** An observer as its leader or master sees it. */
export interface ObserverView {
  readonly sid: Sid;
  readonly remote: string;
  readonly isSynced: boolean;
  /** Wall-clock ms. */
  readonly established: number;
  /** Bytes that its link has not accepted yet. */
  readonly queuedBytes: number;
  readonly received: number;
  readonly sent: number;
  readonly requests: number;
  /** The zxid of the newest packet sent to it. */
  readonly lastZxid: Zxid;
}

export interface MemberView {
  readonly sid: Sid;
  readonly isLeader: boolean;
  /** Null while the server looks for a leader. */
  readonly leader: Sid | null;
  readonly leaderHosts: readonly string[];
  /** election, discovery, synchronization or broadcast. */
  readonly zabState: string;
  readonly lastZxid: Zxid;
  readonly quorum: readonly Address[];
  readonly election: readonly Address[];
  readonly client: Address | null;
  readonly isVoter: boolean;
  voters(): Iterable<VoterView>;
  observers(): Iterable<ObserverView>;
  resetObservers(): void;
  /** Connects this observer to another master. False: it cannot go there. */
  moveTo(master: Sid): boolean;
}

export interface PagesView extends AdminView {
  readonly serving: ServingPages | null;
  /** Null for a standalone server. */
  readonly member: MemberView | null;
  access(): AccessView;
  /** Rows of `configuration`, with the names on that page. */
  configuration(): Iterable<readonly [string, string | number]>;
  /** The file as read at start, without secrets; null when there was no file. */
  initialConfiguration(): string | null;
  /** The current settings by property name, and facts about the process; without secrets. */
  properties(): Iterable<readonly [string, string]>;
  lastSnapshot(): { readonly zxid: Zxid; readonly seconds: number } | null;
  /** Log flushes that took longer than `fsync.warningthresholdms`. */
  readonly slowFlushes: number;
  diskObstacle(): DiskObstacle | null;
  /** What the self-test has found. */
  failures(): readonly SelfTestFailure[];
}
