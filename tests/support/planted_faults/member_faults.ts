// A planted fault for every case of `zkpeer conform peer`, with what the case must say about it.

import { OpCode, PacketType } from "../../../lib/codec/txn/opcodes.ts";
import { type MemberFault, packet, vote } from "./faulty_member.ts";

/**
 * How the fault shows. `silent`: something does not come, so the kit must not wait for long. `deaf`:
 * the server takes part in no election, and the limits of its configuration are short too.
 */
export type Manner = "wrong" | "silent" | "deaf";

export interface Planted {
  readonly id: string;
  readonly what: string;
  readonly says: RegExp;
  readonly manner: Manner;
  readonly fault: MemberFault;
}

const { ACK, ACKEPOCH, COMMIT, DIFF, FOLLOWERINFO, INFORM, LEADERINFO, NEWLEADER } = PacketType;
const { PING, PROPOSAL, REQUEST, REVALIDATE, SNAP, SYNC, TRUNC, UPTODATE } = PacketType;

const NOTHING = new Uint8Array(0);
const int = (bytes: Uint8Array | null, at: number): number =>
  bytes === null || bytes.length < at + 4
    ? 0
    : new DataView(bytes.buffer, bytes.byteOffset).getInt32(at);
/** The same bytes with another int or long at an offset. */
function withInt(bytes: Uint8Array | null, at: number, value: number): Uint8Array {
  const changed = (bytes ?? NOTHING).slice();
  new DataView(changed.buffer).setInt32(at, value);
  return changed;
}
const EPOCH = 1n << 32n;

/** Packets that are lost while `isLost` holds. */
const loses = (type: PacketType, isLost: (data: Uint8Array | null) => boolean = () => true) =>
  packet(type, ({ data }) => isLost(data) ? [] : {});

/** Calls `change` for the packet of this type with this number, counted from 1. */
function only(type: PacketType, number: number, change: ReturnType<typeof packet>) {
  let count = 0;
  return packet(type, (one) => ++count === number ? change(one) : {});
}

/** As {@link only}, but again and again, so that the second try of a case meets the fault too. */
function every(type: PacketType, number: number, change: ReturnType<typeof packet>) {
  let count = 0;
  return packet(type, (one) => ++count % number === 0 ? change(one) : {});
}

const typeOf = (data: Uint8Array | null): number => int(data, 28);
const isCreate = (data: Uint8Array | null): boolean => typeOf(data) === OpCode.create;

/** Dials no other address after a greeting with 0.0.0.0. */
function believesWildcards(): MemberFault {
  let isMisled = false;
  return {
    hearsGreeting: (bytes) => {
      isMisled ||= new TextDecoder("latin1").decode(bytes).includes("0.0.0.0:");
      return [bytes];
    },
    dials: (port, { lower }) => !isMisled || port !== lower.election.port,
  };
}

/** Acknowledgements of writes that follow the last one without a gap. */
function inOrder() {
  let last = 0n;
  return packet(ACK, ({ zxid }) => {
    const isEarly = zxid / EPOCH === last / EPOCH && zxid > last + 1n;
    if (!isEarly) last = zxid;
    return isEarly ? [] : {};
  });
}

export const PLANTED: readonly Planted[] = [
  {
    id: "election/1",
    what: "sends another address than its own",
    says: /the address is 127\.0\.0\.1:\d+; Java sends 127/,
    manner: "wrong",
    fault: {
      sendsGreeting: (bytes) => {
        const changed = bytes.slice();
        changed[changed.length - 1] ^= 1;
        return [changed];
      },
    },
  },
  {
    id: "election/2",
    what: "does not dial back",
    says: /Java dials member 1 back/,
    manner: "silent",
    fault: { dials: (port, { lower }) => port !== lower.election.port },
  },
  {
    id: "election/3",
    what: "keeps two connections to one member",
    says: /the connection stays open; Java closes it/,
    manner: "silent",
    fault: { keepsLinks: true },
  },
  {
    id: "election/4",
    what: "makes new connections all the time",
    says: /the number of new connections is [1-9]/,
    manner: "wrong",
    fault: { dialsAgain: (port, { lower }) => port === lower.election.port },
  },
  {
    id: "election/5",
    what: "does not know the greeting of 3.4",
    says: /the server closed the connection; Java answers/,
    manner: "wrong",
    fault: { hearsGreeting: (bytes) => bytes.length === 8 ? "cut" : [bytes] },
  },
  {
    id: "election/6",
    what: "does not know greetings with several addresses",
    says: /the server closed the connection; Java answers/,
    manner: "wrong",
    fault: { hearsGreeting: (bytes) => bytes[7] === 1 ? "cut" : [bytes] },
  },
  {
    id: "election/7",
    what: "takes a greeting that no release sends",
    says: /the connection stays open; Java closes it/,
    manner: "silent",
    fault: { keepsLinks: true },
  },
  {
    id: "election/8",
    what: "hears nothing after a greeting with the port 70000",
    says: /the connection stays open|no vote for itself/,
    manner: "deaf",
    fault: {
      hearsGreeting: (bytes) => `${bytes.subarray(-5)}` === "55,48,48,48,48" ? "deaf" : [bytes],
    },
  },
  {
    id: "election/9",
    what: "waits for the greeting of one member before it hears another",
    says: /no vote for itself/,
    manner: "deaf",
    fault: { waitsForGreeting: true },
  },
  {
    id: "election/10",
    what: "dials a member at an address that is none",
    says: /it does not dial the configured address/,
    manner: "silent",
    fault: believesWildcards(),
  },
  {
    id: "election/11",
    what: "hears nothing after its own id",
    says: /no vote for itself/,
    manner: "deaf",
    fault: { hearsGreeting: (bytes) => bytes[15] === 2 ? "deaf" : [bytes] },
  },
  {
    id: "election/12",
    what: "sends no configuration",
    says: /the configuration lacks server\.N/,
    manner: "wrong",
    fault: { sendsVote: vote(() => ({ config: "" })) },
  },
  {
    id: "election/13",
    what: "does not understand notifications of 28 bytes",
    says: /Java sends the better vote of 28 bytes to all members/,
    manner: "silent",
    fault: { hearsVote: (frame) => frame.length === 28 ? [] : [frame] },
  },
  {
    id: "election/14",
    what: "keeps a connection with impossible lengths",
    says: /the connection stays open; Java closes it/,
    manner: "silent",
    fault: { keepsLinks: true },
  },
  {
    id: "election/15",
    what: "hears nothing after a configuration that cannot be read",
    says: /no vote for itself/,
    manner: "deaf",
    fault: {
      hearsVote: (frame) => new TextDecoder().decode(frame).includes("=zz") ? "deaf" : [frame],
    },
  },
  {
    id: "election/16",
    what: "takes an unknown state for a looking member",
    says: /it takes over a round from a member in the state 9/,
    manner: "wrong",
    fault: { hearsVote: (frame) => [int(frame, 0) === 9 ? withInt(frame, 0, 0) : frame] },
  },
  {
    id: "election/17",
    what: "does not answer members that are late",
    says: /no answer came(, only the votes .*)?; Java sends its vote/,
    manner: "silent",
    fault: {
      hearsVote: (() => {
        let newest = 0n;
        return vote(({ electionEpoch }) => {
          if (electionEpoch < newest) return null;
          newest = electionEpoch;
          return {};
        });
      })(),
    },
  },
  {
    id: "election/18",
    what: "stays in its round",
    says: /no such notification came, only others; Java sends its vote in round 4/,
    manner: "deaf",
    fault: {
      hearsVote: vote(({ electionEpoch }) => ({
        electionEpoch: electionEpoch > 1n ? 1n : electionEpoch,
      })),
    },
  },
  {
    id: "election/19",
    what: "does not look at epochs",
    says: /Java sends the vote with the higher epoch to all members/,
    manner: "silent",
    fault: { hearsVote: vote(() => ({ peerEpoch: 0n })) },
  },
  {
    id: "election/20",
    what: "looks at the zxid before the epoch",
    says: /the leader is 0x3; Java sends 0x2/,
    manner: "wrong",
    fault: { hearsVote: vote(({ peerEpoch }) => ({ peerEpoch: peerEpoch < 0n ? 0n : peerEpoch })) },
  },
  {
    id: "election/21",
    what: "does not count votes for itself",
    says: /nobody listens on the quorum port/,
    manner: "deaf",
    fault: { hearsVote: vote(({ leader }) => leader === 2n ? null : {}) },
  },
  {
    id: "election/22",
    what: "does not say that it leads",
    says: /no such answer came, only others; Java answers/,
    manner: "silent",
    fault: { sendsVote: vote(({ state }) => state === 2 ? { state: 1 } : {}) },
  },
  {
    id: "election/23",
    what: "does not answer strangers",
    says: /the server closed the connection; Java answers/,
    manner: "wrong",
    fault: { hearsGreeting: (bytes) => bytes[15] === 99 ? "cut" : [bytes] },
  },
  {
    id: "election/24",
    what: "ends its connections after an outdated notification",
    says: /closed the connection/,
    manner: "silent",
    fault: upsetByOldVotes(),
  },
  {
    id: "election/25",
    what: "counts a vote of a member without data",
    says: /it takes over a round from a member without data/,
    manner: "wrong",
    fault: { hearsVote: vote(({ zxid }) => ({ zxid: zxid === -1n ? 0n : zxid })) },
  },
  {
    id: "election/26",
    what: "leads only once",
    says: /nobody listens on the quorum port|no vote for itself/,
    manner: "deaf",
    fault: { hearsVote: vote(({ electionEpoch }) => electionEpoch > 1n ? null : {}) },
  },
  {
    id: "discovery/1",
    what: "names an epoch that a member has accepted already",
    says: /the epoch is 0x7\w{8}; Java sends 0x8\w{8}/,
    manner: "wrong",
    fault: { sends: packet(LEADERINFO, ({ zxid }) => ({ zxid: zxid - EPOCH })) },
  },
  {
    id: "discovery/2",
    what: "waits for an introduction for ever",
    says: /nothing came within 3 s; Java closes the connection/,
    manner: "silent",
    fault: { hears: packet(ACK, ({ zxid }) => zxid === 1n ? [] : {}) },
  },
  {
    id: "discovery/3",
    what: "refuses learners of 3.4",
    says: /the server closed the connection; Java sends LEADERINFO/,
    manner: "wrong",
    fault: { hears: packet(FOLLOWERINFO, ({ data }) => data?.length === 12 ? "cut" : {}) },
  },
  {
    id: "discovery/4",
    what: "takes a learner with a newer configuration",
    says: /LEADERINFO came; Java closes the connection/,
    manner: "wrong",
    fault: {
      hears: packet(FOLLOWERINFO, ({ data }) => ({ data: (data ?? NOTHING).subarray(0, 12) })),
    },
  },
  {
    id: "discovery/5",
    what: "does not look at the history of learners",
    says: /DIFF came; Java closes the connection/,
    manner: "wrong",
    fault: { hears: packet(ACKEPOCH, () => ({ zxid: 0n, data: new Uint8Array(4) })) },
  },
  {
    id: "discovery/6",
    what: "counts a learner that has not acknowledged the epoch",
    says: /DIFF came; Java sends none before a majority has accepted the epoch/,
    manner: "wrong",
    fault: { hears: packet(ACKEPOCH, () => ({ data: new Uint8Array(4) })) },
  },
  {
    id: "discovery/7",
    what: "counts a stranger",
    says: /LEADERINFO came; Java sends none before a majority has introduced itself/,
    manner: "wrong",
    fault: { hears: packet(FOLLOWERINFO, ({ data }) => ({ data: withInt(data, 4, 3) })) },
  },
  {
    id: "discovery/8",
    what: "introduces itself with another id",
    says: /the id is 0x9; Java sends 0x2/,
    manner: "wrong",
    fault: { sends: packet(FOLLOWERINFO, ({ data }) => ({ data: withInt(data, 4, 9) })) },
  },
  {
    id: "discovery/9",
    what: "has the accepted epoch in memory only",
    says: /the accepted epoch after a restart is 0x0; Java sends 0x2/,
    manner: "wrong",
    fault: { forgets: true },
  },
  {
    id: "discovery/10",
    what: "acknowledges an epoch twice",
    says: /the epoch in ACKEPOCH is 7; Java sends -1/,
    manner: "wrong",
    fault: { sends: packet(ACKEPOCH, () => ({ data: withInt(new Uint8Array(4), 0, 7) })) },
  },
  {
    id: "discovery/11",
    what: "follows a leader with an older epoch",
    says: /ACKEPOCH came; Java closes the connection/,
    manner: "wrong",
    fault: {
      hears: packet(LEADERINFO, ({ zxid }) => ({ zxid: zxid === EPOCH ? 2n * EPOCH : zxid })),
    },
  },
  {
    id: "discovery/12",
    what: "waits for a silent leader for ever",
    says: /nothing came within [\d.]+ s; Java closes the connection/,
    manner: "deaf",
    fault: { keepsLearners: true },
  },
  {
    id: "sync/1",
    what: "never says that a learner is up to date",
    says: /nothing but PING came within 3 s; Java sends UPTODATE/,
    manner: "silent",
    fault: { sends: every(UPTODATE, 2, loses(UPTODATE)) },
  },
  {
    id: "sync/2",
    what: "sends a PING too early",
    says: /PING came; Java sends DIFF or TRUNC or SNAP/,
    manner: "wrong",
    fault: { sends: packet(DIFF, (one) => [{ ...one, type: PING }, one]) },
  },
  {
    id: "sync/3",
    what: "leaves out a write",
    says: /the list of proposals is 0x1\w+ 0x1\w+; Java sends 0x1\w+ 0x1\w+ 0x1\w+$/,
    manner: "wrong",
    fault: { sends: leavesOutAfterDiff() },
  },
  {
    id: "sync/4",
    what: "cuts too little",
    says: /the zxid of TRUNC is 0x1\w+; Java sends 0x1/,
    manner: "wrong",
    fault: { sends: packet(TRUNC, ({ zxid }) => ({ zxid: zxid + 1n })) },
  },
  {
    id: "sync/5",
    what: "leaves a learner its write of a lost leader",
    says: /DIFF came; Java sends TRUNC or SNAP/,
    manner: "wrong",
    fault: {
      sends: (one) => [one.type === TRUNC || one.type === SNAP ? { ...one, type: DIFF } : one],
    },
  },
  {
    id: "sync/6",
    what: "leaves out a node in a snapshot",
    says: /the snapshot lacks \/conform-\d+\/child/,
    manner: "wrong",
    fault: { hasNode: (path) => !path.endsWith("/child") },
  },
  {
    id: "sync/7",
    what: "cuts the log of a learner that has written nothing",
    says: /TRUNC came; Java sends DIFF/,
    manner: "wrong",
    fault: { sends: packet(DIFF, (one) => one.zxid > 2n * EPOCH ? { type: TRUNC } : {}) },
  },
  {
    id: "sync/8",
    what: "sends no configuration in NEWLEADER",
    says: /NEWLEADER has no server\.N line/,
    manner: "wrong",
    fault: { sends: packet(NEWLEADER, () => ({ data: null })) },
  },
  {
    id: "sync/9",
    what: "sends a write twice while a learner is synchronised",
    says: /the list of proposals is/,
    manner: "wrong",
    fault: { sends: packet(PROPOSAL, (one) => [one, one]) },
  },
  {
    id: "sync/10",
    what: "sends a COMMIT to a learner that is being synchronised",
    says: /COMMIT came before UPTODATE/,
    manner: "wrong",
    fault: {
      sends: only(NEWLEADER, 2, packet(NEWLEADER, (one) => [one, { ...one, type: COMMIT }])),
    },
  },
  {
    id: "sync/11",
    what: "serves before a majority has acknowledged NEWLEADER",
    says: /UPTODATE came; Java sends none before a majority has acknowledged NEWLEADER/,
    manner: "wrong",
    fault: { sends: packet(NEWLEADER, (one) => [one, { ...one, type: UPTODATE, data: null }]) },
  },
  {
    id: "sync/21",
    what: "treats observers as followers",
    says: /PROPOSAL came; Java sends INFORM/,
    manner: "wrong",
    fault: { sends: packet(INFORM, () => ({ type: PROPOSAL })) },
  },
  {
    id: "sync/12",
    what: "acknowledges NEWLEADER before the writes are on disk",
    says: /the last zxid after a restart is 0x0; Java sends 0x1/,
    manner: "wrong",
    fault: { forgets: true },
  },
  {
    id: "sync/13",
    what: "loses a proposal that has no COMMIT yet",
    says: /Java sends ACK/,
    manner: "silent",
    fault: { hears: loses(PROPOSAL) },
  },
  {
    id: "sync/14",
    what: "serves clients before UPTODATE",
    says: /a client is served before UPTODATE/,
    manner: "wrong",
    fault: { sends: isEager() },
  },
  {
    id: "sync/15",
    what: "takes a TRUNC for a DIFF",
    says: /./,
    manner: "wrong",
    fault: { hears: packet(TRUNC, () => ({ type: DIFF })) },
  },
  {
    id: "sync/16",
    what: "believes half a snapshot",
    says: /its last zxid is 0x\w+; Java reports the one before the snapshot/,
    manner: "wrong",
    fault: { sends: only(ACKEPOCH, 3, packet(ACKEPOCH, () => ({ zxid: 2n * EPOCH + 77n }))) },
  },
  {
    id: "sync/17",
    what: "leaves when a write comes that it has",
    says: /the server closed the connection; Java sends ACK/,
    manner: "wrong",
    fault: { hears: packet(PROPOSAL, () => "cut") },
  },
  {
    id: "sync/18",
    what: "does not look at the end of a snapshot",
    says: /Java closes the connection/,
    manner: "silent",
    fault: { hearsBytes: withRightEnd },
  },
  {
    id: "sync/19",
    what: "does not notice a gap between proposals",
    says: /ACK came; Java closes the connection/,
    manner: "wrong",
    fault: {
      hears: (one) =>
        (one.type === PROPOSAL || one.type === COMMIT) && one.zxid % EPOCH === 3n ? [] : [one],
    },
  },
  {
    id: "sync/20",
    what: "leaves at a PING during the synchronisation",
    says: /the server closed the connection; Java sends ACK/,
    manner: "wrong",
    fault: { hears: packet(PING, () => "cut") },
  },
  {
    id: "broadcast/1",
    what: "commits in another order",
    says: /the zxid of COMMIT is/,
    manner: "wrong",
    fault: { sends: swapsCommits() },
  },
  {
    id: "broadcast/2",
    what: "commits before a majority has a write",
    says: /COMMIT came; Java sends none before a majority has acknowledged the write/,
    manner: "wrong",
    fault: {
      sends: packet(
        PROPOSAL,
        (one) => isCreate(one.data) ? [one, { ...one, type: COMMIT, data: null }] : {},
      ),
    },
  },
  {
    id: "broadcast/3",
    what: "proposes with an xid of its own",
    says: /the xid is 1; Java sends 4711/,
    manner: "wrong",
    fault: {
      sends: packet(PROPOSAL, ({ data }) => isCreate(data) ? { data: withInt(data, 8, 1) } : {}),
    },
  },
  {
    id: "broadcast/4",
    what: "does not propose requests that fail",
    says: /nothing but PING came within 3 s; Java sends PROPOSAL/,
    manner: "silent",
    fault: { sends: loses(PROPOSAL, (data) => typeOf(data) === OpCode.error) },
  },
  {
    id: "broadcast/5",
    what: "does not answer requests that are cut short",
    says: /nothing but PING came within 3 s; Java sends PROPOSAL/,
    manner: "silent",
    fault: { sends: loses(PROPOSAL, (data) => typeOf(data) === OpCode.error) },
  },
  {
    id: "broadcast/6",
    what: "forgets acknowledgements that come too early",
    says: /nothing but PING came within 3 s; Java sends COMMIT/,
    manner: "silent",
    fault: { hears: inOrder() },
  },
  {
    id: "broadcast/7",
    what: "keeps a silent learner",
    says: /nothing but PING came within [\d.]+ s; Java closes the connection/,
    manner: "deaf",
    fault: { keepsLearners: true },
  },
  {
    id: "broadcast/8",
    what: "does not notice that its majority is gone",
    says: /a client is still served/,
    manner: "wrong",
    fault: { missesEnds: true },
  },
  {
    id: "broadcast/9",
    what: "sends no PING",
    says: /0 PINGs came; Java sends two in a tick/,
    manner: "silent",
    fault: { sends: loses(PING) },
  },
  {
    id: "broadcast/10",
    what: "says of every session that it lives",
    says: /whether it lives is true; Java sends false/,
    manner: "wrong",
    fault: {
      sends: packet(REVALIDATE, ({ data }) => ({
        data: Uint8Array.of(...(data ?? NOTHING).subarray(0, 8), 1),
      })),
    },
  },
  {
    id: "broadcast/11",
    what: "answers a sync at once",
    says: /SYNC came; Java sends none before the write is committed/,
    manner: "wrong",
    fault: {
      sends: packet(
        PROPOSAL,
        (one) => isCreate(one.data) ? [one, { ...one, type: SYNC, data: null }] : {},
      ),
    },
  },
  {
    id: "broadcast/12",
    what: "leaves out the digest for observers",
    says: /the INFORM has other bytes than the PROPOSAL/,
    manner: "wrong",
    fault: { sends: packet(INFORM, ({ data }) => ({ data: (data ?? NOTHING).slice(0, -12) })) },
  },
  {
    id: "broadcast/13",
    what: "sends a digest that is not that of its tree",
    says: /the change of the digest is/,
    manner: "wrong",
    fault: {
      sends: packet(PROPOSAL, ({ data, zxid }) => {
        const at = (data?.length ?? 0) - 4;
        return { data: withInt(data, at, int(data, at) + Number(zxid % 1000n)) };
      }),
    },
  },
  {
    id: "broadcast/15",
    what: "acknowledges before a write is on disk",
    says: /the last zxid after a restart is 0x0; Java sends 0x2/,
    manner: "wrong",
    fault: { forgets: true },
  },
  {
    id: "broadcast/16",
    what: "does not apply writes",
    says: /a client does not see \/conform-\d+; Java shows it/,
    manner: "silent",
    fault: {
      hears: (() => {
        let commits = 0;
        // The first one is that of the client's session.
        return packet(COMMIT, () => ++commits > 1 ? [] : {});
      })(),
    },
  },
  {
    id: "broadcast/17",
    what: "answers a PING without a list of sessions",
    says: /the list of sessions is null/,
    manner: "wrong",
    fault: { sends: packet(PING, () => ({ data: null })) },
  },
  {
    id: "broadcast/18",
    what: "forwards writes without the client's identities",
    says: /the REQUEST lacks the client's address/,
    manner: "wrong",
    fault: { sends: packet(REQUEST, () => ({ authinfo: null })) },
  },
  {
    id: "broadcast/19",
    what: "applies what comes after a gap",
    says: /nothing (but .* )?came within 3 s; Java closes the connection/,
    manner: "silent",
    fault: { keepsLearners: true },
  },
  {
    id: "broadcast/20",
    what: "goes on after a COMMIT out of order",
    says: /nothing (but .* )?came within 3 s; Java closes the connection/,
    manner: "silent",
    fault: { keepsLearners: true },
  },
  {
    id: "broadcast/22",
    what: "acknowledges writes that are only in memory",
    says: /header\.err is -101 \(NONODE\)/,
    manner: "wrong",
    fault: { forgets: true },
  },
  {
    id: "broadcast/21",
    what: "follows a silent leader",
    says: /nothing (but .* )?came within [\d.]+ s; Java closes the connection/,
    manner: "deaf",
    fault: { keepsLearners: true },
  },
];

/** Loses the first write after a DIFF that brings some. */
function leavesOutAfterDiff(): MemberFault["sends"] {
  let lost = 0n;
  let isNext = false;
  return (one) => {
    if (one.type === DIFF) isNext = true;
    else if (isNext && one.type === PROPOSAL) lost = one.zxid;
    if (one.type !== DIFF) isNext = false;
    return one.zxid === lost && (one.type === PROPOSAL || one.type === COMMIT) ? [] : [one];
  };
}

/** Sends the COMMITs of two creates in reverse order. */
function swapsCommits(): MemberFault["sends"] {
  let held: Parameters<NonNullable<MemberFault["sends"]>>[0] | null = null;
  let commits = 0;
  return packet(COMMIT, (one) => {
    // The first ones are those of the client's session and of its first write.
    if (++commits <= 2) return {};
    if (held === null) {
      held = one;
      return [];
    }
    return commits === 4 ? [one, held] : {};
  });
}

/** Corrects the signature that the case spoils. */
function withRightEnd(bytes: Uint8Array): Uint8Array {
  const text = new TextDecoder("latin1").decode(bytes);
  const at = text.indexOf("BenWasThere");
  if (at < 0) return bytes;
  const end = Uint8Array.of(10, ...new TextEncoder().encode("BenWasHere"));
  return Uint8Array.of(...bytes.subarray(0, at - 1), ...end, ...bytes.subarray(at + 11));
}

/** Closes the connections of its followers after a notification of the first round. */
function upsetByOldVotes(): MemberFault {
  let isUpset = false;
  return {
    hearsVote: vote(({ electionEpoch }) => {
      isUpset ||= electionEpoch === 0n;
      return {};
    }),
    hears: (one) => isUpset ? "cut" : [one],
  };
}

/** Takes its own acknowledgement of NEWLEADER for UPTODATE. */
function isEager(): MemberFault["sends"] {
  let acks = 0;
  return (one, hear) => {
    if (one.type !== ACK || ++acks > 2) return [one];
    if (acks === 2) return [];
    hear({ type: UPTODATE, zxid: -1n, data: null, authinfo: null });
    return [one];
  };
}
