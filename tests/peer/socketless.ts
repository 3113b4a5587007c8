// A server with a real disk and clock, whose clients need no sockets.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HostClock } from "../../lib/host/clock.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { HostRandom } from "../../lib/host/random.ts";
import { LONE_AFTER } from "../../lib/server/peer/links/lone_client.ts";
import { Peer } from "../../lib/server/peer/peer.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { writeConnectRequest } from "../../lib/codec/wire/client.ts";
import { defaultConfig } from "../support/default_config.ts";
import { FakeLink } from "../support/fakes/link.ts";
import { frameOf } from "../support/planted_faults/faulty_client.ts";
import { until } from "../support/until.ts";

const connectFrame = () =>
  frameOf((out) => {
    const session = { lastZxidSeen: 0n, timeOut: 30_000, sessionId: 0n, passwd: null };
    writeConnectRequest(out, { protocolVersion: 0, ...session }, false);
  });

export const existsFrame = (path = "/", watch = false) =>
  frameOf((out) => {
    out.int(1);
    out.int(OpCode.exists);
    out.ustring(path);
    out.boolean(watch);
  });

class Client extends FakeLink {
  /** True if the reply came at once. */
  send(bytes = existsFrame()) {
    this.written = "";
    this.handler.bytes(bytes);
    return this.written !== "";
  }

  /** As `send`, and waits for the reply. */
  async ask(bytes = existsFrame()) {
    const isAtOnce = this.send(bytes);
    await until(() => this.written !== "", "a reply");
    return isAtOnce;
  }

  /** Sends the single requests that make it a lone client. None is answered at once. */
  async becomeLone() {
    for (let i = 0; i < LONE_AFTER; i++) assert.equal(await this.ask(), false);
  }
}

/** Runs `test` with connected clients. */
export async function withClients(test, count = 2, newClock = () => new HostClock()) {
  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-lone-"));
  const overrides = ["admin.enableServer=false", "maxClientCnxns=0"];
  let accept;
  const network = { listen: (_at, accepted) => (accept = accepted, { close() {} }) };
  const ports = { network, disk: new HostDisk(), random: new HostRandom() };
  const peer = new Peer(
    defaultConfig({ clientPort: 0, dataDir, overrides }),
    { ...ports, newClock, note: () => {} },
    { failed: (fault) => assert.fail(fault.message) },
  );
  try {
    peer.start();
    await until(() => peer.server !== null && peer.store.lastSnapshot !== null, "the start");
    const clients = Array.from({ length: count }, () => new Client());
    await Promise.all(clients.map((client) => (accept(client), client.ask(connectFrame()))));
    await test(...clients);
  } finally {
    await new Promise((done) => peer.stop(done));
    rmSync(dataDir, { recursive: true });
  }
}
