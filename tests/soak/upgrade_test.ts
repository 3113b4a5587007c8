// Follows docs/operate/upgrading.md from the last release and back, while Apache's Java client and
// kazoo write. Also gives this release what that one's manual shows, and its known failures.
// tests/system/cli/released_data_test.ts opens the stored data of every release.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, describe, it } from "node:test";
import { pathToFileURL } from "node:url";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import { VERSION } from "../../lib/base/version.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { connect, startServer } from "../../mod.ts";
import { scripts } from "../support/clients/install.ts";
import { installed, kazooCommand } from "../support/clients/kazoo.ts";
import { allWriteAgain, breaches, linesOf, startWriters } from "../support/clients/ledger.ts";
import { runHere } from "../support/fakes/io.ts";
import { Seeded } from "../support/generate.ts";
import { LAST_RELEASE, unpackLastRelease } from "../support/last_release.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";
import {
  knownDifferences,
  NEW_BUG,
  together,
} from "../support/planted_faults/known_differences.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts, javaUnavailable, prepare } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { digestTrouble, equalTrees, logTrouble, readTree } from "../support/servers/trees.ts";
import { denoPath, zkpeerCommand } from "../support/servers/zkpeer.ts";
import { addressesOf, runStatus } from "../support/status.ts";
import { eventually, unbroken } from "../support/until.ts";
import { blocksOf, withSources } from "../support/wire_page.ts";

const TODAY = resolve(ownPath("."));
const JAVA = "3.9.5";
const SLOWLY = { limitMs: 120_000, everyMs: 500 };

/** The pages of the last release's manual that have whole programs, and how many those are. */
const PAGES = [
  "program/embedding",
  "test/testing",
  "program/typescript_client",
  "program/recipes",
  "test/conformance_ci",
];
const PROGRAMS = 10;
const CODEC_PROGRAMS = 14;
/** The last ones of the codec need a Java server, so they are only compiled. */
const NEEDING_JAVA = 3;
/** What that manual shows and this release lacks. Each has its step in upgrading.md. */
const GONE = [];
/** Release 1.4.0 has the second one. */
const CONFIG_DIRECTORIES = ["lib/server/config", "lib/config"];

const commandOf = (checkout) => zkpeerCommand(undefined, undefined, checkout);

async function succeeds(command, options = {}) {
  const { code, said } = await runCommand(command, options);
  assert.equal(code, 0, `${command.join(" ")}\n${said}`);
  return said;
}

const deno = (verb, ...rest) =>
  succeeds([denoPath(), verb, "-q", "--config", ownPath("deno.json"), ...rest]);

async function succeedsToday(...args) {
  const { code, out, err } = await runHere(args);
  assert.equal(code, 0, `${args.join(" ")}\n${out}${err}`);
}

const says = (child, text) =>
  eventually(
    () => child.log().includes(text) || assert.equal(child.exit(), null, child.log().slice(-2000)),
    () => `"${text}" after:\n${child.log().slice(-2000)}`,
    SLOWLY,
  );

/** The manual's steps for one member. `launch` decides what the ensemble starts. */
async function replace(made, launch, sid, checkout) {
  const { dir } = made.seat(sid);
  let last;
  const status = async (...more) => {
    last = await runStatus(join(dir, "zoo.cfg"), ...more);
    assert.equal(last.err, "");
    return last;
  };
  if (checkout === TODAY) {
    const env = { DENO: denoPath(), ZOO_LOG_DIR: join(dir, "logs") };
    await succeeds([ownPath("lib/deploy/bin/zkServer.sh"), "--config", dir, "--dry-run"], { env });
  }
  const mayStop = async () => (await status("--may-stop", `${sid}`)).code === 0;
  await eventually(mayStop, () => last.out, SLOWLY);
  await made.stop(sid);
  launch.checkout = checkout;
  await made.start(sid);
  const serves = async () =>
    JSON.parse((await status("--json")).out).members
      .some(({ id, role }) => `${id}` === `${sid}` && /^(follower|leader)$/.test(role));
  await eventually(serves, () => last.out, SLOWLY);
  const version = (await made.gauges(sid)).get("zkpeer_version");
  assert.equal(
    version,
    checkout === TODAY ? VERSION : LAST_RELEASE.version,
    "another release runs",
  );
}

async function takeSnapshot(address, file) {
  const headers = { Authorization: "digest backup:secret" };
  const answer = await fetch(`http://${address}/commands/snapshot`, { headers });
  assert.equal(answer.status, 200);
  fs.writeFileSync(file, new Uint8Array(await answer.arrayBuffer()));
  await succeedsToday("inspect", "snapshot", "--quiet", file);
}

async function startBackup(made, checkout, name) {
  const members = made.seats.map((each) => `${each.host}:${each.quorumPort}:${each.electionPort}`);
  const args = ["backup", members.join(), join(made.dir, "backup")];
  const logFile = join(made.dir, `${name}.log`);
  const child = startChild([...commandOf(checkout), ...args], { logFile, cwd: checkout });
  await says(child, "joined server");
  return child;
}

/** The tree of a server that starts from this release's restore of the backup. */
async function restoredTree(made, zxid) {
  const dataDir = join(made.dir, `restored-${zxid}`);
  const exact = ["--data-dir", dataDir, "--keep-sessions"]; // the step of upgrading.md
  await succeedsToday("restore", join(made.dir, "backup"), "--to", zxid, ...exact);
  await using server = await startServer({ dataDir });
  await using zk = connect(server.connectString);
  return await readTree(zk);
}

async function sessionsOf(made) {
  const texts = await Promise.all(made.sids.map((sid) => made.word(sid, "cons")));
  return [...new Set(texts.join().match(/sid=0x\w+/g))].sort();
}

/** As on three machines, the members have the same client port, which `status zoo.cfg` needs. */
async function layOut(launch) {
  const hosts = await Promise.all([1, 2, 3].map(loopback));
  const members = hosts.map((host) => (
    { version: OURS, host, settings: { "admin.serverAddress": host } }
  ));
  const made = await MixedEnsemble.lay(members, { launch, keepsCfg: true });
  const [clientPort, adminPort] = await freePorts(2, hosts[0]);
  for (const seat of made.seats) Object.assign(seat, { clientPort });
  made.configure({
    clientPort: `${clientPort}`,
    "admin.enableServer": "true",
    "admin.serverPort": `${adminPort}`,
    // The step of upgrading.md, because the keeper protects a znode.
    "DigestAuthenticationProvider.superDigest": digestIdOf("backup:secret"),
    maxLeaderSilence: "3000", // the last release replaces a leader early, and this one does not
    snapCount: "500", // so that each release loads snapshots and logs of the other
  });
  return { made, admin: `${hosts[0]}:${adminPort}` };
}

async function upgradeAndGoBack(old) {
  const launch = { checkout: old };
  const { made, admin } = await layOut(launch);
  const children = [];
  await using _ = {
    [Symbol.asyncDispose]: () => Promise.all([made.close(), ...children.map((one) => one.stop())]),
  };
  await made.startAll();
  const oldBackup = await startBackup(made, old, "old-backup");
  children.push(oldBackup);
  await made.persist(made.sids, "/bell");
  const java = ["java", "-Xmx128m", "-cp", (await prepare(JAVA)).classpath];
  const keeper = startChild(
    [...java, join(scripts, "java/SessionKeeper.java"), addressesOf(made)],
    {
      logFile: join(made.dir, "keeper.log"),
    },
  );
  const writers = await startWriters(made);
  const contenders = ["first", "second"].map((name) =>
    startChild(kazooCommand(installed.dir, "kazoo_holder.py", addressesOf(made)), {
      logFile: join(made.dir, `${name}-contender.log`),
    })
  );
  const holders = () => contenders.filter(({ log }) => log().includes("state: holds")).length;
  children.push(keeper, ...writers, ...contenders);
  await Promise.all(contenders.map((contender) => says(contender, "state: CONNECTED")));
  await allWriteAgain([keeper, ...writers]);
  const stranger = made.client(made.sids);
  const ring = async (text) => {
    const stat = await unbroken(() => stranger.set("/bell", text));
    await says(keeper, `heard ${text}\n`);
    return `0x${stat.mzxid.toString(16)}`;
  };
  const early = { lines: linesOf(keeper), zxid: await ring("early") };
  const sessions = await sessionsOf(made);
  assert.equal(sessions.length, 6);

  const roll = async (checkout, name) => {
    await takeSnapshot(admin, join(made.dir, `${name}.backup`));
    const leader = await made.leader();
    for (const sid of [...made.sids.filter((sid) => sid !== leader), leader]) {
      await replace(made, launch, sid, checkout);
      await allWriteAgain([keeper, ...writers]);
      await ring(`${name} ${sid}`);
      await assert.rejects(unbroken(() => stranger.create("/keeper/stranger")), /NOAUTH/);
    }
    assert.deepEqual([await sessionsOf(made), holders()], [sessions, 1]);
  };
  await roll(TODAY, "up");
  assert.equal((await oldBackup.stop()).code, 0, oldBackup.log());
  const backup = await startBackup(made, TODAY, "backup");
  children.push(backup);
  await roll(old, "back");

  await Promise.all(writers.map((writer) => writer.stop()));
  await ring("rest");
  await says(keeper, "resting");
  const last = await ring("last");
  const tree = await equalTrees(made);
  const pathsOf = (lines) => lines.map(([, , path]) => path);
  const lostIn = (tree, lines) => pathsOf(lines).filter((path) => !tree.has(path));
  const [lines, names] = [writers.flatMap(linesOf), pathsOf(linesOf(keeper))];
  const wrong = [...breaches(lines, tree), ...lostIn(tree, linesOf(keeper))];
  wrong.push(...await digestTrouble(made), ...logTrouble(made));
  assert.deepEqual(wrong.slice(0, 20), [], `logs and data: ${made.dir}`);
  assert.deepEqual(names, [...new Set(names)].sort(), "sequential names must rise");

  const folder = join(made.dir, "backup");
  const isSaved = async () =>
    (await runHere(["restore", folder, "--to", last, "--check"])).code === 0;
  await eventually(isSaved, () => backup.log(), SLOWLY);
  assert.equal((await backup.stop()).code, 0, backup.log());
  assert.deepEqual(fs.readdirSync(folder).sort(), ["backup.pid", "history-001"], backup.log());
  assert.deepEqual(lostIn(await restoredTree(made, early.zxid), early.lines), []);
  const textOf = (tree) => [...tree.values()].map(({ line }) => line).sort();
  assert.deepEqual(textOf(await restoredTree(made, last)), textOf(tree));

  const acknowledged = lines.filter(([, what]) => what !== "deleting").length + names.length;
  console.log(`# ${acknowledged} acknowledged writes`);
  await made.close();
  fs.rmSync(made.dir, { recursive: true });
}

/** The commands, options, keys and exports of a checkout, each with the words that a page shows. */
async function namesOf(checkout) {
  const load = (path) => import(pathToFileURL(join(checkout, path)).href);
  const config = CONFIG_DIRECTORIES.find((path) => fs.existsSync(join(checkout, path)));
  const { KEYS } = await load(`${config}/keys_access.ts`);
  const plain = [...Object.keys(await load("mod.ts")), ...KEYS.map(({ name }) => name)];
  const names = new Map(plain.map((name) => [name, name]));
  for (const [command, [, loadCommand]] of (await load("lib/cli/main.ts")).COMMANDS) {
    names.set(command, command);
    for (const [name, { short }] of Object.entries((await loadCommand()).syntax.options)) {
      names.set(`${command} --${name}`, `--${name}`);
      if (short) names.set(`${command} -${short}`, `-${short}`);
    }
  }
  return names;
}

async function findNames(old) {
  const pages = fs.readdirSync(join(old, "docs"), { recursive: true })
    .filter((page) => /^(?!internals|protocol).*\.md$/.test(page)).map((page) => `docs/${page}`);
  const manual = ["README.md", ...pages].map((page) => fs.readFileSync(join(old, page), "utf8"));
  const text = manual.join("\n").replace(/```java\n[^]*?```/g, ""); // Java has classes of its own
  const words = new Set(text.match(/[\w-]+(\.[\w-]+)*/g));
  const isShown = ([, shown]) => shown.split(" ").every((word) => words.has(word));
  const shown = [...await namesOf(old)].filter(isShown).map(([name]) => name);
  assert.ok(shown.length > 300, `the manual shows only ${shown.length} names`);
  const today = await namesOf(TODAY);
  assert.deepEqual(shown.filter((name) => !today.has(name)).sort(), GONE);
  const steps = fs.readFileSync(ownPath("docs/operate/upgrading.md"), "utf8");
  assert.deepEqual(GONE.filter((name) => !steps.includes(name)), []);
}

/** A comment after `console.log` says what a program prints. */
async function runPrograms(old) {
  await using server = await startServer();
  const programs = PAGES.flatMap((name) =>
    fs.readFileSync(join(old, `docs/${name}.md`), "utf8").match(/(?<=```ts\n)import[^]*?(?=```)/g)
  );
  assert.equal(programs.length, PROGRAMS);
  const files = programs.map((code, at) => {
    const file = join(old, `example${at}.ts`);
    const ported = code.replaceAll("127.0.0.1:2181", server.connectString)
      .replace(/"zkpeer(\/mod.ts)?"/, JSON.stringify(ownPath("mod.ts")))
      .replace(
        /"zkpeer\/(\w+)"/,
        (_, entry) => JSON.stringify(ownPath(`lib/host/wiring/${entry}.ts`)),
      );
    fs.writeFileSync(file, ported);
    return file;
  });
  await deno("check", ...files);
  for (const [at, code] of programs.entries()) {
    if (code.includes('"node:test"')) {
      assert.match(await deno("test", "-A", "--no-check", files[at]), /1 passed/);
    } else {
      const printed = code.match(/(?<=console\.log.*; +\/\/ ).*\n/g) ?? [];
      assert.equal(await deno("run", "-A", files[at]), printed.join(""));
    }
  }
}

async function runCodecPrograms(old) {
  const programs = ["README.md", "docs/program/wire.md"]
    .flatMap((page) => blocksOf(join(old, page), "ts"))
    .map((program, at) => ({ ...program, file: join(old, `codec${at}.ts`) }));
  assert.equal(programs.length, CODEC_PROGRAMS);
  for (const { file, code } of programs) fs.writeFileSync(file, withSources(code));
  await deno("check", ...programs.map(({ file }) => file));
  for (const { file, output } of programs.slice(0, -NEEDING_JAVA)) {
    assert.equal(await deno("run", "-A", file), output);
  }
}

async function readKnownFailures(old) {
  await using server = await startServer();
  const file = join(old, "known.txt");
  const random = new Seeded(1);
  const differences = knownDifferences(() => random.below(2) === 0);
  const conform = async (checkout, faults, option) => {
    const faulty = await startFaulty(server.port, faults);
    const args = ["conform", "server", `127.0.0.1:${faulty.port}`, "--wait", "60", option, file];
    return await runCommand([...commandOf(checkout), ...args], { cwd: checkout, limitMs: 600_000 })
      .finally(() => faulty.stop());
  };
  const written = await conform(old, differences, "--write-expect");
  assert.equal(written.code, 0, written.said);
  assert.match(fs.readFileSync(file, "utf8"), /\[fails\] `[^]*\[flaky\] `/);
  const same = await conform(TODAY, differences, "--expect");
  assert.equal(same.code, 0, same.said);
  const worse = await conform(TODAY, together(differences, NEW_BUG), "--expect");
  assert.equal(worse.code, 1, worse.said);
  assert.match(worse.said, /^create\/5 fails now: /m);
}

describe(`release ${LAST_RELEASE.version}`, () => {
  const old = fs.mkdtempSync(join(tmpdir(), "zkpeer-released-"));
  before(() => unpackLastRelease(old));
  after(() => fs.rmSync(old, { recursive: true }));

  it("is upgraded under load and back, and loses no write, session, lock, watch or backup", {
    skip: javaUnavailable(JAVA) ?? installed.why ?? false,
  }, () => upgradeAndGoBack(old));

  it("has commands, options, keys and exports in its manual that still exist", () =>
    findNames(old));

  it("has programs in its manual that still compile and run", () => runPrograms(old));

  it("has programs for the codec that print the same", () => runCodecPrograms(old));

  it("writes known failures that are still excused, and no others", () => readKnownFailures(old));
});
