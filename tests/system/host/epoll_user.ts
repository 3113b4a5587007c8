// Run by tests/system/cli/transport_test.ts on Deno. It loads the epoll transport for the kind of
// server and from the library that are named, sends a byte to itself, and prints what it saw. It
// must end without calling `exit`.

import process from "node:process";
import { loadPoller, nativeCallsBound } from "../../../lib/host/net/epoll/load.ts";
import { epollNetwork } from "../../../lib/host/net/epoll/sockets.ts";
import { soon } from "../../../lib/host/loop_work.ts";

const poller = loadPoller({ hearsDisk: process.argv[2] === "member", library: process.argv[3] });
await nativeCallsBound();
console.log(`native code: ${Deno.permissions.querySync({ name: "ffi" }).state}`);
if (typeof poller === "string") console.log(poller);
else {
  const network = epollNetwork(poller);
  const accepted = (link) =>
    link.attach({ bytes: ([byte]) => console.log(`got ${byte}`), drained() {}, closed() {} });
  const listener = network.listen({ host: "127.0.0.1", port: 0 }, accepted, (at) => {
    network.dial(at, 10_000, (link) => {
      link.write(Uint8Array.of(7));
      link.end();
      // By then a thread waits. The task makes the poller look once more, after the last close.
      setTimeout(() => (soon(() => {}), listener.close()), 200);
    });
  });
}
