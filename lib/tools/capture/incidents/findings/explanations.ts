// The one place that decides which finding explains another. An effect that a row matches gets no
// finding of its own. The rows see codes and times, never words.

import type { Code } from "./codes.ts";
import type { Sign } from "./finding.ts";

const S = 1e9;

interface Row {
  /** Codes. "leader change" also stands for "leader change: silent" and its other causes. */
  readonly cause: readonly Code[];
  readonly effect: readonly Code[];
  /**
   * The whole effect lies in the time of the cause. The two numbers are added to the beginning and
   * the end of that time.
   */
  readonly within?: readonly [number, number];
  /** The same for any part of the effect. Without a window, the times do not matter. */
  readonly touches?: readonly [number, number];
  /** The effect may begin within one cause and end within another. */
  readonly isChain?: true;
  /** What both must have in common. */
  readonly same?: "subjects" | "hosts";
  readonly only?: (cause: Sign, effect: Sign) => boolean;
}

const NO_LEADER: readonly Code[] = ["leader change", "no leader"];
const MEMBER_GONE: readonly Code[] = ["leader change", "follower left"];
/** What any election does to connections. */
const CLOSES: readonly Code[] = [
  "failure: closed before a reply",
  "failure: closed by the server",
  "failure: closed by the client",
];
const CUTS: readonly Code[] = [
  "failure: not acknowledged",
  "failure: never answered",
  "failure: not accepted",
];
const SLOW_HOPS: readonly Code[] = [
  "slow member: request to REQUEST",
  "slow member: REQUEST to PROPOSAL",
  "slow member: PROPOSAL to ACK",
  "slow member: last ACK to COMMIT",
  "slow member: COMMIT to reply",
  "slow member: PING to PING",
];
/** Clients and members are back this long after an election. */
const RECOVERY = 10 * S;

const EXPLANATIONS: readonly Row[] = [
  // ---- a time without a leader
  // The links show more about a change than the votes and the zxids of replies do.
  { cause: ["leader change"], effect: ["hint"], touches: [0, 0] },
  // The late packets of an old leader may look like a new link.
  { cause: NO_LEADER, effect: ["link end: old epoch"] },
  // The link to an old leader may end long after the change.
  {
    cause: NO_LEADER,
    effect: ["link end: serving"],
    within: [-1 * S, Infinity],
    only: ({ from, until, isOver }, end) =>
      end.until <= until || (isOver === true && (end.serving ?? Infinity) < from),
  },
  // A sync may fail in any election. It matters if there is still no leader long after it.
  {
    cause: NO_LEADER,
    effect: ["link end: syncing"],
    within: [-1 * S, 0],
    only: ({ from, until, isOver }, end) =>
      !(isOver === false && end.until > from && until - end.until > RECOVERY),
  },
  {
    cause: NO_LEADER,
    effect: ["silence", "no answer: pings", "no answer: link", "slow member: read to reply"],
    touches: [0, 0],
  },
  // A zkpeer member keeps its clients, so their writes wait for the next leader. slowness.ts leaves
  // such waits out only if replies show the old epoch too.
  {
    cause: NO_LEADER,
    effect: ["slow member: request to REQUEST", "slow member: request to reply"],
    within: [-1 * S, 1 * S],
  },
  // Nobody needs to close the link to a leader that was replaced.
  {
    cause: NO_LEADER,
    effect: ["no answer: link"],
    only: ({ until }, link) => (link.serving ?? Infinity) < until && until < link.until,
  },
  {
    cause: NO_LEADER,
    effect: ["reconnect loop: was refused"],
    within: [-1 * S, RECOVERY],
    isChain: true,
  },
  {
    cause: ["leader change"],
    effect: ["not serving", "not joined: counted by the leader"],
    within: [0, 0],
  },

  // ---- the failures of connections
  { cause: ["leader change"], effect: CLOSES, within: [-1 * S, RECOVERY] },
  { cause: ["follower left"], effect: CLOSES, within: [-1 * S, RECOVERY], same: "subjects" },
  { cause: ["leader change: cut off"], effect: CUTS, within: [-1 * S, RECOVERY] },
  { cause: ["leader change: cut off"], effect: CUTS, within: [-1 * S, Infinity], same: "subjects" },
  {
    cause: MEMBER_GONE,
    effect: ["failure: refused: by a reset", "failure: forgotten"],
    within: [-1 * S, Infinity],
    same: "subjects",
  },
  {
    cause: ["large packet", "expired session"],
    effect: ["failure"],
    only: ({ what }, { after }) => after === what,
  },
  // The followers dial the winner before it listens.
  {
    cause: ["leader change"],
    effect: ["failure: refused"],
    within: [-1 * S, RECOVERY],
    only: ({ isOver }, { port }) => isOver === true && port === "quorum",
  },

  // ---- members that do not join
  {
    cause: ["duplicate id", "login failed: member", "wrong protocol"],
    effect: ["not joined: no votes"],
  },
  { cause: ["not joined: no votes"], effect: ["not joined: looking"] },
  {
    cause: [...NO_LEADER, "failed sync", "repeated sync", "follower left", "duplicate id"],
    effect: ["not joined: looking"],
    touches: [0, 5 * S],
  },

  // ---- slow members
  // The whole way of a request says nothing new where one of its hops is known to be slow.
  { cause: SLOW_HOPS, effect: ["slow member: request to reply", "slow member: read to reply"] },
  { cause: ["slow member: request to reply"], effect: ["slow member: read to reply"] },
  // A member that pauses does not read, so its machine acknowledges late and TCP repeats.
  {
    cause: ["slow member", "not read", "no answer", "leader change: silent"],
    effect: ["packet loss: late acknowledgements"],
    touches: [0, 0],
  },

  // ---- clients that connect again and again
  {
    cause: ["closed before a reply", "wrong protocol"],
    effect: ["reconnect loop: was refused"],
    touches: [-1 * S, 1 * S],
    same: "hosts",
  },
  // A server closes the connection after these errors.
  {
    cause: [
      "error reply: UNIMPLEMENTED",
      "error reply: AUTHFAILED",
      "login failed: UNIMPLEMENTED",
      "login failed: AUTHFAILED",
      "login failed: SESSIONCLOSEDREQUIRESASLAUTH",
    ],
    effect: ["reconnect loop"],
    touches: [-1 * S, 1 * S],
    same: "hosts",
  },
  // Closes without a known cause explain nothing, because two processes may share the session.
  {
    cause: [
      "large packet",
      "closed connection: idle",
      "closed connection: age",
      "closed connection: auth",
      "closed connection: foreign reset",
      "closed connection: forgotten",
      "closed connection: open requests",
    ],
    effect: ["reconnect loop: reconnected"],
    touches: [-1 * S, 1 * S],
    same: "hosts",
  },

  // ---- what applications do
  { cause: ["session leak: host"], effect: ["session leak: elsewhere"] },
  {
    cause: ["session leak: host"],
    effect: ["closed before a reply: limit", "reconnect loop: was refused", "watch leak"],
    same: "hosts",
  },
  // Its victims ask again and again.
  {
    cause: ["deleted in use"],
    effect: ["error reply: NONODE", "polling loop", "herd"],
    within: [-1 * S, 1 * S],
  },
  {
    cause: ["flapping registration"],
    effect: ["herd"],
    only: (flap, herd) => flap.path?.startsWith(`${herd.path}/`) === true,
  },
  { cause: ["deadlock"], effect: ["stuck lock"], touches: [0, 0] },
  // The waiters that give up tell more than the length of their queue.
  {
    cause: ["stuck lock"],
    effect: ["stuck lock: growing queue"],
    only: (held, queue) => held.cause !== queue.cause && held.path === queue.path,
  },
  { cause: ["polling loop"], effect: ["busy session: reads"], same: "hosts" },
  // The client that hangs up shows that its limit was reached.
  {
    cause: ["large packet"],
    effect: ["large listing: over the limit", "large znode: over the limit"],
    same: "hosts",
  },
  {
    cause: ["large listing"],
    effect: ["polling loop"],
    only: (listing, loop) => listing.path === loop.path,
  },

  // ---- a rolling restart
  // A leader that loses its quorum in it, or a follower that cannot sync, remains a finding.
  {
    cause: ["rolling restart"],
    effect: ["leader change: ended", "follower left"],
    within: [-1 * S, RECOVERY],
    same: "subjects",
    only: (_, { isOver }) => isOver !== false,
  },
  {
    cause: ["rolling restart"],
    effect: [
      "unreachable member: refused",
      "unreachable server: refused",
      "not serving",
      "not joined: counted by the leader",
      "closed before a reply: unknown",
      "closed connection: by the server",
      "closed connection: all at once",
      "closed connection: forgotten",
      "reconnect loop: was refused",
    ],
    within: [-1 * S, RECOVERY],
  },
];

/** Holds the causes that were found so far. */
export class Explanations {
  readonly #rows = EXPLANATIONS.map((row) => ({ row, causes: [] as Sign[] }));

  add(cause: Sign): void {
    for (const { row, causes } of this.#rows) if (isAmong(cause, row.cause)) causes.push(cause);
  }

  explains(effect: Sign): boolean {
    return this.#rows.some(({ row, causes }) => {
      if (causes.length === 0 || !isAmong(effect, row.effect)) return false;
      const parts = row.isChain
        ? [effect.from, effect.until].map((time) => ({ ...effect, from: time, until: time }))
        : [effect];
      return parts.every((part) => causes.some((cause) => holds(row, cause, part)));
    });
  }
}

function isAmong({ what, cause }: Sign, codes: readonly Code[]): boolean {
  const own = `${what}: ${cause}: `;
  return codes.some((code) => own.startsWith(`${code}: `));
}

function holds({ within, touches, same, only }: Row, cause: Sign, effect: Sign): boolean {
  const [before, after] = within ?? touches ?? [-Infinity, Infinity];
  const [first, last] = within ? [effect.from, effect.until] : [effect.until, effect.from];
  if (first < cause.from + before || last > cause.until + after) return false;
  if (same && !effect[same]?.some((one) => cause[same]?.includes(one))) return false;
  return only?.(cause, effect) ?? true;
}
