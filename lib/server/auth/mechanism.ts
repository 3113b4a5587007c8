// The two sides of a SASL mechanism. Each gets a token and answers with one. Clients and members
// send the tokens in different packets (client.md 9.2, quorum.md 10.2).
//
// DIGEST-MD5 is in sasl.ts. GSSAPI (Kerberos, RFC 4752) sets up a security context first. Then the
// accepting side offers "no security layer", and the other side agrees and may name an identity.

import { Buffer } from "node:buffer";
import { isFault } from "../../base/errors.ts";
import type { GssAcceptor, GssInitiator } from "../../ports.ts";
import {
  checkResponse,
  digestChallenge,
  hasPassword,
  type SaslCredentials,
  type SaslRefusal,
  type SaslService,
} from "./sasl.ts";

export type { SaslRefusal } from "./sasl.ts";

/** The next token; `user` is null until the other side has authenticated. */
export type Accepted =
  | { readonly token: Uint8Array | null; readonly user: string | null }
  | SaslRefusal;

/**
 * The side to which others authenticate. Do not call it again after it returned a user or a
 * refusal.
 */
export interface AcceptingSide {
  step(token: Uint8Array): Accepted;
}

export class DigestAcceptor implements AcceptingSide {
  readonly #service: SaslService;
  readonly #nonce: string;
  readonly #users: ReadonlyMap<string, string>;
  readonly #nameOf: NameRule | null;
  #isChallenged = false;

  /** `nameOf` gives the id of a user whose name has an @: Java takes it for a principal. */
  constructor(
    service: SaslService,
    nonce: string,
    users: ReadonlyMap<string, string>,
    nameOf: NameRule | null = null,
  ) {
    this.#nameOf = nameOf;
    this.#service = service;
    this.#nonce = nonce;
    this.#users = users;
  }

  step(token: Uint8Array): Accepted {
    if (!this.#isChallenged) {
      if (token.length > 0) return { why: "DIGEST-MD5 begins with an empty token" };
      this.#isChallenged = true;
      return { token: digestChallenge(this.#service, this.#nonce), user: null };
    }
    const checked = checkResponse(this.#service, this.#nonce, token, this.#users);
    if ("why" in checked) return checked;
    const { user, proof } = checked;
    const id = idOfUser(user, this.#nameOf);
    return typeof id === "string" ? { token: proof, user: id } : id;
  }
}

/** The id that DIGEST-MD5 would give for this user and password; null if it would refuse them. */
export function passwordLogin(
  login: SaslCredentials,
  users: ReadonlyMap<string, string>,
  nameOf: NameRule | null,
): string | null {
  const id = hasPassword(login, users) ? idOfUser(login.user, nameOf) : null;
  return typeof id === "string" ? id : null;
}

const idOfUser = (user: string, nameOf: NameRule | null): string | SaslRefusal =>
  nameOf !== null && user.includes("@") ? nameOf(user, user) : user;

/** The only layer that we offer is "none", with a buffer size of 0. */
const NO_LAYER = Uint8Array.of(1, 0, 0, 0);
const EMPTY = new Uint8Array(0);

/** The id of a principal. `asked` is the identity that it asked for, or its own name. */
export type NameRule = (principal: string, asked: string) => string | SaslRefusal;

export class KerberosAcceptor implements AcceptingSide {
  readonly #context: GssAcceptor;
  readonly #nameOf: NameRule;
  #principal = "";
  #stage: "context" | "offer" | "choice" = "context";

  constructor(context: GssAcceptor, nameOf: NameRule) {
    this.#context = context;
    this.#nameOf = nameOf;
  }

  step(token: Uint8Array): Accepted {
    try {
      const result = this.#next(token);
      if ("why" in result || result.user !== null) this.#context.close();
      return result;
    } catch (error) {
      this.#context.close();
      if (!isFault(error)) throw error;
      return { why: error.message };
    }
  }

  #next(token: Uint8Array): Accepted {
    if (this.#stage === "choice") return this.#chosen(this.#context.unwrap(token));
    if (this.#stage === "offer") return this.#offer();
    if (token.length === 0) return { why: "Kerberos begins with a ticket" };
    const { token: answer, peer } = this.#context.accept(token);
    if (peer === null) return { token: answer, user: null };
    this.#principal = peer;
    this.#stage = "offer";
    return answer.length === 0 ? this.#offer() : { token: answer, user: null };
  }

  #offer(): Accepted {
    this.#stage = "choice";
    return { token: this.#context.wrap(NO_LAYER), user: null };
  }

  #chosen(choice: Uint8Array): Accepted {
    if (choice.length < 4 || choice[0] !== NO_LAYER[0]) return { why: "it wants a security layer" };
    const asked = Buffer.from(choice.subarray(4)).toString("utf8");
    const user = this.#nameOf(this.#principal, asked === "" ? this.#principal : asked);
    return typeof user === "string" ? { token: null, user } : user;
  }
}

/** The side that authenticates with Kerberos. */
export class KerberosInitiator {
  readonly #context: GssInitiator;
  #isEstablished = false;
  /** We have sent our choice; only the acceptance is missing. */
  isDone = false;

  constructor(context: GssInitiator) {
    this.#context = context;
  }

  /**
   * `token` is null at the start. `done` may be called at once, or after the key centre has
   * answered.
   */
  step(token: Uint8Array | null, done: (answer: Uint8Array | SaslRefusal) => void): void {
    const failed = (why: string): void => {
      this.#context.close();
      done({ why });
    };
    if (this.#isEstablished) {
      try {
        const offer = this.#context.unwrap(token ?? EMPTY);
        if ((offer[0] & NO_LAYER[0]) === 0) return failed("it insists on a security layer");
        const choice = this.#context.wrap(NO_LAYER);
        this.#context.close();
        this.isDone = true;
        return done(choice);
      } catch (error) {
        if (!isFault(error)) throw error;
        return failed(error.message);
      }
    }
    this.#context.initiate(token, (result) => {
      if (isFault(result)) return failed(result.message);
      this.#isEstablished = result.isEstablished;
      done(result.token);
    });
  }
}
