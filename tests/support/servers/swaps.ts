// Each seed makes a healthy server, rehearses a swap beside it, and then makes that swap. Plain
// connections before and after it judge what the rehearsal has said of ports and TLS versions.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { connect as connectTls } from "node:tls";
import { bracketed } from "../../../lib/base/address.ts";
import { Seeded } from "../generate.ts";
import { issue } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import { eventually } from "../until.ts";
import { compareVersions, freePorts, prepare, startServer } from "./java.ts";
import { runCommand } from "./run_command.ts";
import { startZkpeer, zkpeerCommand } from "./zkpeer.ts";

export const ZKPEER = "zkpeer";
export const TRAITS = ["leader", "follower", "no admin", "only TLS", "only IPv6", "frozen"];

const HOSTS = ["127.0.0.1", "127.0.0.2", "::1"];
const NO_DATA = /^The data of the running server was not compared with the files/m;
const NO_COMMANDS = /^The commands of the AdminServer .* not compared: it did not answer in time/m;
const IPV4_FLAG = "-Djava.net.preferIPv4Stack=true";
/** What Apache's zkServer.sh gives every server. */
export const APACHE_FLAGS = [
  "-XX:+HeapDumpOnOutOfMemoryError",
  "-XX:OnOutOfMemoryError=kill -9 %p",
  "-Dcom.sun.management.jmxremote",
  "-Dcom.sun.management.jmxremote.local.only=false",
];

export const ipv6Problem = (): string | false =>
  fs.existsSync("/proc/net/if_inet6") &&
    /^0{31}1 /m.test(fs.readFileSync("/proc/net/if_inet6", "utf8"))
    ? false
    : "this machine has no address ::1";

export const accepts = (host, port) =>
  new Promise((done) => {
    const socket = connect(port, host, () => (socket.destroy(), done(true)));
    socket.on("error", () => done(false));
  });

const authority = issue({ name: "authority", isCa: true });
/** It lives for one day. */
const own = issue({ issuer: authority, hosts: HOSTS, days: [-0.1, 0.9] });

/** The answer to `srvr`, or nothing. */
const srvr = (host, port, isTls, maxVersion = "TLSv1.3") =>
  new Promise((done) => {
    const keys = { cert: own.pem, key: own.keyPem, ca: authority.pem, maxVersion };
    const ask = () => socket.write("srvr");
    const socket = isTls
      ? connectTls({ host, port, servername: "localhost", checkServerIdentity() {}, ...keys }, ask)
      : connect(port, host, ask);
    let text = "";
    const alarm = setTimeout(() => socket.destroy(), 10_000);
    socket.on("data", (data) => text += data).on("error", () => {})
      .on("close", () => (clearTimeout(alarm), done(text)));
  });

export const rehearsalOf = (cfgFile: string): string[] => [
  ...zkpeerCommand(),
  ...["serve", cfgFile, "--dry-run"],
];

/** The lines of one part of a rehearsal's output. */
export const partOf = (said: string, verb: "open" | "close" | "lose"): string[] =>
  new RegExp(`^A swap would ${verb}:\n((?:  .*\n)+)`, "m").exec(said)?.[1].trimEnd().split("\n") ??
    [];

/**
 * `old`: a release of Java, or {@link ZKPEER}. With `drifts`, zkpeer gets other addresses than the
 * running server has. `traits` are drawn by the seed unless they are given.
 */
export async function swapSeed(seed: number, old: string, drifts: boolean, traits?: string[]) {
  const random = new Seeded(seed);
  const since = (first) => old === ZKPEER || compareVersions(old, first) >= 0;
  traits ??= TRAITS.filter(() => random.below(3) === 0);
  const has = (trait) => traits.includes(trait);
  const isTls = has("only TLS") && since("3.5.5");
  const isMember = has("leader") || has("follower");
  const [client, admin, quorum, election, observers, partnerPort, ...others] = await freePorts(10);
  // Of three voters, one never runs. The one with the larger id leads each time.
  const sid = has("follower") ? 1 : 3;
  const ports = { client, admin, quorum, election, observers };
  const dir = fs.mkdtempSync(`${tmpdir()}/zkpeer-swap-`);
  const home = has("only IPv6") && (since("3.5.2") || !isMember) ? "::1" : "127.0.0.1";
  const place = (key) => home === "::1" || random.below(2) === 0 ? { [key]: home } : {};
  const isIpv4 = home !== "::1" && random.below(3) === 0;
  const clientKey = isTls ? "secureClientPort" : "clientPort";
  const shared = {
    tickTime: 500,
    initLimit: 40,
    syncLimit: 120,
    ...isMember && {
      [`server.${sid}`]: [bracketed(home), quorum, election].join(":"),
      "server.2": [bracketed(home), ...others.slice(0, 2)].join(":"),
      [`server.${4 - sid}`]: [bracketed(home), ...others.slice(2)].join(":"),
    },
  };
  const settings = {
    ...shared,
    dataDir: `${dir}/data`,
    [clientKey]: client,
    ...place(`${clientKey}Address`),
    "admin.serverPort": admin,
    ...place("admin.serverAddress"),
    ...has("no admin") && { "admin.enableServer": false },
    ...isMember && { quorumListenOnAllIPs: random.below(3) === 0 },
    ...isMember && since("3.6.0") && { observerMasterPort: observers },
    ...isTls && {
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "ssl.keyStore.location": pemStore(`${dir}/own.pem`, own),
      "ssl.trustStore.location": pemTrust(`${dir}/authority.pem`, authority),
    },
  };
  const cfgOf = (lines) =>
    Object.entries(lines).map(([key, value]) => `${key}=${value}\n`).join("");
  const options = { dir, cfg: cfgOf(settings), clientHost: home, clientPort: client, myid: sid };

  /** How zkpeer is started: `--set` and the flags. */
  const ours = { set: new Map(), isIpv4 };
  const launch = () => ({
    args: [...ours.set].flatMap((pair) => ["--set", pair.join("=")]),
    env: { SERVER_JVMFLAGS: ours.isIpv4 ? IPV4_FLAG : "" },
  });
  const servers = [];
  const serving = async (server) => {
    servers.push(server);
    const serves = async () => {
      assert.equal(server.exit(), null, server.log());
      return /^Mode: /m.test(await srvr(home, client, isTls));
    };
    await eventually(serves, server.log, { limitMs: 180_000 });
    return server;
  };
  /** Such as "admin ::1". */
  const doors = async () => {
    const open = [];
    for (const [name, port] of Object.entries(ports)) {
      for (const host of HOSTS) if (await accepts(host, port)) open.push(`${name} ${host}`);
    }
    if (isTls && await srvr(home, client, true, "TLSv1.2") !== "") open.push("TLSv1.2");
    return open;
  };
  /** The doors after a swap. It ends with a stop, so that the folder is free again. */
  const swapped = async (isLeading) => {
    const server = await serving(startZkpeer({ ...options, ...launch(), logTo: `${dir}/new.log` }));
    // The AdminServer may need a moment more than the client port.
    const hasAdmin = String(ours.set.get("admin.enableServer") ?? !has("no admin")) === "true";
    if (hasAdmin) await eventually(() => /AdminServer is listening/.test(server.log()), server.log);
    assert.equal(/leader/.test(await srvr(home, client, isTls)), isLeading, "the role has changed");
    const open = await doors();
    await server.stop();
    fs.rmSync(`${dir}/new.log`);
    return open;
  };
  const story = `seed ${seed} beside ${old}: ${traits}\n${options.cfg}`;
  const rehearse = async (pid) => {
    const { args, env } = launch();
    const words = [...rehearsalOf(`${dir}/zoo.cfg`), ...args];
    const { code, said } = await runCommand(words, { env });
    const what = `${story}${JSON.stringify(launch())}\n${said}`;
    const hidesData = isTls || has("frozen");
    const isInDoubt = hidesData || partOf(said, "open").length > 0 ||
      /no write in its epoch/.test(said);
    assert.equal(code, isInDoubt ? 5 : 0, what);
    assert.equal(NO_DATA.test(said), hidesData, what);
    // A frozen AdminServer does not answer either.
    const others = (has("frozen") ? said.replace(NO_COMMANDS, "") : said).replace(NO_DATA, "");
    assert.doesNotMatch(others, /^(warning|error)|not compared/m, what);
    assert.match(said, new RegExp(`^runs there +\\w+, process ${pid}$`, "m"), what);
    if (old !== ZKPEER) assert.match(said, new RegExp(`^its release +${old}$`, "m"), what);
    return said;
  };
  /** The ports that one part of the output names. */
  const named = (said, verb) =>
    Object.entries({ ...ports, "TLSv1.2": "TLSv1.2" }).filter(([, word]) =>
      partOf(said, verb).some((line) => line.trim().split("  ")[0].includes(word))
    ).map(([name]) => name).sort();
  const gained = (from, to) =>
    [...new Set(to.filter((door) => !from.includes(door)).map((door) => door.split(" ")[0]))]
      .sort();

  try {
    if (isMember) {
      const lines = { ...shared, dataDir: `${dir}/2/data`, "admin.enableServer": false };
      const cfg = cfgOf({ ...lines, clientPort: partnerPort, clientPortAddress: home });
      // A new zkpeer would wait for the voter that never runs.
      for (const own of old === ZKPEER ? [`${dir}/2`, dir] : [`${dir}/2`]) {
        fs.mkdirSync(`${own}/data`, { recursive: true });
        fs.writeFileSync(`${own}/data/initialize`, "");
      }
      servers.push(startZkpeer({ ...options, dir: `${dir}/2`, cfg, myid: 2 }));
    }
    const jvmArgs = [...APACHE_FLAGS, ...isIpv4 ? [IPV4_FLAG] : []];
    const server = await serving(
      old === ZKPEER
        ? startZkpeer({ ...options, ...launch() })
        : startServer(await prepare(old), { ...options, jvmArgs }),
    );
    const isLeading = /leader/.test(await srvr(home, client, isTls));
    if (drifts) {
      const changes = [
        () =>
          ours.set.set(`${clientKey}Address`, settings[`${clientKey}Address`] ? "0.0.0.0" : home),
        () => ours.set.set("admin.serverAddress", random.pick(["0.0.0.0", ...HOSTS.slice(0, 2)])),
        () => ours.set.set("admin.enableServer", has("no admin")),
        () => isMember && ours.set.set("quorumListenOnAllIPs", !settings.quorumListenOnAllIPs),
        () => ours.isIpv4 = home !== "::1" && !isIpv4,
      ];
      for (let left = 2; left > 0; left--) random.pick(changes)();
    }
    const first = { set: new Map(ours.set), isIpv4: ours.isIpv4 };

    if (has("frozen")) server.kill("SIGSTOP");
    const said = await rehearse(server.pid);
    // One mend may bring the next difference to light.
    let last = said;
    for (let round = 0; [...named(last, "open"), ...named(last, "lose")].length > 0; round++) {
      assert.ok(round < 3, `${story}the advice does not end:\n${last}`);
      for (const line of [...partOf(last, "open"), ...partOf(last, "lose")]) {
        const [, key, value] = /[; ] set ([\w.]+)=([^\s,]+)/.exec(line) ?? [];
        if (key !== undefined) ours.set.set(key, value);
        if (line.includes(IPV4_FLAG)) ours.isIpv4 = line.includes(`add ${IPV4_FLAG}`);
      }
      last = await rehearse(server.pid);
    }
    server.kill("SIGCONT");
    const before = await doors();
    await server.stop();
    // An unused 3.4 has no snapshot, so zkpeer would wait for the voter that never runs.
    if (isMember && !since("3.5.0")) fs.writeFileSync(`${dir}/data/initialize`, "");

    const mended = await swapped(isLeading);
    assert.deepEqual(mended, before, `${story}after the advice of\n${said}`);
    if (last === said) return said;
    Object.assign(ours, first);
    const after = await swapped(isLeading);
    assert.deepEqual(named(said, "open"), gained(before, after), story + said);
    assert.deepEqual(named(said, "lose"), gained(after, before), story + said);
    return said;
  } finally {
    for (const server of servers) await server.stop();
    fs.rmSync(dir, { recursive: true });
  }
}
