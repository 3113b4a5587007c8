// What an ensemble of Java servers feels when an observer joins and leaves: the latency of writes
// with it, compared with that of the same ensemble without it, elections, and errors in the logs.
//
// Rounds without and with an observer alternate, and each has the same number of writes. The load,
// the observer and each server are processes of their own: run this on a machine with a core for
// each, which does nothing else.

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type ChildProcess, spawn } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { issue } from "../tests/support/pki/certificates.ts";
import { compareVersions } from "../tests/support/servers/java.ts";
import { type Ensemble, ensemble } from "../tests/support/servers/java_ensemble.ts";
import { ASCII_PASSWORD, storesOf } from "../tests/support/pki/key_stores.ts";
import { burstOf, LoadConnection } from "./support/load.ts";
import { createAsk, setAsk } from "./support/measures.ts";
import { countOf, namesOf, optionsOf } from "./support/options.ts";

const RELEASES = ["3.4.14", "3.5.10", "3.6.4", "3.8.6", "3.9.5"];
const WRITERS = 4;
const SETTINGS = { tickTime: "2000", initLimit: "10", syncLimit: "5", maxSessionTimeout: "600000" };
const JVM = ["-Xmx1g"];

const { options } = optionsOf({
  name: "observe",
  summary: "Compares writes to Java ensembles with and without an observer that comes and goes",
  options: {
    only: { value: "RELEASE,...", help: "measure only these releases of ZooKeeper" },
    joins: { value: "N", help: "how often the observer joins and leaves; 50 by default" },
    writes: { value: "N", help: "writes of each writer in a round; 250 by default" },
    plain: { help: "only members that speak without TLS" },
    tls: { help: "only members that speak TLS" },
  },
  more: `The releases: ${RELEASES.join(", ")}.`,
});
const releases = namesOf(options.only, RELEASES);
const joins = countOf("--joins", options.joins, 50);
const writes = countOf("--writes", options.writes, 250);

const tlsSettings = (dir: string): Record<string, string> => ({
  sslQuorum: "true",
  "ssl.quorum.keyStore.location": join(dir, "own.p12"),
  "ssl.quorum.keyStore.password": ASCII_PASSWORD,
  "ssl.quorum.trustStore.location": join(dir, "ca.p12"),
  "ssl.quorum.trustStore.password": ASCII_PASSWORD,
});

/** Commands the process of support/unlisted_observer.ts, and resolves when that is done. */
function tell(observer: ChildProcess, command: "prepare" | "join"): Promise<void> {
  return new Promise((done, failed) => {
    const ended = (code: number | null): void => failed(new Error(`the observer ended: ${code}`));
    observer.once("exit", ended);
    observer.stdout?.once("data", () => {
      observer.off("exit", ended);
      done();
    });
    observer.stdin?.write(`${command}\n`);
  });
}

const percentile = (times: readonly number[], share: number): number =>
  Float64Array.from(times).sort()[Math.floor(times.length * share)];

const epochOf = (dataDir: string): string =>
  readFileSync(join(dataDir, "version-2", "currentEpoch"), "latin1").trim();

const logsOf = (java: Ensemble): string[] => java.members.map((m) => m.server?.log() ?? "");

/** Lines of the logs at ERROR, without their times, and how often each came. */
function errorsIn(log: string): string[] {
  const counts = new Map<string, number>();
  for (const [, text] of log.matchAll(/ ERROR +(.*)$/gm)) {
    const line = text.replace(/\d{3,}|\/[\d.]+:\d+/g, "N");
    counts.set(line, (counts.get(line) ?? 0) + 1);
  }
  return [...counts].map(([text, count]) => `${count} times ERROR ${text}`);
}

async function measure(release: string, isTls: boolean, root: string): Promise<void> {
  const dir = join(root, `${release}${isTls ? "-tls" : ""}`);
  mkdirSync(dir);
  const tls = isTls ? tlsSettings(dir) : {};
  if (isTls) {
    const anchor = issue({ name: "Root", isCa: true, keyType: "rsa" });
    const own = issue({ name: "m", issuer: anchor, hosts: ["127.0.0.1"], keyType: "rsa" });
    storesOf(dir, own, anchor);
  }
  const settings = { ...SETTINGS, ...tls };
  const java = await ensemble([release, release, release], {
    dir,
    settings,
    jvmArgs: JVM,
    isMeasured: true,
  });
  const list = java.members.map((m) =>
    `${m.host}:${m.quorumPort}:${m.electionPort};${m.clientPort}`
  ).join(",");
  const script = fileURLToPath(new URL("./support/unlisted_observer.ts", import.meta.url));
  const runner = "Deno" in globalThis ? ["run", "-A", script] : ["--import", "tsx", script];
  const given = Object.entries(tls).map(([key, value]) => `${key}=${value}`);
  const observer = spawn(process.execPath, [...runner, list, ...given], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  try {
    const writers = await Promise.all(
      Array.from({ length: WRITERS }, (_, i) => {
        const { host, clientPort } = java.members[i % java.members.length];
        return LoadConnection.open({ host, port: clientPort });
      }),
    );
    await writers[0].once(burstOf([createAsk("/bench")]));
    const write = burstOf([setAsk("/bench")]);
    const round = async (): Promise<number[]> => {
      const times = await Promise.all(writers.map((one) => one.oneAtATime([write], writes)));
      return times.flatMap((each) => [...each]);
    };
    for (let i = 0; i < 10; i++) await round(); // warms up the compilers
    await tell(observer, "join");
    const before = {
      epoch: epochOf(java.members[0].dataDir),
      logged: logsOf(java).map(({ length }) => length),
    };
    const alone: number[] = [];
    const visited: number[] = [];
    for (let i = 0; i < joins; i++) {
      await tell(observer, "prepare"); // elsewhere this does not cost the members processor time
      for (const time of await round()) alone.push(time);
      const [times] = await Promise.all([round(), tell(observer, "join")]);
      for (const time of times) visited.push(time);
    }
    const [a, b] = [percentile(alone, 0.99), percentile(visited, 0.99)];
    const elections = epochOf(java.members[0].dataDir) === before.epoch
      ? "no election"
      : "ELECTION";
    console.log(
      `${release} ${isTls ? "TLS" : "plain"}: p99 ${a.toFixed(2)} ms alone, ${b.toFixed(2)} ms ` +
        `with ${joins} joins, ratio ${(b / a).toFixed(2)}; ${elections}`,
    );
    const logged = logsOf(java).map((log, i) => log.slice(before.logged[i]));
    for (const line of errorsIn(logged.join("\n"))) console.log(`  ${line}`);
    await Promise.all(writers.map((one) => one.close()));
  } finally {
    observer.stdin?.end();
    await java.stopAll();
  }
}

const root = mkdtempSync(join(tmpdir(), "zkpeer-bench-observe-"));
try {
  for (const release of releases) {
    if (!options.tls) await measure(release, false, root);
    // Members speak TLS with each other since 3.5.5.
    if (!options.plain && compareVersions(release, "3.5.5") >= 0) {
      await measure(release, true, root);
    }
  }
} finally {
  rmSync(root, { recursive: true, force: true });
}
process.exit(0);
