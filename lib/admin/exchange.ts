// One request and its whole answer on a link of their own, as for a four-letter word.

import { concat } from "@std/bytes";
import type { Address, Clock, Closable, Link, Millis, Network } from "../ports.ts";
import { Fault } from "../base/errors.ts";

const ANSWER_MAX = 64 << 20;
export const LATE = "it did not answer in time";

/**
 * Sends `request` as Latin-1 and reads until the other side closes. `trouble` says why the bytes may
 * not be all. `isShut`: the sending side is shut behind the request.
 */
export function exchangeBytes(
  { network, newClock }: { readonly network: Network; readonly newClock: () => Clock },
  to: Address,
  request: string,
  within: Millis,
  isShut: boolean,
  done: (answer: { bytes: Uint8Array; trouble: string | null }) => void,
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
  const end = (trouble: string | null): void => {
    close();
    done({ bytes: concat(chunks), trouble });
  };
  clock.wakeAt(clock.now().mono + within, () => end(LATE));
  const dial = network.dial(to, within, (link) => {
    if (link instanceof Fault) return end(link.message);
    open = link;
    link.attach({
      bytes: (chunk) => {
        chunks.push(chunk);
        if ((size += chunk.length) > ANSWER_MAX) end("its answer is too long");
      },
      drained: () => {},
      closed: (why) => end(why?.message ?? null),
    });
    link.write(Uint8Array.from(request, (letter) => letter.charCodeAt(0)));
    if (isShut) link.end();
  });
  return { close };
}
