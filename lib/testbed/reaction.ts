// Decides whether servers have reacted to what a test has changed around them: whether those that
// are a quorum have a leader and all follow it, and whether the others know that they are alone.

import type { Sid } from "../base/ids.ts";
import { Quorums } from "../server/zab/quorums.ts";
import type { TestMember } from "./member.ts";
import type { MemberLinks } from "./member_links.ts";

export function haveReacted(members: readonly TestMember[], links: MemberLinks): boolean {
  const running = members.filter((member) => !member.isStopped);
  if (!running.every((member) => member.isListening && knowsItsDisk(member))) return false;
  if (members[0].peer.config.mode === "standalone") {
    return running.every(({ role }) => role === "standalone");
  }
  const together = running.filter(({ number }) => !links.isCutOff(number));
  const apart = running.filter((member) => !together.includes(member));
  return apart.every(isAlone) &&
    (isQuorum(together) ? isLed(together) : together.every(isAlone));
}

/** Whether the server has noticed that its disk is full, or has room again. */
function knowsItsDisk({ peer: { store }, isDiskFull }: TestMember): boolean {
  const { isSpaceLow, reserveBytes } = store;
  if (isDiskFull) return isSpaceLow || reserveBytes === 0;
  return !isSpaceLow || (store.freeBytes() ?? Infinity) < 2 * reserveBytes; // the real disk may be full
}

function isQuorum(members: readonly TestMember[]): boolean {
  const membership = members[0]?.peer.ensemble?.membership;
  return membership !== undefined &&
    new Quorums(membership).holds(members.map(({ number }): Sid => BigInt(number)));
}

/** They have a leader that all of them follow. If a quorum has room, it takes writes. */
function isLed(members: readonly TestMember[]): boolean {
  const leader = members.find(({ role }) => role === "leader");
  const hasRoom = isQuorum(members.filter(({ peer }) => !peer.store.isSpaceLow));
  return leader?.peer.ensemble?.takesData === hasRoom &&
    members.every(({ peer }) =>
      peer.server !== null && peer.ensemble?.leader === BigInt(leader.number)
    );
}

/** It has no quorum: it looks for a leader, and serves read-only clients if it may. */
const isAlone = ({ role, peer }: TestMember): boolean =>
  role === (peer.config.readOnlyModeEnabled ? "read-only" : "looking");
