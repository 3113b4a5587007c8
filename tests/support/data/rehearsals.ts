// Each seed spoils the files, the rights, the settings or the ports of a server. A rehearsal must
// then change nothing, and end with the exit code of a real start on a copy.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { CHANGES, inServer } from "../../cli/server_folders.ts";
import { Seeded } from "../generate.ts";
import { startChild } from "../servers/child.ts";
import { fourLetter, freePorts } from "../servers/java.ts";
import { PLAIN_USER, STRANGER } from "../servers/plain_user.ts";
import { runCommand } from "../servers/run_command.ts";
import { zkpeerCommand } from "../servers/zkpeer.ts";
import { eventually } from "../until.ts";

/** Starts a server and ends it. The code is 0 if it has come to serve, and has not ended by itself. */
export async function startOutcome(command: readonly string[], dir: string, port: number) {
  const server = startChild(command, { logFile: `${dir}/server.log` });
  let srvr = "";
  try {
    await eventually(async () => {
      if (server.exit() !== null) return true;
      if (!/listening for clients/.test(server.log())) return false;
      srvr = await fourLetter(port, "srvr", "127.0.0.1", 1000).catch(() => "");
      return /^Mode: /m.test(srvr);
    }, server.log);
  } finally {
    await server.stop();
  }
  const { code } = await server.exited;
  return { code: code === 143 ? 0 : code, said: server.log(), srvr };
}

const SETTINGS = [
  ...["tickTime=soon", "unknownKey=1", "snapshot.trust.empty=true", "digest.enabled=false"],
  ...["datadir.autocreate=false", "db.autocreate=false", "reconfigEnabled=true"],
  ...["clientPortAddress=192.0.2.1", "dataLogDir=ROOT/data", "dataLogDir=ROOT/new/logs"],
  ...["dataDir=ROOT/zoo.cfg/data", "admin.serverPort=CLIENT", "admin.serverAddress=192.0.2.1"],
  "audit.enable=true\nauditlog.file=ROOT/missing/audit.log",
  "audit.enable=true\nauditlog.file=ROOT/logs/audit.log",
  "secureClientPort=SPARE\nssl.keyStore.location=ROOT/zoo.cfg\nssl.keyStore.type=PEM",
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n" +
  "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=ADMIN",
];
const FOLDERS = [".", "data", "logs", "data/version-2", "logs/version-2"];
const SMALL_FILES = ["currentEpoch", "acceptedEpoch", "zkpeer.lock", "currentEpoch.tmp"];

/** Names, owners, modes, sizes and times of everything below a folder. */
export const stateOf = (dir: string): string =>
  execFileSync("find", [dir, "-printf", "%p %U %m %s %T@ %C@\n"], { encoding: "utf8" });

/** Resolves to the exit code on which both agree. */
export async function rehearseSeed(seed: number): Promise<number> {
  let agreed = -1;
  await inServer(async (_run, top) => {
    const [dir, copy] = [`${top}/original`, `${top}/copy`];
    fs.mkdirSync(dir);
    for (const name of ["data", "logs"]) fs.renameSync(`${top}/${name}`, `${dir}/${name}`);
    const [CLIENT, ADMIN, QUORUM, ELECTION, SPARE] = await freePorts(5);
    const ports = { CLIENT, ADMIN, QUORUM, ELECTION, SPARE };
    const { lines, taken, story } = spoil(dir, new Seeded(seed));
    const configure = (root) =>
      fs.writeFileSync(
        `${root}/zoo.cfg`,
        lines.join("\n").replace(
          /ROOT|CLIENT|ADMIN|QUORUM|ELECTION|SPARE/g,
          (name) => ports[name] ?? root,
        ),
      );
    configure(dir);
    execFileSync("cp", ["-a", dir, copy]);
    configure(copy);
    const strangers = [...taken].map((name) =>
      createServer((link) => link.destroy()).listen(ports[name])
    );
    try {
      const serve = [...PLAIN_USER, ...zkpeerCommand(), "serve"];
      const before = stateOf(dir);
      const dry = await runCommand([...serve, `${dir}/zoo.cfg`, "--dry-run"]);
      assert.equal(stateOf(dir), before, `seed ${seed} changes files: ${story}`);
      const real = await startOutcome([...serve, `${copy}/zoo.cfg`], top, CLIENT);
      const what = `seed ${seed}: ${story}\n${dry.said}\n${real.said}`;
      // No server runs, so a rehearsal that finds nothing has compared nothing.
      assert.notEqual(dry.code, 0, what);
      agreed = dry.code === 5 ? 0 : dry.code;
      // Of two faults, each may meet another one first.
      if (story.length > 2) assert.equal(agreed === 0, real.code === 0, what);
      else assert.equal(agreed, real.code, what);
      assert.doesNotMatch(dry.said, /^\s+at /m, what);
      if (agreed === 0) {
        const counts = [
          ...real.said.matchAll(/(?:directory was read|serving alone).* znodes=(\d+)/g),
        ];
        const count = counts.at(-1)?.[1];
        assert.match(dry.said, new RegExp(`^znodes +${count}$`, "m"), what);
      }
    } finally {
      for (const stranger of strangers) stranger.close();
    }
  });
  return agreed;
}

function spoil(dir: string, random: Seeded) {
  const lines = [
    ...[
      "dataDir=ROOT/data",
      "dataLogDir=ROOT/logs",
      "clientPort=CLIENT",
      "electionPortBindRetry=1",
      "extendedTypesEnabled=true",
    ],
    ...["admin.serverAddress=127.0.0.1", "admin.serverPort=ADMIN", "initLimit=5", "syncLimit=5"],
  ];
  const story = [random.pick(["standalone", "member"])];
  if (story[0] === "member") {
    lines.push("standaloneEnabled=false", "server.1=127.0.0.1:QUORUM:ELECTION");
    fs.writeFileSync(`${dir}/data/myid`, "1");
  }
  const taken = new Set<string>();
  const anyFile = () =>
    random.pick(
      ["data/version-2", "logs/version-2"].flatMap((folder) =>
        fs.readdirSync(`${dir}/${folder}`).sort().map((name) => `${folder}/${name}`)
      ).filter((name) => fs.statSync(`${dir}/${name}`).isFile()),
    );
  const smallFile = () => `data/version-2/${random.pick(SMALL_FILES)}`;
  const own = (name, mode) => {
    fs.chownSync(`${dir}/${name}`, STRANGER, random.pick([0, STRANGER]));
    fs.chmodSync(`${dir}/${name}`, mode);
    return `give ${name} away with mode ${mode.toString(8)}`;
  };
  const spoilers = [
    (how = random.pick(Object.keys(CHANGES)), name = anyFile()) => {
      const isSmall = fs.statSync(`${dir}/${name}`).size < 304;
      CHANGES[isSmall && how === "damage" ? "empty" : how](`${dir}/${name}`);
      return `${how} ${name}`;
    },
    (name = smallFile(), text = random.pick(["", "x", "0", "3", "99"])) => {
      fs.rmSync(`${dir}/${name}`, { recursive: true, force: true });
      if (text === "") fs.mkdirSync(`${dir}/${name}`);
      else fs.writeFileSync(`${dir}/${name}`, text);
      return `write ${text || "a folder"} as ${name}`;
    },
    () => own(anyFile(), random.pick([0o600, 0o644, 0o660])),
    () => own(random.pick(FOLDERS), random.pick([0o700, 0o755, 0o775, 0o766, 0o733])),
    (line = random.pick(SETTINGS)) => (lines.push(line), line),
    (name = random.pick(["CLIENT", "ADMIN", "ELECTION"])) => (taken.add(name), `take ${name}`),
  ];
  for (let left = 1 + random.below(2); left > 0; left--) story.push(random.pick(spoilers)());
  return { lines, taken, story };
}
