// What a test can order and see. testbed.ts obeys, and control.ts takes the same orders over HTTP.

import type { SessionId } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import type { RoleName } from "../server/requests/request.ts";

/** One member in a {@link TestbedState}. */
export interface TestbedMember {
  /** From 1 on. */
  readonly member: number;
  /** Its client port, as `host:port`. */
  readonly connectString: string;
  /** "looking": it has no leader and serves no clients. */
  readonly role: RoleName | "looking" | "stopped";
  /** Its disk looks full, by the order `fillDisk`. */
  readonly isDiskFull: boolean;
  /** How much later its clients get their answers. */
  readonly slowMs: Millis;
}

/** One open session in a {@link TestbedState}. */
export interface TestbedSession {
  /** As `0x` and hex digits. */
  readonly session: string;
  /** The timeout that the session was granted. */
  readonly timeoutMs: Millis;
  /** The member that its client is connected to; null while it is connected to none. */
  readonly member: number | null;
  /** `host:port` of the client; null while it is not connected. */
  readonly client: string | null;
}

/** One connection of a client in a {@link TestbedState}. */
export interface TestbedConnection {
  /** `host:port` of the client. */
  readonly client: string;
  /** The member that it is connected to. */
  readonly member: number;
  /** Null before the client has a session. */
  readonly session: string | null;
}

/** What a test can see of its servers. */
export interface TestbedState {
  /** The client ports of all members. */
  readonly connectString: string;
  /** The member that leads, or the standalone server; null when there is none. */
  readonly leader: number | null;
  /** All members, also stopped ones. */
  readonly members: readonly TestbedMember[];
  /** The open sessions. */
  readonly sessions: readonly TestbedSession[];
  /** The connections of clients. */
  readonly connections: readonly TestbedConnection[];
  /** How far the servers' clocks are ahead. */
  readonly aheadMs: Millis;
}

/** The answer to an order: what was done, in words, and the state after it. */
export interface Obeyed extends TestbedState {
  /** What was done, as a sentence. */
  readonly done: string;
}

/** Which connections to cut; all of them without a choice. */
export interface Cut {
  /** The connection of this session. */
  readonly session?: SessionId | string;
  /** `host:port` of the client. */
  readonly client?: string;
  /** All clients of this member. */
  readonly member?: number;
}

/**
 * What a test can order. Each promise resolves when the effect is there. It rejects with a
 * {@link Fault} when the order makes no sense now or has no effect in time.
 */
export interface Orders {
  /** The state at this moment. */
  state(): TestbedState;
  /** Ends a session as if its client had been silent for too long. */
  expire(session: SessionId | string): Promise<Obeyed>;
  /** Cuts connections. The clients may connect again at once. */
  cut(which?: Cut): Promise<Obeyed>;
  /** Sends everything to clients this much later; 0 ends that. Without a member: all members. */
  slow(ms: Millis, member?: number): Promise<Obeyed>;
  /** Stops the leader. The others elect another one if they are enough. */
  loseLeader(): Promise<Obeyed>;
  /** Stops one member, or all. */
  stopMember(member?: number): Promise<Obeyed>;
  /** Starts one member that was stopped, or all of them, at the same address with its data. */
  startMember(member?: number): Promise<Obeyed>;
  /** Stops one member, or all, and starts it again. */
  restartMember(member?: number): Promise<Obeyed>;
  /** Makes the disk of one member look full, or all disks. */
  fillDisk(member?: number): Promise<Obeyed>;
  /** Cuts one member off from the others, or all. It serves read-only clients then. */
  goReadOnly(member?: number): Promise<Obeyed>;
  /** Moves the servers' time forward. Sessions of connected clients stay alive. */
  forward(ms: Millis): Promise<Obeyed>;
  /** Repairs everything: all members run, are connected, are fast and have room. */
  heal(): Promise<Obeyed>;
  /**
   * Opens a port on loopback that takes these orders over HTTP (testing.md), and returns its
   * URL. It closes when the servers are stopped.
   */
  control(port?: number): Promise<string>;
  /** Resolves when the servers have stopped and their temporary folder is removed. */
  readonly ended: Promise<void>;
}
