// Looks at a whole ensemble: asks the given addresses, finds the other members from their answers, and
// decides which address is which member. All are asked at once, so silent members share one wait.

import {
  active,
  type EnsembleView,
  LAG_MS,
  lagOf,
  leaderOf,
  type SeenMember,
  withRole,
} from "../status/ensemble_view.ts";
import { isSilent } from "../../server/admin/silence.ts";
import { addressText, isAnyHost } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { Membership } from "../../server/config/dynamic_config.ts";
import { QuorumRule } from "../../server/zab/quorums.ts";
import { Mismatches } from "./mismatches.ts";
import { withSelfTestReports } from "./self_test_reports.ts";
import { withOutside } from "./outside.ts";
import { type Asking, Probe, unknownMember } from "./probe.ts";
import { usesTls } from "./remote.ts";
import { type Place, placesOf, type Target } from "./target.ts";
import { withTreesCompared } from "./tree_samples.ts";
import { ANSWER_MS, askMember, countdown } from "./words.ts";

/** How long refusals and the results of sessions are kept while no role changes. */
const REMEMBER_MS: Millis = 60_000;
/** Members repeat older self-tests for a look. Each test of a Java member costs lines in its log. */
const RESULT_AGE_MS: Millis = 30_000;
/** Long enough for a member to be sure that a port drops its packets. */
export const TESTS_MS: Millis = 13_000;
/** After a longer wait for tests, the members are asked again. */
const CURRENT_MS: Millis = 1500;
/** A membership comes from outside. Further members count as not asked. */
const MEMBERS_MAX = 255;

type Row = SeenMember & { readonly probe: Probe };

const keyOf = ({ client }: Place): string => addressText(client);

const isAt = ({ address, probe }: Row, place: Place): boolean =>
  address === keyOf(place) || keyOf(probe.origin) === keyOf(place);

export class Monitor {
  readonly #target: Target;
  readonly #asking: Asking;
  readonly #probes = new Map<string, Probe>();
  readonly #mismatches = new Mismatches();
  /** It outlives its source, so the others are still found when the given member is down. */
  #membership: Membership | null;
  #rows: readonly Row[] = [];
  #memoryLeft = (): Millis => 0;

  constructor(target: Target, asking: Partial<Asking> = {}) {
    this.#target = target;
    this.#asking = {
      within: ANSWER_MS,
      ask: askMember,
      testsWithin: LAG_MS,
      isThorough: false,
      ...asking,
    };
    this.#membership = target.membership;
  }

  /** The members that served at the last look. */
  get serving(): readonly Row[] {
    return this.#rows.filter(({ facts }) => facts.state === "serving");
  }

  /** The newest one that is known. */
  get membership(): Membership | null {
    return this.#membership;
  }

  /** Call it again only when it has resolved. */
  async look(): Promise<EnsembleView> {
    if (this.#memoryLeft() <= 0) this.#forget();
    const { isThorough } = this.#asking;
    const judged = await this.#mismatches.judge(
      await withLag(await this.#askAndTest()),
      isThorough,
    );
    const compared = await withTreesCompared(this.#target, judged, isThorough);
    const rows = await withFlushes(compared);
    if (this.#rows.length > 0 && rolesText(rows) !== rolesText(this.#rows)) this.#forget();
    this.#rows = rows;
    const members = withUnplaced([...rows, ...this.#usurped(rows)], this.#membership);
    const order = ({ sid }: SeenMember): number => Number(sid ?? Number.MAX_VALUE);
    return {
      members: members.sort((a, b) => order(a) - order(b)),
      rule: this.#membership && new QuorumRule(this.#membership),
    };
  }

  #forget(): void {
    for (const probe of this.#probes.values()) probe.forget();
    this.#memoryLeft = countdown(this.#target, REMEMBER_MS);
  }

  /** The members at whose address another member has answered, and none other was found. */
  #usurped(rows: readonly Row[]): SeenMember[] {
    return this.#placesIn(this.#membership).flatMap((place) => {
      const told = this.#probes.get(keyOf(place))?.sid ?? place.sid;
      const mayBeElsewhere = rows.some(({ sid, facts }) =>
        sid === place.sid || (sid === null && facts.state === "serving")
      );
      if (told === place.sid || mayBeElsewhere) return [];
      const why = `the server at its address, ${keyOf(place)}, has the id ${told}`;
      return unknownMember(place.sid, null, { state: "foreign", why });
    });
  }

  async #askAndTest(): Promise<Row[]> {
    const target = this.#target;
    const { isThorough, testsWithin } = this.#asking;
    const first = await this.#askAll();
    const current = countdown(target, CURRENT_MS);
    const ageMs = isThorough ? 0 : RESULT_AGE_MS;
    let rows = await withSelfTestReports(target, first, ageMs, countdown(target, testsWithin));
    if (current() < 0) {
      rows = await withSelfTestReports(target, await this.#askAll(), null, () => 0);
    }
    rows = rows.filter((row, i, all) => !all.slice(0, i).some((other) => isSameServer(row, other)));
    const membership = isThorough ? this.#membership : null;
    return membership === null ? rows : await withOutside(target, rows, membership);
  }

  async #askAll(): Promise<Row[]> {
    const { members: given, hasSids } = this.#target;
    const asked = new Map<string, Promise<Row>>();
    const ask = (place: Place, told: (membership: Membership) => void = () => {}): Promise<Row> => {
      const key = keyOf(place);
      const probe = this.#probes.get(key) ?? new Probe(this.#target, place, this.#asking);
      const row = asked.get(key) ?? probe.look(told).then((seen) => ({ ...seen, probe }));
      this.#probes.set(key, probe);
      asked.set(key, row);
      return row;
    };
    const askAhead = (membership: Membership | null): void => {
      if (given.length >= (membership?.members.size ?? 0)) return;
      const sids = given.map((place) => this.#probes.get(keyOf(place))?.sid);
      for (const place of this.#placesIn(membership)) if (!sids.includes(place.sid)) ask(place);
    };
    const answers = given.map((place) => ask(place, askAhead));
    askAhead(this.#membership);
    let rows = await Promise.all(answers);
    if (hasSids) rows = rows.map((row, i) => ({ ...row, sid: row.sid ?? given[i].sid }));
    // The second pass uses the leader's membership, if the first one has found the leader.
    for (let pass = 0; pass < 2; pass++) {
      this.#membership = bestMembership(rows) ?? this.#membership;
      const places = this.#placesIn(this.#membership);
      rows = named(rows, places);
      const missing = places.filter((place) =>
        !rows.some((row) => row.sid === place.sid || isAt(row, place))
      );
      rows = named([...rows, ...await Promise.all(missing.map((place) => ask(place)))], places);
    }
    // While the lines are being changed, only some members know a new member or a new address.
    const isFound = ({ sid }: Place): boolean =>
      rows.some((row) => row.sid === sid && !isSilent(row.facts));
    for (const { probe } of [...rows]) {
      const news = this.#placesIn(probe.membership).filter((place) =>
        !isFound(place) && !asked.has(keyOf(place))
      );
      for (const [i, row] of (await Promise.all(news.map((place) => ask(place)))).entries()) {
        const { sid } = news[i];
        if (row.sid === sid && row.facts.state === "serving") {
          rows = [...rows.filter((old) => old.sid !== sid), row];
        }
      }
    }
    for (const key of this.#probes.keys()) if (!asked.has(key)) this.#probes.delete(key);
    return rows;
  }

  /** A line without a client port gets that of the first address, unless two would then share it. */
  #placesIn(membership: Membership | null): Place[] {
    if (membership === null) return [];
    const [{ client, admin }] = this.#target.members;
    const usual = { client: client.port, admin: admin?.port ?? null };
    const places = placesOf(membership, usual, usesTls(this.#target) ? client.port : null)
      .slice(0, MEMBERS_MAX);
    return places.filter((place) =>
      !isAnyHost(place.client.host) &&
      places.every((other) => other === place || keyOf(other) !== keyOf(place))
    );
  }
}

/** The newest one; among equals, the leader's. */
function bestMembership(rows: readonly Row[]): Membership | null {
  const all = [...withRole(rows, "leader"), ...rows].flatMap(({ probe }) => probe.membership ?? []);
  return all.sort((a, b) => Number(b.version - a.version))[0] ?? null;
}

/** Names the members that did not tell their id: by address, or by port or host if that is unique. */
function named(rows: readonly Row[], places: readonly Place[]): Row[] {
  const taken = new Set(rows.map(({ sid }) => sid));
  return rows.map((row) => {
    if (row.sid !== null) return row;
    const { host, port } = row.probe.place.client;
    const found = [
      places.filter((place) => isAt(row, place)),
      places.filter(({ client }) => client.port === port),
      places.filter(({ client }) => client.host === host),
    ].find((some) => some.length === 1 && !taken.has(some[0].sid));
    const sid = found?.[0].sid ?? null;
    taken.add(sid);
    return { ...row, sid };
  });
}

/** One server under two names must not count as two voters, or as two leaders. */
function isSameServer(a: Row, b: Row): boolean {
  const own = ({ sid, probe }: Row): string =>
    JSON.stringify(
      (sid !== null && probe.membership?.members.get(sid)?.addresses) || probe.place.client,
    );
  const areTwins = a.processReport !== null && b.processReport !== null &&
    a.processReport.start !== b.processReport.start;
  return a.sid !== null && a.sid === b.sid && own(a) === own(b) && !areTwins;
}

/** Adds the members without a known address, unless the nameless addresses account for them. */
function withUnplaced(rows: readonly SeenMember[], membership: Membership | null): SeenMember[] {
  const sids = [...membership?.members.keys() ?? []].filter((sid) =>
    !rows.some((row) => row.sid === sid)
  );
  const nameless = rows.filter(({ sid }) => sid === null);
  if (sids.length === 1 && nameless.length === 1) {
    return rows.map((row) => ({ ...row, sid: row.sid ?? sids[0] }));
  }
  if (nameless.filter(({ facts }) => facts.state !== "serving").length >= sids.length) {
    return [...rows];
  }
  const candidates = nameless.map(({ address }) => address).join(" or ");
  const why = nameless.length >= sids.length
    ? `it may be at ${candidates}, where the server did not tell its id`
    : "its server.N line names no client port";
  const facts = { state: "unreachable", why } as const;
  return [...rows, ...sids.map((sid) => unknownMember(sid, null, facts))];
}

async function withLag(rows: readonly Row[]): Promise<readonly Row[]> {
  const leader = leaderOf(rows);
  if (leader === null) return rows;
  const { zxid } = leader.facts;
  return await Promise.all(rows.map(async (row) => {
    const own = withRole([row], "follower", "observer").at(0)?.facts.zxid ?? zxid;
    if (lagOf(own, zxid) > 0) return { ...row, ...await row.probe.awaitZxid(zxid) };
    if (lagOf(zxid, own) === 0) return row;
    return { ...row, isAhead: (await leader.probe.awaitZxid(own)).isLagging === true };
  }));
}

async function withFlushes(rows: readonly Row[]): Promise<Row[]> {
  return await Promise.all(rows.map(async (row) => {
    const [serving] = active([row]);
    const failures = serving === undefined ? [] : await row.probe.awaitFlush(serving.facts);
    return { ...row, outside: [...row.outside, ...failures] };
  }));
}

const rolesText = (rows: readonly Row[]): string =>
  rows.map(({ facts, membership }) =>
    facts.state === "serving" ? `${facts.role} ${membership}` : ""
  ).join();
