// Estimates how many bytes of txns an unlisted observer has missed, before it asks for them. A Java
// leader reads a whole DIFF into memory, and its own limit does not count the first log file
// (quorum.md 6.2). So an observer that names an old zxid could end the leader. A snapshot is
// streamed and needs no memory.
//
// Two short links give the estimate. To a zxid beyond its own, a leader answers with its newest
// one. To a zxid shortly before that, it answers with its newest txns, which show their size.

import { Fault } from "../../../base/errors.ts";
import { COUNTER_MAX, counterOf, epochOf, type Zxid, zxidOf } from "../../../base/ids.ts";
import type { Closable, Link } from "../../../ports.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { ackEpochPacket, helloPacket } from "../../../codec/wire/packets.ts";
import { PacketLink, PEER_PACKET_MAX } from "../links/packet_link.ts";
import { UNLISTED_SID } from "./ids.ts";

/** The default limit for missed txns: about one log file of small ones. */
export const CATCH_UP_MAX = 32 << 20;
/** A leader has at least so many of its newest txns in memory anyway. */
const IN_MEMORY = 500;
const SAMPLE = 100;

export interface GapQuestion {
  /** The last txn that the observer has. */
  readonly after: Zxid;
  /** The leader's newest txn; null if unknown. */
  readonly head: Zxid | null;
  /** The leader's last txn when it was elected. */
  readonly elected: Zxid;
  /** The newest txns that the observer has seen. */
  readonly seen: readonly Txn[];
  readonly bytesMax: number;
  connect(done: (link: Link | Fault) => void): Closable;
}

/** How many txns follow `after`. Only the lengths of the last two epochs are known. */
export function missedCount(after: Zxid, elected: Zxid, head: Zxid): number {
  const upTo = (end: Zxid): bigint =>
    end <= after ? 0n : epochOf(end) === epochOf(after) ? end - after : counterOf(end);
  return Number(upTo(head) + (epochOf(elected) < epochOf(head) ? upTo(elected) : 0n));
}

/** Finds out whether the gap is too large. With a known `head`, `done` may be called at once. */
export function weighGap(
  question: GapQuestion,
  done: (isTooLarge: boolean | Fault) => void,
): Closable {
  const { after, elected, seen, bytesMax } = question;
  let current: Closable | null = null;
  const end = (result: boolean | Fault): void => {
    current?.close();
    done(result);
  };
  const weigh = (head: Zxid): void => {
    current?.close();
    const count = missedCount(after, elected, head);
    if (count <= IN_MEMORY) return end(false);
    const seenBytes = seen.reduce((sum, { bytes }) => sum + bytes.length, 0);
    if (seenBytes / Math.max(SAMPLE, seen.length) * count > bytesMax) return end(true);
    const from = (counterOf(head) > SAMPLE ? head : elected) - BigInt(SAMPLE);
    let bytes = 0;
    let left = SAMPLE;
    current = peek(question, from, end, ({ type, data }) => {
      if (type === PacketType.DIFF || type === PacketType.COMMIT) return;
      if (type !== PacketType.PROPOSAL) return end(false); // it sends no DIFF at all
      bytes += data?.length ?? 0;
      if (bytes / SAMPLE * count > bytesMax) end(true);
      else if (--left === 0) end(false);
    });
  };
  if (question.head !== null) weigh(question.head);
  else current = peek(question, null, end, ({ zxid }) => weigh(zxid));
  return { close: () => current?.close() };
}

/** Begins a sync from a zxid, or from the end of the leader's epoch, and hands on its packets. */
function peek(
  { connect }: GapQuestion,
  from: Zxid | null,
  failed: (fault: Fault) => void,
  received: (packet: QuorumPacket) => void,
): Closable {
  let wire: PacketLink | null = null;
  const send = (packet: QuorumPacket): void => {
    wire?.send(packet);
    wire?.flush();
  };
  const dial = connect((link) => {
    if (link instanceof Fault) return failed(link);
    wire = new PacketLink(link, PEER_PACKET_MAX, {
      packet: (packet) => {
        if (packet.type !== PacketType.LEADERINFO) return received(packet);
        send(ackEpochPacket(from ?? zxidOf(epochOf(packet.zxid), COUNTER_MAX), -1n));
      },
      heard: () => {},
      drained: () => {},
      closed: (why) => failed(new Fault("LINK", why)),
    });
    wire.attach();
    send(helloPacket(true, 0n, UNLISTED_SID, 0n));
  });
  return {
    close: () => {
      dial.close();
      wire?.destroy();
    },
  };
}
