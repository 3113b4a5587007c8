// Finds each change of leader and its cause. The cause shows in how the links of the followers end:
//
//   ended            the leader closes them
//   silent           it stops sending, but its machine still acknowledges TCP segments
//   cut off          nothing gets through, not even an acknowledgement
//   lost its quorum  too many followers leave, fall silent or are cut off first
//   reconfig         they end right after it has committed a new membership

import { grouped } from "../../../../base/grouped.ts";
import { counterOf, epochOf, zxidOf } from "../../../../base/ids.ts";
import type { Members } from "../../members.ts";
import type { Clients } from "./clients.ts";
import { counted, type Draft, FOREIGN_RESET, listed, span } from "./finding.ts";
import type { Link } from "./link.ts";
import { type HasEnded, isClosedByLeader, PROCESS_ENDED, tooLarge } from "./link_words.ts";

/** The time in which one server leads. */
export interface Term {
  readonly epoch: number;
  readonly from: number;
  readonly links: readonly Link[];
}

/** Connections that end within this time have ended together. */
const TOGETHER_NS = 1e9;
/** Sessions time out after 20 ticks at most, usually 40 seconds. */
const AFTERMATH_NS = 45e9;

const ROLLOVER_NEAR = 1000;

const CHECKS: Readonly<Record<string, string>> = {
  "ended": "its log at that time",
  "silent": "its garbage collection, swap and fsync times, against syncLimit",
  "cut off": "the machines, and the network between them",
  "lost its quorum": "the logs of those followers",
  "reconfig": "that clients know the members that remain",
};

const closedAt = ({ end }: Link): number => end.closed;
const isAnswered = ({ end }: Link): boolean => end.isAnswered;
const isResending = ({ end }: Link): boolean => end.isResending;
const stalledAt = ({ end }: Link): number => end.stalled ?? Infinity;
const heardOf = ({ end }: Link): number[] => [end.leaderHeard, end.learnerHeard];

/** The leader dropped a follower that still worked through its bytes. TCP held back newer ones. */
const isBehind = ({ end, silenceMax }: Link): boolean =>
  end.closer === "leader" && end.hasBacklog && end.stalled === null &&
  end.learnerHeard - end.leaderHeard > silenceMax;

export function termsOf(links: readonly Link[]): Term[] {
  const served = links.filter((link) =>
    link.serving < Infinity && link.epoch >= 0 && !link.isObserver
  );
  return [...grouped(served, ({ epoch }) => epoch)].map(([epoch, links]) => ({
    epoch,
    from: Math.min(...links.map(({ serving }) => serving)),
    links,
  })).sort((a, b) => a.from - b.from);
}

/** A leader that no message names is the one voter that does not follow it. */
export function nameLeader({ links }: Term, members: Members): void {
  const [{ conn }] = links;
  const followers = new Set(links.map(({ conn }) => members.sidOf(conn, conn.clientSide)));
  const others = [...members.voters].filter((sid) => !followers.has(sid));
  const sid = members.sidOf(conn, conn.serverSide) ?? (others.length === 1 ? others[0] : null);
  if (sid !== null) members.listens(conn.server, sid);
}

export function leaderFindings(
  terms: readonly Term[],
  members: Members,
  clients: Clients,
  end: number,
  hasEnded: HasEnded,
): Draft[] {
  const leaderOf = ({ links: [{ conn }] }: Term): string => members.nameOf(conn, conn.serverSide);
  return terms.flatMap((term, i): Draft[] => {
    const next = terms.at(i + 1);
    const until = next?.from ?? end;
    const ending = endingOf(term, until, next !== undefined, members, clients);
    if (next === undefined && ending.cause === "unknown") return [];
    const { from, isOfOneLink = false } = ending;
    // One follower cannot tell the failure of its leader from that of its own link.
    if (next === undefined && isOfOneLink && !hasEnded(leaderOf(term), from)) return [];
    const lastWrite = Math.max(...term.links.map(({ lastCommit }) => lastCommit));
    // Another member may lead and commit where the capture does not see it.
    const sequel = next === undefined
      ? [`no new leader is seen in the remaining ${span(end - from)}`]
      : hasMissedWrites(term, next, ending) || isOnlyOfOldLeader(term, next, members)
      ? [`${leaderOf(next)} is first seen with a follower ${span(until - from)} later`]
      : [
        `${leaderOf(next)} leads ${span(until - from)} later`,
        ...lastWrite > -Infinity ? [pauseWords(term, next, lastWrite, end)] : [],
        ...clients.aftermath(from, Math.min(until + AFTERMATH_NS, terms.at(i + 2)?.from ?? end)),
      ];
    return [{
      from,
      cause: ending.cause,
      guess: ending.guess ?? null,
      what: "leader change",
      severity: "critical",
      until,
      subjects: ending.subjects ?? [leaderOf(term)],
      isOver: next !== undefined,
      check: ending.check ?? CHECKS[ending.cause ?? ""] ?? "the logs of the members at that time",
      text: [`leader ${leaderOf(term)} ${ending.text}`, ...sequel].join("; "),
      ...ending.cause === "ended" && hasEnded(leaderOf(term), from) ? PROCESS_ENDED : {},
    }];
  });
}

/** No ensemble has two leaders in one epoch. The two sides of a proxy carry the same commits. */
export function rivalFindings(terms: readonly Term[], members: Members): Draft[] {
  return terms.flatMap(({ epoch, links }): Draft[] => {
    const working = links.filter(({ firstCommit }) => firstCommit < Infinity);
    const leaders = [...grouped(working, ({ conn }) => members.sidOf(conn, conn.serverSide))]
      .filter(([sid]) => sid !== null)
      .map(([sid, links]) => ({ sid, last: links.reduce(laterCommit) }));
    if (new Set(leaders.map(({ last }) => last.committed)).size < 2) return [];
    const names = listed(leaders.map(({ sid }) => `server.${sid}`).sort());
    return [{
      ...{ what: "two leaders", severity: "critical" },
      from: Math.max(...leaders.map(({ last }) => last.firstCommit)),
      until: Math.max(...leaders.map(({ last }) => last.lastCommit)),
      text: `${names} each committed writes as the leader of epoch ${epoch}`,
      guess: "the members form separate ensembles, or the capture has several",
      check: "the server.N lines of all members, before more writes diverge",
    }];
  });
}

const laterCommit = (a: Link, b: Link): Link => b.lastCommit > a.lastCommit ? b : a;

/** Whether all syncs of the next leader have brought writes that the capture lacks. */
function hasMissedWrites({ epoch, links }: Term, next: Term, { cause }: Ending): boolean {
  const counter = Math.max(...links.map(({ lastCounter }) => lastCounter >>> 0));
  // Without a quorum, a leader logs proposals that nobody commits.
  const known = counter === 0 || cause === "lost its quorum"
    ? zxidOf(BigInt(next.epoch), 0n)
    : zxidOf(BigInt(epoch), BigInt(counter));
  return next.links.every(({ hasSync, syncedTo }) =>
    !hasSync || (counterOf(syncedTo) > 0n && syncedTo > known)
  );
}

/** Whether only the old leader is seen to follow the next, which may have led long before. */
function isOnlyOfOldLeader(
  { links: [{ conn: old }] }: Term,
  next: Term,
  members: Members,
): boolean {
  const name = members.nameOf(old, old.serverSide);
  return next.links.every(({ conn }) => members.nameOf(conn, conn.clientSide) === name);
}

/** A new leader commits the open proposals that it has inherited as soon as it leads. */
function pauseWords({ epoch, links }: Term, next: Term, lastWrite: number, end: number): string {
  const counter = Math.max(...links.map(({ committed }) => committed >>> 0));
  const committed = zxidOf(BigInt(epoch), BigInt(counter));
  const hasInherited = next.links.some(({ syncedTo, serving }) =>
    counterOf(syncedTo) > 0n && syncedTo > committed &&
    (epochOf(syncedTo) < next.epoch || serving === next.from)
  );
  const first = hasInherited
    ? next.from
    : Math.min(...next.links.map(({ firstCommit }) => firstCommit));
  const least = hasInherited || first > end ? "at least " : "";
  return `no write was committed for ${least}${span(Math.min(end, first) - lastWrite)}`;
}

interface Ending extends Pick<Draft, "cause" | "from" | "text" | "guess" | "check" | "subjects"> {
  /** Only the link of one follower shows it. */
  readonly isOfOneLink?: boolean;
}

function endingOf(
  term: Term,
  until: number,
  isReplaced: boolean,
  members: Members,
  clients: Clients,
): Ending {
  const nameOf = ({ conn }: Link): string => members.nameOf(conn, conn.clientSide);
  const links = [...new Map(term.links.map((link) => [nameOf(link), link])).values()];
  const lastBytes = Math.max(...term.links.map(({ end }) => end.leaderHeard));
  const heard = Math.min(until, Math.max(term.from, lastBytes));
  const endOf = (link: Link): number => Math.min(closedAt(link), until);
  const isMute = (link: Link): boolean => endOf(link) - link.end.learnerHeard > link.silenceMax;
  // The leader went on talking to others long after nothing got through on this link.
  const isCutOff = (link: Link): boolean =>
    heard - Math.max(stalledAt(link), ...heardOf(link)) > link.silenceMax;
  const last = links.filter((link) => closedAt(link) >= heard - link.silenceMax && !isCutOff(link));
  const waiting = last.filter((link) => endOf(link) - heard > link.silenceMax && !isBehind(link));
  const isOfOneLink = links.length === 1;
  const isQuiet = waiting.length > 0 || last.every(isMute);

  const reconfigured = Math.max(...links.map((link) => link.reconfigured));
  const isAtReconfig = (link: Link): boolean => closedAt(link) - reconfigured < TOGETHER_NS;
  if (last.length > 0 && last.every(isAtReconfig)) {
    return {
      cause: "reconfig",
      from: reconfigured,
      text: "committed a reconfig, and its connections to followers ended right after",
      guess: "the reconfig removed it, or changed its role or its quorum address",
      isOfOneLink,
    };
  }
  // The links may work again when it is too late.
  const isStalled = isReplaced && last.length > 0 &&
    last.every((link) => stalledAt(link) < until && stalledAt(link) > until - AFTERMATH_NS);
  if (isStalled || (isQuiet && last.some(isResending) && !last.some(isAnswered))) {
    const cuts = last.map((link) => Math.min(stalledAt(link), ...heardOf(link)));
    const from = Math.max(term.from, ...cuts);
    const text = "was cut off: not even TCP got through between it and its followers";
    const guess = "the network failed, or a machine is down";
    return { cause: "cut off", from, text, guess, isOfOneLink };
  }
  if (waiting.some(isAnswered)) {
    const silence = span(Math.min(...waiting.map(endOf)) - heard);
    const text = `was silent for at least ${silence}, while its machine still answered`;
    return {
      cause: "silent",
      from: heard,
      text,
      guess: "its process was stopped, or paused for garbage collection",
    };
  }
  if (waiting.length > 0) {
    const guess = "it is paused or cut off";
    return {
      cause: "silent",
      from: heard,
      text: "fell silent to its followers",
      guess,
      isOfOneLink,
    };
  }
  const gone = links.filter((link) =>
    isCutOff(link) ||
    (closedAt(link) < Infinity && (!isClosedByLeader(link) || isMute(link) || isBehind(link)))
  );
  const staying = last.filter((link) => !gone.includes(link));
  const voters = members.voters.size || Math.max(3, links.length + 1);
  if (Math.max(voters - gone.length, staying.length + 1) * 2 <= voters) {
    const endWordsOf = (link: Link): string => {
      if (isCutOff(link)) return "was cut off from it";
      if (link.end.isForeignReset) return "lost its connection to a reset";
      return isMute(link) ? "fell silent" : isBehind(link) ? "fell behind" : "left";
    };
    const who = gone.map((link) => `${nameOf(link)} ${endWordsOf(link)}`);
    const from = Math.max(
      ...gone.map((link) => isMute(link) ? link.end.learnerHeard : endOf(link)),
      term.from,
    );
    const reason = gone.length > 0 && gone.every(tooLarge) ? tooLarge(gone[0]) : null;
    const { more = "", ...advice } = reason ?? {};
    const text = `lost its quorum: ${who.join(", ")}${more}`;
    return { ...advice, cause: "lost its quorum", from, text, subjects: gone.map(nameOf) };
  }
  if (staying.length === 0 || !staying.every(isClosedByLeader)) {
    // After a cut, old packets may arrive when the next leader is at work.
    const early = links.map(({ lastCommit }) => lastCommit).filter((time) => time < until);
    const from = heard < until ? heard : Math.max(term.from, ...early);
    const refuser = gone.find(tooLarge);
    if (refuser === undefined) {
      return { cause: "unknown", from, text: "was replaced, and no cause was found" };
    }
    const { more, ...advice } = tooLarge(refuser) ?? {};
    const text = `was replaced after ${nameOf(refuser)} left${more}`;
    return { ...advice, cause: "unknown", from, text };
  }
  const [{ conn, end: { closed: at } }] = staying;
  const others = clients.closesAt(members.nameOf(conn, conn.serverSide), at);
  const isAll = others.length > 0 && others.every((time) => time - at < TOGETHER_NS);
  const times = [...staying.map(closedAt), ...isAll ? others : []];
  const from = Math.min(...times);
  const which = isAll
    ? "all captured connections to followers and clients"
    : `${counted(staying.length, "captured connection")} to followers`;
  if (staying.some(({ end }) => end.isForeignReset)) {
    const { more, ...advice } = FOREIGN_RESET;
    const text = `lost ${which}; one was reset from its side${more}`;
    return { ...advice, cause: "unknown", from, text, isOfOneLink };
  }
  const text = `closed ${which} within ${span(Math.max(...times) - from)}`;
  const guess = links.some(({ lastCounter }) => lastCounter < 0 && lastCounter > -ROLLOVER_NEAR)
    ? "the counter of its zxids was used up, which forces an election"
    : "its process ended, or it gave up the lead";
  return { cause: "ended", from, text, guess, isOfOneLink: isOfOneLink && !isAll };
}
