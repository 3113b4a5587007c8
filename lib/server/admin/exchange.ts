// One request and its whole answer on a link of their own, as for a four-letter word.

import { concat } from "@std/bytes";
import type { Clock, Closable, Link, Network } from "../../ports.ts";
import type { Address } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import { type Silence, TOO_SLOW } from "./silence.ts";

const ANSWER_MAX = 64 << 20;

export interface Exchanged {
  readonly bytes: Uint8Array;
  /** Why the bytes may not be the whole answer; null if they are. */
  readonly trouble: Silence | null;
}

/**
 * Sends `request` as Latin-1 and reads until the other side closes. `isShut`: the sending side is
 * shut behind the request. With `enough` bytes, the rest is not awaited.
 */
export function exchangeBytes(
  { network, newClock }: { readonly network: Network; readonly newClock: () => Clock },
  to: Address,
  request: string,
  within: Millis,
  isShut: boolean,
  done: (answer: Exchanged) => void,
  enough = Infinity,
): Closable {
  const clock = newClock();
  const chunks: Uint8Array[] = [];
  let size = 0;
  let open: Link | null = null;
  const close = (): void => {
    clock.wakeAt(null, () => {});
    if (open === null) dial.close();
    else open.destroy();
  };
  const end = (trouble: Silence | null): void => {
    close();
    done({ bytes: concat(chunks), trouble });
  };
  const deadline = clock.now().mono + within;
  const dial = network.dial(to, within, (link) => {
    if (link instanceof Fault) return end(silenceOfDial(link));
    open = link;
    clock.wakeAt(deadline, () => end(TOO_SLOW));
    link.attach({
      bytes: (chunk) => {
        chunks.push(chunk);
        if ((size += chunk.length) > ANSWER_MAX) {
          end({ state: "foreign", why: "its answer is too long" });
        } else if (size >= enough) end(null);
      },
      drained: () => {},
      closed: (fault) => end(fault && { state: "closed", why: fault.message }),
    });
    link.write(Uint8Array.from(request, (letter) => letter.charCodeAt(0)));
    if (isShut) link.end();
  });
  return { close };
}

/** With TLS, a dial can also fail after the server has accepted the connection. */
export function silenceOfDial({ message: why, detail }: Fault): Silence {
  if (detail.isConnected === true) return TOO_SLOW;
  return { state: detail.isHandshake === true ? "closed" : "unreachable", why };
}
