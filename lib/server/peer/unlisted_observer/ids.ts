// The ids of an unlisted observer. On links between servers it has an id far above any that people
// give to members, so no list is needed to avoid theirs. The larger id dials, so nobody dials an
// unlisted observer (quorum.md 1.3). Only the top byte of its clients' session ids must be small
// (client.md 2.4).

import { makerOf, type SessionId, type Sid } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import type { Membership } from "../../config/config.ts";

/**
 * Each unlisted observer greets a leader with this id, because Java keeps metrics for each id until
 * its JVM ends. A leader accepts several observers with one id (quorum.md 5.3). None has a lower
 * id.
 */
export const UNLISTED_SID: Sid = 9n * 10n ** 18n;
/** An election port keeps one link for each id, so there the observer has this many ids. */
export const IDS_PER_OBSERVER = 1000;
const DRAWS = 10_000_000;

/** Sessions with a larger top byte look like TTL znodes in some modes (client.md 2.4). */
const SESSION_BYTE_SAFE = 127;
const SESSION_BYTE_MAX = 254;

/** The first of an observer's ids. Two observers draw the same one with a chance of 1 in 10^14. */
export function drawUnlistedId(random: Random): Sid {
  const draw = (): number => random.below(DRAWS, "an unlisted observer's id");
  return UNLISTED_SID + BigInt(draw() * DRAWS + draw()) * BigInt(IDS_PER_OBSERVER);
}

export const isUnlistedId = (sid: Sid): boolean => sid >= UNLISTED_SID;

/** Whether the session ids of a member begin with this byte. */
export const usesSessionByte = ({ members }: Membership, byte: number): boolean =>
  [...members.keys()].some((sid) => Number(BigInt.asUintN(8, sid)) === byte);

/**
 * A top byte for session ids that no member has; null if there is none. The open sessions show the
 * bytes of other unlisted observers, and of members of 3.4 that the user has not listed.
 */
export function freeSessionByte(
  membership: Membership,
  sessions: Iterable<SessionId>,
  random: Random,
): number | null {
  const used = new Set<number>();
  for (const session of sessions) used.add(Number(makerOf(session)));
  const free = Array.from({ length: SESSION_BYTE_MAX }, (_, i) => i + 1)
    .filter((byte) => !used.has(byte) && !usesSessionByte(membership, byte));
  // Members that nobody has told of most likely have small ids.
  const best = free.filter((byte) => byte > SESSION_BYTE_SAFE / 2 && byte <= SESSION_BYTE_SAFE);
  const choice = best.length > 0 ? best : free;
  return choice.length === 0
    ? null
    : choice[random.below(choice.length, "an unlisted observer's sessions")];
}
