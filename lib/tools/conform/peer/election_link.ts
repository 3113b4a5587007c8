// One connection on an election port, after its greeting. It sends notifications, correct or not, and
// keeps those that arrive.

import { isFault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { Link } from "../../../ports.ts";
import type { Notification } from "../../../codec/records/election.ts";
import {
  type NotificationForm,
  notificationFrame,
  readNotification,
} from "../../../codec/wire/election.ts";
import { FrameSplitter } from "../../../codec/wire/frames.ts";
import { framed } from "../message.ts";
import { onlyOthers } from "../transcript.ts";
import type { Bell } from "./bell.ts";
import type { SaidLog } from "./log.ts";
import { broken, Failure } from "./wrong.ts";

/** Longest notification of any release (quorum.md 1.6). */
const FRAME_MAX = 1 << 20;

/** A notification that the tested server has sent. */
export interface Vote extends Notification {
  readonly form: NotificationForm;
}

export interface ElectionLinkParts {
  readonly bell: Bell;
  readonly log: SaidLog;
}

export class ElectionLink {
  readonly name: string;
  isClosed = false;
  readonly votes: Vote[] = [];
  readonly #link: Link;
  readonly #seat: ElectionLinkParts;
  readonly #frames = new FrameSplitter(FRAME_MAX, "election port");
  readonly #heard: (vote: Vote) => void;

  constructor(
    link: Link,
    name: string,
    seat: ElectionLinkParts,
    heard: (vote: Vote) => void = () => {},
  ) {
    this.name = name;
    this.#link = link;
    this.#seat = seat;
    this.#heard = heard;
    link.attach({
      bytes: (chunk) => this.bytes(chunk),
      drained: () => {},
      closed: () => {
        if (this.isClosed) return;
        this.isClosed = true;
        seat.log.happened(name, "closed");
        seat.bell.ring();
      },
    });
  }

  say(notification: Notification, form: NotificationForm = 44): void {
    this.raw(notificationFrame(notification, form), { of: "notification" });
  }

  raw(bytes: Uint8Array, layout: Parameters<SaidLog["message"]>[2] = { of: "raw" }): void {
    if (this.isClosed) return;
    this.#seat.log.message(this.name, "sent", layout, bytes);
    this.#link.write(bytes);
  }

  /** The server must close the connection. */
  async closes(within: Millis): Promise<void> {
    const isClosed = await this.#seat.bell.until(() => this.isClosed ? true : null, within);
    if (isClosed !== null) return;
    this.#seat.log.happened(this.name, "silent");
    throw broken("the connection stays open", "Java closes it");
  }

  /** The first notification on this connection that `isMeant` accepts. */
  async vote(within: Millis, isMeant: (vote: Vote) => boolean = () => true): Promise<Vote> {
    const look = (): Vote | "closed" | null =>
      this.votes.find(isMeant) ?? (this.isClosed ? "closed" : null);
    const vote = await this.#seat.bell.until(look, within);
    if (vote === "closed") throw new Failure({ kind: "closed", awaited: { what: "vote" } });
    this.#seat.log.judge(vote === null ? this.votes : [vote]);
    if (vote !== null) return vote;
    this.#seat.log.happened(this.name, "silent");
    throw broken(`no such answer came${onlyOthers(this.votes)}`, "Java answers");
  }

  cut(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#link.destroy();
    this.#seat.bell.ring();
  }

  /** As {@link PacketLink.leave}; on this port nobody has to notice. */
  leave(): Promise<void> {
    this.cut();
    return Promise.resolve();
  }

  bytes(chunk: Uint8Array): void {
    const { log, bell } = this.#seat;
    this.#frames.push(chunk);
    try {
      for (let frame = this.#frames.next(); frame !== null; frame = this.#frames.next()) {
        const entry = log.message(this.name, "came", { of: "notification" }, framed(frame));
        const { notification, form } = readNotification(frame);
        const vote = { ...notification, form };
        log.read(vote, entry);
        this.votes.push(vote);
        this.#heard(vote);
      }
    } catch (error) {
      if (!isFault(error)) throw error;
      log.happened(this.name, "garbage");
      this.cut();
    }
    bell.ring();
  }
}
