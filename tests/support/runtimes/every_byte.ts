// One short run on one runtime that compares every byte under back-pressure. Three members, a tap
// and the client library run on that runtime. The judge is a client without our code. A Deno before
// 2.9 runs only the tap and the library, and must refuse to serve.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { after, before, describe, it } from "node:test";
import { install } from "../clients/install.ts";
import { ask, dataOf, PlainClient } from "../clients/plain_client.ts";
import { issue } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import { startChild } from "../servers/child.ts";
import { fourLetter, freePorts } from "../servers/java.ts";
import { MixedEnsemble, OURS } from "../servers/mixed_ensemble.ts";
import { standaloneCfg, zkpeerCommand } from "../servers/zkpeer.ts";
import { until, within } from "../until.ts";
import { batchesOf, contentOf } from "./content.ts";

/** The oldest and the newest line of each runtime, as npm names them. */
export const MAIN_LINES = ["deno@2.3", "deno@2", "node@20", "node@26"];
export const OTHER_LINES = [
  ...["2.4", "2.5", "2.6", "2.7", "2.8", "2.9"].map((line) => `deno@${line}`),
  ...[21, 22, 23, 24, 25].map((line) => `node@${line}`),
];

const HOST = "127.0.0.1";
/** Only ends a hang. The writes of one test can take over a minute on a busy machine. */
const HANG_MS = 240_000;
const canServe = (line) => !/^deno@2\.[3-8]$/.test(line);

async function launchOf(line) {
  const [runtime] = line.split("@");
  const { dir, why } = await install({
    name: line.replace("@", "-"),
    needs: [["npm", "--version"]],
    steps: [
      ["npm", "install", "--prefix", "{dir}", "--no-save", line],
      [`{dir}/node_modules/.bin/${runtime}`, "--version"],
    ],
  });
  assert.ok(dir, why);
  const executable = join(dir, "node_modules", runtime === "deno" ? "deno/deno" : "node/bin/node");
  // The packages are those that npm has installed, so an old release downloads nothing itself.
  const runtimeArgs = runtime === "deno" ? ["--node-modules-dir=manual", "--no-lock"] : [];
  return { runtime, executable, runtimeArgs };
}

/** The settings of members and clients that use TLS on every link. */
function secured(dir) {
  const root = issue({ name: "root", isCa: true });
  const own = pemStore(join(dir, "own.pem"), issue({ issuer: root, hosts: [HOST] }));
  const trustStore = pemTrust(join(dir, "root.pem"), root);
  const settings = {
    sslQuorum: "true",
    "client.portUnification": "true",
    "ssl.clientAuth": "none",
  };
  for (const prefix of ["ssl", "ssl.quorum"]) {
    settings[`${prefix}.keyStore.location`] = own;
    settings[`${prefix}.trustStore.location`] = trustStore;
  }
  return { settings, judge: { tls: { ca: root.pem } }, library: { tls: { trustStore } } };
}

/** Sends as TCP does after a pause: a small window first, and then all the rest. */
async function write(client, writer) {
  for (const paths of batchesOf(writer)) {
    const requests = paths.map((path) => ask.create(path, contentOf(path)));
    const replies = await client.all(requests, (bytes) => {
      client.socket.write(bytes.subarray(0, 14_000));
      setTimeout(() => client.socket.write(bytes.subarray(14_000)), 100);
    });
    const made = replies.map((reply) => reply.err || dataOf(reply).toString());
    assert.deepEqual(made.filter((path, i) => path !== paths[i]).slice(0, 3), []);
  }
}

/** Reads late, so that the replies pile up at the server. */
async function compare(client, writers) {
  const paths = writers.flatMap(batchesOf).flat();
  await client.call(ask.sync());
  client.socket.pause();
  const asked = client.all(paths.map((path) => ask.get(path)));
  await wait(200);
  client.socket.resume();
  const replies = await asked;
  const isRight = (path, i) => replies[i].err === 0 && contentOf(path).equals(dataOf(replies[i]));
  assert.deepEqual(paths.filter((path, i) => !isRight(path, i)).slice(0, 3), []);
}

/** Declares the runs for a line. With `all`, it also serves without TLS, on each transport. */
export function everyByteOn(line, { all }) {
  if (all || !canServe(line)) describe(`every byte on ${line}`, () => declare(line, false));
  if (!canServe(line)) return;
  if (all && line.startsWith("deno")) {
    describe(`every byte on ${line}, with epoll=false`, () => declare(line, false, false));
  }
  describe(`every byte on ${line}, with TLS`, () => declare(line, true));
}

function declare(line, usesTls, epoll = true) {
  let dir, launch, tls, made;
  const writers = [];
  const children = [];
  const portOf = (sid) => made.seat(sid).clientPort;

  async function at(port, work, options = tls.judge) {
    const client = await PlainClient.open({ host: HOST, port }, options);
    await within(work(client), HANG_MS, () => "all replies").finally(() => client.socket.destroy());
  }

  function run(script, ...args) {
    const [, ...rest] = zkpeerCommand(launch.runtime, launch.runtimeArgs, undefined, script);
    const logFile = join(dir, `${children.length}.log`);
    children.push(startChild([launch.executable, ...rest, ...args], { logFile }));
    return children.at(-1);
  }
  const runHere = (name, module, ...args) =>
    run(resolve("tests/support/runtimes", name), resolve(module), ...args);

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-bytes-"));
    launch = await launchOf(line);
    tls = usesTls ? secured(dir) : { settings: {}, judge: {}, library: {} };
    // A member stalls for as long as a client works, which takes 20 s on a busy machine.
    const settings = {
      ...tls.settings,
      syncLimit: "240",
      epoll: `${epoll}`,
    };
    const options = {
      dir,
      host: HOST,
      settings,
      launch: canServe(line) ? launch : { runtime: "deno" },
    };
    made = await MixedEnsemble.lay([OURS, OURS, OURS], options);
    await made.start(1, 2);
    await made.serving([1, 2]);
    assert.equal(made.server(1).log().includes("use epoll"), epoll && launch.runtime === "deno");
  });
  after(async () => {
    await Promise.all([made?.close(), ...children.map((child) => child.stop())]);
    rmSync(dir, { recursive: true, force: true });
  });

  it("a leader and a follower take what pipelining clients send", async () => {
    writers.push("a", "b", "c", "d");
    // Of each member's two clients, one never uses TLS.
    await Promise.all(
      writers.map((writer, i) =>
        at(portOf(1 + i % 2), (client) => write(client, writer), i < 2 ? tls.judge : {})
      ),
    );
  });

  it("the client library reads what it wrote, while a late member stalls", async () => {
    await made.start(3);
    await made.serving([3]);
    made.pause(3);
    writers.push("library");
    const args = [`${HOST}:${portOf(1)}`, JSON.stringify(tls.library)];
    const user = runHere("library_user.ts", "lib/host/wiring/client.ts", ...args);
    const { code } = await user.exited.finally(() => made.resume(3));
    assert.equal(code, 0, user.log());
  });

  it("the tap passes both directions on unchanged", async () => {
    const [port] = await freePorts(1);
    const ends = ["--listen", `${HOST}:${port}`, "--to", `${HOST}:${portOf(1)}`];
    const tap = run(undefined, "tap", ...ends, "--errors");
    await until(() => tap.log().includes("tapping"));
    writers.push("tap");
    await at(port, (client) => write(client, "tap").then(() => compare(client, ["tap", "a"])), {})
      .finally(() => assert.equal(tap.exit(), null, tap.log()));
  });

  it("every member has those bytes, and no link between them broke", async () => {
    await Promise.all(made.sids.map((sid) => at(portOf(sid), (one) => compare(one, writers))));
    for (const sid of made.sids) assert.doesNotMatch(made.server(sid).log(), /GOODBYE|differs/);
  });

  if (canServe(line)) {
    it("a server still accepts after 511 connections", async () => {
      for (let i = 0; i < 600; i++) assert.equal(await fourLetter(portOf(1), "ruok"), "imok");
    });
  } else {
    it("a server refuses to start, and says how to get a newer Deno", async () => {
      const [port] = await freePorts(1);
      const file = join(dir, "refused.cfg");
      writeFileSync(file, standaloneCfg({ dir, host: HOST, port }));
      const server = run(undefined, "serve", file);
      await until(() => server.exit() !== null || server.log().includes("listening"));
      assert.match(server.log(), /a server needs Deno 2\.9 or later[^]*deno upgrade/);
      assert.equal(server.exit().code, 2);
    });
  }

  it("an error in the handler of a link ends the process", async () => {
    const program = runHere("throwing_handler.ts", "lib/host/net/network.ts");
    assert.equal((await program.exited).code, 1);
    assert.match(program.log(), /a broken invariant/);
  });
}
