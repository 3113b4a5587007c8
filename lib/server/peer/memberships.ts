// The memberships that a member knows: the committed and the last-seen one. With reconfig switched
// off, the membership is that of the file, and what other servers send does not change it
// (quorum.md 8.5).
//
// Must agree with QuorumPeer.setLastSeenQuorumVerifier, setQuorumVerifier and processReconfig.

import { isAnyHost } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { hex, type Sid, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { type Config, configText, type Membership, parseMembership } from "../config/config.ts";
import { TOLERANT } from "../config/dynamic_config.ts";
import { changedMembership } from "./changed_membership.ts";
import { MembershipFiles, type MemberStore } from "./membership_files.ts";
import { membershipNaming } from "./settings.ts";
import type { ReconfigAsked, ReconfigPlan } from "../requests/request.ts";
import type { Tree } from "../tree/tree.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";

const NONE_LOGGED: { readonly version: Zxid; readonly text: string } = { version: 0n, text: "" };

/** The text of /zookeeper/config. */
export function configIn(tree: Tree): string {
  const node = tree.get("/zookeeper/config");
  const data = node === undefined ? null : tree.dataOf(node);
  return new TextDecoder().decode(data ?? undefined);
}

const versionIn = (text: string): Zxid =>
  BigInt(`0x${/^version=([0-9a-f]{1,16})$/m.exec(text)?.[1] ?? "0"}`);

export class Memberships {
  readonly #config: Config;
  readonly #files: MembershipFiles;
  readonly #note: Trace["note"];
  #committed: Membership;
  /** Newer than the committed one, or null. */
  #lastSeen: Membership | null;
  /**
   * The newest membership in our history at the start, committed or not. Our files may have an
   * older one.
   */
  #logged = NONE_LOGGED;

  /** Without `store`, each change waits for its files. */
  constructor(config: Config, disk: Disk, note: Trace["note"], store?: MemberStore) {
    this.#config = config;
    this.#files = new MembershipFiles(config, disk, note, store);
    this.#note = note;
    this.#committed = config.membership;
    const next = config.reconfigEnabled ? config.nextMembership : null;
    this.#lastSeen = next !== null && next.version > config.membership.version ? next : null;
  }

  get committed(): Membership {
    return this.#committed;
  }

  get lastSeen(): Membership | null {
    return this.#lastSeen;
  }

  /** The membership with the addresses of a server. */
  naming(sid: Sid): Membership {
    return membershipNaming(sid, this.#committed, this.#lastSeen);
  }

  /**
   * Whether our history has a newer membership than our files, for example because an operator has
   * written them anew. Members with the newer one do not follow this server (quorum.md 5.3 rule 4).
   */
  get isOutdated(): boolean {
    return this.#logged.version > (this.#lastSeen ?? this.#committed).version;
  }

  /** Writes what a disk refused before. Call this about once a second. */
  save(): void {
    this.#files.tryAgain();
  }

  /**
   * The membership that a client asks for, with `zxid` as its version, or an error code. Clients
   * see the order of these checks (reconfig.md 2, checks 4 to 10).
   */
  plan(
    asked: ReconfigAsked,
    zxid: Zxid,
    hasQuorum: (membership: Membership) => boolean,
    refused: (why: string) => void = () => {},
  ): ReconfigPlan {
    const current = this.#committed;
    if (this.#lastSeen !== null) return { err: ErrorCode.RECONFIGINPROGRESS };
    const { curConfigId } = asked;
    if (curConfigId !== -1n && curConfigId !== current.version) {
      return { err: ErrorCode.BADVERSION };
    }
    const { multiAddressEnabled: multiAddress, standaloneEnabled } = this.#config;
    const next = changedMembership(
      current,
      asked,
      { multiAddress, standaloneEnabled },
      zxid,
      refused,
    );
    if (typeof next === "number") return { err: next };
    return hasQuorum(next) ? { config: configText(next) } : { err: ErrorCode.NEWCONFIGNOQUORUM };
  }

  /**
   * The leader has sent the proposed membership. True if that changes the last-seen one. The leader
   * may have an older one, or none: then it does not have the reconfig that was seen before. That
   * reconfig has failed. It must not be needed for a quorum, nor come into force later.
   */
  seen(text: string): boolean {
    const membership = this.#parse(text);
    if (membership === null) return false;
    this.#logged = NONE_LOGGED; // the leader decides about our history
    const next = membership.version > this.#committed.version ? membership : null;
    if (next?.version === this.#lastSeen?.version) return false;
    this.#lastSeen = next;
    this.#files.proposed(next);
    return true;
  }

  /**
   * Compares the files with our history at the start. `text`: of /zookeeper/config in our tree.
   * With reconfig switched off, the file alone counts.
   *
   * A removed server may start again to join, with a new file that has no version. But a file with
   * an older version than our history was not written in time. Its voters could form a second
   * quorum, so the membership in our history counts as proposed.
   */
  remember(text: string, lastZxid: Zxid): void {
    if (!this.#config.reconfigEnabled) return;
    if (lastZxid > 0n) this.#dropUnlogged(lastZxid);
    const version = versionIn(text);
    if (version > this.#committed.version && this.#isForeign(text)) {
      const what = "the data come from another ensemble; we keep our members";
      return this.#note("warn", "config", what, { version: hex(version) });
    }
    this.#logged = { version, text };
    if (this.#committed.version === 0n || !this.isOutdated || !this.seen(text)) return;
    this.#note("warn", "config", "our files have an older membership than our history", {
      files: hex(this.#committed.version),
      history: hex(version),
      hint: "a leader needs quorums of both. To return to the older one, let dynamicConfigFile " +
        "name a file without a version in its name",
    });
  }

  /** Sets /zookeeper/config to the committed membership. */
  writeTo(tree: Tree, wall: Millis): void {
    const text = new TextEncoder().encode(configText(this.#committed));
    tree.setConfigNode(text, this.#committed.version, wall);
  }

  /**
   * Whether /zookeeper/config has a newer membership of our ensemble. It must stay until a leader
   * has decided, because a snapshot of this tree may be all that {@link remember} finds of it.
   */
  isNewerIn(tree: Tree): boolean {
    if (!this.#config.reconfigEnabled) return false;
    const text = configIn(tree);
    return versionIn(text) > this.#committed.version && !this.#isForeign(text);
  }

  /**
   * Whether a membership gives our sid to another address, and has none of our servers. That is the
   * sign of a copied data directory. A membership that has removed us is not foreign.
   */
  #isForeign(text: string): boolean {
    const other = this.#parse(text);
    if (other === null || !other.members.has(this.#config.sid)) return false;
    const places = ({ members }: Membership): string[] =>
      [...members.values()].flatMap(({ addresses }) => addresses)
        .filter(({ host }) => !isAnyHost(host))
        .flatMap((
          { host, quorumPort, electionPort },
        ) => [`${host}:${quorumPort}`, `${host}:${electionPort}`]);
    const ours = new Set([this.#committed, this.#lastSeen ?? this.#committed].flatMap(places));
    return !places(other).some((place) => ours.has(place));
  }

  /**
   * A leader writes the file of a proposed membership before it logs the txn. If the txn is
   * missing, this server has not acknowledged the reconfig, and no quorum counted on it. It must
   * not wait for the new voters, who may never have heard of it.
   */
  #dropUnlogged(lastZxid: Zxid): void {
    if (this.#lastSeen === null || this.#lastSeen.version <= lastZxid) return;
    this.#lastSeen = null;
    this.#files.proposed(null);
  }

  /**
   * Another server that looks for a leader has a newer membership than ours. If our history has a
   * later one, that counts as proposed: its voters could form a second quorum without it. (Java
   * adopts only what it heard.)
   */
  commitHeard(text: string): Membership | null {
    const before = this.commit(text);
    if (before !== null && this.isOutdated) this.seen(this.#logged.text);
    return before;
  }

  /** A membership is committed. Returns the previous one if this changed it; else null. */
  commit(text: string): Membership | null {
    const membership = this.#parse(text);
    if (membership === null || membership.version <= this.#committed.version) return null;
    const before = this.#committed;
    this.#committed = membership;
    const isLevel = this.#lastSeen === null || this.#lastSeen.version <= membership.version;
    this.#files.committed(membership);
    if (isLevel) {
      this.#lastSeen = null;
      this.#files.proposed(null);
    }
    this.#note("info", "config", "a new membership is in force", {
      version: hex(membership.version),
      members: [...membership.members.keys()].join(","),
    });
    return before;
  }

  /** Whether this server is a voter of that membership. */
  givesVote(text: string): boolean {
    return this.#parse(text)?.members.get(this.#config.sid)?.role === "participant";
  }

  #parse(text: string): Membership | null {
    if (!this.#config.reconfigEnabled) return null;
    try {
      return parseMembership(text, TOLERANT);
    } catch (error) {
      if (!isFault(error)) throw error;
      // The text comes from another server. If it is invalid, this server must not fail.
      this.#note("warn", "config", "a membership cannot be read and is ignored", {
        why: error.message,
      });
      return null;
    }
  }
}
