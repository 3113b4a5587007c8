// Clients of a simulated member that only send bytes, so that no library hides a refusal.

import { Buffer } from "node:buffer";
import { passwordOf } from "../../lib/server/requests/passwords.ts";
import { CLIENT_PORT } from "../../lib/sim/cluster.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { Process } from "../../lib/sim/world.ts";
import { TIMEOUT_MS } from "./held_clients.ts";

export function connectRequest(timeoutMs = TIMEOUT_MS, session = 0n) {
  const bytes = Buffer.alloc(49);
  bytes.writeInt32BE(45, 0);
  bytes.writeInt32BE(timeoutMs, 16);
  bytes.writeBigInt64BE(session, 20);
  bytes.writeInt32BE(16, 28);
  if (session !== 0n) bytes.set(passwordOf(session), 32);
  return new Uint8Array(bytes);
}

/** Connects and sends `bytes`. `session` is that of the answer, `closedAt` the time of the close. */
export async function arrive(sim, node, bytes = connectRequest(), host = "10.0.2.1") {
  const network = new SimNetwork(sim.cluster.internet, new Process(sim.world, "client"), host);
  const to = { host: node.host, port: CLIENT_PORT };
  const link = await new Promise((done) => network.dial(to, 1000, done));
  const client = { link, at: sim.world.now, got: Buffer.alloc(0), session: null, closedAt: null };
  link.attach({
    bytes: (chunk) => {
      client.got = Buffer.concat([client.got, chunk]);
      if (client.got.length >= 20) client.session = client.got.readBigInt64BE(12);
    },
    drained: () => {},
    closed: () => client.closedAt = sim.world.now,
  });
  link.write(bytes);
  return client;
}

export const outcomes = (clients) =>
  clients.map(({ session, closedAt }) => closedAt ? "closed" : session ? "served" : "waits");
