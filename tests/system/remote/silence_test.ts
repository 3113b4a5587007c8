// Each way in which a port gives no answer has a result of its own, in each command that asks.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { askMember } from "../../../lib/tools/remote/words.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { startServer } from "../../../mod.ts";
import { runHere } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { runStatus } from "../../support/status.ts";

const host = "127.0.0.1";

describe("a port without an answer", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-silence-"));
  const [ca, stranger] = ["Root", "Stranger"].map((name) => issue({ name, isCa: true }));
  const keyStore = pemStore(join(dir, "own.pem"), issue({ issuer: ca, hosts: [host] }));
  const trust = ["--trust-store", pemTrust(join(dir, "ca.pem"), ca)];
  const stores = [...trust, "--key-store", keyStore];
  const ports = {};
  const [listeners, sockets] = [[], []];
  let server;

  async function listen(accepted) {
    const listener = createServer((socket) => {
      sockets.push(socket.on("error", () => {}));
      accepted(socket);
    });
    listeners.push(listener);
    await new Promise((done) => listener.listen(0, host, done));
    return listener.address().port;
  }

  before(async () => {
    [ports.tls, ports.dead] = await freePorts(2);
    ports.frozen = await listen(() => {});
    ports.proxy = await listen((socket) => socket.destroy());
    ports.other = await listen((socket) => socket.once("data", () => socket.end("hello\n")));
    server = await startServer({
      settings: [
        `secureClientPort=${ports.tls}`,
        `ssl.keyStore.location=${keyStore}`,
        `ssl.trustStore.location=${trust[1]}`,
      ],
    });
    ports.plain = server.port;
  });
  after(async () => {
    for (const socket of sockets) socket.destroy();
    for (const listener of listeners) listener.close();
    await server.stop();
    rmSync(dir, { recursive: true });
  });

  const wrongTrust = ["--trust-store", pemTrust(join(dir, "stranger.pem"), stranger)];
  const rows = [
    ["dead", "no stores", [], "unreachable", 2, /connection refused/],
    ["dead", "stores", stores, "unreachable", 2, /connection refused/],
    ["frozen", "no stores", ["--timeout", "1"], "slow", 2, /too slow or frozen[^]*--timeout/],
    ["frozen", "stores", [...stores, "--timeout", "1"], "slow", 2, /too slow or frozen/],
    ["proxy", "no stores", [], "closed", 2, /gives no answer/],
    ["proxy", "stores", stores, "closed", 2, /gives no answer/],
    ["other", "no stores", [], "foreign", 2, /not that of a ZooKeeper/],
    ["tls", "no stores", [], "needs-tls", 1, /could not be asked.*only TLS\n.*--trust-store/],
    [
      "tls",
      "no key store",
      trust,
      "needs-tls",
      1,
      /TLS with its client port fails.*\n.*--key-store/,
    ],
    ["tls", "another authority", wrongTrust, "needs-tls", 1, /TLS with its client port fails/],
    ["plain", "stores", stores, "lacks-tls", 1, /has no TLS\n.*leave out --trust-store/],
    ["tls", "stores", stores, null, 0, /^healthy/m],
  ];
  for (const [port, given, more, silence, code, text] of rows) {
    it(`is ${silence ?? "none"} for status at the ${port} port, with ${given}`, async () => {
      const ask = (...form) => runStatus(`${host}:${ports[port]}`, ...more, ...form);
      const [json, plain] = await Promise.all([ask("--json"), ask()]);
      assert.deepEqual(
        [JSON.parse(json.out).members[0].silence, json.code],
        [silence, code],
        json.out,
      );
      assert.match(plain.out, text);
    });
  }

  it("is slow if the AdminServer is, which stands in for a refused word", async () => {
    const place = { sid: 1n, client: server, admin: { host, port: ports.frozen } };
    assert.equal((await askMember(hostRemote(), place, "mntr", 1500)).state, "slow");
  });

  for (const [port, cause] of [["dead", /connection refused/], ["frozen", /not answer in time/]]) {
    it(`has its cause in step-down, health and the shell at the ${port} port`, async () => {
      const cfg = join(dir, "zoo.cfg");
      writeFileSync(cfg, `dataDir=${dir}\nclientPort=${ports[port]}\nclientPortAddress=${host}\n`);
      const at = `${host}:${ports[port]}`;
      const commands = [
        ["health", cfg, "--timeout", "1"],
        ["shell", "--server", at, "--timeout", "1s", "ls", "/"],
        ["step-down", at, "--admin-port", "0", "--timeout", "1"],
      ];
      await Promise.all(commands.map(async (words) => {
        const { code, out, err } = await runHere(words);
        assert.equal(code, 1);
        assert.match(out + err, cause, words[0]);
      }));
    });
  }
});
