// How an unlisted observer finds the leader without taking part in elections. It asks the listed
// addresses, then also those that members tell, until one of them says that it leads an established
// epoch. The numbers and roles in the user's list decide only how long it waits (doubt.ts).
//
//   ask ... "I lead epoch E" --> connect to its quorum port --> ask again: the same? --> the link
//
// A quorum port closes with its leadership. So after the second answer, the link cannot lead to a
// later leader that still waits for its quorum.

import { type Address, addressText } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import type { Epoch, Sid } from "../../../base/ids.ts";
import { Rarely } from "../../../base/rarely.ts";
import type { Millis } from "../../../base/time.ts";
import type { Config, Membership } from "../../config/config.ts";
import type { Clock, Closable, Link, Network } from "../../../ports.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { Departures } from "../../zab/election/departures.ts";
import { ServerState } from "../../zab/election/election.ts";
import { Quorums } from "../../zab/quorums.ts";
import type { ElectionPorts } from "../links/election.ts";
import { electionAddresses, quorumAddresses } from "../settings.ts";
import {
  addressesIn,
  claimsToLead,
  electionPortOf,
  isSameRole,
  isWith,
  quorumPortOf,
  tellsEpoch,
  toldMembership,
} from "./answers.ts";
import { doubtMsOf, type Heard, type Seen, SETTLE_34 } from "./doubt.ts";
import { IDS_PER_OBSERVER } from "./ids.ts";
import { Informant } from "./informant.ts";
import { Witnesses } from "./witnesses.ts";

/** The pause between two rounds of questions grows, because Java members log each question. */
const ROUND_MIN: Millis = 200;
const ROUND_MAX: Millis = 2000;
/** The pause while clients may be waiting for the next leader. */
const ROUND_HURRIED: Millis = 100;
const REPEAT_WARNING_MS: Millis = 60_000;

export interface FoundLeader {
  readonly sid: Sid;
  /** Null before 3.4.6. */
  readonly epoch: Epoch | null;
  /** Null before 3.5. */
  readonly membership: Membership | null;
  /** Where its quorum port may be, the likeliest first. */
  readonly addresses: readonly Address[];
  readonly answer: Notification;
  readonly informant: Informant;
}

export interface Wanted {
  readonly seen: Seen;
  /** Only a leader of a later epoch counts; null: any leader does. */
  readonly after: Epoch | null;
  /** For this long, the rounds of questions follow each other quickly. */
  readonly hurryMs: Millis;
  /** Gets the answer of each member. */
  heard(answer: Notification): void;
  found(leader: FoundLeader): void;
}

export class LeaderSearch {
  readonly #config: Config;
  readonly #ports: ElectionPorts;
  readonly #quorumNetwork: Network;
  readonly #clock: Clock;
  /** These four are by the text of an election address. */
  readonly #informants = new Map<string, Informant>();
  readonly #heard = new Map<string, Heard>();
  readonly #told = new Map<string, Membership>();
  readonly #witnesses = new Map<string, Witnesses>();
  readonly #warnings = new Rarely(REPEAT_WARNING_MS);
  /** The membership of the last leader. */
  #known: Membership | null = null;
  #lastLeader: Notification | null = null;
  #wanted: Wanted | null = null;
  #hurryUntil: Millis = 0;

  /** `quorumNetwork` runs SASL by itself; the network of `ports` does not. */
  constructor(config: Config, ports: ElectionPorts, quorumNetwork: Network) {
    this.#config = config;
    this.#ports = ports;
    this.#quorumNetwork = quorumNetwork;
    this.#clock = ports.newClock();
  }

  get isSearching(): boolean {
    return this.#wanted !== null;
  }

  /** It searches, and no member says that it leads. */
  get lacksLeader(): boolean {
    return this.isSearching &&
      ![...this.#heard.values()].some(({ answer }) => claimsToLead(answer));
  }

  /** Whether a quorum has left this leader, by the answers in the latest search. */
  hasQuorumLeft({ answer: reign }: FoundLeader, membership: Membership): boolean {
    const departures = new Departures(reign);
    for (const sid of membership.members.keys()) {
      for (const at of electionAddresses(membership, sid)) {
        const heard = this.#heard.get(addressText(at));
        if (heard !== undefined) departures.notified(sid, heard.answer, heard.until);
      }
    }
    return new Quorums(membership).holds(new Set(departures.voters(this.#clock.now().mono)));
  }

  /** Asks until it has found a leader. */
  find(wanted: Wanted): void {
    this.#wanted = wanted;
    this.#hurryUntil = this.#clock.now().mono + wanted.hurryMs;
    this.#heard.clear();
    this.#round(ROUND_MIN, true);
  }

  /** A leader has told this membership. It replaces what others have told. */
  learned(membership: Membership): void {
    this.#known = membership;
    this.#told.clear();
  }

  /** Ends the search, and closes all links to election ports. */
  close(): void {
    this.callOff();
    for (const informant of this.#informants.values()) informant.close();
  }

  /** Ends the search. An open question may belong to {@link connect}, so it keeps its link. */
  callOff(): void {
    this.#wanted = null;
    this.#clock.wakeAt(null, () => {});
    for (const informant of this.#informants.values()) if (!informant.isAsking) informant.close();
    for (const witnesses of this.#witnesses.values()) witnesses.close();
  }

  /** Connects to the quorum port of this leadership, and of no later one. */
  connect(leader: FoundLeader, to: Address, done: (link: Link | Fault) => void): Closable {
    let held: Link | null = null;
    const dial = this.#quorumNetwork.dial(to, this.#config.electionConnectTimeoutMs, (link) => {
      if (link instanceof Fault) return done(link);
      held = link;
      leader.informant.ask((answer) => {
        if (held === null) return;
        held = null;
        if (!(answer instanceof Fault) && isSameRole(answer, leader.answer)) return done(link);
        link.destroy();
        done(answer instanceof Fault ? answer : new Fault("LINK", "its role has changed"));
      });
    });
    return {
      close: () => {
        dial.close();
        held?.destroy();
        held = null;
      },
    };
  }

  #round(pause: Millis, isFirst = false): void {
    // The user's addresses come first: those of the members may not be reachable from here.
    const others = isFirst ? [] : [this.#known ?? [], ...this.#told.values()].flat();
    for (const at of [this.#config.membership, ...others].flatMap(addressesIn)) {
      const informant = this.#informantAt(electionPortOf(at));
      if (informant?.isAsking !== false) continue;
      informant.ask((answer) => this.#answered(informant, answer));
    }
    const now = this.#clock.now().mono;
    if (now < this.#hurryUntil) {
      return this.#clock.wakeAt(now + ROUND_HURRIED, () => this.#round(pause));
    }
    const next = Math.min(ROUND_MAX, Math.round(pause * 1.25));
    this.#clock.wakeAt(now + pause, () => this.#round(next));
  }

  /** Two addresses may be of one member, which keeps one link for an id. So each has its own id. */
  #informantAt(address: Address): Informant | undefined {
    const key = addressText(address);
    const { size } = this.#informants;
    if (!this.#informants.has(key) && size < IDS_PER_OBSERVER) {
      const { sid, electionConnectTimeoutMs: withinMs, tcpKeepAlive } = this.#config;
      const id = sid + BigInt(size);
      this.#informants.set(key, new Informant(address, id, withinMs, this.#ports, tcpKeepAlive));
    }
    return this.#informants.get(key);
  }

  #answered(informant: Informant, answer: Notification | Fault): void {
    if (this.#wanted === null) return;
    const key = addressText(informant.address);
    if (answer instanceof Fault) {
      this.#heard.delete(key);
      return this.#warn(`cannot ask ${key} who leads: ${answer.message}`);
    }
    this.#wanted.heard(answer);
    const now = this.#clock.now().mono;
    const before = this.#heard.get(key);
    const heard = before !== undefined && isSameRole(before.answer, answer)
      ? { ...before, answer, until: now }
      : {
        answer,
        since: now,
        until: now,
        hasOldEpoch: before?.answer.peerEpoch === answer.peerEpoch,
      };
    this.#heard.set(key, heard);
    const membership = toldMembership(answer.config, informant.address.host);
    if (membership !== null) this.#told.set(key, membership);
    else if (now - heard.since > 2 * SETTLE_34) this.#warnOfUnlisted(answer);
    // This answer may complete the quorum of a leader that has answered before.
    if (!this.#isCandidate(answer)) return this.#informants.forEach((other) => this.#judge(other));
    if (before === undefined || !isSameRole(before.answer, answer)) {
      this.#witnesses.get(key)?.close();
      this.#witnesses.set(key, new Witnesses(this.#ports, () => this.#judge(informant)));
    }
    for (const at of this.#clientPorts(answer)) this.#witnesses.get(key)?.ask(at);
    this.#judge(informant);
  }

  #isCandidate(answer: Notification): boolean {
    const after = this.#wanted?.after ?? null;
    return claimsToLead(answer) && (after === null || answer.peerEpoch > after);
  }

  /** Ends the search if this member leads and no doubt is left. */
  #judge(informant: Informant): void {
    const key = addressText(informant.address);
    const wanted = this.#wanted;
    const heard = this.#heard.get(key);
    if (wanted === null || heard === undefined || !this.#isCandidate(heard.answer)) return;
    const { answer } = heard;
    const membership = toldMembership(answer.config, informant.address.host);
    const testimony = this.#witnesses.get(key)?.testimonyOf(this.#clientPorts(answer)) ?? "unknown";
    const doubtMs = doubtMsOf({
      claim: heard,
      told: membership,
      testimony,
      heard: this.#heard,
      lastLeader: this.#lastLeader,
      seen: wanted.seen,
    }, this.#config);
    if (heard.until - heard.since < doubtMs) {
      return this.#warnOfDoubt(heard, doubtMs, membership === null && testimony === "unknown");
    }
    this.#lastLeader = answer;
    this.#wanted = null;
    this.#clock.wakeAt(null, () => {});
    const addresses = this.#quorumPorts(informant.address, answer.leader, membership);
    const epoch = tellsEpoch(answer) ? answer.peerEpoch : null;
    wanted.found({ sid: answer.leader, epoch, membership, addresses, answer, informant });
  }

  /** The known client ports of this leader and its followers, unless another member may be there. */
  #clientPorts(claim: Notification): Address[] {
    const { membership: listed, clientPort: usual, sslQuorum } = this.#config;
    // Releases with TLS between members do not count an unlisted observer.
    if (sslQuorum) return [];
    const members = [listed, ...this.#told.values()].flatMap((
      { members },
    ) => [...members.values()]);
    const places = [...this.#informants].flatMap(([key, { address: { host } }]) => {
      const answer = this.#heard.get(key)?.answer;
      const port = members.find(({ addresses, clientPort }) =>
        clientPort !== null && addresses.some((at) =>
          addressText(electionPortOf(at)) === key
        )
      )?.clientPort ?? usual;
      if (answer === undefined || port === null) return [];
      return [{ at: { host, port }, agrees: isWith(answer, claim) }];
    });
    const doubted = places.filter(({ agrees }) => !agrees).map(({ at }) => addressText(at));
    return places.map(({ at }) => at).filter((at) => !doubted.includes(addressText(at)));
  }

  /** The listed port comes first, since it may be a tunnel. But it may be no other member's port. */
  #quorumPorts(asked: Address, leader: Sid, told: Membership | null): Address[] {
    const own = told === null ? [] : quorumAddresses(told, leader);
    const taken = (told === null ? [] : addressesIn(told))
      .flatMap((at) => [quorumPortOf(at), electionPortOf(at)]).map(addressText);
    const listed = [this.#config.membership, ...(told === null ? this.#told.values() : [])]
      .flatMap(addressesIn)
      .filter((at) => addressText(electionPortOf(at)) === addressText(asked))
      .map(quorumPortOf).filter((at) => !taken.includes(addressText(at)));
    const isAsked = ({ host }: Address): number => Number(host === asked.host);
    return [...listed, ...own.sort((a, b) => isAsked(b) - isAsked(a))];
  }

  #warnOfDoubt({ answer, since, until }: Heard, doubtMs: Millis, lacksPort: boolean): void {
    if (until - since <= 2 * SETTLE_34) return;
    this.#warn(
      `server ${answer.leader} says that it leads, but may have no quorum yet: ` +
        `waiting up to ${doubtMs / 1000} s` +
        (lacksPort ? "; with 3.4, name client ports that answer srvr to join sooner" : ""),
    );
  }

  #warnOfUnlisted({ state, leader }: Notification): void {
    if (state === ServerState.looking) return;
    if ([...this.#heard.values()].some(({ answer }) => claimsToLead(answer))) return;
    this.#warn(
      `server ${leader} leads, but does not answer at any listed address; ` +
        "members of 3.4 do not tell addresses, so list all voters",
    );
  }

  #warn(text: string): void {
    if (this.#warnings.happened(text, this.#clock.now().mono) === 0) return;
    this.#ports.note("warn", "observe", text);
  }
}
