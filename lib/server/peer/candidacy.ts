// Decides whether a member stands for election, or for how long it lets the others agree on a leader
// without it. A member that stands aside still votes (zab/election/election.ts). Java always stands.

import type { Sid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { ASIDE_MS, type DiskRoom } from "./disk_room.ts";
import type { Memberships } from "./memberships.ts";
import type { QuorumPort } from "./quorum_port.ts";
import type { Replica } from "./replica.ts";

/** The longest chance for others is {@link ASIDE_MS} times two to this power. */
const CHANCES_MAX = 3;

/** The parts of a member whose state may keep it from leading. */
export interface Candidate {
  readonly sid: Sid;
  readonly members: Pick<Memberships, "committed" | "lastSeen" | "isOutdated">;
  readonly port: Pick<QuorumPort, "isTaken">;
  readonly room: Pick<DiskRoom, "asideMs">;
  readonly replica: Pick<Replica, "needsSnapshot">;
}

export class Candidacy {
  readonly #candidate: Candidate;
  #isAsideForDisk = false;
  /** This member has stepped down, and no election has ended since. */
  #hasSteppedDown = false;
  /** How often a server that joins has stood aside in vain, up to {@link CHANCES_MAX}. */
  #chances = 0;

  constructor(candidate: Candidate) {
    this.#candidate = candidate;
  }

  /** The current election began while the disk hung. */
  get isAsideForDisk(): boolean {
    return this.#isAsideForDisk;
  }

  /** For how long another server should have the chance to lead. */
  get asideMs(): Millis {
    const { port, replica, members, room } = this.#candidate;
    if (port.isTaken || this.#isAsideForDisk) return Infinity;
    // Our tree is wrong, and all members would copy it if this member led.
    if (replica.needsSnapshot) return ASIDE_MS;
    if (this.#hasSteppedDown) return ASIDE_MS;
    // Java members cannot follow a leader that their committed membership does not name.
    if (this.#isJoining) return this.#chanceMs;
    return members.isOutdated ? ASIDE_MS : room.asideMs;
  }

  /**
   * After this time, a server that joins begins the election again; null for any other server.
   *
   * While it stands for election, a voter that knows of its reconfig votes for it, and one that
   * does not votes for another. So it stands for some time only, and then gives them another chance
   * to agree without it. Each chance is longer, until all servers that join stand aside at once.
   */
  get retryMs(): Millis | null {
    return this.#isJoining ? this.#chanceMs + 2 * ASIDE_MS : null;
  }

  looked(doesDiskHang: boolean): void {
    this.#isAsideForDisk = doesDiskHang;
  }

  steppedDown(): void {
    this.#hasSteppedDown = true;
  }

  retried(): void {
    this.#chances = Math.min(this.#chances + 1, CHANCES_MAX);
  }

  decided(): void {
    this.#hasSteppedDown = false;
  }

  established(): void {
    this.#chances = 0;
  }

  /** Whether a reconfig that may not be committed adds this server. */
  get #isJoining(): boolean {
    const { sid, members: { committed, lastSeen } } = this.#candidate;
    return !committed.members.has(sid) && lastSeen?.members.has(sid) === true;
  }

  /** For how long a server that joins lets others agree without it. */
  get #chanceMs(): Millis {
    return ASIDE_MS * 2 ** this.#chances;
  }
}
