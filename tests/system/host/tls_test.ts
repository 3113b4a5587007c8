// TLS as the host offers it, on real sockets: what gets in, what is refused and why, and what the
// refusal costs others.
// Runs first: it waits for timeouts, and would be the last to end in a run of a few files.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { createServer } from "node:http";
import { connect as connectTcp, createServer as createTcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { Fault } from "../../../lib/base/errors.ts";
import { cipherList, CredentialFiles, isDeno } from "../../../lib/host/tls/credentials.ts";
import { HostHttp } from "../../../lib/host/net/http.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { refuseOldDeno } from "../../../lib/host/system/runtime.ts";
import { RevocationProofs } from "../../../lib/host/tls/revocation_proofs.ts";
import { LINGER } from "../../../lib/host/net/socket_link.ts";
import { TlsSecurity } from "../../../lib/host/tls/tls.ts";
import { Purpose } from "../../../lib/server/tls/certificate.ts";
import { networkContract } from "../../support/contracts/network.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Seeded } from "../../support/generate.ts";
import { issue, revoke, seq, tlv } from "../../support/pki/certificates.ts";
import { flipped, withEachDamage, withOpenProxy } from "../../support/pki/damaged_link.ts";
import { ASCII_PASSWORD, pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { looseCertificates, looseForms } from "../../support/pki/loose_forms.ts";
import { PROTOCOLS, TlsProbe } from "../../support/pki/tls_probe.ts";
import { lacking } from "../../support/programs.ts";
import { BELOW_TLS, TRANSPORTS } from "../../support/transports.ts";
import { until, within } from "../../support/until.ts";

const HOST = "127.0.0.1";
let dir = "";
const root = issue({ name: "Root", isCa: true });
const other = issue({ name: "Other", isCa: true });
const middle = issue({ name: "Middle", isCa: true, issuer: root });
const server = issue({ name: "server", issuer: middle, hosts: ["localhost", HOST] });
const client = issue({ name: "client", issuer: middle });

before(() => void (dir = mkdtempSync(join(tmpdir(), "zkpeer-tls-"))));
after(() => rmSync(dir, { recursive: true, force: true }));

const file = (path) => ({ path, type: "PEM", password: "", passwordPath: null });
let count = 0;
const storeOf = (...chain) => file(pemStore(join(dir, `${++count}.pem`), ...chain));
const trustOf = (...anchors) => file(pemTrust(join(dir, `${++count}.pem`), ...anchors));

/** One side of TLS, and what it has logged. */
function side(options = {}) {
  const { chain = [server, middle], trust = [root], keyStore, ...policy } = options;
  const notes = [];
  const note = (level, _area, text, detail) => notes.push(`${level} ${text} ${detail?.why ?? ""}`);
  const files = new CredentialFiles({
    keyStore: keyStore ?? (chain === null ? null : storeOf(...chain)),
    trustStore: trustOf(...trust),
    versions: policy.versions ?? ["TLSv1.2", "TLSv1.3"],
    ciphers: policy.ciphers ?? null,
    isMember: policy.isMember,
    reloads: true,
  }, note);
  const security = new TlsSecurity(
    files,
    {
      accepts: "tls",
      dials: "tls",
      clientAuth: "need",
      revocation: "none",
      checksServerName: false,
      checksClientName: false,
      reverseLookup: false,
      detectionMs: 5000,
      handshakesMax: -1,
      ...policy,
    },
    new RevocationProofs(),
    note,
  );
  return { network: TRANSPORTS[BELOW_TLS.transport](LINGER, security), security, files, notes };
}

/** Listens, and answers each chunk with the name of its sender's certificate. */
async function listening({ network }, use) {
  const names = [];
  let listener = null;
  const port = await new Promise((done) => {
    listener = network.listen({ host: HOST, port: 0 }, (link) => {
      const name = link.certificateName ?? "nobody";
      names.push(name);
      link.attach({
        bytes: (chunk) => void link.write(new TextEncoder().encode(`${chunk.length} of ${name}`)),
        drained() {},
        closed() {},
      });
    }, (bound) => done(bound.port));
  });
  try {
    return await use(port, names);
  } finally {
    listener.close();
  }
}

/** Sends `bytes` once connected; resolves with the answer, or with the fault. */
function ask({ network }, port, bytes = 3, host = HOST) {
  return new Promise((done) => {
    network.dial({ host, port }, 10_000, (link) => {
      if (link instanceof Fault) return done(link.message);
      let text = "";
      link.attach({
        bytes: (chunk) => {
          text += new TextDecoder().decode(chunk);
          link.end();
        },
        drained() {},
        closed: (why) => done(text === "" ? `closed ${why?.message ?? ""}` : text),
      });
      link.write(new Uint8Array(bytes));
    });
  });
}

/** Asks again until the answer is yes. */
async function eventually(asked) {
  const stop = Date.now() + 20_000;
  while (!await asked()) {
    assert.ok(Date.now() < stop, `timeout: ${asked}`);
    await wait(20);
  }
}

const caller = (options) => side({ chain: [client, middle], ...options });

networkContract("TLS", () => ({
  network: side().network,
  host: HOST,
  name: "localhost",
  unknownName: "no-such-host.invalid",
  until,
  close: () => {},
}));

describe("TLS links", () => {
  it("name a client only if it passes a second check, where the policy asks for one", async () => {
    const [trusting, doubting] = [side(), side({ trust: [issue({ name: "other", isCa: true })] })];
    const isNamed = (namedBy) =>
      listening(side({ namedBy }), async (port) => {
        const answer = await ask(caller(), port);
        assert.match(answer, /^3 of /);
        return answer !== "3 of nobody";
      });
    assert.equal(await isNamed(trusting.security), true);
    assert.equal(await isNamed(doubting.security), false);
    assert.equal(await isNamed(null), false);
  });

  it("carry bytes both ways and name the client, in both versions", async () => {
    await listening(side(), async (port) => {
      for (const version of ["TLSv1.2", "TLSv1.3"]) {
        assert.equal(await ask(caller({ versions: [version] }), port), "3 of CN=client");
      }
      assert.match(await ask(caller(), port, 300_000), /of CN=client/);
    });
  });

  for (const [what, size] of [["much", 48 << 20], ["little", 1 << 20]]) {
    it(`that are held keep a limited number of bytes when the other sends ${what}`, async (t) => {
      let [held, fault, got] = [undefined, undefined, 0];
      const at = await new Promise((done) => {
        const listener = side().network.listen(
          { host: HOST, port: 0 },
          (link) => held = link,
          done,
        );
        t.after(() => listener.close());
      });
      const sender = await new Promise((done) => caller().network.dial(at, 10_000, done));
      t.after(() => [held, sender].forEach((link) => link.destroy()));
      await until(() => held !== undefined);
      const bytes = (chunk) => {
        if (got === 0) held.hold(true);
        got += chunk.length;
      };
      held.attach({ bytes, drained() {}, closed: (why) => fault = why });
      sender.attach({ bytes() {}, drained() {}, closed() {} });
      sender.write(new Uint8Array(size));
      await until(() => got > 0);
      for (let before = Infinity; sender.queued < before; await wait(300)) before = sender.queued;
      if (what === "much") assert.ok(sender.queued > size / 2, "the sender must wait");
      held.hold(false);
      await until(() => got === size);
      assert.equal(fault, undefined);
    });
  }

  it("that are held again and again lose nothing, and their senders stay behind", async (t) => {
    const [LINKS, SIZE, PIECE] = [4, 40 << 20, 1 << 18];
    const accepted = [];
    const at = await new Promise((done) => {
      const listener = side().network.listen(
        { host: HOST, port: 0 },
        (one) => accepted.push(one),
        done,
      );
      t.after(() => listener.close());
    });
    let [ended, mostAhead] = [0, 0];
    for (let i = 0; i < LINKS; i++) {
      const dialled = await new Promise((done) => caller().network.dial(at, 10_000, done));
      await until(() => accepted.length > i);
      t.after(() => [dialled, accepted[i]].forEach((link) => link.destroy()));
      const [sender, reader] = i % 2 === 0 ? [dialled, accepted[i]] : [accepted[i], dialled];
      let [sent, got, chunks] = [0, 0, 0];
      const send = () => {
        while (sent < SIZE) {
          const piece = new Uint8Array(PIECE).fill(sent / PIECE);
          sent += PIECE;
          if (!sender.write(piece)) return;
        }
        sender.end();
      };
      const bytes = (chunk) => {
        assert.equal(chunk[0], Math.floor(got / PIECE));
        got += chunk.length;
        mostAhead = Math.max(mostAhead, sent - got);
        reader.hold(true);
        (++chunks % 16 === 0 ? setTimeout : setImmediate)(() => reader.hold(false));
      };
      reader.attach({ bytes, drained() {}, closed: (why) => ended += +(!why && got === SIZE) });
      sender.attach({ bytes() {}, drained: send, closed() {} });
      send();
    }
    await until(() => ended === LINKS);
    assert.ok(mostAhead < SIZE / 2, `a sender was ${mostAhead} bytes ahead`);
  });

  /** A link that was accepted, one that was dialled, and the TCP sockets of a relay between them. */
  async function relayed(t) {
    let accepted, toServer, toClient;
    const at = await new Promise((done) => {
      const listener = side().network.listen(
        { host: HOST, port: 0 },
        (one) => accepted = one,
        done,
      );
      t.after(() => listener.close());
    });
    const relay = createTcpServer({ allowHalfOpen: true }, (socket) => {
      [toClient, toServer] = [socket, connectTcp({ ...at, allowHalfOpen: true })];
      toClient.on("error", () => {}).pipe(toServer, { end: false });
      toServer.on("error", () => {}).pipe(toClient, { end: false });
    });
    await new Promise((done) => relay.listen(0, HOST, done));
    const to = { host: HOST, port: relay.address().port };
    const dialled = await new Promise((done) => caller().network.dial(to, 10_000, done));
    await until(() => accepted !== undefined);
    relay.close();
    t.after(() => [accepted, dialled, toServer, toClient].forEach((one) => one.destroy()));
    return { accepted: [accepted, toServer, dialled], dialled: [dialled, toClient, accepted] };
  }

  for (const who of ["accepted", "dialled"]) {
    // Apache's Java client takes no notice of the end of TLS. It waits for that of TCP.
    it(`that were ${who} end their TCP connection too, after their last byte`, async (t) => {
      const [link, below, other] = (await relayed(t))[who];
      const SIZE = 8 << 20;
      let [got, isClosed] = [0, false];
      link.attach({ bytes() {}, drained() {}, closed: () => isClosed = true });
      other.attach({ bytes: ({ length }) => got += length, drained() {}, ended() {}, closed() {} });
      link.write(new Uint8Array(SIZE));
      link.end();
      await until(() => below.readableEnded && got === SIZE);
      assert.equal(isClosed, false, "it has ended only because it was cut");
    });

    it(`that were ${who} send all their bytes to a slow side that has ended first`, async (t) => {
      const [link, below, other] = (await relayed(t))[who];
      const SIZE = 16 << 20;
      let [got, hasEnded] = [0, false];
      const bytes = ({ length }) => {
        got += length;
        other.hold(true);
        setImmediate(() => other.hold(false));
      };
      link.attach({ bytes() {}, drained() {}, ended: () => hasEnded = true, closed() {} });
      other.attach({ bytes, drained() {}, closed() {} });
      other.write(Uint8Array.of(1));
      other.end();
      await until(() => hasEnded);
      link.write(new Uint8Array(SIZE));
      link.end();
      await until(() => below.readableEnded && got === SIZE);
    });

    for (const how of ["end", "destroy", "resetAndDestroy"]) {
      it(`that were ${who} close when their TCP connection does, by ${how}`, async (t) => {
        const [link, below] = (await relayed(t))[who];
        let isClosed = false;
        link.attach({ bytes() {}, drained() {}, closed: () => isClosed = true });
        below[how]();
        await within(until(() => isClosed), LINGER - 1000, () => "the link to close");
      });
    }
  }

  it("begin with a hello that may arrive byte by byte", async () => {
    await listening(side(), async (port) => {
      const splitter = createTcpServer((from) => {
        const to = connectTcp({ port, host: HOST, noDelay: true });
        to.pipe(from).on("error", () => to.destroy());
        from.once("data", async (hello) => {
          from.pause();
          for (const byte of hello) {
            to.write(Uint8Array.of(byte));
            await nextTurn();
          }
          from.pipe(to).on("error", () => from.destroy());
        });
      });
      await new Promise((done) => splitter.listen(0, HOST, done));
      assert.equal(await ask(caller(), splitter.address().port), "3 of CN=client");
      splitter.close();
    });
  });

  it("of a version that is not enabled are refused", async () => {
    await listening(side({ versions: ["TLSv1.3"] }), async (port) => {
      assert.match(await ask(caller({ versions: ["TLSv1.2"] }), port), /handshake failed/);
    });
  });

  it("that are damaged on their way end without an uncaught error on either side", async () => {
    const accepting = side();
    await listening(accepting, async (port) => {
      for (const version of ["TLSv1.2", "TLSv1.3"]) {
        const dialling = caller({ versions: [version] });
        await withEachDamage(port, new Seeded(1), (via) => ask(dialling, via));
        assert.equal(await ask(dialling, port), "3 of CN=client");
      }
      const { counts } = accepting.security;
      await until(() => counts.handshakes === 0, "no handshake is left");
      assert.ok(counts.failed > 20, `${counts.failed} handshakes have failed`);
    });
  });

  for (const version of PROTOCOLS) {
    for (const reader of ["accepting", "dialling"]) {
      it(`of ${version} end when the ${reader} side reads a damaged record`, async () => {
        const [links, faults] = [{}, {}];
        const take = (name) => (link) => {
          links[name] = link;
          link.attach({ bytes() {}, drained() {}, closed: (fault) => faults[name] = fault });
        };
        let listener = null;
        const { port } = await new Promise((done) => {
          listener = side().network.listen({ host: HOST, port: 0 }, take("accepting"), done);
        });
        let isDamaging = false;
        const pass = (chunk, isFromDialler, to) => {
          const isHit = isDamaging && isFromDialler === (reader === "accepting");
          to.write(isHit ? flipped(chunk, chunk.length - 1) : chunk);
        };
        await withOpenProxy(port, pass, async (via) => {
          const { network } = caller({ versions: [version] });
          network.dial({ host: HOST, port: via }, 10_000, take("dialling"));
          await until(() => links.accepting && links.dialling, "both handshakes");
          isDamaging = true;
          links[reader === "accepting" ? "dialling" : "accepting"].write(new Uint8Array(100));
          await until(() => reader in faults, "the end of the link", 10_000);
          assert.ok(faults[reader] instanceof Fault);
        }).finally(() => {
          listener.close();
          for (const link of Object.values(links)) link.destroy();
        });
      });
    }

    it(`of ${version} free their place when the client hangs up in the handshake`, async () => {
      const accepting = side();
      await listening(accepting, (port) => {
        let toServer = null;
        // The client's hello passes. When the server answers, its connection gets the end of TCP.
        const pass = (chunk, isFromDialler, to) =>
          isFromDialler ? (toServer = to).write(chunk) : toServer.end();
        return withOpenProxy(port, pass, async (via) => {
          ask(caller({ versions: [version] }), via);
          await until(() => accepting.notes.length > 0, "a refusal");
          assert.match(accepting.notes.join(), /closed during the TLS handshake/);
          assert.equal(accepting.security.counts.handshakes, 0);
        });
      });
    });
  }

  it("are refused to clients without a good certificate, with the cause in the log", async () => {
    const bad = [
      [{ chain: null }, /shows no certificate/],
      [{ chain: [issue({ issuer: other })] }, /no certificate of the trust store/],
      [{ chain: [issue({ issuer: root, days: [-9, -2] })] }, /expired on/],
      [{ chain: [client] }, /no certificate of the trust store/], // the authority between is missing
    ];
    const accepting = side();
    await listening(accepting, async (port, names) => {
      for (const [options, why] of bad) {
        accepting.notes.length = 0;
        assert.match(await ask(side(options), port), /closed|failed/);
        await until(() => accepting.notes.length > 0);
        assert.match(accepting.notes.join(), why);
      }
      assert.deepEqual(names, []);
      assert.equal(await ask(caller(), port), "3 of CN=client");
      const { handshakes, failed, exceeded } = accepting.security.counts;
      assert.deepEqual([handshakes, failed, exceeded], [0, bad.length, 0]);
    });
  });

  it("are refused to clients whose chain cannot be checked; the server continues", async () => {
    const issuer = issue({ name: "CA", isCa: true });
    const chain = [issue({ issuer }), issue({ name: "CA", isCa: true, keyType: "ed25519" })];
    const accepting = side({
      trust: [root, issue({ name: "CA", isCa: true, keyType: "ed25519" })],
    });
    await listening(accepting, async (port, names) => {
      assert.match(await ask(side({ chain }), port), /closed|failed/);
      await until(() => accepting.notes.length > 0);
      assert.match(accepting.notes.join(), /cannot have made its signature/);
      assert.deepEqual(names, []);
      assert.equal(await ask(caller(), port), "3 of CN=client");
    });
  });

  it("need no certificate with `want` and `none`, but a bad one is refused with `want`", async () => {
    await listening(side({ clientAuth: "want" }), async (port) => {
      assert.equal(await ask(side({ chain: null }), port), "3 of nobody");
      assert.equal(await ask(caller(), port), "3 of CN=client");
      assert.match(await ask(side({ chain: [issue({ issuer: other })] }), port), /closed|failed/);
    });
    await listening(side({ clientAuth: "none" }), async (port) => {
      assert.equal(await ask(caller(), port), "3 of nobody");
    });
  });

  it("are refused by clients whose server is a stranger or has another name", async () => {
    await listening(side(), async (port) => {
      assert.match(await ask(caller({ trust: [other] }), port), /CN=server: no certificate of the/);
      const checks = { checksServerName: true };
      assert.equal(await ask(caller(checks), port, 3, "localhost"), "3 of CN=client");
    });
    const named = issue({ name: "server", issuer: root, hosts: ["zk9.example"] });
    await listening(side({ chain: [named] }), async (port) => {
      const answer = await ask(caller({ checksServerName: true }), port);
      assert.match(answer, /is for zk9\.example, not for 127\.0\.0\.1/);
      assert.equal(await ask(caller(), port), "3 of CN=client");
    });
  });

  it("check the client's name by its address, and by the name of that only when allowed", async () => {
    const byName = side({ chain: [issue({ issuer: root, hosts: ["localhost"] })] });
    const byAddress = side({ chain: [issue({ issuer: root, hosts: [HOST] })] });
    await listening(side({ checksClientName: true }), async (port) => {
      assert.match(await ask(byAddress, port), /3 of/);
      assert.match(await ask(byName, port), /closed|failed/);
    });
    await listening(side({ checksClientName: true, reverseLookup: true }), async (port) => {
      assert.match(await ask(byName, port), /3 of/);
    });
  });

  it("ask for the name of a server's address only if it was dialled by that address", async () => {
    const { security } = caller({ checksServerName: true, reverseLookup: true });
    await listening(
      side({ chain: [issue({ issuer: root, hosts: ["localhost"] })] }),
      async (port) => {
        const dialledAs = async (host) => {
          const socket = connectTcp(port, HOST);
          await once(socket, "connect");
          const result = await new Promise((done) => security.dialled(socket, host, done));
          result.socket?.destroy();
          return result.message ?? result.certificateName;
        };
        assert.equal(await dialledAs(HOST), "CN=test");
        assert.match(
          await dialledAs("zk9.test"),
          /is for localhost, not for 127.0.0.1 or zk9.test/,
        );
      },
    );
  });

  it("follow the revocation list that the certificate names", async () => {
    let revoked = [];
    const http = createServer((_request, response) => response.end(revoke(root, revoked)));
    await new Promise((done) => http.listen(0, HOST, done));
    const crlUrl = `http://${HOST}:${http.address().port}/root.crl`;
    const own = issue({ name: "own", issuer: root, crlUrl });
    try {
      await listening(side({ revocation: "lists" }), async (port) => {
        assert.equal(await ask(side({ chain: [own] }), port), "3 of CN=own");
      });
      revoked = [own];
      const accepting = side({ revocation: "lists" });
      await listening(accepting, async (port) => {
        assert.match(await ask(side({ chain: [own] }), port), /closed|failed/);
        await until(() => accepting.notes.some((line) => /it is revoked/.test(line)));
      });
    } finally {
      http.close();
      http.closeAllConnections();
    }
  });
});

/** What `openssl s_client` prints until the server answers `input` or closes. */
async function openssl(port, args, input = "hi\n") {
  const own = storeOf(issue({ name: "openssl", issuer: root })).path;
  const child = spawn("openssl", [
    "s_client",
    "-connect",
    `${HOST}:${port}`,
    "-cert",
    own,
    ...args,
  ]);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      output += chunk;
      if (/\d of CN=/.test(output)) child.stdin.end();
      else if (/RENEGOTIATING/.test(chunk)) child.stdin.write("hi\n");
    });
  }
  child.stdin.on("error", (error) => output += error.message).write(input);
  await once(child, "close");
  return output;
}

// SECURITY.md has the list.
describe("what is left to the runtime", { skip: lacking("java", "openssl") }, () => {
  const SERVED = /3 of CN=openssl/;
  const shownBy = (own, protocol = "TLSv1.3", signer = own) => ({
    protocol,
    chain: [own.der],
    signer,
  });
  const direct = issue({ issuer: root });
  let probe;
  before(() => void (probe = new TlsProbe()));
  after(() => probe.close());

  /** Whether `ours` accepts the probe as a client, and as a server. */
  const bothWays = (ours, shown) =>
    listening(ours, async (port) => [
      (await probe.dial(port, shown)).isAccepted,
      await probe.listen(shown, (at) => ask(ours, at)),
    ]);

  it("a certificate of any version needs its key, also if it is in the trust store", async () => {
    for (const version of [1, 2, 3]) {
      const own = issue({ issuer: root, version });
      const isProved = version === 3 || !isDeno;
      for (const ours of [side(), side({ trust: [own] })]) {
        for (const protocol of PROTOCOLS) {
          assert.deepEqual(await bothWays(ours, shownBy(own, protocol, other)), [false, false]);
          assert.deepEqual(await bothWays(ours, shownBy(own, protocol)), [isProved, isProved]);
        }
        if (!isProved) assert.match(ours.notes.join(), /version \d, so Deno .* version 3 .* Node/);
      }
    }
  });

  it("a certificate needs its key, whichever of its elements is not strict DER", async () => {
    const own = issue({ issuer: root, hosts: [HOST], purposes: [Purpose.any] });
    const ours = side();
    const forms = looseCertificates(own, root);
    assert.ok(forms.length > 100);
    for (const [n, der] of forms.entries()) {
      const shown = shownBy({ der }, PROTOCOLS[n % 2], other);
      assert.deepEqual(await bothWays(ours, shown), [false, false], `form ${n}`);
    }
  });

  it("tap forwards only to a trusted server that has its key and its name", async () => {
    const ca = ["--tls-ca", trustOf(root).path];
    async function forwards(shown, trust = ca): Promise<boolean> {
      const stop = new AbortController();
      const io = fakeIo({}, "/", false, stop.signal);
      let running, socket;
      const hasHeard = await probe.listen(shown, async (port) => {
        running = runHere(["tap", "--listen", "0", "--to", `tls://${HOST}:${port}`, ...trust], io);
        await until(() => io.err().includes("tapping"), "the tap listens");
        socket = connectTcp(Number(/:(\d+)/.exec(io.err())[1]), HOST);
        socket.on("error", () => socket.destroy()).end("ruok");
      });
      stop.abort();
      socket.destroy();
      await running;
      return hasHeard;
    }
    const own = issue({ issuer: root, hosts: [HOST] });
    const unproved = [
      issue({ name: HOST, issuer: root, version: 1 }).der,
      own.der,
      ...looseForms(own.der),
    ];
    for (const protocol of PROTOCOLS) {
      assert.equal(await forwards(shownBy(own, protocol)), true);
      for (const [n, der] of unproved.entries()) {
        assert.equal(await forwards(shownBy({ der }, protocol, other)), false, `form ${n}`);
      }
    }
    for (const wrong of [{ issuer: other }, { hosts: ["elsewhere"] }, { days: [-9, -2] }]) {
      const shown = shownBy(issue({ issuer: root, hosts: [HOST], ...wrong }));
      assert.equal(await forwards(shown), false, Object.keys(wrong)[0]);
    }
    assert.equal(await forwards(shownBy(own), []), false, "the system's authorities");
    const trusted = issue({ issuer: middle, hosts: [HOST] });
    assert.equal(await forwards(shownBy(trusted), ["--tls-ca", trustOf(middle).path]), true);
  });

  it("a chain with something that is not a certificate closes its connection only", async () => {
    const ours = side();
    const shown = { ...shownBy(direct), chain: [direct.der, seq(tlv(5))] };
    assert.deepEqual(await bothWays(ours, shown), [false, false]);
    assert.deepEqual(await bothWays(ours, shownBy(direct)), [true, true]);
  });

  it("a server sends only its own chain, whatever the size of its trust store", async () => {
    const many = Array.from({ length: 12 }, (_, n) => issue({ name: `CA ${n}`, isCa: true }));
    for (const trust of [[root], [root, middle], [...many, root]]) {
      const seen = await listening(
        side({ chain: [server, middle, root], trust }),
        (port) => probe.dial(port, shownBy(direct)),
      );
      assert.deepEqual([seen.isAccepted, seen.chain], [true, "CN=server;CN=Middle;CN=Root"]);
      assert.equal(seen.authorities.includes("CN=Root"), !isDeno || trust.length <= 2);
    }
  });

  it("trusted authorities may have issued each other", async () => {
    const trust = [
      issue({ name: "Root", isCa: true, keyOf: root, issuer: other }),
      issue({ name: "Other", isCa: true, keyOf: other, issuer: root }),
    ];
    assert.deepEqual(await bothWays(side({ trust }), shownBy(direct)), [true, true]);
  });

  it("one store may have a key for dialling and another for accepting", async () => {
    const keys = ["client", "server"].map((name) =>
      issue({ name, issuer: root, purposes: [Purpose[name]] })
    );
    const path = await probe.store(join(dir, "two.p12"), keys, []);
    const ours = side({ keyStore: { ...file(path), type: "PKCS12", password: ASCII_PASSWORD } });
    assert.equal(await listening(ours, (port) => ask(ours, port)), "3 of CN=client");
  });

  it("a server with a version 1 certificate serves; a member warns of it", async () => {
    const chain = [issue({ issuer: root, version: 1 })];
    const ours = side({ chain });
    assert.match(await listening(ours, (port) => openssl(port, [])), SERVED);
    assert.deepEqual(ours.notes, []);
    assert.match(side({ chain, isMember: true }).notes.join(), /on Deno will refuse .* version 1/);
  });

  it("old versions, weak suites and renegotiation are refused", async () => {
    await listening(side({ chain: [issue({ issuer: root, keyType: "rsa" })] }), async (port) => {
      const offer = (version, suites) =>
        openssl(port, [version, "-cipher", `${suites}:@SECLEVEL=0`]);
      assert.match(await offer("-tls1_2", "ECDHE"), SERVED);
      assert.match(await offer("-tls1_1", "ALL"), /Cipher is \(NONE\)/);
      assert.match(await offer("-tls1_2", "kRSA:aNULL:eNULL"), /Cipher is \(NONE\)/);
      const again = await openssl(port, ["-tls1_2"], "R\n");
      assert.match(again, /RENEGOTIATING/);
      assert.doesNotMatch(again, SERVED);
    });
  });

  it("a list of suites without one for TLS 1.3 turns that version off", async () => {
    const limited = () => side({ ciphers: ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"] });
    if (isDeno) return assert.throws(limited, /run zkpeer on Node/);
    assert.match(
      await listening(limited(), (port) => openssl(port, [])),
      /Cipher is ECDHE-ECDSA-AES256-GCM/,
    );
  });

  it("a session of one port does not open a port with another trust store", async () => {
    for (const version of ["-tls1_2", "-tls1_3"]) {
      const session = join(dir, `session${version}`);
      const through = (ours, option) =>
        listening(ours, (port) => openssl(port, [version, option, session]));
      assert.match(await through(side(), "-sess_out"), SERVED);
      assert.match(await through(side(), "-sess_in"), SERVED);
      assert.doesNotMatch(await through(side({ trust: [other] }), "-sess_in"), SERVED);
    }
  });
});

describe("a port that takes TLS", () => {
  it("closes plain connections, or serves them where it takes both", async () => {
    const plain = { network: new HostNetwork() };
    await listening(side(), async (port) => {
      assert.match(await ask(plain, port), /^closed/);
    });
    await listening(side({ accepts: "any" }), async (port) => {
      assert.equal(await ask(plain, port), "3 of nobody");
      assert.equal(await ask(caller(), port), "3 of CN=client");
    });
  });

  it("gives silent connections a limited time", async () => {
    for (const accepts of ["tls", "any"]) {
      await listening(side({ accepts, detectionMs: 50 }), async (port, names) => {
        const socket = connectTcp(port, HOST);
        if (accepts === "tls") await new Promise((done) => socket.on("close", done).resume());
        else await until(() => names.length === 1); // taken for plain, as in Java
        socket.destroy();
      });
    }
  });

  // A handshake of the runtime costs so much that thousands of them delay other clients.
  it("begins no handshake for a hello that is not complete", async () => {
    const own = side();
    const current = own.files.current.bind(own.files);
    let begun = 0;
    own.files.current = (use) => {
      begun += 1;
      return current(use);
    };
    await listening(own, async (port) => {
      const half = connectTcp(port, HOST).end(Uint8Array.of(0x16, 3, 1, 2, 0, 1));
      await new Promise((done) => half.on("close", done).resume());
      assert.equal(begun, 0);
      assert.equal(await ask(caller(), port), "3 of CN=client");
      assert.equal(begun, 1);
    });
  });

  it("closes a connection whose handshake never ends", async () => {
    const own = side();
    await listening(own, async (port) => {
      const half = connectTcp(port, HOST).on("error", () => {}).resume();
      half.write(Uint8Array.of(0x16, 3, 1, 2));
      await until(() => half.destroyed, "the end of the connection").finally(() => half.destroy());
      assert.match(own.notes.join(), /the TLS handshake took too long/);
    });
  });

  it("limits handshakes at the same time; later connections are served again", async () => {
    await listening(side({ handshakesMax: 20 }), async (port) => {
      const half = Array.from({ length: 60 }, () => {
        const socket = connectTcp(port, HOST, () => socket.write(Uint8Array.from([0x16, 3, 1, 2])));
        socket.on("error", () => {});
        return socket;
      });
      const isClosed = (socket) => socket.closed || socket.destroyed || socket.readableEnded;
      for (const socket of half) socket.resume();
      await until(() => half.filter(isClosed).length === 40);
      for (const socket of half) socket.destroy();
      await eventually(async () => /CN=client/.test(await ask(caller(), port)));
    });
  });
});

describe("changed key stores", () => {
  it("are used by new connections; old connections stay open; broken ones change nothing", async () => {
    // As Kubernetes renews a secret: the files are links into a folder whose link is swapped.
    const versions = ["first", "second", "third"];
    const folders = versions.map((name) => join(dir, name));
    const names = versions.map((name) => issue({ name, issuer: root }));
    for (const folder of folders) mkdirSync(folder);
    pemStore(join(folders[0], "own.pem"), names[0]);
    writeFileSync(join(folders[1], "own.pem"), "broken");
    pemStore(join(folders[2], "own.pem"), names[2]);
    const swap = (to) => {
      symlinkSync(folders[to], join(dir, "new"));
      renameSync(join(dir, "new"), join(dir, "data"));
    };
    swap(0);
    const path = join(dir, "own.pem");
    symlinkSync(join("data", "own.pem"), path);
    const accepting = side({ keyStore: file(path) });
    await listening(accepting, async (port) => {
      const shown = async () => {
        const socket = connectTls({
          port,
          host: HOST,
          rejectUnauthorized: false,
          key: client.keyPem,
          cert: client.pem + middle.pem,
        });
        await new Promise((done, failed) => socket.on("secureConnect", done).on("error", failed));
        return { socket, name: socket.getPeerCertificate().subject.CN };
      };
      const old = await shown();
      assert.equal(old.name, "first");
      swap(1);
      await eventually(async () => {
        const { socket, name } = await shown();
        socket.destroy();
        assert.equal(name, "first");
        return accepting.notes.some((line) => /the old one stays in use/.test(line));
      });
      swap(2);
      await eventually(async () => {
        const { socket, name } = await shown();
        socket.destroy();
        return name === "third";
      });
      const answer = new Promise((done) => old.socket.once("data", (data) => done(String(data))));
      old.socket.write("still here");
      assert.equal(await answer, "10 of CN=client");
      old.socket.destroy();
    });
  });

  it("that cannot be reached any more leave the old ones in use", async () => {
    const folder = join(dir, "gone");
    mkdirSync(folder);
    const accepting = side({ keyStore: file(pemStore(join(folder, "own.pem"), server, middle)) });
    await listening(accepting, async (port) => {
      renameSync(folder, join(dir, "moved"));
      symlinkSync("gone", folder); // a link to itself: an error that is not "no such file"
      await eventually(async () => {
        assert.equal(await ask(caller(), port), "3 of CN=client");
        return accepting.notes.some((line) => /the old one stays in use.*own\.pem/.test(line));
      });
    });
    assert.throws(() => side({ keyStore: file(join(folder, "own.pem")) }), { code: "CONFIG" });
  });

  it("that cannot be used at the start are refused with file and cause", () => {
    const missing = join(dir, "missing.pem");
    assert.throws(() => side({ keyStore: file(missing) }), /CONFIG|no such file.*missing\.pem/);
    writeFileSync(join(dir, "bad.pem"), "nothing");
    assert.throws(() => side({ keyStore: file(join(dir, "bad.pem")) }), /no private key.*bad\.pem/);
  });
});

describe("old versions of Deno", () => {
  it("are refused, since they do not check what they say", () => {
    for (const version of ["2.3.1", "2.8.0", "1.46.3"]) {
      assert.throws(() => refuseOldDeno("TLS", { deno: version }), /TLS needs Deno 2\.9 or later/);
    }
    for (const deno of ["2.9.0", "2.10.1", "3.0.0", undefined]) refuseOldDeno("TLS", { deno });
  });
});

describe("cipher suites", () => {
  it("have the names of the JDK on Node, and are refused on Deno", () => {
    const names = ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"];
    if (isDeno) return assert.throws(() => cipherList(names), /run zkpeer on Node/);
    assert.equal(cipherList(names), "ECDHE-RSA-AES128-GCM-SHA256:TLS_AES_128_GCM_SHA256");
    assert.throws(() => cipherList(["TLS_RSA_WITH_NULL_MD5"]), /NULL_MD5 is not available/);
  });
});

describe("HTTP over TLS", () => {
  it("is served beside plain HTTP on one port, or alone", async () => {
    const request = (module, port, options) =>
      new Promise((done) => {
        const sent = module(
          { host: HOST, port, path: "/x", agent: false, ...options },
          (answer) => {
            answer.resume();
            done(answer.headers["strict-transport-security"] ?? "plain");
          },
        );
        sent.on("error", () => done("failed"));
      });
    const plain = (await import("node:http")).get;
    for (const accepts of ["any", "tls"]) {
      const { security } = side({ accepts, clientAuth: "none" });
      let listener = null;
      const port = await new Promise((done) => {
        listener = new HostHttp(new HostNetwork(security)).listen(
          { host: HOST, port: 0 },
          (exchange) => {
            exchange.answer(200, {});
            exchange.end();
          },
          (bound) => done(bound.port),
          { idleMs: 1000 },
        );
      });
      assert.match(await request(get, port, { rejectUnauthorized: false }), /max-age=86400/);
      assert.equal(await request(plain, port, {}), accepts === "any" ? "plain" : "failed");
      listener.close();
      await wait(0);
    }
  });
});
