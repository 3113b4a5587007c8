// While a member serves, no call on its event loop waits for its folders. A library that is preloaded
// into the real processes notes every call with its thread, and can make all of them hang.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { startChild } from "../../lib/host/launch/child.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { http } from "../support/clients/http.ts";
import { rows } from "../support/rows.ts";
import { freePorts } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually, within } from "../support/until.ts";

const SETTINGS = {
  snapCount: "300",
  snapshotSizeFactor: "0",
  "autopurge.purgeInterval": "1",
  reconfigEnabled: "true",
  skipACL: "yes",
  "4lw.commands.whitelist": "*",
  "admin.enableServer": "true",
  "admin.serverAddress": "127.0.0.1",
  "admin.rateLimiterIntervalInMS": "0",
  "audit.enable": "true",
  // No role may end, and no learner get a snapshot, because the machine is busy.
  initLimit: "120",
  syncLimit: "120",
};
const WORDS = ["srvr", "mntr", "conf", "dirs", "stat", "envi", "cons", "isro"];
const COMMANDS = ["monitor", "dirs", "configuration", "last_snapshot", "server_stats"];
const PAGES = ["/health/ready", "/health/live", ...COMMANDS.map((name) => `/commands/${name}`)];
const AUTH = { authorization: "digest a:b" };
const ALL_CALLS = "close flush open read readdir rename stat statfs truncate unlink write".split(
  " ",
);

/** The marks of frozen_disk.c for one server. */
function folderOf(dir) {
  const mark = (ending) => (isOn) =>
    isOn ? writeFileSync(`${dir}.${ending}`, "") : rmSync(`${dir}.${ending}`);
  let seen = 0;
  return {
    freeze: mark("frozen"),
    fill: mark("low"),
    /** The calls since the last time: [thread, call, path]. */
    calls() {
      const lines = readFileSync(`${dir}.calls`, "utf8").split("\n").slice(seen, -1);
      seen += lines.length;
      return lines.map((line) => line.split(" "));
    },
  };
}

const onLoop = (calls) => calls.filter(([where]) => where === "loop");
const kindsOf = (calls) => new Set(calls.map(([, call]) => call));

function startUnlisted(mixed, runtime, env) {
  const dir = join(mixed.dir, "unlisted");
  const args = ["--changes", "--data-dir", dir];
  const list = mixed.seats.slice(0, 3).map((at) =>
    `${at.host}:${at.quorumPort}:${at.electionPort}`
  );
  const child = startChild([...zkpeerCommand(runtime), "observe", list.join(), ...args], {
    logFile: join(mixed.dir, "unlisted.log"),
    cwd: ownPath("."),
    env: env,
  });
  return { child, folder: folderOf(dir) };
}

for (const runtime of rows(["deno", "node"], ["deno"])) {
  it(`no member on ${runtime} waits for its folders while it serves`, async (t) => {
    const env = {};
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-frozen-"));
    const adminPorts = await freePorts(5);
    const members = [1, 2, 3, 4].map((sid) => ({
      version: OURS,
      settings: {
        "admin.serverPort": `${adminPorts[sid]}`,
        "auditlog.file": join(dir, `s${sid}`, "audit"),
      },
    }));
    const options = {
      dir,
      env,
      settings: SETTINGS,
      observers: [4],
      launch: { runtime },
      keepsCfg: true,
    };
    await using(await MixedEnsemble.lay(members, options), async (mixed) => {
      env.FROZEN_ROOT = mixed.dir;
      env.LD_PRELOAD = join(mixed.dir, "frozen_disk.so");
      const source = ownPath("tests/support/servers/frozen_disk.c");
      execFileSync("gcc", ["-shared", "-fPIC", "-o", env.LD_PRELOAD, source]);
      await mixed.startAll();
      const observer = startUnlisted(mixed, runtime, env);
      t.after(() => observer.child.kill("SIGKILL"));
      await eventually(() => /joined server/.test(observer.child.log()), observer.child.log);

      const leader = await mixed.leader();
      const [follower, other] = [1, 2, 3].filter((sid) => sid !== leader);
      const folders = new Map(mixed.seats.map(({ sid, dir }) => [sid, folderOf(dir)]));
      const watched = [leader, follower, 4];
      const clients = watched.map((sid) => mixed.client([sid], { timeoutMs: 60_000 }));
      await clients[0].create("/a");
      const write = async (count) => {
        for (let done = 0; done < count; done += 50 * clients.length) {
          const sets = clients.flatMap((zk) => Array.from({ length: 50 }, () => zk.set("/a", "x")));
          await within(Promise.all(sets), 30_000, () => "writes");
        }
      };
      const page = (sid, path) => http({ port: adminPorts[sid], path, headers: AUTH });
      const askAll = async (sid) => {
        for (const word of WORDS) assert.notEqual(await mixed.word(sid, word), "", word);
        for (const path of PAGES) {
          assert.equal((await within(page(sid, path), 30_000, () => path)).status, 200, path);
        }
      };
      const logOf = (sid) => mixed.server(sid).log();
      const says = (sid, text) => eventually(() => text.test(logOf(sid)), () => logOf(sid));
      const observerShows = async (path) => {
        await clients[0].create(path);
        await eventually(
          () => observer.child.log().includes(path),
          `the unlisted observer shows ${path}`,
        );
      };
      /** Member `other` misses more than the leader has in memory, and then gets it all. */
      const rejoin = async (by) => {
        await mixed.kill(other);
        await write(900);
        const before = logOf(leader).length;
        await mixed.start(other);
        await mixed.serving([other]);
        assert.match(logOf(leader).slice(before), RegExp(`Synchronizing.*sid=${other}.*by=${by}`));
        const zk = mixed.client([other]);
        await zk.sync("/a");
        assert.deepEqual((await zk.get("/a")).stat, (await clients[0].get("/a")).stat);
        await zk.close();
      };

      // A start waits for the disk. So it shows that the library sees calls on the event loop.
      const atStart = kindsOf(onLoop(folders.get(leader).calls()));
      for (const call of ["open", "close", "write", "flush", "stat", "statfs", "readdir"]) {
        assert.ok(atStart.has(call), `${call} is not among ${[...atStart]}`);
      }
      for (const folder of [...folders.values(), observer.folder]) folder.calls();

      // Everything that uses the disk, up to its end.
      await write(1200);
      await rejoin("diff");
      for (const sid of watched) {
        await askAll(sid);
        const { status, bytes, headers } = await page(sid, "/commands/snapshot");
        assert.deepEqual([status, `${bytes.length}`], [200, headers.snapshot_size]);
      }
      await clients[0].reconfig({ add: ["server.9=127.0.0.1:1:2:observer;3"] });
      for (const sid of watched) {
        const file = join(mixed.seat(sid).dir, "zoo.cfg");
        await eventually(() => /dynamicConfigFile=/.test(readFileSync(file, "latin1")));
      }
      for (const sid of [follower, 4]) folders.get(sid).fill(true);
      for (const sid of [follower, 4]) await says(sid, /old snapshots and logs were purged/);
      for (const sid of [follower, 4]) folders.get(sid).fill(false);
      for (const sid of [follower, 4]) await says(sid, /there is room on the disk again/);
      const calls = [];
      await eventually(() => {
        calls.push(...folders.get(leader).calls());
        return calls.some(([, , path]) => path.endsWith(".zkpeer-test"));
      }, "a self-test");
      for (const sid of [follower, 4]) calls.push(...folders.get(sid).calls());
      assert.deepEqual(onLoop(calls), []);
      assert.deepEqual(ALL_CALLS.filter((call) => !kindsOf(calls).has(call)), []);
      assert.ok(calls.some(([, call, path]) => call === "write" && path.endsWith("/audit")));

      // The same with folders that are frozen. The other two voters commit.
      for (const frozen of [[follower], [leader, 4]]) {
        const all = frozen.map((sid) => folders.get(sid));
        for (const folder of all) folder.freeze(true);
        await write(450);
        const snapshots = frozen.map((sid) => page(sid, "/commands/snapshot"));
        for (const sid of frozen) await askAll(sid);
        await write(450);
        // An unlisted observer leaves when its disk is 10 s behind, so it is frozen only for two
        // writes.
        await observerShows(`/before-${frozen[0]}`);
        observer.folder.freeze(true);
        await observerShows(`/frozen-${frozen[0]}`);
        await observerShows(`/still-frozen-${frozen[0]}`);
        for (const folder of [observer.folder, ...all]) folder.freeze(false);
        for (const { status } of await Promise.all(snapshots)) assert.equal(status, 200);
      }

      assert.equal(await mixed.leader(), leader);
      for (const sid of watched) {
        assert.doesNotMatch(logOf(sid).split("- broadcast").slice(-1)[0], /LOOKING/);
        assert.deepEqual(onLoop(folders.get(sid).calls()), []);
      }
      const ofObserver = observer.folder.calls();
      assert.deepEqual([onLoop(ofObserver), kindsOf(ofObserver).has("write")], [[], true]);
      await observer.child.stop();
    });
  });
}
