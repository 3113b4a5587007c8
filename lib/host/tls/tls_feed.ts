// Lets a paused TLS socket make its sender wait. Deno's TLS takes over the handle of a TCP socket and
// reads on into memory while it is paused. So on Deno it gets a stream instead, which we feed from
// the socket only while the TLS socket is not paused.

import type { Socket } from "node:net";
import process from "node:process";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { isDeno } from "./credentials.ts";
import { LinkStream } from "../net/link_stream.ts";
import { pauseReading, resumeReading } from "../net/reading.ts";

const ADDRESS_FIELDS = ["remoteAddress", "remotePort", "localAddress", "localPort"] as const;

/** `start` makes the TLS socket above what it is given. `socket` is connected. */
export function tlsAbove(socket: Socket, start: (below: Socket) => TLSSocket): TLSSocket {
  if (!isDeno) return start(socket);
  // Bytes go past a LinkStream where they can, which saves a twentieth of a server's time.
  const link = socket instanceof LinkStream ? socket : null;
  const feed = new Duplex({
    read() {},
    write(chunk, encoding, written) {
      if (link === null) socket.write(chunk, written);
      else link._write(chunk, encoding, written);
    },
    final: (ended) => void socket.end(ended),
    destroy(error, destroyed) {
      socket.destroy();
      destroyed(error);
    },
  });
  // The runtimes take any Duplex here, though their types name only Socket.
  const secure = start(feed as Socket);
  for (const name of ADDRESS_FIELDS) Object.defineProperty(secure, name, { value: socket[name] });
  socket.setNoDelay(true);
  socket.on("end", () => feed.push(null));
  for (const below of [socket, feed]) below.on("error", (error) => secure.destroy(error));
  // Deno keeps a TLS socket until it is destroyed. Only after both sides have ended normally may it
  // still have bytes that its reader has not taken.
  socket.on("close", () => (socket.readableEnded && socket.writableEnded) || secure.destroy());
  // Deno does not end the stream below TLS, and Java's client notices only the end of TCP.
  secure.on("finish", () => feed.end());
  secure.on("close", () => socket.destroy());
  const follow = (): void => secure.isPaused() ? pauseReading(socket) : resumeReading(socket);
  // Deno starts a server's TLS in the next tick, and no byte may come before that. If the start
  // finds a hello that it must refuse, it throws where nobody can catch it, and the process ends.
  process.nextTick(() => {
    // Deno would keep all bytes that come after the end of TLS. Node drops them too.
    const take = (chunk: Uint8Array): unknown => secure.readableEnded || feed.push(chunk);
    socket.on("data", take);
    if (link !== null) link.reader = take;
    secure.on("pause", follow).on("resume", follow);
    resumeReading(socket);
  });
  return secure;
}
