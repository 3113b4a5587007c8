// One SASL exchange between two members as packets in a queue (quorum.md 10.2).
//
//   dialler                              acceptor
//   IN_PROGRESS (empty)  ------------->
//                        <-------------  IN_PROGRESS challenge
//   IN_PROGRESS response ------------->
//                        <-------------  SUCCESS proof, or ERROR
//
// With Kerberos, the first token is a ticket, and one or two more rounds follow.
//
// Must agree with Java's SaslQuorumAuthServer and SaslQuorumAuthLearner.

import { type AcceptingSide, KerberosInitiator } from "../../auth/mechanism.ts";
import {
  answerChallenge,
  isProof,
  type SaslCredentials,
  type SaslRefusal,
  type SaslService,
} from "../../auth/sasl.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { GssInitiator } from "../../../ports.ts";
import { type QuorumAuthPacket, writeQuorumAuthPacket } from "../../../codec/records/quorum.ts";
import type { ByteQueue } from "../../../codec/wire/frames.ts";
import { AUTH_MAGIC, AuthReader, AuthStatus, hasAuthMagic } from "../../../codec/wire/learner.ts";

export const MEMBER_SERVICE: SaslService = {
  realm: "zk-quorum-sasl-md5",
  uri: "zookeeper-quorum/zk-quorum-sasl-md5",
};
/** The longest token that is read. */
const TOKEN_MAX = 64 * 1024;
/** Java's server gives up after this many challenges. */
const CHALLENGES_MAX = 5;
const EMPTY = new Uint8Array(0);

/** What an exchange does next: it sends a packet, waits for more bytes, or is over. */
export type SaslStep =
  | { readonly type: "send"; readonly bytes: Uint8Array }
  | { readonly type: "wait" }
  /** The next bytes in the queue belong to the protocol itself. */
  | { readonly type: "open" }
  | { readonly type: "refused"; readonly why: string };

export interface SaslExchange {
  /**
   * Call this until it waits or is over. Call it again when more bytes have arrived. Faults:
   * LENGTH, SHORT.
   */
  next(): SaslStep;
  /** Called when the exchange can continue after it waited for something else than bytes. */
  onReady?: () => void;
  /** The link is closed, or the time is over. */
  close?(): void;
}

const WAIT: SaslStep = { type: "wait" };
const OPEN: SaslStep = { type: "open" };
const refused = (why: string): SaslStep => ({ type: "refused", why });

const send = (status: number, token: Uint8Array | null): SaslStep => {
  const out = new Output(64);
  writeQuorumAuthPacket(out, { magic: AUTH_MAGIC, status, token });
  return { type: "send", bytes: out.take() };
};

export class Accepting implements SaslExchange {
  readonly #newSide: () => AcceptingSide;
  readonly #isRequired: boolean;
  readonly #queue: ByteQueue;
  readonly #reader: AuthReader;
  /** Null until the other side begins to authenticate. */
  #side: AcceptingSide | null = null;
  #challenges = 0;
  /** The step that follows the last packet. */
  #end: SaslStep | null = null;

  constructor(
    newSide: () => AcceptingSide,
    isRequired: boolean,
    queue: ByteQueue,
    where: string,
  ) {
    this.#newSide = newSide;
    this.#isRequired = isRequired;
    this.#queue = queue;
    this.#reader = new AuthReader(queue, where, TOKEN_MAX);
  }

  next(): SaslStep {
    if (this.#end !== null) return this.#end;
    if (this.#side === null) {
      const isSasl = hasAuthMagic(this.#queue);
      if (isSasl === null) return WAIT;
      if (!isSasl) return this.#unproven("it does not authenticate");
      this.#side = this.#newSide();
    }
    const packet = this.#reader.next();
    return packet === null ? WAIT : this.#answer(this.#side, packet);
  }

  #answer(side: AcceptingSide, { status, token }: QuorumAuthPacket): SaslStep {
    if (status !== AuthStatus.inProgress || token === null) return this.#fail("it gave up");
    const answer = side.step(token);
    if ("why" in answer) return this.#fail(answer.why);
    if (answer.user !== null) {
      this.#end = OPEN;
      return send(AuthStatus.success, answer.token);
    }
    this.#challenges += 1;
    if (this.#challenges > CHALLENGES_MAX) return this.#fail("it needs too many steps");
    return send(AuthStatus.inProgress, answer.token ?? EMPTY);
  }

  #fail(why: string): SaslStep {
    this.#end = this.#unproven(why);
    return send(AuthStatus.error, EMPTY);
  }

  /** During a rolling upgrade, members that cannot authenticate yet may be accepted. */
  #unproven(why: string): SaslStep {
    return this.#isRequired ? refused(why) : OPEN;
  }
}

export class DiallingWithPassword implements SaslExchange {
  readonly #login: SaslCredentials;
  readonly #nonce: string;
  readonly #reader: AuthReader;
  #stage: "start" | "challenge" | "proof" = "start";
  #proof = "";

  constructor(login: SaslCredentials, nonce: string, queue: ByteQueue, where: string) {
    this.#login = login;
    this.#nonce = nonce;
    this.#reader = new AuthReader(queue, where, TOKEN_MAX);
  }

  next(): SaslStep {
    if (this.#stage === "start") {
      this.#stage = "challenge";
      return send(AuthStatus.inProgress, EMPTY);
    }
    const packet = this.#reader.next();
    return packet === null ? WAIT : this.#answer(packet);
  }

  #answer({ status, token }: QuorumAuthPacket): SaslStep {
    if (status === AuthStatus.error || token === null) return refused("it refused our login");
    if (this.#stage === "proof") {
      if (status === AuthStatus.success && isProof(token, this.#proof)) return OPEN;
      return refused("it does not know the password");
    }
    if (status !== AuthStatus.inProgress) return refused("it sent no challenge");
    const answer = answerChallenge(MEMBER_SERVICE, token, this.#login, this.#nonce);
    if ("why" in answer) return refused(answer.why);
    this.#stage = "proof";
    this.#proof = answer.proof;
    return send(AuthStatus.inProgress, answer.response);
  }
}

export class DiallingWithKerberos implements SaslExchange {
  onReady: () => void = () => {};
  readonly #context: GssInitiator;
  readonly #side: KerberosInitiator;
  readonly #reader: AuthReader;
  #isStarted = false;
  /** Our next token is being made. */
  #isBusy = false;
  #answer: Uint8Array | SaslRefusal | null = null;

  constructor(context: GssInitiator, queue: ByteQueue, where: string) {
    this.#context = context;
    this.#side = new KerberosInitiator(context);
    this.#reader = new AuthReader(queue, where, TOKEN_MAX);
  }

  next(): SaslStep {
    if (!this.#isStarted) {
      this.#isStarted = true;
      this.#make(null);
    }
    const answer = this.#answer;
    if (answer !== null) {
      this.#answer = null;
      return "why" in answer ? refused(answer.why) : send(AuthStatus.inProgress, answer);
    }
    if (this.#isBusy) return WAIT;
    const packet = this.#reader.next();
    if (packet === null) return WAIT;
    if (packet.status === AuthStatus.error) return refused("it refused our login");
    if (packet.status === AuthStatus.success) {
      return this.#side.isDone ? OPEN : refused("it did not prove who it is");
    }
    if (this.#side.isDone || packet.token === null) return refused("it does not end the login");
    this.#make(packet.token);
    return this.next();
  }

  #make(token: Uint8Array | null): void {
    this.#isBusy = true;
    let isNow = true;
    this.#side.step(token, (answer) => {
      this.#isBusy = false;
      this.#answer = answer;
      if (!isNow) this.onReady();
    });
    isNow = false;
  }

  close(): void {
    this.#context.close();
  }
}
