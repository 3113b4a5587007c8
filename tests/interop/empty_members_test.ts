// A zkpeer on an empty disk beside real Java members (quorum.md 9.5).

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { LAST_RELEASE, unpackLastRelease } from "../support/last_release.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java_dist.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { secure } from "../support/servers/secured.ts";
import { statusWith, WITHOUT_FLUSHES } from "../support/status.ts";
import { lineWith, Samples } from "../support/samples.ts";
import { eventually } from "../support/until.ts";

async function withEnsemble(kinds, story, more = {}) {
  const options = { settings: WITHOUT_FLUSHES, keepsCfg: true, ...more };
  const mixed = await MixedEnsemble.lay(kinds, options);
  try {
    await story(mixed);
  } finally {
    await mixed.close();
  }
  rmSync(mixed.dir, { recursive: true });
}

async function assertAllHave(mixed, paths) {
  for (const sid of mixed.sids.filter((one) => mixed.isRunning(one))) {
    await mixed.serving([sid]);
    const zk = mixed.client([sid]);
    await mixed.level(zk, sid, "/");
    assert.deepEqual((await zk.children("/")).sort(), [...paths, "zookeeper"], `member ${sid}`);
    await zk.close();
  }
}

function configure(mixed, sid, members) {
  const { dir, dataDir, host, clientPort } = mixed.seat(sid);
  const own = [`dataDir=${dataDir}`, `clientPort=${clientPort}`, `clientPortAddress=${host}`];
  const limits = ["tickTime=500", "initLimit=30", "syncLimit=24", "admin.enableServer=false"];
  mkdirSync(dataDir, { recursive: true });
  writeFileSync(join(dir, "zoo.cfg"), [...own, ...limits, ...members, ""].join("\n"));
}

const logs = (mixed, sid, text) =>
  eventually(() => mixed.server(sid).log().includes(text), () => mixed.server(sid).log());

/** Java logs each vote that it gets, and 3.4 puts the values before their names. */
const hasVoteOf1For5 = (log) =>
  [
    /n\.sid:1, n\.state:LOOKING, n\.leader:5, .*n\.zxid:0x[1-9]/,
    /5 \(n\.leader\), 0x[1-9]\w* \(n\.zxid\), .*LOOKING \(n\.state\), 1 \(n\.sid\)/,
  ].some((line) => line.test(log));

/** Member 2 has had /b together with member 1, which is down. Member 3 lacks it. */
async function loseSecondCopy(mixed) {
  await mixed.kill(3);
  await mixed.persist([1, 2], "/b");
  await mixed.kill(1, 2);
  mixed.wipe(2);
  await mixed.start(2, 3);
  await logs(mixed, 2, "this server has no data, and does not vote before it hears member 1 ");
  assert.equal((await mixed.roles()).size, 0);
}

/** Takes the logs of a stopped member away. Returns the function that brings them back. */
function takeLogs(mixed, sid) {
  const [dir, away] = [mixed.versionDir(sid), mixed.seat(sid).dir];
  const names = readdirSync(dir).filter((name) => name.startsWith("log."));
  for (const name of names) renameSync(join(dir, name), join(away, name));
  return () => names.forEach((name) => renameSync(join(away, name), join(dir, name)));
}

/** Member 1 stands alone and has /a, until the two others have started empty. */
async function grow(mixed, settings) {
  const lines = mixed.seats.map(({ sid, host, quorumPort, electionPort }) =>
    `server.${sid}=${host}:${quorumPort}:${electionPort}`
  ).concat(settings);
  configure(mixed, 1, []);
  await mixed.start(1);
  await mixed.serving([1]);
  await mixed.persist([1], "/a");
  for (const sid of [2, 3]) configure(mixed, sid, lines);
  await mixed.start(2, 3);
  for (const sid of [2, 3]) await logs(mixed, sid, "does not vote before it hears member 1 ");
  await mixed.stop(1);
  configure(mixed, 1, lines);
  await mixed.start(1);
  await assertAllHave(mixed, ["a"]);
}

for (const java of rows(SUPPORTED_RELEASES, ["3.4.14", "3.9.6"])) {
  describe(`an empty zkpeer beside Java ${java}`, { skip: javaUnavailable(java) ?? false }, () => {
    it("begins an ensemble with one of them by its file initialize, follows their leader, and keeps their writes", () =>
      withEnsemble([java, OURS, java], async (mixed) => {
        await mixed.startFirst(3, 2);
        await mixed.serving([2, 3]);
        await mixed.start(1);
        await mixed.serving();
        await mixed.align("/a");

        await mixed.kill(2);
        mixed.wipe(2);
        await mixed.start(2);
        await assertAllHave(mixed, ["a"]);
        assert.equal(mixed.seat(await mixed.leader()).kind, java);

        await loseSecondCopy(mixed);
        await mixed.start(1);
        await assertAllHave(mixed, ["a", "b"]);
        assert.doesNotMatch(mixed.server(2).log(), /may be missing/);
      }));

    for (const holder of [OURS, java]) {
      it(`does not make an empty one leader by an old vote of ${holder}`, () =>
        withEnsemble([holder, OURS, OURS, OURS, java], async (mixed) => {
          await mixed.startAll();
          await mixed.align("/a");
          await mixed.kill(2, 3, 4);
          for (const sid of [2, 3, 4]) mixed.wipe(sid);
          // Two of five are no quorum, so the first member goes on voting for the last.
          await eventually(() => hasVoteOf1For5(mixed.server(5).log()), () => "a vote of 1 for 5");
          await mixed.kill(5);
          mixed.wipe(5);
          await mixed.start(2, 3, 4, 5);
          await assertAllHave(mixed, ["a"]);
        }));
    }

    it("that lacks its logs heals by itself, and no Java member takes its abstention for a vote", () =>
      withEnsemble([java, java, OURS], async (mixed) => {
        await mixed.startAll();
        await mixed.align("/a");
        await mixed.stop(3);
        await mixed.kill(1, 2);
        takeLogs(mixed, 3);
        await mixed.start(3, 1);
        await logs(mixed, 3, "lacks transaction logs, and does not vote before it hears member 2 ");
        assert.equal((await mixed.roles()).size, 0);
        await mixed.start(2);
        await assertAllHave(mixed, ["a"]);
      }, { settings: {} }));

    it("two of them wait for the standalone server that they join, and then elect it", () =>
      withEnsemble([java, OURS, OURS], (mixed) => grow(mixed, [])));
  });
}

for (const unifies of [false, true]) {
  it(`new members with sslQuorum wait for the standalone server, client.portUnification=${unifies}`, () =>
    withEnsemble([OURS, OURS, OURS], (mixed) => {
      const { keyStore, trustStore } = secure(mixed);
      const stores = ["ssl", "ssl.quorum"].flatMap((prefix) => [
        `${prefix}.keyStore.location=${keyStore}`,
        `${prefix}.trustStore.location=${trustStore}`,
      ]);
      return grow(mixed, ["sslQuorum=true", `client.portUnification=${unifies}`, ...stores]);
    }));
}

it("members without volumes keep every write through two rollouts", () =>
  withEnsemble([OURS, OURS, OURS], async (mixed) => {
    await mixed.startAll();
    const names = [];
    for (const sid of [3, 2, 1, 3, 2, 1]) {
      names.push(`n${names.length}`);
      await mixed.persist(mixed.sids, `/${names.at(-1)}`);
      await mixed.stop(sid);
      mixed.wipe(sid);
      await mixed.start(sid);
      await mixed.serving();
    }
    await assertAllHave(mixed, names);
  }));

it("status names the awaited member, and the file that ends the wait without a restart", () =>
  withEnsemble([OURS, OURS, OURS], async (mixed) => {
    const page = new Samples("docs/recover/lost_disk.md");
    const { dataDir } = mixed.seat(2);
    await mixed.startAll();
    await mixed.align("/a");
    await loseSecondCopy(mixed);
    page.sample("does not vote", "WARN").assertShows(
      lineWith(mixed.server(2).log(), "does not vote"),
      { names: { [dataDir]: "/var/lib/zookeeper" } },
    );
    const { verdict, findings } = await statusWith(mixed, () => true);
    const waits = findings.find(({ code }) => code === "member-waits");
    assert.equal(verdict, "down");
    assert.match(waits.reason, / has no data, and does not vote before it hears member 1$/);
    assert.match(waits.advice, /create the file initialize in its dataDir$/);

    writeFileSync(join(dataDir, "initialize"), "");
    await assertAllHave(mixed, ["a"]);
    const { notes } = await statusWith(mixed, ({ notes }) => notes.length > 0);
    assert.match(notes[0].what, /^acknowledged writes may be missing: .* only members 1, 2 had /);
    page.assertAllCompared();
  }));

it("members that all lack their logs say so, and have all data when the logs are back", () =>
  withEnsemble([OURS, OURS, OURS], async (mixed) => {
    const page = new Samples("docs/recover/lost_logs.md");
    await mixed.startAll();
    await mixed.align("/a");
    await mixed.stop(...mixed.sids);
    const mounts = mixed.sids.map((sid) => takeLogs(mixed, sid));
    await mixed.start(...mixed.sids);
    await logs(mixed, 1, "members 1, 2, 3 lack transaction logs");
    page.sample("does not vote", "WARN").assertShows(
      lineWith(mixed.server(1).log(), "members 1, 2, 3 lack"),
      { names: { [mixed.seat(1).dataDir]: "/var/lib/zookeeper" } },
    );
    const waits = ({ findings }) => findings.filter(({ code }) => code === "member-waits");
    assert.equal((await statusWith(mixed, (status) => waits(status).length === 3)).verdict, "down");
    await mixed.stop(...mixed.sids);
    for (const mount of mounts) mount();
    await mixed.start(...mixed.sids);
    await assertAllHave(mixed, ["a"]);
    page.assertAllCompared();
  }, { settings: {} }));

it("three replicas become one with the setting that the refusal names", () =>
  withEnsemble([OURS, OURS, OURS], async (mixed) => {
    await mixed.startAll();
    await mixed.align("/a");
    await mixed.stop(...mixed.sids);
    const { dir, host, quorumPort, electionPort } = mixed.seat(1);
    const line = `server.1=${host}:${quorumPort}:${electionPort}`;
    configure(mixed, 1, [line]);
    const { code, said } = await runCommand([...zkpeerCommand(), "serve", join(dir, "zoo.cfg")]);
    assert.equal(code, 2, said);
    configure(mixed, 1, [
      line,
      /its own server.N line and set (\S+): writes .* lost/.exec(said)[1],
    ]);
    await mixed.start(1);
    await assertAllHave(mixed, ["a"]);
  }, { settings: {} }));

describe(`beside zkpeer ${LAST_RELEASE.version}`, () => {
  const old = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
  before(() => unpackLastRelease(old));
  after(() => rmSync(old, { recursive: true }));

  it("a first start ends, lost disks heal, and its empty members spare the data of a restored one", () => {
    const launch = {};
    return withEnsemble([OURS, OURS, OURS], async (mixed) => {
      const start = async (...sids) => {
        for (const sid of sids) {
          launch.checkout = sid === 1 ? undefined : old;
          await mixed.start(sid);
        }
      };
      await start(1, 2, 3);
      await mixed.serving();
      await mixed.align("/a");
      for (const emptied of [1, 2]) {
        await mixed.kill(1, 2, 3);
        mixed.wipe(emptied);
        await start(1, 2, 3);
        await assertAllHave(mixed, ["a"]);
      }

      await mixed.stop(1);
      await mixed.kill(2, 3);
      for (const sid of [2, 3]) mixed.wipe(sid);
      takeLogs(mixed, 1); // Its snapshot has /a.
      await start(1, 2, 3);
      for (const sid of [2, 3]) await logs(mixed, sid, "does not vote before it hears member 1 ");
      writeFileSync(join(mixed.seat(1).dataDir, "initialize"), "");
      await assertAllHave(mixed, ["a"]);
    }, { settings: {}, launch });
  });
});
