// Probes the servers in turn while the client's own attempts cannot bring it back: while its
// session is lost, and while it is connected to a read-only server. Its owner decides what a
// finding means.

import type { Millis } from "../base/time.ts";
import type { Alarms } from "./async/alarms.ts";
import { type Finding, probe } from "./probe.ts";
import type { Rotation } from "./rotation.ts";
import type { ClientSession } from "./session.ts";
import type { LinkPorts } from "./session_link.ts";

const FIRST_PAUSE_MS: Millis = 100;
/** The longest pause between two probes, as a share of the session timeout. */
const PAUSE_MAX = 1 / 3;

export class Scout {
  readonly #ports: LinkPorts;
  readonly #alarm: ReturnType<Alarms["add"]>;
  readonly #session: ClientSession;
  readonly #rotation: Rotation;
  /** `attempt` is the number by which the rotation finds that server again. */
  readonly #found: (finding: Finding, attempt: number) => void;
  #endProbe = (): void => {};
  #attempt = 0;
  #isRunning = false;

  constructor(
    ports: LinkPorts,
    alarms: Alarms,
    session: ClientSession,
    rotation: Rotation,
    found: (finding: Finding, attempt: number) => void,
  ) {
    this.#ports = ports;
    this.#alarm = alarms.add();
    this.#session = session;
    this.#rotation = rotation;
    this.#found = found;
  }

  /** Does nothing while the scout runs. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#probeAfter(FIRST_PAUSE_MS);
  }

  stop(): void {
    this.#isRunning = false;
    this.#alarm(null);
    this.#endProbe();
  }

  #probeAfter(pause: Millis): void {
    this.#alarm(this.#ports.clock.now().mono + pause, () => {
      const attempt = this.#attempt++;
      this.#endProbe = probe(this.#ports, this.#session, this.#rotation.at(attempt), (finding) => {
        this.#probeAfter(Math.min(2 * pause, PAUSE_MAX * this.#session.timeoutMs));
        if (finding !== null) this.#found(finding, attempt);
      });
    });
  }
}
