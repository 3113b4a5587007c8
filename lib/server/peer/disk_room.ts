// What a member of an ensemble does when disks run low. A leader with a low disk hands over to
// another member if it can. A member with a low disk stands aside in elections. A leader refuses
// writes that add data only when no quorum has room for them. Reads, deletions and sessions always
// work.
//
// Java has nothing like this: a Java server continues until a write fails, and then ends.

import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Store } from "../store/store.ts";

/** What decides whether this leader hands over, and whether it accepts data. */
export interface Leadership {
  readonly hasRoomElsewhere: boolean;
  readonly hasRoomWithoutLow: boolean;
  handOver(why: string): void;
}

/**
 * The shortest time between two hand-overs. The others may elect this server again all the same,
 * and each election interrupts the service.
 */
const PAUSE_MIN: Millis = 4000;
const PAUSE_MAX: Millis = 600_000;

/** While the others test whether they could elect, the leader may use half of its reserve. */
const TESTS_MS: Millis = 5000;

/**
 * How long this server stands aside in an election. The others need less time to elect a leader.
 */
export const ASIDE_MS: Millis = 2000;

export class DiskRoom {
  readonly #store: Store;
  readonly #note: Trace["note"];
  #pause: Millis = PAUSE_MIN;
  #notBefore: Millis = 0;
  #isRefusing = false;
  /** Since when this leader would hand over, but waits for the tests of the others. */
  #waitsSince: Millis | null = null;
  #isAboutToLeave = false;

  constructor(store: Store, note: Trace["note"]) {
    this.#store = store;
    this.#note = note;
  }

  /** For how long another server should have the chance to lead. */
  get asideMs(): Millis {
    return this.#store.isSpaceLow ? ASIDE_MS : 0;
  }

  /** Whether this leader may order writes that add data. */
  takesData(leadership: Leadership | null): boolean {
    const store = this.#store;
    const hasRoom = !store.isSpaceLow ||
      (this.#isAboutToLeave && (store.freeBytes() ?? 0) > store.reserveBytes / 2);
    return hasRoom && leadership?.hasRoomWithoutLow !== false;
  }

  /** Call this about once a second, and when the disk runs low. */
  look(leadership: Leadership | null, now: Millis, couldOthersElect: () => boolean): void {
    const { isSpaceLow } = this.#store;
    const wouldLeave = isSpaceLow && leadership?.hasRoomElsewhere === true &&
      now >= this.#notBefore;
    this.#waitsSince = wouldLeave ? this.#waitsSince ?? now : null;
    this.#isAboutToLeave = this.#waitsSince !== null && now - this.#waitsSince < TESTS_MS;
    if (!isSpaceLow) this.#pause = PAUSE_MIN;
    else if (wouldLeave && couldOthersElect()) {
      this.#notBefore = now + this.#pause;
      this.#pause = Math.min(2 * this.#pause, PAUSE_MAX);
      return leadership.handOver(
        "the disk is nearly full, and a quorum without this server has room",
      );
    }
    const isRefusing = leadership !== null && !this.takesData(leadership);
    if (isRefusing === this.#isRefusing) return;
    this.#isRefusing = isRefusing;
    if (!isRefusing) return this.#note("info", "leader", "writes that add data are taken again");
    const cause = isSpaceLow
      ? "the leader's disk is nearly full"
      : "no quorum has room on its disks";
    this.#note("error", "leader", `writes that add data are refused: ${cause}`, {
      hint: "free space on the members whose disks are low; their logs name them",
    });
  }
}
