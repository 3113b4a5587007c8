// A connection that has ended leaves nothing in the heap, however and whenever it ended. A count of
// handles would not show that, because a runtime can keep a TLS socket whose handle is closed.
// Runs first: twice it waits half a minute, until the metrics port closes idle connections.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { HostHttp } from "../../../lib/host/net/http.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { LINGER } from "../../../lib/host/net/socket_link.ts";
import { CredentialFiles } from "../../../lib/host/tls/credentials.ts";
import { RevocationProofs } from "../../../lib/host/tls/revocation_proofs.ts";
import { TlsSecurity } from "../../../lib/host/tls/tls.ts";
import { breakOff, ENDINGS, SILENCE, STAGES } from "../../support/clients/endings.ts";
import { watchHeap } from "../../support/live_heap.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemTrust } from "../../support/pki/key_stores.ts";
import { weigh, WEIGHED, withAllPorts } from "../../support/servers/all_ports.ts";
import { using } from "../../support/servers/secured.ts";
import { ownRuntime } from "../../support/servers/zkpeer.ts";
import { TRANSPORTS } from "../../support/transports.ts";
import { eventually, within } from "../../support/until.ts";

/** Compiled code is in the heap too, and would grow for a long time. */
const STEADY_CODE = [
  "--no-opt",
  "--no-sparkplug",
  "--no-flush-bytecode",
  "--no-lazy-feedback-allocation",
];
const LAUNCH = {
  script: WEIGHED,
  runtimeArgs: ownRuntime === "deno" ? [`--v8-flags=--no-maglev,${STEADY_CODE}`] : STEADY_CODE,
};
/** Sessions and their txns are soon gone. */
const SETTINGS = { maxSessionTimeout: "5000", commitLogCount: "10" };
const WARM_ROUNDS = 2;
const ROUNDS = 3;
/** For tables that fill up to a limit. One leaked socket has some ten kilobytes. */
const GROWTH_BYTES_MAX = 800_000;
/** Each self-test keeps its last dial: four streams with TLS, and one for a port that refuses. */
const GROWTH_STREAMS_MAX = 4 + 1;

/** Resolves to the closes that the server may still owe. */
async function endInEveryWay(port, rounds: number) {
  const closes = [];
  for (const stage of Object.values(STAGES)) {
    for (let round = 0; round < rounds; round++) {
      const begun = Object.values(ENDINGS).map((ending) => breakOff(port, stage, ending));
      closes.push(...begun);
      await Promise.race(begun);
    }
  }
  return closes;
}

async function leavesNothing(transport: string) {
  const epoll = String(transport === "epoll");
  const { mixed, ports } = await withAllPorts(LAUNCH, { ...SETTINGS, epoll });
  await using(mixed, async () => {
    await mixed.startFirst(2, 1);
    assert.deepEqual(await mixed.serving(), ["follower", "leader"]);
    const onAllPorts = async (rounds) =>
      (await Promise.all(Object.values(ports).map((port) => endInEveryWay(port, rounds)))).flat();
    const weighAll = () => Promise.all(mixed.sids.map((sid) => weigh(mixed.server(sid))));
    const atStart = await weighAll();
    const silent = Object.entries(ports).flatMap(([name, port]) =>
      Object.entries(STAGES)
        // A member that has greeted may be silent for ever.
        .filter(([when]) => name !== "election port" || when !== "after a request")
        .map(([, stage]) => breakOff(port, stage, SILENCE))
    );
    const allClosed = (closes) =>
      within(Promise.all(closes), 120_000, () => `a connection stays open with ${transport}`);
    await allClosed([...silent, ...await onAllPorts(WARM_ROUNDS)]);
    const warm = await weighAll();
    await allClosed(await onAllPorts(ROUNDS));
    let now = warm;
    const isLight = ({ bytes, streams }, at) =>
      streams <= atStart[at].streams + GROWTH_STREAMS_MAX &&
      bytes <= warm[at].bytes + GROWTH_BYTES_MAX;
    await eventually(
      async () => (now = await weighAll()).every(isLight),
      () => `with ${transport}, the members have grown: ${JSON.stringify({ atStart, warm, now })}`,
      { everyMs: 1000 },
    );
  });
}

it("members keep nothing of connections that end in any way, at any stage and port", async () => {
  // The transports run side by side, because both mostly wait.
  const results = await Promise.allSettled(Object.keys(TRANSPORTS).map(leavesNothing));
  assert.deepEqual(results.flatMap(({ reason }) => reason ?? []), []);
});

it("a dial keeps nothing of a handshake that the other side ends in any way", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-endings-"));
  const path = pemTrust(join(dir, "root.pem"), issue({ name: "Root", isCa: true }));
  const trustStore = { path, type: "PEM", password: "", passwordPath: null };
  const stores = { keyStore: null, trustStore, versions: ["TLSv1.3"], ciphers: null };
  const files = new CredentialFiles(stores, () => {});
  rmSync(dir, { recursive: true });
  const security = new TlsSecurity(files, { dials: "tls" }, new RevocationProofs(), () => {});
  const weighOwn = watchHeap();
  const dialAndFail = async (network, ending) => {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      socket.on("error", () => {}).once("data", () => ending(socket, socket));
      socket.on("end", () => socket.destroy());
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const to = { host: "127.0.0.1", port: server.address().port };
    assert.ok(await new Promise((done) => network.dial(to, 2000, done)) instanceof Error);
    await once(server.close(), "close");
  };
  await Promise.all(
    Object.values(TRANSPORTS).map((make) => make(LINGER, security)).flatMap((network) =>
      [...Object.values(ENDINGS), SILENCE].map((ending) => dialAndFail(network, ending))
    ),
  );
  let left;
  const isEmpty = async () => (left = (await weighOwn()).streams) === 0;
  await eventually(isEmpty, () => `${left} streams are alive`);
});

it("work that outlasts a page's request keeps nothing of that request", async (t) => {
  const weighOwn = watchHeap();
  // The handler leaves a promise waiting, as the poller does after a request has woken it.
  const [wait, woken, waits] = [new Promise(() => {}), () => {}, []];
  const asked = (exchange) => {
    waits.push(wait.then(woken));
    exchange.answer(200, {});
    exchange.end();
  };
  // The leak needs portUnification, where we read a connection's first bytes before Deno does.
  const policy = { accepts: "any", handshakesMax: -1, detectionMs: 10_000 };
  const http = new HostHttp(
    new HostNetwork(new TlsSecurity(null, policy, new RevocationProofs(), () => {})),
  );
  const { host, port } = await new Promise((ready) => {
    const server = http.listen({ host: "127.0.0.1", port: 0 }, asked, ready, { idleMs: 10_000 });
    t.after(() => server.close());
  });
  for (let i = 0; i < 10; i++) {
    await once(connect(port, host).end("GET / HTTP/1.0\r\n\r\n").resume(), "close");
  }
  assert.equal(waits.length, 10);
  let left;
  // The test reporter of Node 20 may begin to read a stream of its own.
  const isEmpty = async () => (left = (await weighOwn()).streams) <= 1;
  await eventually(isEmpty, () => `${left} streams are alive`);
});
