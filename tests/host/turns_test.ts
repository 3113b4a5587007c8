// Real sockets of a port for clients: their work takes turns, and the links of members do not wait
// for it. The test is the server's turns, and decides when a task runs.
// Runs in its own process: it counts all work that the process still awaits.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { HostHttp } from "../../lib/host/net/http.ts";
import { PIECE_BYTES } from "../../lib/host/net/socket_link.ts";
import { CredentialFiles } from "../../lib/host/tls/credentials.ts";
import { RevocationProofs } from "../../lib/host/tls/revocation_proofs.ts";
import { TlsSecurity } from "../../lib/host/tls/tls.ts";
import { inTurns } from "../../lib/server/peer/operators/in_turns.ts";
import { Seeded } from "../support/generate.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { loopWork } from "../../lib/host/loop_work.ts";
import { TRANSPORTS } from "../support/transports.ts";
import { until } from "../support/until.ts";

const HOST = "127.0.0.1";

class HeldTurns {
  hasTime = true;
  isCrowded = false;
  tasks = [];
  spend() {}
  later = (lane, task) => void this.tasks.push({ lane, task });
  run = this.later;

  /** Runs the tasks as they come, until `isDone`. Returns their lanes. */
  async serveUntil(isDone) {
    const lanes = [];
    for (;;) {
      await until(() => isDone() || this.tasks.length > 0);
      if (isDone()) return lanes;
      const { lane, task } = this.tasks.shift();
      lanes.push(lane);
      task();
    }
  }
}

function newSecurity(clientAuth = "none") {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-turns-"));
  const own = issue({ hosts: [HOST] });
  const store = (path) => ({ path, type: "PEM", password: "", passwordPath: null });
  const files = new CredentialFiles({
    keyStore: store(pemStore(join(dir, "key.pem"), own)),
    trustStore: store(pemTrust(join(dir, "ca.pem"), own)),
    versions: ["TLSv1.2", "TLSv1.3"],
    ciphers: null,
    reloads: false,
  }, () => {});
  rmSync(dir, { recursive: true });
  const policy = { accepts: "tls", dials: "tls", revocation: "none", handshakesMax: -1 };
  const rules = { ...policy, clientAuth, detectionMs: 60_000 };
  return new TlsSecurity(files, rules, new RevocationProofs(), () => {});
}

/** Calls `use` with a port, the links that it accepts, and a function that connects to it. */
async function listening(network, turns, use, isTls = false) {
  const [links, sockets] = [[], []];
  let listener;
  const { port } = await new Promise((ready) => {
    listener = network.listen({ host: HOST, port: 0 }, (link) => links.push(link), ready, {
      turns,
    });
  });
  const dial = () => {
    const to = { host: HOST, port };
    sockets.push(isTls ? connectTls({ ...to, rejectUnauthorized: false }) : connect(to));
    return sockets.at(-1).on("error", () => {});
  };
  try {
    await use(links, dial);
  } finally {
    for (const one of [...links, ...sockets]) one.destroy();
    listener.close();
  }
}

const NETWORKS = { ...TRANSPORTS };
for (const [name, newNetwork] of Object.entries(TRANSPORTS)) {
  NETWORKS[`TLS above ${name}`] = () => newNetwork(undefined, newSecurity());
}

for (const [name, newNetwork] of Object.entries(NETWORKS)) {
  describe(`the link of a client on ${name}`, () => {
    const linked = (use) => {
      const turns = new HeldTurns();
      return listening(newNetwork(), turns, async (links, dial) => {
        const got = { chunks: [], length: 0, drains: 0 };
        const socket = dial().on("data", (chunk) => {
          got.chunks.push(chunk);
          got.length += chunk.length;
        });
        await turns.serveUntil(() => links.length === 1);
        links[0].attach({ bytes() {}, drained: () => got.drains += 1, closed() {} });
        await use({ turns, link: links[0], socket, got });
      }, name.startsWith("TLS"));
    };

    it("sends a long write in pieces that wait for their turns, and does not change it", () =>
      linked(async ({ turns, link, got }) => {
        const bytes = new Seeded(1).bytes(5 * PIECE_BYTES);
        assert.equal(link.write(bytes), false);
        await until(() => turns.tasks.length === 1 && got.length > 0);
        assert.ok(link.queued >= 4 * PIECE_BYTES && got.drains === 0, `${link.queued}`);
        const lanes = await turns.serveUntil(() => got.length === bytes.length && got.drains > 0);
        assert.ok(lanes.length >= 4 && lanes.every((lane) => lane === "sending"), `${lanes}`);
        assert.deepEqual([link.queued, got.drains], [0, 1]);
        assert.ok(Buffer.concat(got.chunks).equals(bytes));
        assert.ok(Buffer.from(new Seeded(1).bytes(bytes.length)).equals(bytes));
      }));

    // The poller would otherwise hold up the runtime's loop, and each piece would wait for 20 ms.
    it("expects the runtime's answer while the runtime has a piece, and no longer after its end", async () => {
      for (const end of ["sent", "destroyed"]) {
        await linked(async ({ turns, link, got }) => {
          const before = loopWork.awaited;
          link.write(new Uint8Array(PIECE_BYTES));
          assert.equal(loopWork.awaited - before, name === "epoll" ? 0 : 1);
          if (end === "destroyed") link.destroy();
          else await turns.serveUntil(() => got.length === PIECE_BYTES && link.queued === 0);
          await until(() => loopWork.awaited <= before);
        });
        await until(() => loopWork.awaited === 0);
      }
    });

    it("keeps the order of parts of any length, also if it ends behind them", () =>
      linked(async ({ turns, link, socket, got }) => {
        const dice = new Seeded(2);
        const lengths = [1, 24, 8192, 8193, 40_000, 70_000, PIECE_BYTES + 1];
        const parts = Array.from({ length: 60 }, () => dice.bytes(dice.pick(lengths)));
        parts.forEach((part, i) => link.write(part, i % 3 < 2));
        link.end();
        await turns.serveUntil(() => socket.readableEnded);
        assert.ok(Buffer.concat(got.chunks).equals(Buffer.concat(parts)));
      }));
  });
}

if ("epoll" in TRANSPORTS) {
  it("on epoll, a member is read while clients wait for a turn with time, and none is left out", () => {
    const turns = new HeldTurns();
    return listening(
      TRANSPORTS.epoll(),
      turns,
      (clients, dialClient) =>
        listening(TRANSPORTS.epoll(), undefined, async (members, dialMember) => {
          const [member, ...sockets] = [dialMember(), ...Array.from({ length: 20 }, dialClient)];
          await until(() => clients.length === 20 && members.length === 1);
          const heard = [];
          const handler = (who) => ({ bytes: () => heard.push(who), drained() {}, closed() {} });
          clients.forEach((link) => link.attach(handler("client")));
          members[0].attach(handler("member"));
          turns.hasTime = false;
          await Promise.all(sockets.map((one) => new Promise((done) => one.write("a", done))));
          for (let count = 1; count <= 3; count++) {
            member.write("b");
            await until(() => heard.length >= count);
          }
          assert.deepEqual(heard, ["member", "member", "member"]);
          turns.hasTime = true;
          await until(() => heard.length === 23);
        }),
    );
  });
}

for (const [name, newNetwork] of Object.entries(TRANSPORTS)) {
  describe(`a client's TLS handshake above ${name}`, () => {
    it("waits for its turn, and the check of its certificate for another", () => {
      const turns = new HeldTurns();
      return listening(newNetwork(undefined, newSecurity("want")), turns, async (links, dial) => {
        dial();
        assert.deepEqual(await turns.serveUntil(() => links.length === 1), [
          "handshakes",
          "logins",
        ]);
      }, true);
    });

    it("costs nothing if its client has given up meanwhile", () => {
      const [turns, security] = [new HeldTurns(), newSecurity()];
      turns.spend = assert.fail;
      return listening(newNetwork(undefined, security), turns, async (links, dial) => {
        const socket = dial();
        await until(() => turns.tasks.length === 1);
        socket.destroy();
        await until(() => security.counts.handshakes === 0);
        turns.tasks[0].task();
        assert.deepEqual([links.length, security.counts.failed], [0, 1]);
      }, true);
    });
  });
}

it("a page waits for its turn, and is not made for a caller that has gone", async () => {
  const [turns, asked] = [new HeldTurns(), []];
  const answer = (exchange) => {
    asked.push(exchange.target);
    exchange.answer(200, {});
    exchange.end();
  };
  let [listener, gone] = [null, 0];
  const watched = {
    listen: (at, first, ...rest) =>
      new HostHttp().listen(at, (exchange) => {
        first(exchange);
        const { onGone } = exchange;
        exchange.onGone = () => (gone += 1, onGone());
      }, ...rest),
  };
  const { port } = await new Promise((ready) => {
    listener = inTurns(watched, turns).listen({ host: HOST, port: 0 }, answer, ready, {
      idleMs: 0,
    });
  });
  try {
    const leaving = connect(port, HOST);
    leaving.write("GET /a HTTP/1.1\r\nHost: x\r\n\r\n");
    await until(() => turns.tasks.length === 1);
    leaving.destroy();
    await until(() => gone === 1);
    const answered = once(get({ host: HOST, port, path: "/b", agent: false }), "response");
    assert.deepEqual(await turns.serveUntil(() => asked.length > 0), ["pages", "pages"]);
    const [response] = await answered;
    assert.deepEqual([asked, response.resume().statusCode], [["/b"], 200]);
  } finally {
    listener.close();
  }
});
