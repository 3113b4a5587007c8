// A network without sockets. For each dial, the test says what the other side does.

import { Buffer } from "node:buffer";
import { Fault } from "../../../lib/base/errors.ts";
import { FakeLink } from "./link.ts";
import type { FakeTime } from "./time.ts";

export const REFUSED = new Fault("LINK", "connection refused", { system: "ECONNREFUSED" });
/** The dial fails with this fault when its time is over. */
export const DROPPED = new Fault("TIMEOUT", "no connection in time");

/**
 * `sideAt(address)` returns a fault of the dial, or a function that gets the request as Latin-1.
 * That returns text or bytes before a close, a fault that breaks the link, or null for silence.
 */
export function fakeNetwork(time: FakeTime, sideAt) {
  const dials = [];
  const dial = (to, within, done) => {
    const [side, link] = [sideAt(to), new FakeLink()];
    link.write = (bytes) => (link.written += Buffer.from(bytes).toString("latin1"), true);
    dials.push({ to, within, link, at: time.now });
    const due = time.proc.after(side === DROPPED ? within : 0, () => {
      if (side instanceof Fault) return done(side);
      done(Object.assign(link, { certificateLives: side.certificateLives }));
      const answer = side(link.written);
      if (answer === null) return;
      if (answer instanceof Fault) return link.handler.closed(answer);
      link.handler.bytes(new Uint8Array(Buffer.from(answer)));
      if (link.state !== "destroyed") link.handler.closed(null);
    });
    return { close: () => due.cancel() };
  };
  return { dial, dials };
}
