// A follower or observer that behaves like Java's: Learner.syncWithLeader, Follower, Observer and
// their servers (quorum.md 5.4, 6.7, 6.8 and 7.5). Java's thread waits for the disk; here the link
// is not read meanwhile.

import type { Address } from "../../base/address.ts";
import {
  type Epoch,
  epochOf,
  hex,
  type SessionId,
  type Sid,
  type Zxid,
  zxidOf,
} from "../../base/ids.ts";
import { isFault } from "../../base/errors.ts";
import { Input } from "../../codec/bytes/input.ts";
import type { Clock, Closable, Link } from "../../ports.ts";
import {
  type QuorumPacket,
  readActivation,
  readRevalidateReply,
} from "../../codec/records/quorum.ts";
import { PacketLink } from "../../server/peer/links/packet_link.ts";
import {
  observerMasterAddresses,
  quorumAddresses,
  recordLimit,
  votersOf,
} from "../../server/peer/settings.ts";
import type { Backend, Request } from "../../server/requests/request.ts";
import type { Server } from "../../server/requests/server.ts";
import { OpCode, packetName, PacketType } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { writePingReply } from "../../codec/wire/payloads.ts";
import {
  ackEpochPacket,
  bare,
  configOf,
  dataOf,
  helloPacket,
  revalidatePacket,
  txnOf,
} from "../../codec/wire/packets.ts";
import type { SyncMode } from "../../server/zab/serving/catch_up.ts";
import type { JavaHost, JavaRole } from "./host.ts";

const DIAL_TRIES = 5;
const DIAL_PAUSE_MS = 100;
const CHANGED = "changes proposed in reconfig";

export class JavaLearner implements JavaRole, Backend {
  readonly name: "following" | "observing";
  readonly role: "follower" | "observer";
  readonly #host: JavaHost;
  readonly #leader: Sid;
  readonly #clock: Clock;
  #stage: "dialling" | "greeted" | "first" | "syncing" | "acked" | "serving" | "over" = "dialling";
  #dial: Closable | null = null;
  #wire: PacketLink | null = null;
  #heardAt = 0;
  #epoch: Epoch = -1n;
  #server: Server | null = null;
  /** How this learner is synced. At NEWLEADER it takes a snapshot, except after a DIFF. */
  #syncMode: SyncMode | null = null;
  /** Committed transactions go straight to the tree. */
  #isDirect = false;
  /** Transactions that are not logged yet, then the zxids of commits that are not applied yet. */
  #notLogged: Txn[] = [];
  #committed: Zxid[] = [];
  #lastQueued: Zxid = 0n;
  /** Transactions that a serving follower has logged and that wait for COMMIT. */
  #pending: Txn[] = [];
  /** Transactions that were given to the log and are not on disk yet. */
  #unflushed: Txn[] = [];
  /** What it owed when its role ended. It is being written to the log. */
  #left: readonly Txn[] = [];
  /** The membership in NEWLEADER. */
  #configText = "";
  #syncs = 0;
  #isBlocked = false;
  /** Why the link closed while Java's thread was busy. It notices that only afterwards. */
  #lostMeanwhile: string | null = null;

  constructor(host: JavaHost, leader: Sid, isObserver: boolean) {
    this.#host = host;
    this.#leader = leader;
    this.#clock = host.newClock();
    this.name = isObserver ? "observing" : "following";
    this.role = isObserver ? "observer" : "follower";
  }

  /**
   * Transactions that it has acknowledged with NEWLEADER but not logged. release.ts says in which
   * releases this is spared.
   */
  get owed(): readonly Txn[] {
    if (this.#stage === "over") return this.#left;
    const isLate = this.#stage === "acked" || this.#stage === "serving";
    const logsLate = this.#host.release.logs !== "before the ACK" && this.role === "follower";
    return logsLate && isLate ? [...this.#unflushed, ...this.#notLogged] : [];
  }

  start(): void {
    const { config } = this.#host;
    const until = this.#now() + config.initLimitTicks * config.tickTimeMs;
    this.#tryLeader(until, 1);
  }

  stop(why: string): void {
    if (this.#stage === "over") return;
    const { host, wasRunning, owed } = {
      host: this.#host,
      wasRunning: this.#isRunning,
      owed: this.owed,
    };
    const isSnapUnfinished = this.#syncMode === "snap" &&
      (this.#stage === "first" || this.#stage === "syncing");
    this.#left = owed;
    this.#stage = "over";
    this.#clock.wakeAt(null, () => {});
    this.#dial?.close();
    this.#wire?.destroy();
    host.serve(null);
    if (isSnapUnfinished) host.database.clear();
    for (const txn of owed) if (txn.header.zxid > host.log.appended) host.log.append(txn);
    host.ended(why, wasRunning || owed.length > 0);
  }

  flushTurn(): void {
    this.#wire?.flush();
  }

  voterLooks(): void {}

  // ---- what clients ask (Backend) -----------------------------------------------------------------

  submit(request: Request): void {
    if (request.op === OpCode.sync) this.#syncs += 1;
    this.#wire?.sendRequest(request);
    this.#host.busy();
  }

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    this.#send(revalidatePacket(sessionId, timeoutMs));
  }

  sync(request: Request): void {
    this.submit(request);
  }

  // ---- the link -----------------------------------------------------------------------------------

  /** An observer tries observer masters first. Only zkpeers are such masters here. */
  #addressOf(attempt: number): Address | undefined {
    const { config, members } = this.#host;
    const { observerMasterPort } = config;
    const membership = members.naming(this.#leader);
    if (this.role !== "observer" || observerMasterPort === 0 || attempt === DIAL_TRIES) {
      return quorumAddresses(membership, this.#leader)[0];
    }
    const voters = votersOf(membership);
    return observerMasterAddresses(config, membership, voters[attempt % voters.length])[0];
  }

  #tryLeader(until: number, attempt: number): void {
    const { network } = this.#host;
    const address = this.#addressOf(attempt);
    if (address === undefined) return this.stop("Couldn't find the leader");
    this.#dial = network.dial(address, Math.max(1, until - this.#now()), (link) => {
      if (this.#stage !== "dialling") return isFault(link) ? undefined : link.destroy();
      if (!isFault(link)) return this.#linked(link);
      if (attempt >= DIAL_TRIES || this.#now() >= until) {
        return this.stop("the leader is not there");
      }
      this.#clock.wakeAt(this.#now() + DIAL_PAUSE_MS, () => this.#tryLeader(until, attempt + 1));
    });
  }

  #linked(link: Link): void {
    const { config, members, acceptedEpoch } = this.#host;
    const { version } = members.committed;
    this.#wire = new PacketLink(link, recordLimit(config), {
      heard: () => void (this.#heardAt = this.#now()),
      packet: (packet) => this.#guarded(() => this.#packet(packet)),
      drained: () => {},
      closed: (why) => {
        const lost = `the link to the leader is gone: ${why}`;
        if (this.#isBlocked) this.#lostMeanwhile = lost;
        else this.stop(lost);
      },
    });
    this.#stage = "greeted";
    this.#heardAt = this.#now();
    this.#send(helloPacket(this.role === "observer", acceptedEpoch, config.sid, version));
    this.#wire.attach();
    this.#watch();
  }

  /** The read time-out of Java's socket. */
  #watch(): void {
    if (this.#stage === "over") return;
    const { tickTimeMs, initLimitTicks, syncLimitTicks } = this.#host.config;
    const isLevel = this.#stage === "acked" || this.#stage === "serving";
    const at = this.#heardAt + tickTimeMs * (isLevel ? syncLimitTicks : initLimitTicks);
    if (this.#isBlocked) this.#heardAt = this.#now();
    else if (this.#now() >= at) return this.stop("Read timed out");
    this.#clock.wakeAt(Math.max(at, this.#now() + tickTimeMs / 4), () => this.#watch());
  }

  #send(packet: QuorumPacket): void {
    this.#wire?.send(packet);
    this.#host.busy();
  }

  /** Reads nothing from the link until the disk is done, as Java's thread does. */
  #block(work: (goOn: () => void) => void): void {
    this.#isBlocked = true;
    this.#wire?.hold(true);
    work(() => {
      this.#isBlocked = false;
      if (this.#stage === "over") return;
      if (this.#lostMeanwhile !== null) return this.stop(this.#lostMeanwhile);
      this.#heardAt = this.#now();
      this.#wire?.hold(false);
    });
  }

  /** Closes the link where Java would throw an exception. */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      this.stop(error.message);
    }
  }

  #packet(packet: QuorumPacket): void {
    switch (this.#stage) {
      case "greeted":
        return this.#leaderInfo(packet);
      case "first":
        return this.#first(packet);
      case "syncing":
      case "acked":
        return this.#sync(packet);
      case "serving":
        return this.#serve(packet);
    }
  }

  #leaderInfo(packet: QuorumPacket): void {
    const { acceptedEpoch, currentEpoch, database } = this.#host;
    if (packet.type !== PacketType.LEADERINFO) {
      return this.stop("First packet should have been NEWLEADER");
    }
    const epoch = epochOf(packet.zxid);
    if (epoch < acceptedEpoch) {
      return this.stop(`Leaders epoch, ${epoch} is less than accepted epoch, ${acceptedEpoch}`);
    }
    this.#epoch = epoch;
    if (epoch > acceptedEpoch) this.#host.saveEpoch("acceptedEpoch", epoch);
    this.#stage = "first";
    this.#send(ackEpochPacket(database.lastZxid, epoch > acceptedEpoch ? currentEpoch : -1n));
  }

  // ---- being synced ---------------------------------------------------------------------------------

  #first({ type, zxid }: QuorumPacket): void {
    const { database, log } = this.#host;
    switch (type) {
      case PacketType.DIFF:
        this.#syncMode = "diff";
        break;
      case PacketType.SNAP:
        this.#syncMode = "snap";
        database.clear();
        return this.#wire?.receiveSnapshot(database.tree.options, (tree) => {
          // Java keeps its log, and applies what is above the snapshot at the next start. Spared
          // when the leader is a Java server too.
          if (this.#host.isJava(this.#leader)) {
            database.dropAbove(zxid);
            this.#host.log.reopen(zxid);
            this.#host.javaSnap.zxid = zxid;
          }
          database.adopt(tree, zxid);
          this.#begin();
        });
      case PacketType.TRUNC:
        this.#syncMode = "trunc";
        if (!this.#truncate(zxid)) {
          return this.#host.exit(13, `Not able to truncate the log ${hex(zxid)}`);
        }
        log.reopen(zxid);
        if (database.lastZxid !== zxid) return this.stop(`there is no ${hex(zxid)} to go back to`);
        break;
      default:
        return this.#host.exit(13, `Got unexpected packet from leader: ${packetName(type)}`);
    }
    this.#begin();
  }

  /**
   * Java keeps the first record at or above `to` and loads the newest snapshot, even one above it.
   * Spared when the leader is a Java server too: no member of ours could help there.
   * Also spared: the exit of a member that has only a Java leader's SNAP to cut (quorum.md 6.11).
   */
  #truncate(to: Zxid): boolean {
    const { database, javaSnap } = this.#host;
    if (this.#host.isJava(this.#leader)) return database.truncateExactly(to);
    const hasOnlyJavaSnap = database.lastZxid === javaSnap.zxid;
    return database.truncate(to) || (hasOnlyJavaSnap && database.truncateExactly(to));
  }

  #begin(): void {
    this.#host.setConfigNode();
    this.#stage = "syncing";
    this.#isDirect = this.#syncMode !== "diff";
  }

  #sync(packet: QuorumPacket): void {
    const { zxid } = packet;
    switch (packet.type) {
      case PacketType.PROPOSAL:
        return void this.#notLogged.push(this.#received(packet));
      case PacketType.COMMIT:
        return this.#decided(zxid);
      case PacketType.INFORM:
        this.#notLogged.push(this.#received(packet));
        return this.#decided(zxid);
      case PacketType.COMMITANDACTIVATE:
        if (this.#activate(packet, [...this.#pending, ...this.#notLogged])) this.#decided(zxid);
        return;
      case PacketType.INFORMANDACTIVATE:
        this.#notLogged.push(this.#received(packet));
        if (this.#activate(packet, this.#notLogged)) this.#decided(zxid);
        return;
      case PacketType.NEWLEADER:
        this.#configText = new TextDecoder().decode(dataOf(packet));
        this.#host.configSeen(this.#configText);
        return this.#newLeader();
      case PacketType.UPTODATE:
        if (this.#host.configCommitted(this.#configText, null, zxid)) return this.stop(CHANGED);
        return this.#upToDate();
    }
  }

  /** The membership of a reconfig is the last-seen one from its arrival on. */
  #txnIn(packet: QuorumPacket): Txn {
    const txn = txnOf(packet, packet.type === PacketType.INFORMANDACTIVATE ? 8 : 0);
    if (txn.header.type === OpCode.reconfig) this.#host.configSeen(configOf(txn));
    return txn;
  }

  /** Puts a reconfig among `txns` into force. False: that has ended this role. */
  #activate(packet: QuorumPacket, txns: readonly Txn[]): boolean {
    const { designatedLeader } = readActivation(new Input(dataOf(packet)));
    const txn = txns.find(({ header }) => header.zxid === packet.zxid);
    const isMajor = txn !== undefined &&
      this.#host.configCommitted(configOf(txn), designatedLeader, packet.zxid);
    if (isMajor) this.stop(CHANGED);
    return !isMajor;
  }

  #received(packet: QuorumPacket): Txn {
    const txn = this.#txnIn(packet);
    const last = this.#lastQueued;
    const isHole = last !== 0n && packet.zxid !== last + 1n &&
      epochOf(packet.zxid) <= epochOf(last);
    if (isHole && this.#host.release.refusesHoles) {
      this.stop(`Got out-of-order proposal ${hex(packet.zxid)} behind ${hex(last)}`);
    }
    this.#lastQueued = packet.zxid;
    return txn;
  }

  #decided(zxid: Zxid): void {
    const [head] = this.#notLogged;
    if (head === undefined) return this.stop("NullPointerException: a COMMIT without a proposal");
    if (!this.#isDirect) return void this.#committed.push(zxid);
    if (head.header.zxid !== zxid) return;
    this.#notLogged.shift();
    // 3.4 and 3.6 do not keep these in the committed log. Behind a TRUNC, a leader later sends a
    // DIFF with that hole. Spared when the leader is a Java server too.
    const { release } = this.#host;
    this.#apply(head, release.refusesHoles || this.#host.isJava(this.#leader));
  }

  #apply(txn: Txn, isRemembered: boolean): void {
    const { database } = this.#host;
    if (this.#server === null) database.tree.apply(txn, false);
    else this.#server.committed(txn);
    if (isRemembered) database.remember(txn);
  }

  #newLeader(): void {
    const { database, release } = this.#host;
    const snapshot = (goOn: () => void): void => {
      if (this.#syncMode === "diff") return goOn();
      // 3.4 never flushes this snapshot, later releases only after a SNAP. The model does not have
      // this bug: after a crash, the server would lack transactions that its leader relies on.
      database.save(true, (fault) => {
        if (fault !== null) this.#host.exit(10, fault.message);
        else if (this.#stage !== "over") goOn();
      });
    };
    this.#block((goOn) =>
      snapshot(() => {
        this.#isDirect = false;
        const acknowledge = (): void => {
          if (this.#stage === "over") return;
          this.#host.saveEpoch("currentEpoch", this.#epoch);
          this.#stage = "acked";
          this.#send(bare(PacketType.ACK, zxidOf(this.#epoch, 0n)));
          if (release.logs === "behind the ACK" && this.role === "follower") this.#logAll();
          goOn();
        };
        // An observer logs only after UPTODATE, also if an open reconfig makes it a voter.
        const logsFirst = this.role === "follower" && release.logs === "before the ACK";
        if (!logsFirst) return acknowledge();
        this.#storeCommitted(acknowledge);
      })
    );
  }

  /** Writes what is committed to the log and the tree before the ACK. The rest stays in memory. */
  #storeCommitted(done: () => void): void {
    const { log } = this.#host;
    if (this.#committed.length === 0) return done();
    for (const zxid of this.#committed) {
      const [head] = this.#notLogged;
      if (head === undefined || head.header.zxid !== zxid) continue;
      this.#notLogged.shift();
      this.#host.logTxn(head);
      this.#apply(head, true);
    }
    this.#committed = [];
    log.drain(done);
  }

  /** Gives all transactions to the log. Each is acknowledged when it is on disk. */
  #logAll(): void {
    for (const txn of this.#notLogged) this.#propose(txn);
    this.#notLogged = [];
  }

  #propose(txn: Txn): void {
    const { zxid } = txn.header;
    this.#pending.push(txn);
    this.#unflushed.push(txn);
    this.#host.logTxn(txn, () => {
      this.#unflushed.shift();
      if (this.#stage !== "over") this.#send(bare(PacketType.ACK, zxid));
    });
    this.#host.busy();
  }

  #upToDate(): void {
    const { database } = this.#host;
    this.#stage = "serving";
    this.#send(bare(PacketType.ACK, zxidOf(this.#epoch, 0n)));
    this.#server = this.#host.newServer(database.tree, this, null);
    this.#server.syncedTo(this.#epoch);
    this.#host.established(this.#epoch);
    this.#host.serve(this.#server);
    const committed = this.#committed;
    this.#committed = [];
    if (this.role === "follower") {
      this.#logAll();
      for (const zxid of committed) this.#commit(zxid);
      return;
    }
    const received = this.#notLogged;
    this.#notLogged = [];
    for (const txn of received) {
      if (committed.length === 0) return this.stop("NullPointerException: no COMMIT is left");
      if (txn.header.zxid !== committed[0]) continue;
      committed.shift();
      this.#inform(txn);
    }
  }

  // ---- serving --------------------------------------------------------------------------------------

  /** Whether Java's server has started. Its log may be ahead of its memory from then on. */
  get #isRunning(): boolean {
    const isEarly = this.#host.release.logs === "behind the ACK";
    return this.#stage === "serving" || (isEarly && this.#stage === "acked");
  }

  #serve(packet: QuorumPacket): void {
    const isObserver = this.role === "observer";
    switch (packet.type) {
      case PacketType.PING:
        if (this.#wire === null) return;
        writePingReply(this.#wire.out, packet.zxid, this.#server?.touched() ?? []);
        return this.#host.busy();
      case PacketType.PROPOSAL:
        if (!isObserver) this.#propose(this.#txnIn(packet));
        return;
      case PacketType.COMMIT:
        if (!isObserver) this.#commit(packet.zxid);
        return;
      case PacketType.INFORM:
        if (isObserver) this.#inform(txnOf(packet, 0));
        return;
      case PacketType.COMMITANDACTIVATE: {
        const oldest = this.#pending.slice(0, 1);
        this.#commit(packet.zxid);
        return void this.#activate(packet, oldest);
      }
      case PacketType.INFORMANDACTIVATE: {
        const txn = this.#txnIn(packet);
        this.#inform(txn);
        return void this.#activate(packet, [txn]);
      }
      case PacketType.REVALIDATE: {
        const { sessionId, valid } = readRevalidateReply(new Input(dataOf(packet)));
        return this.#server?.revalidated(sessionId, valid);
      }
      case PacketType.SYNC:
        if (this.#syncs > 0) this.#server?.synced();
        this.#syncs = Math.max(0, this.#syncs - 1);
    }
  }

  #commit(zxid: Zxid): void {
    const [head] = this.#pending;
    if (head === undefined) return; // "Committing without seeing txn"
    if (head.header.zxid !== zxid) {
      const next = hex(head.header.zxid);
      return this.#host.exit(12, `Committing zxid ${hex(zxid)} but next pending txn ${next}`);
    }
    this.#pending.shift();
    this.#apply(head, true);
    this.#host.busy();
  }

  #inform(txn: Txn): void {
    const { config } = this.#host;
    if (String(config.observerSyncEnabled ?? config.syncEnabled) === "true") this.#host.logTxn(txn);
    this.#apply(txn, true);
    this.#host.busy();
  }

  #now(): number {
    return this.#clock.now().mono;
  }
}
