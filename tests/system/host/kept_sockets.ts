// tests/system/host/host_test.ts runs this with --expose-gc. It simulates a runtime that keeps
// every socket for ever, as some releases of Deno do, and prints how many handlers of closed
// connections are in memory.

import { subscribe } from "node:diagnostics_channel";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { HostNetwork } from "../../../lib/host/net/network.ts";

const COUNT = 50;
const kept: unknown[] = [];
subscribe("net.server.socket", (message) => kept.push(message));

const handlers: WeakRef<object>[] = [];
let closed = 0;
const network = new HostNetwork();
const port = await new Promise<number>((done) => {
  network.listen({ host: "127.0.0.1", port: 0 }, (link) => {
    const handler = { bytes() {}, drained() {}, closed: () => void (closed += 1) };
    handlers.push(new WeakRef(handler));
    link.attach(handler);
  }, (bound) => done("port" in bound ? bound.port : 0));
});
for (let i = 0; i < COUNT; i++) {
  network.dial({ host: "127.0.0.1", port }, 5000, (link) => {
    if (!("attach" in link)) throw link;
    link.attach({ bytes() {}, drained() {}, closed() {} });
    link.end();
  });
}
while (closed < COUNT) await wait(5);
await wait(5); // a WeakRef that was created or read keeps its object until the turn ends
(globalThis as { gc?: () => void }).gc?.();
const left = handlers.filter((handler) => handler.deref() !== undefined).length;
console.log(`${kept.length} sockets, ${left} handlers`);
process.exit(0);
