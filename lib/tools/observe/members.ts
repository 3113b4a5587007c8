// Where the members of the observed ensemble serve clients, and which member answers at an address.
// A configuration often has no client ports, so such an address is a guess until it has answered.

import { type Address, addressText } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import { ZkError } from "../../client/client.ts";
import type { Membership } from "../../server/config/config.ts";
import { identityInConf, sidsBehind } from "../remote/identity.ts";
import { openSession, type Remote } from "../remote/remote.ts";
import { sameMember } from "../remote/turns.ts";
import { type Place, placesOf, type UsualPorts } from "../remote/target.ts";
import { askMember } from "../remote/words.ts";

/** How long a member may take to accept a session. */
export const CONNECT_MS = 15_000;

export interface Whereabouts {
  /** The client ports that the user has named with `--ask`. They replace all guesses. */
  readonly named: readonly Place[] | null;
  readonly listed: Membership;
  /** Client ports of members whose numbers are unknown. */
  readonly servers: readonly Address[];
  readonly usual: UsualPorts;
  /** Null: without TLS. */
  readonly securePort: number | null;
}

export class Members {
  readonly remote: Remote;
  readonly #where: Whereabouts;

  constructor(remote: Remote, where: Whereabouts) {
    this.remote = remote;
    this.#where = where;
  }

  get areNamed(): boolean {
    return this.#where.named !== null;
  }

  /** One place for each member. Members on one host may have the same. */
  expected(membership: Membership): readonly Place[] {
    const { named, usual, securePort } = this.#where;
    return named ?? placesOf(membership, usual, securePort);
  }

  /** Each address at which a member may be, once. */
  candidates(membership: Membership): Place[] {
    const { named, listed, servers, usual, securePort } = this.#where;
    const others = named !== null ? [] : [
      ...placesOf(listed, usual, securePort),
      ...servers.map((client) => ({ sid: -1n, client, admin: null })),
    ];
    const places = new Map<string, Place>();
    for (const place of [...this.expected(membership), ...others]) {
      if (!places.has(addressText(place.client))) places.set(addressText(place.client), place);
    }
    return [...places.values()];
  }

  /** The number that the server tells with `conf`; null if it does not. */
  async toldSid(place: Place): Promise<Sid | null> {
    const conf = await askMember(this.remote, place, "conf");
    return typeof conf === "string" ? identityInConf(conf).sid : null;
  }

  /** Which server serves at this place, or why that is unknown. It may open a session there. */
  async identify(
    place: Place,
    membership: Membership,
    signal: AbortSignal,
  ): Promise<Sid | string> {
    const srvr = await askMember(this.remote, place, "srvr", CONNECT_MS);
    if (typeof srvr !== "string" && srvr.state !== "refusing") return srvr.why;
    if (typeof srvr === "string" && /standalone|read-only/.test(srvr)) {
      return "this server is not part of a quorum";
    }
    const conf = await askMember(this.remote, place, "conf");
    const told = typeof conf === "string" ? identityInConf(conf).sid : null;
    if (told !== null) return told;
    const isRefused = typeof conf === "string" || conf.state === "refusing";
    const why = isRefused ? "allow the word conf" : `conf: ${conf.why}`;
    try {
      const options = { ...sameMember(place.client), connectWithinMs: CONNECT_MS };
      const client = await openSession(this.remote, options, signal);
      const [sid, other] = sidsBehind(client.sessionId, membership);
      await client.close();
      return other === undefined ? sid : `it is server ${sid} or ${other}; ${why}`;
    } catch (error) {
      if (!(error instanceof ZkError)) throw error;
      return error.message;
    }
  }
}
