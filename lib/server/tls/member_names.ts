// Decides whose trusted certificate is that of a member, in both directions of a connection
// (tls-sasl.md 6). A trusted chain is not enough, because the same CA often issues the certificates
// of clients. A certificate must name a listed host without a `*`, or be our own. Only if our own
// names no listed host either, a listed address stands in for the name.
//
// A caller does not say who it is during the handshake, so any member's host counts. Java's own check
// of names is in chain.ts, and comes first where a key asks for it.

import { equals } from "@std/bytes";
import { parseAddress } from "../auth/ip.ts";
import { type Address, isAnyHost } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import type { Certificate, Side } from "./certificate.ts";
import { hostsOf, namesHostExactly } from "./host_names.ts";

export const ALLOWED_KEY = "ssl.quorum.allowedNames";

/** What this file needs of a `server.N` line. */
interface Member {
  readonly addresses: readonly { readonly host: string }[];
}

/** Who is listed now. */
export interface Roster {
  /** The one in force, and a proposed one. */
  readonly memberships: readonly { readonly members: ReadonlyMap<Sid, Member> }[];
  readonly allowedNames: readonly string[];
}

export interface MemberSources {
  /** The certificate that we show now on that side of a connection. */
  shownAs(side: Side): Certificate | undefined;
  /** Calls `done` once, with no address if the host is unknown. */
  addressesOf(host: string, done: (addresses: readonly string[]) => void): void;
}

export const listedHosts = (member: Member | undefined): string[] =>
  (member?.addresses ?? []).map(({ host }) => host).filter((host) => !isAnyHost(host));

const namesAny = (certificate: Certificate, hosts: readonly string[]): boolean =>
  hosts.some((host) => namesHostExactly(certificate, host));

const SIDES: readonly Side[] = ["client", "server"];

/** What a port of a listed host has shown when we dialled it. */
interface Shown {
  readonly host: string;
  readonly der: Uint8Array;
  /**
   * The sides on which its address has stood in for a name. They outlast a renewal that gives our
   * own certificate a name, which would otherwise cut off the members that are not renewed yet.
   */
  readonly sides: readonly Side[];
}

/** A `side` is that of the other end: `client` for a caller, `server` for a dialled member. */
export class MemberNames {
  #roster: () => Roster;
  #lookFor: (certificate: Certificate) => void = () => {};
  readonly #sources: MemberSources;
  /** The latest certificate at each port. */
  readonly #dialled = new Map<string, Shown>();

  constructor(roster: Roster, sources: MemberSources) {
    this.#roster = () => roster;
    this.#sources = sources;
  }

  /**
   * `roster` is asked for each connection, so that a reconfig and a reload count at once. `lookFor`
   * hears a refused certificate that would be admitted if a dialled member showed it.
   */
  follow(roster: () => Roster, lookFor: (certificate: Certificate) => void): void {
    this.#roster = roster;
    this.#lookFor = lookFor;
  }

  /** `done` hears why a caller with a trusted certificate is refused, or null. */
  judgeCaller(certificate: Certificate, address: string, done: (why: string | null) => void): void {
    if (this.knows(certificate, "client")) return done(null);
    if (this.needsName("client")) return done(refusal(certificate, "that host"));
    this.isListedAddress(address, (isListed) => {
      if (isListed) return done(null);
      done(refusal(certificate, "that host or this address"));
      this.#lookFor(certificate);
    });
  }

  /**
   * Why a dialled member with a trusted certificate is refused, or null. It remembers an accepted
   * one: behind NAT, nothing else tells a member without a name from a client.
   */
  judgeDialled(certificate: Certificate, { host, port }: Address): string | null {
    // An unlisted observer also dials the members that it has only heard of.
    const isNamed = this.knows(certificate, "server") || namesAny(certificate, [host]);
    if (!isNamed && this.needsName("server")) return refusal(certificate, "that host");
    const { der } = certificate;
    const sides = SIDES.filter((side) => !this.needsName(side) || this.#hasSeen(der, side));
    this.#dialled.set(`${host} ${port}`, { host, der, sides });
    const hosts = this.#hosts();
    for (const [place, shown] of this.#dialled) {
      if (!hosts.includes(shown.host)) this.#dialled.delete(place);
    }
    return null;
  }

  shownAs(side: Side): Certificate | undefined {
    return this.#sources.shownAs(side);
  }

  /** The rule of another member that lists the same, and has this certificate. */
  withOwn(certificate: Certificate): MemberNames {
    return new MemberNames(this.#roster(), { ...this.#sources, shownAs: () => certificate });
  }

  /** Whether our own certificate for that side names a listed host, so that no address counts. */
  needsName(side: Side): boolean {
    const own = this.shownAs(side);
    return own !== undefined && namesAny(own, this.#hosts());
  }

  /** Whether a certificate is admitted at any address. */
  knows(certificate: Certificate, side: Side): boolean {
    const own = SIDES.flatMap((side) => this.shownAs(side) ?? []);
    return namesAny(certificate, [...this.#hosts(), ...this.#roster().allowedNames]) ||
      own.some(({ der }) => equals(der, certificate.der)) || this.#hasSeen(certificate.der, side);
  }

  /** Answers at the first match, because the name of a member that is down may take long. */
  isListedAddress(address: string, done: (isListed: boolean) => void): void {
    const open = new Set(this.#hosts());
    if (open.size === 0) return done(false);
    for (const host of [...open]) {
      this.#sources.addressesOf(host, (addresses) => {
        if (!open.delete(host)) return;
        const isListed = addresses.some((one) => isSameAddress(one, address));
        if (isListed) open.clear();
        if (open.size === 0) done(isListed);
      });
    }
  }

  #hasSeen(der: Uint8Array, side: Side): boolean {
    const hosts = this.#hosts();
    return [...this.#dialled.values()].some((shown) =>
      hosts.includes(shown.host) && shown.sides.includes(side) && equals(shown.der, der)
    );
  }

  #hosts(): string[] {
    return this.#roster().memberships.flatMap(({ members }) => [...members.values()])
      .flatMap(listedHosts);
  }
}

const refusal = (certificate: Certificate, what: string): string =>
  `the certificate of ${certificate.name || "nobody"} is for ${hostsOf(certificate)}, and no ` +
  `server.N line has ${what}; ${howToAdmit(certificate)}`;

export function howToAdmit({ addresses, dnsNames, commonName }: Certificate): string {
  const names = dnsNames.length > 0 || commonName === null ? dnsNames : [commonName];
  if (addresses.length > 0 || names.some((name) => !name.includes("*"))) {
    return `to admit it, add its name to ${ALLOWED_KEY}`;
  }
  const why = names.length > 0 ? "a * names no member, so " : "";
  return `${why}issue it for a listed host, or for a name in ${ALLOWED_KEY}`;
}

/** An IPv6 address has several spellings, and may have a zone. */
function isSameAddress(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) => parseAddress(text.split("%", 1)[0]));
  return first !== null && first.join() === second?.join();
}
