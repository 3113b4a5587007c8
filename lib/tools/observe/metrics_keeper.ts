// Keeps the metrics of the ensemble up to date, and asks its members for their zxids.

import type { ProcessFamily } from "../../server/admin/prometheus.ts";
import { lagOf } from "../status/ensemble_view.ts";
import { addressText } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import type { Membership } from "../../server/config/config.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { Clock } from "../../ports.ts";
import { readFacts } from "../remote/facts.ts";
import type { Place } from "../remote/target.ts";
import { askMember } from "../remote/words.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { EnsembleMetrics } from "./ensemble_metrics.ts";
import type { Members } from "./members.ts";

const ASK_MS = 5000;

export class MetricsKeeper {
  readonly #members: Members;
  readonly #clock: Clock;
  readonly #stopped = new AbortController();
  /** Who answers at an address, or why that is unknown. After a silence, another server may be there. */
  readonly #sids = new Map<string, Sid | string>();
  #metrics: EnsembleMetrics | null = null;
  #peer: Peer | null = null;

  constructor(members: Members) {
    this.#members = members;
    this.#clock = members.remote.newClock();
  }

  joined(peer: Peer): void {
    if (this.#peer !== null) return;
    this.#peer = peer;
    this.#metrics = new EnsembleMetrics(peer.tree?.lastZxid ?? 0n);
    this.#askAll(peer);
  }

  committed(txn: Txn): void {
    this.#metrics?.committed(txn);
  }

  stop(): void {
    this.#stopped.abort();
    this.#clock.wakeAt(null, () => {});
  }

  families(): ProcessFamily[] {
    const tree = this.#peer?.tree;
    return tree ? this.#metrics?.families(tree) ?? [] : [];
  }

  /** A session is a write to the ensemble. So it opens none where only one member is expected. */
  async #whoIsAt(place: Place, membership: Membership): Promise<Sid | string> {
    const members = this.#members;
    const there = members.expected(membership).filter(({ client }) =>
      addressText(client) === addressText(place.client)
    );
    if (there.length === 1) return await members.toldSid(place) ?? there[0].sid;
    return members.identify(place, membership, this.#stopped.signal);
  }

  async #askAll(peer: Peer): Promise<void> {
    const { unlistedObserver, tree } = peer;
    if (unlistedObserver === null || tree === null) return;
    const { membership, knowsMembers } = unlistedObserver;
    const { lastZxid } = tree;
    const expected = this.#members.expected(membership);
    const isEverybody = knowsMembers && expected.length >= membership.members.size;
    const sids = isEverybody ? [...membership.members.keys()] : expected.map(({ sid }) => sid);
    const lags = new Map<Sid, number | null>(sids.map((sid) => [sid, null]));
    const ask = async (place: Place): Promise<void> => {
      const key = addressText(place.client);
      const srvr = await askMember(this.#members.remote, place, "srvr");
      const facts = typeof srvr === "string" ? readFacts(srvr) : srvr;
      if (facts.state !== "serving") return void this.#sids.delete(key);
      const sid = this.#sids.get(key) ?? await this.#whoIsAt(place, membership);
      this.#sids.set(key, sid);
      if (typeof sid !== "string") lags.set(sid, lagOf(facts.zxid, lastZxid));
    };
    await Promise.all(this.#members.candidates(membership).map(ask));
    this.#metrics?.lagging(lags);
    if (this.#stopped.signal.aborted) return;
    this.#clock.wakeAt(this.#clock.now().mono + ASK_MS, () => this.#askAll(peer));
  }
}
