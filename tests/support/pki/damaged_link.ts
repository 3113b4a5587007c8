// Proxies that damage one chunk of a TLS connection, in the handshake or after it.

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import { Seeded } from "../generate.ts";

const HOST = "127.0.0.1";
/** After some damages, both sides would wait for more bytes until their time limit. */
const QUIET_MS = 40;
const FATAL_ALERT = Buffer.of(21, 3, 3, 0, 2, 2, 40);

export const flipped = (chunk, at) => chunk.map((byte, i) => i === at ? ~byte : byte);

const DAMAGES = [
  (to, chunk, dice) => to.write(flipped(chunk, dice.below(12))), // in the headers
  (to, chunk, dice) => to.write(flipped(chunk, dice.below(chunk.length))),
  (to, chunk, dice) => to.write(Buffer.concat([chunk, dice.bytes(40)])),
  (to, chunk, dice) => to.end(chunk.subarray(0, dice.below(chunk.length))),
  (to, chunk) => to.write(Buffer.concat([chunk, chunk])),
  (to, chunk) => to.write(Buffer.concat([chunk, FATAL_ALERT])),
  (to, chunk) => to.end(chunk),
  (to, chunk) => to.write(chunk, () => to.destroyed || to.resetAndDestroy()),
];

/** Calls `use` with a port that leads to `port`: once for each damage and each early chunk. */
export async function withEachDamage(port, dice, use) {
  for (const damage of DAMAGES) {
    await Promise.all([0, 1, 2, 3, 4].map(async (place) => {
      const own = new Seeded(dice.below(2 ** 31)); // the links reach their places in any order
      const proxy = createServer((near) => forward(near, connect(port, HOST), place, damage, own));
      await once(proxy.listen(0, HOST), "listening");
      await use(proxy.address().port).finally(() => proxy.close());
    }));
  }
}

/**
 * Calls `use` with a port that leads to `port`. `pass(chunk, isFromDialler, to)` sends each chunk on.
 * The proxy passes no close on, so each side must end its connection for a reason of its own.
 */
export async function withOpenProxy(port, pass, use) {
  const sockets = [];
  const proxy = createServer({ allowHalfOpen: true }, (near) => {
    const far = connect({ port, host: HOST, allowHalfOpen: true });
    sockets.push(near, far);
    for (const [from, to] of [[near, far], [far, near]]) {
      from.on("error", () => {}).on("data", (chunk) => pass(chunk, from === near, to));
    }
  });
  await once(proxy.listen(0, HOST), "listening");
  try {
    await use(proxy.address().port);
  } finally {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  }
}

function forward(near, far, place, damage, dice) {
  let [chunks, alarm] = [0, undefined];
  const close = () => [near, far].forEach((socket) => socket.destroy());
  for (const [from, to] of [[near, far], [far, near]]) {
    from.on("error", close).on("close", () => to.end());
    from.on("data", (chunk) => {
      if (chunks++ === place) damage(to, chunk, dice);
      else to.write(chunk);
      clearTimeout(alarm);
      if (chunks > place) alarm = setTimeout(close, QUIET_MS);
    });
  }
}
