// Runs `zkpeer status` and `zkpeer console` in this process.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Status } from "../../lib/tools/status/status.ts";
import { loadConfig } from "../../lib/server/config/config.ts";
import { Peer } from "../../lib/server/peer/peer.ts";
import { hostPorts } from "../../lib/host/wiring/host_ports.ts";
import { freePorts } from "./servers/java.ts";
import { fakeIo, runHere } from "./fakes/io.ts";
import type { MixedEnsemble } from "./servers/mixed_ensemble.ts";
import { eventually } from "./until.ts";

/**
 * Settings for a test that expects "healthy" and is not about disks. Other tests can keep the disk so
 * busy that `status` rightly calls it slow.
 */
export const WITHOUT_FLUSHES = { forceSync: "no" };

/** Port 8080 is not the test's own, and a busy machine must not look like a silent member. */
export const PATIENT = ["--admin-port", "0", "--timeout", "30"];

export const addressesOf = ({ seats }: MixedEnsemble): string =>
  seats.map(({ host, clientPort }) => `${host}:${clientPort}`).join();

export const runStatus = (servers: string, ...more: string[]) =>
  runHere(["status", servers, ...PATIENT, ...more]);

/** Repeats a status until no member runs late, as a process on a busy machine does for a while. */
export const withoutLateness = (ask: () => ReturnType<typeof runHere>) =>
  eventually(
    async () => {
      const ran = await ask();
      return !ran.out.includes(" runs late: ") && ran;
    },
    "a status in which no member runs late",
    { limitMs: 120_000, everyMs: 300 },
  );

/** Waits for exactly this verdict and these findings, as in "degraded member-lags". */
export function becomes(servers: string, wanted: string, ...more: string[]): Promise<Status> {
  let last = "";
  return eventually(
    async () => {
      const { code, out, err } = await runStatus(servers, "--json", ...more);
      assert.equal(err, "");
      const status: Status = JSON.parse(out);
      assert.equal(["healthy", "degraded", "down"][code], status.verdict);
      last = JSON.stringify(status);
      return [status.verdict, ...status.findings.map(({ code }) => code)].join(" ") === wanted &&
        status;
    },
    () => `${wanted}, but it is ${last}`,
    { limitMs: 120_000, everyMs: 300 },
  );
}

/** Three members in this process, whose `server.N` lines name their client ports. */
export async function findableEnsemble(settings: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-status-"));
  const ports = await freePorts(9);
  const lines = [0, 1, 2].map((i) =>
    `server.${i + 1}=127.0.0.1:${ports[i + 3]}:${ports[i + 6]};127.0.0.1:${ports[i]}`
  );
  const adminPorts = [];
  const start = (i: number, more: string[] = []) => {
    const overrides = [
      `dataDir=${mkdtempSync(join(dir, "s"))}`,
      "initLimit=20",
      "syncLimit=20",
      "admin.enableServer=false",
      `forceSync=${WITHOUT_FLUSHES.forceSync}`,
      ...lines,
      ...settings,
      ...more,
    ];
    const { config } = loadConfig({
      path: null,
      readFile: () => null,
      overrides,
      myid: `${i + 1}`,
      env: {},
    });
    const peer = new Peer(config, hostPorts(config, () => {}), {
      failed: assert.fail,
      adminBound: (port) => adminPorts[i] = port,
    });
    peer.start();
    return peer;
  };
  const peers = lines.map((_, i) => start(i));
  const running = new Set(peers);
  const stop = (peer) => running.delete(peer) && new Promise((done) => peer.stop(done));
  return {
    adminPorts,
    addresses: ports.slice(0, 3).map((port) => `127.0.0.1:${port}`),
    /** Starts an observer that the others' configuration lacks, and returns its client port. */
    async addUnlistedObserver() {
      const [client, quorum, election] = await freePorts(3);
      const line = `server.4=127.0.0.1:${quorum}:${election}:observer;127.0.0.1:${client}`;
      peers.push(start(3, [line, "peerType=observer"]));
      running.add(peers[3]);
      return `127.0.0.1:${client}`;
    },
    stop: (sid: number) => stop(peers[sid - 1]),
    close: () => Promise.all(peers.map(stop)).then(() => rmSync(dir, { recursive: true })),
  };
}

/** Runs `zkpeer console` on a free port. */
export async function startConsole(servers: string, ...more: string[]) {
  const over = new AbortController();
  const io = fakeIo({}, "/", false, over.signal);
  const ended = runHere(["console", servers, "--port", "0", ...PATIENT, ...more], io);
  const [url, port] = await eventually(() => /http:\S+:(\d+)\//.exec(io.out()), io.err);
  const stop = async () => {
    over.abort();
    assert.deepEqual([(await ended).code, io.err()], [0, ""]);
  };
  return { url, port: Number(port), stop, [Symbol.asyncDispose]: stop };
}

/** Waits for a status of which `claim` is true. */
export function statusWith(mixed: MixedEnsemble, claim: (status: Status) => boolean) {
  let last = "";
  return eventually(
    async () => {
      last = (await runStatus(addressesOf(mixed), "--json")).out;
      return claim(JSON.parse(last)) && JSON.parse(last) as Status;
    },
    () => `another status than ${last}`,
    { limitMs: 120_000, everyMs: 300 },
  );
}

/** What a member logs for the questions of `status` itself, and for the load of the machine. */
const USUAL =
  /Processing \w+ command|four letter word|Accepted socket|Closed socket|Committing global session|fsync-ing|slow request/;
/** What Java logs for one test. With SASL, it also tells of the login. */
const CONNECTION_TEST =
  /Received connection request|arbitrary identifier|Invalid server id|Accepted TLS|authentic|Setting authorizedID|Using DIGEST-MD5/i;

/**
 * Starts the members, and lets the two zkpeers test member `sid` twice. That member may log a few
 * lines for each test, and none about a link or a leader. Returns the lines.
 */
export async function assertUndisturbed(
  mixed: MixedEnsemble,
  sid: number,
  { testsItself = false } = {},
): Promise<string[]> {
  await mixed.start(...mixed.sids.filter((one) => !mixed.isRunning(one)));
  await mixed.serving();
  await mixed.persist(mixed.sids, "/first");
  const ask = async () => {
    const { code, out } = await runStatus(addressesOf(mixed), "--may-stop", "1");
    assert.equal(code, 0, out);
    const unchecked = `not checked: whether member ${sid} can write new`;
    assert.match(
      out,
      testsItself ? /^yes: (?!.*not checked)/m : RegExp(`^yes: .*${unchecked}`, "m"),
    );
  };
  await ask();
  const before = mixed.server(sid).log().length;
  await ask();
  await ask();
  const lines = mixed.server(sid).log().slice(before).split("\n")
    .filter((line) => line !== "" && !USUAL.test(line));
  assert.deepEqual(lines.filter((line) => !CONNECTION_TEST.test(line)), []);
  assert.ok(lines.length <= 6 * 7, lines.join("\n")); // one more round may be due by itself
  return lines;
}
