// One member of the ensemble that the kit plays: its election port, its quorum port, and how it
// votes. It keeps the rule for connections (quorum.md 1.3): of two members, the one with the higher
// id dials.

import type { Address } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Closable, Link } from "../../../ports.ts";
import type { Notification } from "../../../codec/records/election.ts";
import {
  GREETING_V1,
  type InitialMessage,
  type NotificationForm,
  readInitialMessage,
  writeInitialMessage,
} from "../../../codec/wire/election.ts";
import { type ConnectionPorts, dial } from "../connection.ts";
import type { Bell } from "./bell.ts";
import { broken } from "./wrong.ts";
import { ElectionLink, type Vote } from "./election_link.ts";
import type { SaidLog } from "./log.ts";
import { PacketLink } from "./packet_link.ts";

export interface Greeting extends InitialMessage {
  /** All of it came in one segment, as Java needs it. */
  readonly isWhole: boolean;
}

export interface SeatParts {
  readonly ports: ConnectionPorts;
  readonly bell: Bell;
  readonly log: SaidLog;
  readonly patienceMs: Millis;
  readonly quietMs: Millis;
  readonly sid: Sid;
  readonly election: Address;
  readonly quorum: Address;
  /** The tested server. */
  readonly server: { readonly sid: Sid; readonly election: Address; readonly quorum: Address };
}

export const greetingBytes = (sid: Sid, at: Address): Uint8Array => {
  const out = new Output();
  writeInitialMessage(out, { sid, version: GREETING_V1, addresses: [at] });
  return out.take();
};

export class Seat {
  readonly name: string;
  /** What the tested server has sent to this member, the newest last. */
  votes: Vote[] = [];
  readonly greetings: Greeting[] = [];
  /** Connections on the quorum port that no case has taken yet. */
  learners: PacketLink[] = [];
  /** The answer to a vote of the looking server. Null: none. */
  answer: (vote: Vote) => Notification | null = () => null;
  link: ElectionLink | null = null;
  readonly #parts: SeatParts;
  readonly #listeners: Closable[] = [];
  /** All connections with the running server, also those that nobody has read yet. */
  readonly #links = new Set<Link>();
  #isClosed = false;
  #isDialling = false;

  constructor(parts: SeatParts) {
    this.#parts = parts;
    this.name = `member ${parts.sid}`;
  }

  get sid(): Sid {
    return this.#parts.sid;
  }

  get electionAddress(): Address {
    return this.#parts.election;
  }

  /** Listens on both ports. Rejects with a Fault when that fails. */
  async open(): Promise<void> {
    const { election, quorum } = this.#parts;
    await this.#listen(election, (link) => this.#greeted(link));
    // A connection that sends nothing only tests the port.
    await this.#listen(quorum, (link) =>
      link.attach({
        bytes: (chunk) => {
          const learner = this.packetLink(link, "learner");
          this.learners.push(learner);
          learner.bytes(chunk);
          this.#parts.bell.ring();
        },
        drained: () => {},
        closed: () => {},
      }));
  }

  close(): void {
    this.#isClosed = true;
    for (const listener of this.#listeners) listener.close();
    this.release();
    this.forget();
  }

  /** The tested server is a new process from now on. */
  forget(): void {
    this.link?.cut();
    this.link = null;
    this.votes = [];
    this.greetings.length = 0;
    for (const link of this.#links) link.destroy();
    this.#links.clear();
  }

  /** Closes the connections on the quorum port. */
  release(): void {
    for (const learner of this.learners.splice(0)) learner.cut();
  }

  packetLink(link: Link, server: "leader" | "learner", name = this.name): PacketLink {
    const { bell, log, patienceMs, quietMs } = this.#parts;
    return new PacketLink({ link, name, bell, log, patienceMs, quietMs, server });
  }

  /** Sends a notification to the tested server, on a new connection if there is none. */
  async say(notification: Notification, form: NotificationForm = 44): Promise<void> {
    (await this.connected()).say(notification, form);
  }

  /** The working connection to the tested server's election port. */
  async connected(): Promise<ElectionLink> {
    const { bell, patienceMs } = this.#parts;
    if (this.link === null || this.link.isClosed) await this.#dial();
    const live = (): ElectionLink | null => this.link?.isClosed === false ? this.link : null;
    const link = await bell.until(live, patienceMs);
    if (link === null) {
      throw broken(`no connection to the election port`, `Java dials member ${this.sid} back`);
    }
    return link;
  }

  /**
   * Dials the tested server. With the lower id this is only a request to be dialled; with the
   * higher one it is the connection.
   */
  async #dial(): Promise<void> {
    const { ports, server, patienceMs, sid, election, log } = this.#parts;
    if (this.#isDialling) return;
    this.#isDialling = true;
    try {
      const link = await dial(ports, server.election, patienceMs);
      if (!this.#keeps(link)) return;
      const greeting = greetingBytes(sid, election);
      log.message(this.name, "sent", { of: "greeting" }, greeting);
      if (sid > server.sid) this.adopt(link);
      else link.attach({ bytes: () => {}, drained: () => {}, closed: () => {} });
      link.write(greeting);
    } catch (error) {
      if (!isFault(error)) throw error;
      throw broken(`no connection to the election port: ${error.message}`);
    } finally {
      this.#isDialling = false;
    }
  }

  /** False: this member has closed meanwhile, and so has the connection. */
  #keeps(link: Link): boolean {
    if (this.#isClosed) link.destroy();
    else this.#links.add(link);
    return !this.#isClosed;
  }

  /** Uses this connection from now on. */
  adopt(link: Link): ElectionLink {
    this.link?.cut();
    this.link = new ElectionLink(link, this.name, this.#parts, (vote) => this.#heard(vote));
    this.#parts.bell.ring();
    return this.link;
  }

  #heard(vote: Vote): void {
    this.votes.push(vote);
    const answer = this.answer(vote);
    if (answer !== null) this.link?.say(answer);
  }

  /** A connection to this member's election port begins with a greeting. */
  #greeted(link: Link): void {
    const { server, log, bell } = this.#parts;
    let bytes = new Uint8Array(0);
    let chunks = 0;
    const take = (chunk: Uint8Array): void => {
      chunks += 1;
      bytes = Uint8Array.from([...bytes, ...chunk]);
      const greeting = readInitialMessage(bytes);
      if (typeof greeting === "number") return;
      log.message(this.name, "came", { of: "greeting" }, bytes.subarray(0, greeting.size));
      if (greeting.sid !== server.sid) return link.destroy();
      this.greetings.push({ ...greeting, isWhole: chunks === 1 });
      if (server.sid > this.sid) this.adopt(link).bytes(bytes.slice(greeting.size));
      else {
        link.destroy();
        this.#dial().catch(() => {
          // The next message dials again, and reports it then.
        });
      }
      bell.ring();
    };
    link.attach({
      bytes: (chunk) => {
        try {
          take(chunk);
        } catch (error) {
          if (!isFault(error)) throw error;
          log.message(this.name, "came", { of: "raw" }, bytes);
          log.happened(this.name, "garbage");
          link.destroy();
        }
      },
      drained: () => {},
      closed: () => {},
    });
  }

  #listen(at: Address, accepted: (link: Link) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const take = (link: Link): void => {
        if (this.#keeps(link)) accepted(link);
      };
      const listener = this.#parts.ports.network.listen(at, take, (bound) => {
        if (isFault(bound)) reject(bound);
        else resolve();
      });
      this.#listeners.push(listener);
    });
  }
}
