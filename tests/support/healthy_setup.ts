// Draws a healthy ensemble of real servers from a seed. `status` must find it healthy, and must then
// name each fault that is planted in it.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bracketed } from "../../lib/base/address.ts";
import { Seeded } from "./generate.ts";
import { issue } from "./pki/certificates.ts";
import { pemStore, pemTrust } from "./pki/key_stores.ts";
import { freePorts, prepare, startServer } from "./servers/java.ts";
import { loopback, OURS } from "./servers/mixed_ensemble.ts";
import { startZkpeer } from "./servers/zkpeer.ts";
import { becomes, runStatus } from "./status.ts";
import { eventually } from "./until.ts";

/** One slow answer fits into the time limit, and two do not. */
const [SLOW_MS, LIMIT] = [2100, "4"];
const root = issue({ name: "Root", isCa: true, days: [-1, 900] });

export function drawSetup(seed: number, releases: readonly string[]) {
  const dice = new Seeded(seed);
  const java = dice.pick(releases);
  return {
    kinds: [1, 2, 3].map(() => dice.pick([OURS, java])),
    words: dice.pick([null, null, "*"]),
    hasAdmin: dice.pick([false, false, true]),
    clients: dice.pick(["plain", "only TLS", "only TLS", "both"]),
    hasMemberTls: dice.pick([false, true]),
    isIpv6: dice.pick([false, false, true]),
    days: dice.pick([1, 7, 365]),
    /** The share of their life that the certificates have behind them. */
    age: dice.pick([0.01, 0.5, 0.7]),
    isSlow: dice.pick([false, false, true]),
    given: dice.pick(["zoo.cfg", "all addresses", "one address"]),
  };
}

export async function trySetup(setup: ReturnType<typeof drawSetup>) {
  const { kinds, clients, isIpv6, isSlow } = setup;
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-setup-"));
  // As in production, members on hosts of their own have the same ports. IPv6 has one loopback address.
  const shared = await freePorts(6);
  const seats = await Promise.all(kinds.map(async (kind, i) => {
    const [plain, secure, quorum, election, admin, slow] = isIpv6
      ? await freePorts(6, "::1")
      : shared;
    const host = isIpv6 ? "::1" : await loopback();
    const asked = clients === "plain" ? plain : secure;
    return { kind, sid: i + 1, host, plain, secure, quorum, election, admin, slow, asked };
  }));
  const trustStore = pemTrust(join(dir, "ca.pem"), root);
  const hosts = [...seats.map(({ host }) => host), "127.0.0.1"];
  const renew = (age) => {
    const days = [-age * setup.days, (1 - age) * setup.days];
    return pemStore(join(dir, "own.pem"), issue({ name: "own", issuer: root, hosts, days }));
  };
  const keyStore = renew(setup.age);
  const stores = { keyStore, trustStore };
  const servers = [];
  const proxies = [];
  try {
    for (const seat of seats) {
      const own = join(dir, `s${seat.sid}`);
      mkdirSync(join(own, "data"), { recursive: true });
      const cfg = cfgOf(setup, seat, seats, stores, own);
      const options = {
        dir: own,
        cfg,
        clientHost: seat.host,
        clientPort: seat.plain,
        myid: seat.sid,
      };
      servers.push(
        seat.kind === OURS ? startZkpeer(options) : startServer(await prepare(seat.kind), options),
      );
    }
    const cfg = join(dir, "s1", "zoo.cfg");
    const addresses = (port) => seats.map((seat) => `${bracketed(seat.host)}:${seat[port]}`);
    // Where members share a host, one file and one address do not tell the ports of the others.
    const given = isIpv6 ? "all addresses" : setup.given;
    const nameAll = (port, file) => given === "zoo.cfg" ? file : addresses(port).join();
    const all = nameAll("asked", cfg);
    const noStores = ["--admin-port", `${seats[0].admin}`];
    const access = clients === "plain"
      ? noStores
      : [...noStores, "--trust-store", trustStore, "--key-store", keyStore];
    await becomes(all, "healthy", ...access);

    const slowCfg = join(dir, "slow.cfg");
    writeFileSync(
      slowCfg,
      readFileSync(cfg, "utf8").replace(`Port=${seats[0].asked}`, `Port=${seats[0].slow}`),
    );
    if (isSlow) proxies.push(...await Promise.all(seats.map(slowProxy)));
    const port = isSlow ? "slow" : "asked";
    const target = given === "one address"
      ? addresses(port)[0]
      : nameAll(port, isSlow ? slowCfg : cfg);
    const more = ["--json", "--may-stop", "2", ...access, ...isSlow ? ["--timeout", LIMIT] : []];
    const { out, err } = await runStatus(target, ...more);
    assert.equal(err, "");
    const { verdict, members, unknown, mayStop } = JSON.parse(out);
    // Checks need `mntr`, or an AdminServer at a known port. A no has no unchecked ones.
    // Behind the slow proxy, the AdminServer names another client port, so it may be a stranger's.
    const lacksAdmin = !setup.hasAdmin || isIpv6 || (isSlow && clients === "plain");
    const isUnsure = setup.words !== "*" && lacksAdmin && mayStop.unchecked.length > 0;
    assert.deepEqual([verdict, members.length, mayStop.isSafe], ["healthy", 3, !isUnsure], out);
    if (setup.words === "*") assert.doesNotMatch(JSON.stringify(unknown), /whitelist/);

    if (clients === "only TLS") {
      const { findings } = await becomes(
        all,
        "degraded not-asked not-asked not-asked",
        ...noStores,
        "--timeout",
        LIMIT,
      );
      assert.match(findings[0].advice, /--trust-store/);
    }
    const [first, second] = members.filter(({ role }) => role === "follower").map(({ id }) =>
      id - 1
    );
    for (const [signal, wanted] of [["SIGSTOP", "slow"], ["SIGKILL", "unreachable"]]) {
      servers[first].kill(signal);
      if (signal === "SIGKILL") await servers[first].exited;
      const { out } = await runStatus(all, "--json", ...access, "--timeout", LIMIT);
      const found = JSON.parse(out).members.find(({ address }) =>
        address === addresses("asked")[first]
      );
      assert.deepEqual([found.silence, found.findings], [wanted, ["member-down"]], out);
    }
    if (clients !== "plain" && kinds.some((kind, i) => kind === OURS && i !== first)) {
      renew(0.95);
      await eventually(
        async () => {
          const { out } = await runStatus(all, ...access, "--timeout", LIMIT);
          return /its certificate for clients expires on/.test(out);
        },
        "a warning of the certificate",
        { limitMs: 60_000 },
      );
    }
    servers[second].kill("SIGKILL");
    await eventually(
      async () => (await runStatus(all, ...access, "--timeout", LIMIT)).code === 2,
      "down",
      {
        limitMs: 60_000,
        everyMs: 300,
      },
    );
  } catch (error) {
    console.log(`the logs are in ${dir}`);
    throw error;
  } finally {
    for (const proxy of proxies) proxy.close();
    for (const server of servers) server.kill("SIGKILL");
    await Promise.all(servers.map(({ exited }) => exited));
  }
  rmSync(dir, { recursive: true });
}

function cfgOf(setup, seat, seats, { keyStore, trustStore }, dir) {
  const stores = (prefix) => [
    `${prefix}.keyStore.location=${keyStore}`,
    `${prefix}.trustStore.location=${trustStore}`,
  ];
  return [
    `dataDir=${join(dir, "data")}`,
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=10",
    // A slow disk of this machine would be a true alarm.
    "forceSync=no",
    `admin.enableServer=${setup.hasAdmin}`,
    `admin.serverAddress=${seat.host}`,
    `admin.serverPort=${seat.admin}`,
    ...setup.words === null ? [] : [`4lw.commands.whitelist=${setup.words}`],
    ...setup.clients === "only TLS"
      ? []
      : [`clientPort=${seat.plain}`, `clientPortAddress=${seat.host}`],
    ...setup.clients === "plain" ? [] : [
      `secureClientPort=${seat.secure}`,
      `secureClientPortAddress=${seat.host}`,
      "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
      ...stores("ssl"),
    ],
    ...setup.hasMemberTls
      ? ["sslQuorum=true", "sslQuorumReloadCertFiles=true", ...stores("ssl.quorum")]
      : [],
    ...seats.map(({ sid, host, quorum, election }) =>
      `server.${sid}=${bracketed(host)}:${quorum}:${election}`
    ),
    "",
  ].join("\n");
}

/** Passes each connection on after a delay. */
async function slowProxy({ host, slow, asked }) {
  const proxy = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (near) => {
    near.on("error", () => {});
    setTimeout(() => {
      if (near.destroyed) return;
      const far = connect({ host, port: asked, allowHalfOpen: true });
      far.on("error", () => near.destroy());
      near.on("close", () => far.destroy());
      near.pipe(far).pipe(near);
    }, SLOW_MS);
  });
  await new Promise((done) => proxy.listen(slow, host, done));
  return proxy;
}
