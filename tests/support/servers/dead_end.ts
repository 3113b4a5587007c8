// A port of the test's own that closes every connection. It is for clients that must not dial: if
// one does, it reaches no other program.

import { once } from "node:events";
import { createServer } from "node:net";

export async function deadEnd(): Promise<number> {
  const listener = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(listener, "listening");
  return listener.unref().address().port;
}
