// What must hold at every step of a run. The checks look at members from outside: at what they
// report and what their trees hold. They never influence a member.

import { counterOf, type Epoch, epochOf, hex, type Zxid } from "../base/ids.ts";
import { configText, type Membership } from "../server/config/config.ts";
import { SLICE_BYTES } from "../server/peer/links/sync_stream.ts";
import { DATA_LOST } from "../server/peer/loss_watch.ts";
import type { RoleName } from "../server/peer/member.ts";
import { Peer } from "../server/peer/peer.ts";
import { CLOSE_REASONS } from "../server/requests/keeping.ts";
import { PacketReader } from "../codec/wire/learner.ts";
import { SNAPSHOT, zxidOfName } from "../server/store/names.ts";
import type { SnapshotInfo } from "../server/store/snapshot/writer.ts";
import type { TreeDifference } from "../server/tree/digest_check.ts";
import type { Tree } from "../server/tree/tree.ts";
import { PacketType } from "../codec/txn/opcodes.ts";
import type { SyncMode } from "../server/zab/serving/catch_up.ts";
import type { AnswerCheck } from "./answer_check.ts";
import {
  ACCEPTED_EPOCH,
  CLIENT_NETWORK,
  type Cluster,
  type ClusterObserver,
  CURRENT_EPOCH,
  isLearnerPort,
  type LogLine,
  type Node,
} from "./cluster.ts";
import { type ConfigFiles, quorumOf } from "./config_files.ts";
import type { SimFile } from "./file.ts";
import { LeaseCheck } from "./lease_check.ts";
import type { SimLink } from "./network.ts";
import type { SessionChecks } from "./session_checks.ts";
import type { Process, World } from "./world.ts";
import { ZXIDS_USED_UP } from "../server/zab/leader/traffic.ts";

interface Seen {
  zxid: Zxid;
  proc: number;
  role: string | null;
}

/** The epoch files at the last look. Each file is replaced as a whole. */
interface EpochsSeen {
  readonly files: readonly (SimFile | undefined)[];
  readonly accepted: Epoch | null;
  readonly current: Epoch | null;
  readonly wipes: number;
}

interface Doubt {
  readonly proc: number;
  readonly text: string;
  /** The tree that is wrong. The member may get another one from a leader. */
  tree: Tree | null;
  /** The first transaction after which the tree differed. */
  readonly since: Zxid;
  /** A later transaction may replace what made the tree differ. */
  readonly mayMend: boolean;
}

export class Checks implements ClusterObserver {
  /** How often a leader has resigned because its epoch had no zxid left. */
  usedUpEpochs = 0;
  /** Seeds have these, and scenarios do not. */
  sessions: SessionChecks | null = null;
  answers: AnswerCheck | null = null;
  readonly #world: World;
  /** The leader of each epoch: there may be only one. */
  readonly #leaders = new Map<Epoch, Node>();
  /** The tree digest of each zxid that a member served. It must be equal on all members. */
  readonly #digests = new Map<Zxid, { digest: bigint; node: Node }>();
  readonly #seen = new Map<Node, Seen>();
  readonly #epochFiles = new Map<Node, EpochsSeen>();
  readonly #violations: string[] = [];
  #oldestDigest: Zxid[] = [];
  #lastCommitted: Zxid = 0n;
  /** The same without the beginnings of epochs, which are no txns. */
  #lastTxn: Zxid = 0n;
  /**
   * Members whose tree differs from their leader's. They may look for another tree, but must not
   * serve this one.
   */
  readonly #doubts = new Map<Node, Doubt>();
  /** Where a tree began to differ during a sync at whose end it was right. */
  readonly #mended = new Map<Node, Zxid>();
  #cluster: Cluster | null = null;
  #leases: LeaseCheck | null = null;
  /** What a leader committed last, and with which membership. */
  readonly #reigns = new Map<Node, { readonly membership: Membership; readonly zxid: Zxid }>();
  readonly #knownMemberships = new WeakSet<Membership>();
  /** The membership text of each version. */
  readonly #versions = new Map<Zxid, string>();
  /** Links on which NEWLEADER has been acknowledged. */
  readonly #greeted = new WeakSet<SimLink>();
  /** The epoch that a learner was offered on its link. */
  readonly #offered = new WeakMap<SimLink, Epoch>();
  readonly #readers = new WeakMap<SimLink, PacketReader>();

  constructor(world: World) {
    this.#world = world;
  }

  get violations(): readonly string[] {
    return this.#violations;
  }

  violation(what: string): void {
    this.#world.note("check", "VIOLATION", { what });
    this.#violations.push(what);
  }

  served(zxid: Zxid): void {
    if (zxid > this.#lastCommitted) this.#lastCommitted = zxid;
    if (zxid > this.#lastTxn && counterOf(zxid) !== 0n) this.#lastTxn = zxid;
  }

  /** Whether a member has had this zxid, or a later one, in an established epoch. */
  isCommitted(zxid: Zxid): boolean {
    return zxid <= this.#lastCommitted;
  }

  noted(node: Node, { text, detail }: LogLine): void {
    this.#world.count(coverageOf(text));
    if (detail.why === ZXIDS_USED_UP) this.usedUpEpochs += 1;
    if (text === DATA_LOST) this.reportedLoss(node);
    if (!("heldMs" in detail)) return;
    for (const reason of ["kept", ...CLOSE_REASONS]) {
      if (Number(detail[reason]) > 0) this.#world.count(`clients after a hold: ${reason}`);
    }
  }

  /** No fault of a run loses a committed write, so this alarm is false. */
  reportedLoss(node: Node): void {
    this.violation(`${node.name} reports that committed data was lost`);
  }

  syncing(node: Node, by: SyncMode): void {
    this.#world.count(`sync=${by}`);
    const bytes = by === "snap" ? node.peer?.tree?.dataSize ?? 0 : 0;
    if (bytes > SLICE_BYTES) this.#world.count("SNAP of more than one slice");
  }

  snapshotTaken(node: Node, { path }: SnapshotInfo): void {
    if (isFuzzy(node, path)) this.#world.count("fuzzy snapshot");
  }

  /** A tree may differ during a sync, and in the same place when the member reads its log later. */
  treeDiffers(node: Node, { source, zxid: since }: TreeDifference): void {
    const mayMend = source === "disk"
      ? this.#mended.get(node) === since
      : (node.peer?.server ?? null) === null;
    this.#doubts.set(node, {
      proc: node.starts,
      text: DIFFERENCES[source],
      tree: null,
      since,
      mayMend,
    });
  }

  /** A server may fail because of its disk, and for no other reason. */
  failed(node: Node, fault: Error, exitCode: number | null): void {
    this.#world.count(`process ended by itself (${exitCode ?? "no"} code)`);
    if (node.storage.isGood) this.violation(`${node.name} ends by itself: ${fault.message}`);
  }

  /** One member leads an epoch, and no other ever does (check 1). */
  established(node: Node, epoch: Epoch, role: RoleName): void {
    const zxid = node.peer?.tree?.lastZxid ?? 0n;
    const committed = this.#lastTxn;
    this.served(zxid);
    if (role !== "leading") return;
    if (epoch > epochOf(committed) && zxid < committed) {
      this.violation(`${node.name} begins epoch ${epoch} without the committed ${hex(committed)}`);
    }
    const other = this.#leaders.get(epoch);
    if (other !== undefined && other !== node) {
      this.violation(`epoch ${epoch} has two leaders: ${other.name} and ${node.name}`);
    }
    this.#leaders.set(epoch, node);
    this.#reigns.delete(node);
    const tree = node.peer?.tree ?? null;
    if (tree !== null && tree.lastZxid > 0n) this.#committed(node, tree.lastZxid);
  }

  /** Begins to listen to what members say to each other. */
  watch(cluster: Cluster): void {
    this.#cluster = cluster;
    this.#leases = new LeaseCheck(cluster, (end) => this.#greeted.has(end));
    cluster.internet.tap = (link, bytes) => {
      if (isLearnerPort(link.remote.port)) this.#said(link, bytes);
      else if (isLearnerPort(link.local.port)) this.#offers(link, bytes);
      else if (link.remote.host.startsWith(CLIENT_NETWORK)) this.#answers(link);
    };
  }

  /**
   * After each event: members that serve clients and are at the same zxid must have the same tree.
   */
  step(): void {
    const { actor } = this.#world;
    if (actor === null || this.#cluster === null) return;
    this.#world.actor = null;
    const node = this.#nodeOf(actor);
    if (node !== null) this.#look(node);
  }

  #nodeOf(proc: Process): Node | null {
    const nodes = this.#cluster?.nodes ?? [];
    for (let i = 0; i < nodes.length; i++) if (nodes[i].proc === proc) return nodes[i];
    return null;
  }

  /** All servers have the same membership text for a version. */
  #members(files: ConfigFiles, node: Node): void {
    const { name, membership } = node;
    if (membership === null) return;
    // A new leader activates the last-seen membership without a transaction.
    const reign = this.#reigns.get(node);
    const isInherited = membership.version <= (reign?.zxid ?? -1n) ||
      epochOf(membership.version) < (node.currentEpoch ?? -1n);
    if (reign !== undefined && reign.membership !== membership && isInherited) {
      this.#reigns.set(node, { ...reign, membership });
      const isNew = membership.version > reign.membership.version && node.roleName === "leading";
      if (isNew) this.#quorumHas(this.#cluster?.nodes ?? [], node, reign.zxid, membership);
    }
    if (this.#knownMemberships.has(membership)) return;
    this.#knownMemberships.add(membership);
    if (membership.version === 0n) return; // a server that joins may have any members in it
    files.saw(membership);
    const text = configText(membership);
    const known = this.#versions.get(membership.version) ?? text;
    this.#versions.set(membership.version, known);
    if (text !== known) this.violation(`${name} has another membership of the same version`);
  }

  /** Promised and joined epochs only grow, and a member joins only what it has promised. */
  #epochs(node: Node): void {
    const { storage } = node;
    let seen = this.#epochFiles.get(node);
    const files = [storage.files.get(ACCEPTED_EPOCH), storage.files.get(CURRENT_EPOCH)];
    if (seen !== undefined && files[0] === seen.files[0] && files[1] === seen.files[1]) return;
    const { acceptedEpoch: accepted, currentEpoch: current } = node;
    this.#epochFiles.set(node, { files, accepted, current, wipes: storage.wipes });
    if (seen?.wipes !== storage.wipes) seen = undefined; // another disk
    if (accepted === null || current === null) return;
    if (accepted < (seen?.accepted ?? 0n) || current < (seen?.current ?? 0n)) {
      this.violation(
        `${node.name}: its epochs went back from ${seen?.accepted} and ${seen?.current} ` +
          `to ${accepted} and ${current}`,
      );
    }
    if (current > accepted) {
      this.violation(`${node.name} is in epoch ${current}, and has promised only ${accepted}`);
    }
  }

  /** Clients do not wait at a member that cannot go on with them. */
  #holds({ name, sid, peer, membership }: Node): void {
    if (!(peer instanceof Peer) || peer.hold.server === null) return;
    if (peer.isStopped) this.violation(`${name} stops, and still holds its clients`);
    if (membership?.members.has(sid) === false) {
      this.violation(`${name} was removed, and still holds its clients`);
    }
  }

  #look(node: Node): void {
    this.sessions?.look(node);
    this.answers?.look(node);
    this.#epochs(node);
    this.#holds(node);
    if (this.#cluster?.files) this.#members(this.#cluster.files, node);
    const server = node.peer?.server ?? null;
    const doubt = this.#doubts.get(node);
    if (doubt?.proc === node.starts) {
      doubt.tree ??= node.peer?.tree ?? null;
      if (doubt.mayMend && doubt.tree?.check.missed === null) {
        this.#doubts.delete(node);
        this.#mended.set(node, doubt.since);
      } else if (server?.tree === doubt.tree) {
        this.violation(`${node.name}: ${doubt.text}`);
      }
    }
    if (server === null) {
      this.#seen.delete(node);
      return;
    }
    const { tree, role } = server;
    const seen = this.#seen.get(node);
    const zxid = tree.lastZxid;
    if (seen === undefined || seen.proc !== node.starts || seen.role !== role) {
      this.#seen.set(node, { zxid, proc: node.starts, role });
    } else {
      if (seen.zxid === zxid) return;
      if (zxid < seen.zxid) {
        this.violation(`${node.name}: applied ${hex(zxid)} after ${hex(seen.zxid)}`);
      }
      seen.zxid = zxid;
      if (role === "leader") this.#committed(node, zxid);
    }
    if (zxid >= node.mayShowUpTo) this.#compare(node, zxid, tree.digest());
  }

  /** Everything that a leader applies is on the disks of a quorum. */
  #committed(leader: Node, zxid: Zxid): void {
    const cluster = this.#cluster;
    // A Java leader stands at (epoch, 0), which is the zxid of no transaction.
    if (cluster === null || counterOf(zxid) === 0n) return;
    if (cluster.files !== null) return this.#electorsHave(cluster, leader, zxid);
    const { voters } = cluster;
    // A disk that an operator removed had the data, and counts as it did when it acknowledged.
    const holders = voters.filter((node) => node.durable >= zxid || node.storage.wipedUpTo >= zxid);
    if (cluster.isQuorum(holders.map(({ sid }) => sid))) return;
    this.violation(
      `${leader.name} committed ${
        hex(zxid)
      }, which only ${holders.length} of ${voters.length} have on disk`,
    );
  }

  /**
   * The same while the membership changes: a quorum of the leader's membership has it. A reconfig
   * also needs a quorum of the membership before it.
   */
  #electorsHave({ nodes }: Cluster, leader: Node, zxid: Zxid): void {
    const { membership } = leader;
    if (membership === null) return;
    const last = this.#reigns.get(leader);
    this.#reigns.set(leader, { membership, zxid });
    const hasChanged = last !== undefined && membership.version > last.zxid;
    if (hasChanged) this.#quorumHas(nodes, leader, membership.version, last.membership);
    this.#quorumHas(nodes, leader, zxid, membership);
  }

  #quorumHas(nodes: readonly Node[], leader: Node, zxid: Zxid, membership: Membership): void {
    const holders = nodes.filter(({ durable, storage }) =>
      durable >= zxid || storage.wipedUpTo >= zxid
    ).map(({ sid }) => sid);
    if (quorumOf(membership)(holders)) return;
    this.violation(
      `${leader.name} committed ${hex(zxid)}, which only ${holders.join(", ")} have on disk, ` +
        `with the membership ${hex(membership.version)}`,
    );
  }

  /** A member must not acknowledge anything that its disk would not have after a crash. */
  #said(link: SimLink, bytes: Uint8Array): void {
    const node = this.#nodeOf(link.proc);
    if (node === null) return;
    let reader = this.#readers.get(link);
    if (reader === undefined) this.#readers.set(link, reader = new PacketReader());
    reader.push(bytes);
    for (;;) {
      const type = reader.bare();
      if (type === PacketType.ACK) {
        this.#acked(node, link, (BigInt(reader.hi) << 32n) | BigInt(reader.lo >>> 0));
      }
      if (type !== 0) continue;
      const packet = reader.next();
      if (packet === null) return;
      if (packet.type === PacketType.ACK) this.#acked(node, link, packet.zxid);
      else if (packet.type === PacketType.ACKEPOCH) this.#accepts(node, link);
    }
  }

  /** Even the answer to a ping would tell a client that its session is safe. */
  #answers(link: SimLink): void {
    const node = this.#nodeOf(link.proc);
    if (node === null || !(node.peer instanceof Peer)) return;
    if (node.peer.hold.server !== null) {
      this.violation(`${node.name} has no leader, and sends something to a client`);
    } else if (this.#leases?.mayAnswer(node, node.peer) === false) {
      this.violation(`${node.name} answers a client after its lease has ended`);
    }
  }

  /** The first packet of a leader offers an epoch. */
  #offers(link: SimLink, bytes: Uint8Array): void {
    if (this.#offered.has(link.other)) return;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const isOffer = bytes.length >= 12 && view.getInt32(0) === PacketType.LEADERINFO;
    this.#offered.set(link.other, isOffer ? epochOf(view.getBigInt64(4)) : -1n);
  }

  /**
   * A member must have its promise on disk before it tells the leader that it accepts the epoch.
   */
  #accepts(node: Node, link: SimLink): void {
    const offered = this.#offered.get(link) ?? -1n;
    const accepted = node.acceptedEpoch;
    if (accepted !== null && accepted >= offered) return;
    this.violation(`${node.name} accepts epoch ${offered}, but its disk says ${accepted}`);
  }

  #acked(node: Node, link: SimLink, zxid: Zxid): void {
    const { durable } = node;
    if (counterOf(zxid) !== 0n) {
      if (node.isObserver || durable >= zxid) return;
      this.violation(
        `${node.name} acknowledges ${hex(zxid)}, but its disk ends at ${hex(durable)}`,
      );
      return;
    }
    const epoch = node.currentEpoch ?? -1n;
    if (epoch !== epochOf(zxid)) {
      this.violation(
        `${node.name} acknowledges epoch ${epochOf(zxid)}, but its disk says ${epoch}`,
      );
    }
    if (this.#greeted.has(link)) return; // the ACK of UPTODATE
    this.#greeted.add(link);
    const level = node.peer?.tree?.lastZxid ?? -1n;
    // A Java server that led an epoch without a transaction is at the first zxid of that epoch,
    // which is on no disk.
    const isOwnStart = counterOf(level) === 0n && this.#leaders.get(epochOf(level)) === node;
    if (durable < level && !isOwnStart) {
      this.violation(
        `${node.name} is level with its leader at ${hex(level)}, on disk at ${hex(durable)}`,
      );
    }
  }

  #compare(node: Node, zxid: Zxid, digest: bigint): void {
    const known = this.#digests.get(zxid);
    if (known === undefined) {
      this.#digests.set(zxid, { digest, node });
      this.#oldestDigest.push(zxid);
      if (this.#oldestDigest.length > 20_000) {
        const drop = this.#oldestDigest.splice(0, 10_000);
        for (const old of drop) this.#digests.delete(old);
      }
      return;
    }
    if (known.digest === digest) return;
    this.violation(
      `at ${hex(zxid)} (epoch ${
        epochOf(zxid)
      }) the trees of ${known.node.name} and ${node.name} differ`,
    );
  }
}

/**
 * Whether a snapshot has newer changes than its name says. Its last section shows up to which zxid.
 */
function isFuzzy({ storage }: Node, path: string): boolean {
  const file = storage.files.get(path);
  if (file === undefined) return false;
  const last = file.read(file.length - SEALED_ZXID, file.length);
  const zxid = new DataView(last.buffer, last.byteOffset).getBigInt64(0);
  return zxid !== zxidOfName(path.slice(path.lastIndexOf("/") + 1), SNAPSHOT);
}

/** The size of the zxid and the seal after it: a checksum and a string of one letter. */
const SEALED_ZXID = 8 + 8 + 4 + 1;

/** The text for a tree that differs from that of a leader or a snapshot. */
const DIFFERENCES: Readonly<Record<TreeDifference["source"], string>> = {
  transaction: "the tree differs from what the transaction says",
  disk: "the tree differs from the one its leader had",
};

/** The text of a log line without its numbers, for the table of coverage. */
function coverageOf(text: string): string {
  return text.replace(/0x[0-9a-f]+|\d+/g, "N").slice(0, 80);
}
