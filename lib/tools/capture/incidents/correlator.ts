// Follows sessions, writes, learners and elections over many connections. Conversations report
// here, and each kind of incident has its own file.

import type { SessionId, Sid, Zxid } from "../../../base/ids.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { isQuestion, ServerState } from "../../../server/zab/election/election.ts";
import type { Connection } from "../connection.ts";
import type { CaptureFacts, Finding, Protocol } from "../message.ts";
import type { Piece, Side } from "../packets/piece.ts";
import type {
  ClientConnection,
  ConnectAnswer,
  ConversationHandler,
  LearnerProgress,
  SeenTxn,
} from "../protocols/handler.ts";
import { requestParts } from "../protocols/parts.ts";
import type { Repeat } from "../protocols/repeats.ts";
import type { CaptureState, Exchange } from "../state.ts";
import { Elections } from "./elections.ts";
import { Expiries } from "./expiries.ts";
import type { Ports } from "./failures/ports.ts";
import { Findings } from "./findings/findings.ts";
import { added } from "./findings/finding.ts";
import { Sessions } from "./sessions.ts";
import { LearnerSync } from "./syncs.ts";
import { Writes } from "./writes.ts";

const TICK_NS = 50e6;

/** @internal */
export class Correlator implements ConversationHandler {
  readonly sessions: Sessions;
  readonly #findings: Findings;
  readonly #writes: Writes;
  readonly #elections: Elections;
  readonly #state: CaptureState;
  readonly #epochs = new Map<bigint, "proposed" | "established">();
  readonly #expiries = new Expiries((expiry) => this.sessions.expired(expiry));
  #epochOfTxn = 0;
  #nextTick = Number.NEGATIVE_INFINITY;

  /** `ports`: what port numbers usually speak. */
  constructor(state: CaptureState, ports: ReadonlyMap<number, Protocol>) {
    this.#state = state;
    const findings = this.#findings = new Findings(state, ports);
    this.sessions = new Sessions(state, (incident) => {
      findings.clients.session(incident);
      state.tell(incident);
    });
    this.#writes = new Writes(state, this.sessions, findings.slowness);
    this.#elections = new Elections(state, (incident) => {
      findings.election(incident);
      state.tell(incident);
    });
  }

  /** Call this as time passes; cheap if nothing is due. */
  tick(time: number): void {
    if (time < this.#nextTick) return;
    this.#nextTick = time + TICK_NS;
    this.#findings.applications.tree.tick(time);
    this.#writes.tick(time);
    this.#elections.tick(time);
  }

  /** A connection is over, or the capture is. Returns its failure, if it has one. */
  over(conn: Connection, now: number): string | null {
    return this.#findings.over(conn, now);
  }

  end(time: number, originMs: number | null = null): Finding[] {
    this.#writes.end();
    this.#elections.end(time);
    return this.#findings.end(time, originMs);
  }

  get treeFacts(): Pick<CaptureFacts, "state" | "isStatePartial"> {
    const { state, tree } = this.#findings.applications;
    return { state, isStatePartial: tree.picture.hasOverflowed || this.#state.paths.isFull };
  }

  get ports(): Ports {
    return this.#findings.failures.ports;
  }

  expiredByHost(): Map<string, number> {
    return this.#findings.clients.expired.countByHost();
  }

  get isStandalone(): boolean {
    return this.#findings.trees.isStandalone;
  }

  // ---- clients --------------------------------------------------------------------------------------

  connected(client: ClientConnection, answer: ConnectAnswer): void {
    this.sessions.connected(client, answer);
    this.#findings.applications.connected(client, answer);
    const { asked, session, time, latency } = answer;
    if (asked === 0n) this.#writes.opened(session, time - latency, time);
    if (answer.isReadOnly && client.conn.lost === 0) {
      this.#findings.replies.readOnly(client.conn, time);
    }
  }

  closing(client: ClientConnection, xid: number, time: number): void {
    this.sessions.closing(client, xid, time);
  }

  closed(client: ClientConnection, time: number): void {
    this.sessions.closed(client, time);
  }

  left(client: ClientConnection): void {
    this.sessions.left(client);
    this.#findings.clients.left(client);
    this.#findings.silences.left(client);
    this.#findings.trees.left(client);
    this.#findings.locks.left(client);
    this.#findings.applications.left(client);
  }

  queued(conn: Connection, own: string, watched: string | null, time: number): void {
    this.#findings.locks.queued(conn, own, watched, time);
  }

  waited(conn: Connection, from: number, until: number): void {
    this.#findings.slowness.waited("read to reply", conn, conn.serverSide, from, until);
  }

  failed(client: ClientConnection, op: number, error: number, path: number, time: number): void {
    this.#findings.replies.failed(client, op, error, path, time);
  }

  overflowed(conn: Connection, path: string, time: number): void {
    this.#findings.replies.overflowed(conn, path, time);
  }

  told(conn: Connection, word: string, answer: string, time: number): void {
    this.#findings.replies.told(conn, word, answer, time);
  }

  get deniedAt(): number {
    return this.#findings.divergence.deniedAt;
  }

  denied(conn: Connection, path: number, high: number, low: number, time: number): void {
    this.#findings.divergence.denied({ conn, path, high, low, time });
  }

  found(conn: Connection, path: number, high: number, time: number): void {
    this.#findings.divergence.found(conn, path, high, time);
  }

  fired(client: ClientConnection, type: number, path: number, time: number): void {
    this.#findings.herds.fired(client.conn, path, time);
    this.#findings.applications.fired(client, type, path, time);
  }

  answered(client: ClientConnection, exchange: Exchange, reply: Piece): void {
    this.#findings.applications.answered(client, exchange, reply);
  }

  repeated(client: ClientConnection, repeat: Readonly<Repeat>): void {
    this.#findings.applications.polling.repeated(client, repeat);
  }

  replied(client: ClientConnection, at: number, high: number, low: number, time: number): void {
    const { conn, pending } = client;
    this.#findings.written(high, time);
    this.#findings.slowness.waited(
      "request to reply",
      conn,
      conn.serverSide,
      pending.timeAt(at),
      time,
    );
    this.#writes.replied(client, at, high, low, time);
  }

  // ---- learners -------------------------------------------------------------------------------------

  learner(conn: Connection): LearnerProgress {
    this.#writes.learners += 1;
    return new LearnerSync(this.#findings.link(conn), this.#state, () => {
      this.#writes.learners -= 1;
    });
  }

  forwarded(conn: Connection, session: SessionId, cxid: number, op: number, time: number): void {
    this.#writes.forwarded(conn, session, cxid, op, time);
  }

  forwardedBody(session: SessionId, cxid: number, op: number, piece: Piece, at: number): void {
    const { applications } = this.#findings;
    if (!applications.wantsForwarded(op) || this.#isCaptured(session)) return;
    for (const part of requestParts(op, piece.bytes, at, piece.end)) {
      applications.forwarded(session, cxid, part);
    }
  }

  readonly #isCaptured = (session: SessionId): boolean => this.sessions.has(session);

  proposed(conn: Connection, txn: SeenTxn, isInform: boolean, time: number): void {
    if (txn.high !== this.#epochOfTxn) this.running(BigInt(this.#epochOfTxn = txn.high));
    if (txn.error !== 0) this.#findings.replies.refused(conn, txn, time);
    this.#findings.applications.proposed(txn, time, this.#isCaptured);
    this.#writes.proposed(conn, txn, isInform, time);
  }

  acked(conn: Connection, high: number, low: number, time: number): void {
    this.#writes.acked(conn, high, low, time);
  }

  committed(conn: Connection, high: number, low: number, time: number): void {
    this.#expiries.committed(high, low);
    this.#writes.committed(conn, high, low, time);
  }

  expiring(
    conn: Connection,
    session: SessionId,
    zxid: Zxid,
    isInform: boolean,
    time: number,
  ): void {
    this.#expiries.proposed({ session, zxid, time, leader: conn.server }, isInform);
  }

  epoch(conn: Connection, epoch: bigint, what: "proposed" | "established", time: number): void {
    if (what === "established") this.#findings.voters.joined(conn);
    const before = this.#epochs.get(epoch);
    if (what === "proposed") {
      const [learner, leader] = [conn.clientSide, conn.serverSide].map((side) =>
        this.#state.members.sidOf(conn, side)
      );
      if (learner !== null) this.#elections.reached(learner, time);
      if (before === "established") this.#elections.rejoined(learner, leader, time);
      else if (before === undefined) this.#elections.followed(leader, time);
    }
    if (before === what || before === "established") return;
    added(this.#epochs, epoch, what, () => 0);
    const leader = this.#leaderOf(conn);
    this.#state.tell({ type: "epoch", time, epoch, leader, at: conn.server, what });
  }

  revalidated(session: SessionId, time: number): void {
    this.#findings.clients.returned(session, time);
  }

  /** Learners that join an epoch from before the capture do not begin it. */
  running(epoch: bigint): void {
    if (!this.#epochs.has(epoch)) added(this.#epochs, epoch, "established", () => 0);
  }

  /** The leader is known by its address, or else by the election just seen. */
  #leaderOf(conn: Connection): Sid | null {
    const known = this.#state.members.sidOf(conn, conn.serverSide);
    if (known !== null) return known;
    const elected = this.#elections.lastLeader;
    if (elected !== null) conn.sids[conn.serverSide] = elected;
    return elected;
  }

  // ---- elections ------------------------------------------------------------------------------------

  greeted(conn: Connection, sid: Sid, addresses: readonly string[], time: number): void {
    this.#findings.voters.claimed(conn, sid, addresses, time);
  }

  notification(conn: Connection, side: Side, notification: Notification, time: number): void {
    if (isQuestion(notification)) return; // its sender has not left its leader
    if (notification.state === ServerState.leading) this.running(notification.peerEpoch);
    this.#elections.notification(conn, side, notification, time);
    this.#findings.voters.voted(conn, side, notification, time);
  }
}
