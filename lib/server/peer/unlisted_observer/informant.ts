// An unlisted observer's link to the election port of one member. It asks who leads, always with
// the same bytes: a vote for nobody, in the form of 3.4.6, which has no room for a membership. A
// member answers a server that is not a voter, and does nothing else with its message (quorum.md
// 2.4 rule 1).

import { type Address, addressText } from "../../../base/address.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Clock, Closable, Link } from "../../../ports.ts";
import type { Notification } from "../../../codec/records/election.ts";
import {
  notificationFrame,
  readNotification,
  writeInitialMessage,
} from "../../../codec/wire/election.ts";
import { ByteQueue, FrameSplitter, NOTIFICATION_MAX } from "../../../codec/wire/frames.ts";
import { NOBODY, ServerState } from "../../zab/election/election.ts";
import type { ElectionPorts } from "../links/election.ts";
import { authenticate } from "../links/member_sasl.ts";

const QUESTION: Notification = {
  state: ServerState.looking,
  leader: NOBODY,
  zxid: NOBODY,
  electionEpoch: 0n,
  peerEpoch: NOBODY,
  version: 1,
  config: null,
};

export type Answered = (answer: Notification | Fault) => void;

export class Informant {
  readonly address: Address;
  readonly #sid: Sid;
  readonly #withinMs: Millis;
  readonly #keepAlive: boolean;
  readonly #ports: ElectionPorts;
  readonly #clock: Clock;
  #dial: Closable | null = null;
  #link: Link | null = null;
  #wasLinked = false;
  /** How many messages may still come on this link without another question. */
  #owed = 0;
  /** `older`: so many of the next messages may have been written before this caller asked. */
  #waiting: { older: number; readonly done: Answered }[] = [];

  constructor(
    address: Address,
    sid: Sid,
    withinMs: Millis,
    ports: ElectionPorts,
    keepAlive = false,
  ) {
    this.#keepAlive = keepAlive;
    this.address = address;
    this.#sid = sid;
    this.#withinMs = withinMs;
    this.#ports = ports;
    this.#clock = ports.newClock();
  }

  get isAsking(): boolean {
    return this.#waiting.length > 0;
  }

  /** `done` gets an answer that the member has written after this call, or why there is none. */
  ask(done: Answered): void {
    if (this.#link === null && this.#dial === null) this.#connect();
    this.#waiting.push({ older: this.#owed, done });
    if (this.#waiting.length === 1) this.#question();
  }

  /** Closes the link and forgets who waits. The next question opens another link. */
  close(): void {
    this.#clock.wakeAt(null, () => {});
    this.#dial?.close();
    this.#link?.destroy();
    this.#dial = null;
    this.#link = null;
    this.#waiting = [];
  }

  #connect(): void {
    // On a new link, a member repeats the last message that it had for this id (quorum.md 1.7).
    this.#owed = this.#wasLinked ? 1 : 0;
    const done = (link: Link | Fault): void =>
      link instanceof Fault ? this.#failed(link) : this.#greet(link);
    const options = { keepAlive: this.#keepAlive };
    this.#dial = this.#ports.network.dial(this.address, this.#withinMs, done, undefined, options);
  }

  #greet(link: Link): void {
    const { sasl, newClock } = this.#ports;
    const out = new Output();
    writeInitialMessage(out, { sid: this.#sid, version: 0n, addresses: [] });
    link.write(out.take());
    const queue = new ByteQueue();
    const exchange = sasl?.dial(queue, addressText(this.address), this.address.host) ?? null;
    if (exchange === null) return this.#linked(link);
    const login = authenticate(link, queue, exchange, newClock(), this.#withinMs, (result) => {
      if (result instanceof Fault) this.#failed(result);
      else this.#linked(result);
    });
    if (this.#dial !== null) this.#dial = login;
  }

  #linked(link: Link): void {
    this.#dial = null;
    this.#link = link;
    this.#wasLinked = true;
    const where = addressText(this.address);
    const queue = new ByteQueue();
    const frames = new FrameSplitter(NOTIFICATION_MAX, where, queue, 1);
    const hint = "check that this is an election port, and the settings for TLS and SASL";
    link.attach({
      bytes: (chunk) => {
        queue.push(chunk);
        while (this.#link === link) {
          const answer = nextAnswer(frames);
          if (answer === null) return;
          if (!(answer instanceof Fault)) this.#answered(answer);
          else this.#failed(new Fault("PROTOCOL", "its answer is not a vote", { where, hint }));
        }
      },
      drained: () => {},
      closed: () => this.#failed(new Fault("LINK", "it closed the connection", { where, hint })),
    });
    this.#question();
  }

  #question(): void {
    if (this.#link === null) return;
    this.#owed += 1;
    this.#link.write(notificationFrame(QUESTION, 40));
    this.#clock.wakeAt(this.#clock.now().mono + this.#withinMs, () => {
      const where = addressText(this.address);
      this.#failed(new Fault("TIMEOUT", `it did not answer in ${this.#withinMs} ms`, { where }));
    });
  }

  #answered(answer: Notification): void {
    this.#owed = Math.max(0, this.#owed - 1);
    const served = this.#waiting.filter(({ older }) => older === 0);
    this.#waiting = this.#waiting.filter(({ older }) => older > 0);
    for (const caller of this.#waiting) caller.older -= 1;
    if (this.isAsking) this.#question();
    else this.#clock.wakeAt(null, () => {});
    for (const { done } of served) done(answer);
  }

  #failed(fault: Fault): void {
    const waiting = this.#waiting;
    this.close();
    for (const { done } of waiting) done(fault);
  }
}

/** Null: it is not complete yet. */
function nextAnswer(frames: FrameSplitter): Notification | Fault | null {
  try {
    const payload = frames.next();
    return payload === null ? null : readNotification(payload).notification;
  } catch (error) {
    if (!isFault(error)) throw error;
    return error;
  }
}
