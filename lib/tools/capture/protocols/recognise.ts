// Recognises the protocol of a connection by its bytes. Each protocol begins in its own way. In the
// middle of a stream, a message must be found that belongs to no other protocol. Ports are only a
// hint. To add a protocol, write its definition in a new file and add it to the list here.

import type { Protocol } from "../message.ts";
import { client } from "./client.ts";
import { election } from "./election.ts";
import { http } from "./http.ts";
import type { Places } from "./places.ts";
import type { LoneSign, MessageSign, ProtocolDefinition, Sign } from "./protocol.ts";
import { quorum } from "./quorum.ts";
import { tls } from "./tls.ts";
import { words } from "./words.ts";

export const KNOWN_PROTOCOLS: readonly ProtocolDefinition[] = [
  client,
  words,
  election,
  quorum,
  tls,
  http,
];

/** A protocol, and how it was recognised. */
export interface Verdict<S extends Sign = Sign> {
  readonly protocol: ProtocolDefinition;
  readonly sign: S;
}

/** Fewer first bytes than this identify no protocol. */
const START_MIN = 4;

/**
 * Judges the first bytes that one side sends. "more": they may become the beginning of a protocol.
 * null: no protocol begins like this.
 */
export function recogniseStart(
  bytes: Uint8Array,
  start: number,
  end: number,
  hint: Protocol | null,
): Verdict | "more" | null {
  if (end - start < START_MIN) return "more";
  let more: "more" | null = null;
  for (const protocol of KNOWN_PROTOCOLS) {
    const sign = protocol.start?.(bytes, start, end, hint) ?? null;
    if (sign === "more") more = sign;
    else if (sign !== null) return { protocol, sign };
  }
  return more;
}

/** The messages that are searched for in mid-stream, the surest first. */
const SEARCHED: readonly Verdict<MessageSign>[] = KNOWN_PROTOCOLS
  .flatMap((protocol) => (protocol.messages ?? []).map((sign) => ({ protocol, sign })))
  .sort((a, b) => Number(a.sign.isWeak ?? false) - Number(b.sign.isWeak ?? false));

/** Protocols in which one side may send while the other is silent. */
export const LONE_SIGNS: readonly Verdict<LoneSign>[] = KNOWN_PROTOCOLS
  .flatMap((protocol) => protocol.lone === undefined ? [] : [{ protocol, sign: protocol.lone }]);

/**
 * Looks for messages beyond doubt in bytes from the middle of a connection: they must follow one
 * another from some place to the end. `places` remembers what has been looked at already.
 */
export function recogniseMiddle(bytes: Uint8Array, end: number, places: Places): Verdict | null {
  let found: Verdict<MessageSign> | null = null;
  const start = places.find(end, (place) => {
    let verdict = 0;
    for (const searched of SEARCHED) {
      const count = countMessages(searched.sign, bytes, place, end);
      if (count >= searched.sign.least) {
        found = searched;
        return 1;
      }
      if (count !== REFUSED) verdict = -1;
    }
    return verdict;
  });
  const verdict = found as Verdict<MessageSign> | null;
  if (start < 0 || verdict === null) return null;
  const { protocol, sign } = verdict;
  return { protocol, sign: { ...sign, role: sign.roleOf?.(bytes, start) ?? sign.role } };
}

const REFUSED = -1;

/** How many messages follow from `start` to the end; REFUSED when something else does. */
function countMessages(
  sign: MessageSign,
  bytes: Uint8Array,
  start: number,
  end: number,
): number {
  let count = 0;
  let at = start;
  while (at < end) {
    const size = sign.check(bytes, at, end);
    if (size === 0) return REFUSED;
    if (size < 0) break;
    count += 1;
    at += size;
  }
  return count;
}
