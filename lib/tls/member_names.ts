// Decides which callers the members' ports admit (tls-sasl.md 6). A trusted chain is not enough,
// because the same authority often issues the certificates of clients. A caller must name a listed
// host, show the certificate of a member, or come from a listed address.
//
// A caller does not say who it is during the handshake, so any member's host counts. Java's own check
// of names is in chain.ts, and comes first where a key asks for it.

import { equals } from "@std/bytes";
import { parseAddress } from "../auth/ip.ts";
import { isAnyHost } from "../base/address.ts";
import type { Sid } from "../base/ids.ts";
import type { Address } from "../ports.ts";
import type { Certificate } from "./certificate.ts";
import { hostsOf, namesHost } from "./host_names.ts";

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
  /** The certificates that we show now. */
  ownCertificates(): readonly Certificate[];
  /** Calls `done` once, with no address if the host is unknown. */
  addressesOf(host: string, done: (addresses: readonly string[]) => void): void;
}

export const listedHosts = (member: Member | undefined): string[] =>
  (member?.addresses ?? []).map(({ host }) => host).filter((host) => !isAnyHost(host));

export const namesAny = (certificate: Certificate, hosts: readonly string[]): boolean =>
  hosts.some((host) => namesHost(certificate, host));

export class MemberNames {
  #roster: () => Roster;
  readonly #sources: MemberSources;
  /** The latest certificate at each port of a listed host that we have dialled. */
  readonly #dialled = new Map<string, { host: string; der: Uint8Array }>();

  constructor(roster: Roster, sources: MemberSources) {
    this.#roster = () => roster;
    this.#sources = sources;
  }

  /** `roster` is asked for each caller, so that a reconfig and a reload count at once. */
  follow(roster: () => Roster): void {
    this.#roster = roster;
  }

  /** `done` hears why a caller with a trusted certificate is refused, or null. */
  judge(certificate: Certificate, address: string, done: (why: string | null) => void): void {
    if (this.knows(certificate)) return done(null);
    this.isListedAddress(address, (isListed) => done(isListed ? null : refusal(certificate)));
  }

  /** Whether a certificate is admitted from any address. */
  knows(certificate: Certificate): boolean {
    const hosts = this.#hosts();
    const ofOthers = [...this.#dialled.values()].filter(({ host }) => hosts.includes(host));
    return namesAny(certificate, [...hosts, ...this.#roster().allowedNames]) ||
      [...this.#sources.ownCertificates(), ...ofOthers].some(({ der }) =>
        equals(der, certificate.der)
      );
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

  /**
   * Remembers what a dialled member has shown. Behind NAT, nothing else tells a member whose
   * certificate names no listed host from a client.
   */
  sawAt({ host, port }: Address, { der }: Certificate): void {
    this.#dialled.set(`${host} ${port}`, { host, der });
    const hosts = this.#hosts();
    for (const [place, seen] of this.#dialled) {
      if (!hosts.includes(seen.host)) this.#dialled.delete(place);
    }
  }

  #hosts(): string[] {
    return this.#roster().memberships.flatMap(({ members }) => [...members.values()])
      .flatMap(listedHosts);
  }
}

const refusal = (certificate: Certificate): string =>
  `the certificate of ${certificate.name || "nobody"} is for ${hostsOf(certificate)}, and no ` +
  `server.N line has that host or this address; to admit it, add its name to ${ALLOWED_KEY}`;

/** An IPv6 address has several spellings, and may have a zone. */
function isSameAddress(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) => parseAddress(text.split("%", 1)[0]));
  return first !== null && first.join() === second?.join();
}
