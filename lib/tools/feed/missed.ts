// Asks the leader for the transactions after a zxid. It opens a separate link, as a learner does
// that reconnects with that zxid, and closes it when it has them. A leader has only the newest
// transactions. If it lacks some, it begins to send its whole tree; then we stop reading.
//
// Must agree with Java's LearnerHandler.syncFollower (quorum.md 6.2).

import { Fault } from "../../base/errors.ts";
import { epochOf, type Zxid } from "../../base/ids.ts";
import type { Clock, Closable } from "../../ports.ts";
import { PacketLink } from "../../server/peer/links/packet_link.ts";
import { MachineLoop } from "../../server/peer/machine_loop.ts";
import type { SideLink } from "../../server/peer/unlisted_observer/unlisted_observer.ts";
import { PacketType } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { txnOf } from "../../codec/wire/packets.ts";
import { Learner } from "../../server/zab/learner/learner.ts";
import type { LearnerEffect, LearnerEvent } from "../../server/zab/learner/events.ts";

export type Extent = "first" | "all";

export type Missed =
  /** The committed transactions after the zxid: all, or at least the first. */
  | { readonly kind: "found"; readonly txns: readonly Txn[] }
  /** The leader would send a snapshot instead. */
  | { readonly kind: "gone" }
  /** The leader does not have the transaction at this zxid. Its newest one before that is `last`. */
  | { readonly kind: "unknown"; readonly last: Zxid }
  /** They would cost the leader too much memory. */
  | { readonly kind: "costly"; readonly why: string }
  /** The link broke. Ask again. */
  | { readonly kind: "failed"; readonly why: string };

/** `done` is called once, unless the call is closed before. */
export function askMissed(
  after: Zxid,
  extent: Extent,
  { options, network, limit }: SideLink,
  clock: Clock,
  done: (missed: Missed) => void,
): Closable {
  const txns: Txn[] = [];
  /** The first txn was a reconfig in a packet of its own kind. Then all are read. */
  let isPastFirst = false;
  let wire: PacketLink | null = null;
  const epoch = epochOf(after);
  const learner = new Learner({
    ...options,
    isObserver: true,
    logs: false,
    acceptedEpoch: epoch,
    currentEpoch: epoch,
    lastZxid: after,
  });
  const close = (): void => {
    dial.close();
    limited.close();
    loop.stop();
    wire?.destroy();
  };
  const answer = (missed: Missed): void => {
    close();
    done(missed);
  };
  const perform = (effect: LearnerEffect): void => {
    switch (effect.type) {
      case "packet":
        return wire?.send(effect.packet);
      case "commit":
        for (const txn of effect.txns) txns.push(txn);
        return;
      case "save":
        // The observer itself also receives everything after NEWLEADER.
        if (effect.file === "current") return answer({ kind: "found", txns });
        return loop.step({ type: "saved", file: effect.file, epoch: effect.epoch });
      case "receiveSnapshot":
        return answer({ kind: "gone" });
      case "truncate":
        return answer({ kind: "unknown", last: effect.to });
      case "leave":
        return answer(
          effect.needsSnapshot ? { kind: "gone" } : { kind: "failed", why: effect.why },
        );
    }
  };
  const loop = new MachineLoop<LearnerEvent, LearnerEffect>(learner, clock, {
    perform,
    woken: () => loop.step({ type: "time" }),
    busy: () => void wire?.flush(),
    failed: (fault) => answer({ kind: "failed", why: fault.message }),
  });
  loop.start();
  const limited = limit((why) => answer({ kind: "failed", why }));
  const [address] = options.addresses;
  const dial = network.dial(address, options.connectWithinMs, (link) => {
    if (link instanceof Fault) {
      return answer({ kind: link.code === "LENGTH" ? "costly" : "failed", why: link.message });
    }
    wire = new PacketLink(link, options.packetLimit, {
      heard: () => learner.heard(clock.now()),
      packet: (packet) => {
        loop.step({ type: "packet", packet });
        // The learner has accepted this packet, but would hand it on only after the whole DIFF.
        const isTxn = packet.type === PacketType.PROPOSAL || packet.type === PacketType.INFORM;
        if (extent === "first" && isTxn && loop.isRunning && !isPastFirst) {
          answer({ kind: "found", txns: [txnOf(packet, 0)] });
        }
        isPastFirst ||= packet.type === PacketType.INFORMANDACTIVATE;
      },
      drained: () => {},
      closed: (why) => answer({ kind: "failed", why }),
    });
    loop.step({ type: "linked" });
    wire.attach();
  });
  return { close };
}
