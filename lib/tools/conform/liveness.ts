// Decides whether the tested server is down. A port that refuses connections proves that. An open
// port proves nothing: the server may be frozen, or a forwarder may accept connections in its place.

import type { Address } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import { pause } from "../remote/remote.ts";
import { connect } from "./case.ts";
import { type ConnectionPorts, RawConnection } from "./connection.ts";
import type { Conversation } from "./conversation.ts";

/** A server that is ending may accept a connection for a moment, and then closes it. */
const LOOK_MS = 100;
const LOOKS_MAX = 5;
/** A server that is busy or elects a leader gets the time of three answers, and at least 5 s. */
const AWAY_WAITS = 3;
const AWAY_MIN_MS = 5_000;

interface LivenessOptions {
  readonly ports: ConnectionPorts;
  readonly address: Address;
  readonly patienceMs: Millis;
  readonly isStopped?: () => boolean;
}

export class Liveness {
  readonly #options: LivenessOptions;
  readonly #talk: () => Conversation;
  /** How many connect requests the server has answered in this run. */
  #answers = 0;

  /** All conversations of the run, also those of `talk`, must call {@link noteConnected}. */
  constructor(options: LivenessOptions, talk: () => Conversation) {
    this.#options = options;
    this.#talk = talk;
  }

  noteConnected(): void {
    this.#answers++;
  }

  async isDown(): Promise<boolean> {
    const { ports, patienceMs, isStopped } = this.#options;
    const clock = ports.newClock();
    const deadline = clock.now().mono + Math.max(AWAY_WAITS * patienceMs, AWAY_MIN_MS);
    // A server that has never answered was not ended by a case.
    const hasServed = this.#answers > 0;
    while (await this.#isListening()) {
      if (!hasServed || isStopped?.() === true || await this.#answersConnect()) return false;
      if (clock.now().mono > deadline) break;
      await pause(ports, LOOK_MS);
    }
    return true;
  }

  async #answersConnect(): Promise<boolean> {
    const before = this.#answers;
    const conversation = this.#talk();
    await conversation.run([connect("a", {}, {})]);
    await conversation.end();
    return this.#answers > before;
  }

  async #isListening(): Promise<boolean> {
    const { ports, address, patienceMs } = this.#options;
    let isOpen = true;
    for (let look = 0; look < LOOKS_MAX; look++) {
      try {
        const connection = await RawConnection.open(ports, address, patienceMs);
        const came = await connection.next(LOOK_MS);
        connection.cut();
        if (came !== "closed") return true;
        isOpen = true; // it may close connections without a request, or have too many
      } catch (error) {
        if (!isFault(error)) throw error;
        isOpen = false;
        await pause(ports, LOOK_MS);
      }
    }
    return isOpen;
  }
}
