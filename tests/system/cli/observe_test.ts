// `zkpeer observe` beside an ensemble in the process of the test: every transaction is printed once
// and in order, also over the loss of the leader, and nothing is left behind.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { adopt, startChild } from "../../../lib/host/launch/child.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { nodeIo } from "../../../lib/cli/frame/io.ts";
import { main } from "../../../lib/cli/main.ts";
import { memberLines } from "../../../lib/tools/remote/target.ts";
import { LineQueue } from "../../../lib/cli/observe/output.ts";
import { WriteCounter } from "../../../lib/tools/observe/write_counter.ts";
import { MOVE_XID, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../../lib/codec/txn/txn.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { connect, type EmbeddedEnsemble, part, startEnsemble } from "../../../mod.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { listOf, loggedAfter, startObserver } from "../../support/servers/observer.ts";
import { doneOnce, fourTimes, unbroken, until } from "../../support/until.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const leaderOf = (ensemble: EmbeddedEnsemble) => {
  const leader = ensemble.members.find(({ peer }) => peer.ensemble?.leaderRole);
  assert.ok(leader, "an ensemble has a leader");
  return leader;
};

/** Calls `work` with an ensemble and a folder for the observer. */
async function beside(
  work: (ensemble: EmbeddedEnsemble, dir: string) => Promise<void>,
  settingsFor: (dir: string) => readonly string[] = () => [],
) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-beside-"));
  const ensemble = await startEnsemble({ settings: settingsFor(dir) });
  try {
    await work(ensemble, dir);
  } finally {
    await ensemble.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

describe("zkpeer observe", () => {
  it("prints every transaction once and in order over the loss of the leader", () =>
    beside(async (ensemble, dir) => {
      const leader = leaderOf(ensemble);
      const others = ensemble.members.filter((member) => member !== leader);
      const zk = connect(fourTimes(others.map((m) => m.connectString)).join(","));
      await zk.create("/before", bytes("joining"));
      const observer = await startObserver(dir, listOf(ensemble), "--changes", "--data");
      const sid = [...leader.peer.ensemble?.leaderRole?.learners() ?? []].find((l) => l.isObserver);
      assert.ok(sid, "the leader has an observer");
      await zk.create("/a", bytes("1"));
      await zk.multi([part.set("/a", bytes("2")), part.create("/b", new Uint8Array([0, 255]))]);
      await leader.stop();
      for (let i = 0; i < 20; i++) await unbroken(() => zk.set("/a", bytes(`after ${i}`)));
      await doneOnce(() => zk.delete("/b"), ErrorCode.NONODE);
      const { stat } = await unbroken(() => zk.get("/a"));
      await observer.reached(stat.mzxid + 1n);
      await zk.close();
      const last = others[0].peer.tree?.lastZxid ?? 0n;
      await observer.reached(last);
      assert.deepEqual(
        await observer.child.stop(),
        { code: 0, signal: null },
        observer.child.log(),
      );
      const changes = observer.changes();
      assert.ok(changes.length >= 24, `${changes.length} changes`);
      assert.deepEqual(changes, loggedAfter(observer.from, others[0].peer.config.dataDir));
    }));

  it("leaves neither a folder nor an observer behind, also on Ctrl-Z, and shows writes by kind", () =>
    beside(async (ensemble, dir) => {
      const folders = () => readdirSync(dir).filter((name) => name.startsWith("zkpeer-observe-"));
      const [member] = ensemble.members;
      const observer = await startObserver(
        dir,
        "--client",
        `${member.connectString}/app`,
        "--every",
        "1",
      );
      assert.equal(folders().length, 1);
      const zk = connect(member.connectString);
      await zk.create("/a", bytes("1"));
      await until(() => /writes\/s: .*create 1\.0/.test(observer.child.log()), "a status line");
      await zk.close();
      const { leaderRole } = leaderOf(ensemble).peer.ensemble ?? {};
      const observers = () => leaderRole?.learners().filter((learner) => learner.isObserver).length;
      assert.equal(observers(), 1);
      observer.child.kill("SIGTSTP");
      await until(
        () => /left server .*suspended/.test(observer.child.log()),
        "it leaves on Ctrl-Z",
      );
      const state = () => readFileSync(`/proc/${observer.child.pid}/stat`, "utf8");
      await until(() => state().includes(") T ") && observers() === 0, "it stands still");
      observer.child.kill("SIGCONT");
      await until(() => observers() === 1, "it comes back");
      assert.deepEqual(await observer.child.stop(), { code: 0, signal: null });
      await until(() => observers() === 0, "the leader forgets the observer");
      assert.deepEqual(folders(), []);
    }));

  it("joins by a member's own file, keeps a named folder, and serves clients when asked", () =>
    beside(async (ensemble, dir) => {
      const [member] = ensemble.members;
      const file = join(dir, "zoo.cfg");
      const { config } = member.peer;
      const lines = [...config.membership.members.values()].map(({ sid, addresses: [a] }) =>
        `server.${sid}=${a.host}:${a.quorumPort}:${a.electionPort}`
      );
      // The observer asks the members at these ports, so they must be ours.
      const [clientPort, adminPort] = await freePorts(2);
      const ports = [`clientPort=${clientPort}`, `admin.serverPort=${adminPort}`];
      const settings = ["tickTime=500", "initLimit=20", "syncLimit=10", ...ports];
      const text = [`dataDir=${config.dataDir}`, ...settings, ...lines, ""].join("\n");
      writeFileSync(file, text);
      const zk = connect(member.connectString);
      await zk.create("/a", bytes("1"));
      const [port] = await freePorts(1);
      const data = join(dir, "data");
      const args = [file, "--changes", "--data-dir", data, "--client-port", String(port)];
      const first = await startObserver(dir, ...args);
      const command = [...zkpeerCommand(), "observe", file, "--data-dir", data];
      const refused = startChild(command, { logFile: join(dir, "refused.log") });
      assert.equal((await refused.exited).code, 3);
      assert.match(refused.log(), /process \d+ uses this folder/);
      const reader = connect(`127.0.0.1:${port}`);
      assert.deepEqual((await reader.get("/a")).data, bytes("1"));
      await reader.set("/a", bytes("2"));
      await reader.close();
      assert.equal((await first.child.stop()).code, 0);
      assert.deepEqual((await zk.get("/a")).data, bytes("2"));
      assert.ok(readdirSync(join(data, "version-2")).length > 0);
      mkdirSync(join(dir, "again"));
      const again = await startObserver(join(dir, "again"), ...args);
      assert.ok(again.from > first.from);
      assert.equal((await again.child.stop()).code, 0);
      await zk.close();
    }));

  it("ends with 10 if its stop cannot save a named folder, and with 0 for a temporary one", () =>
    beside(async (ensemble, dir) => {
      const script = ownPath("tests/support/servers/failing_stop.ts");
      for (const [args, code] of [[[], 0], [["--data-dir", join(dir, "kept")], 10]] as const) {
        const command = [
          ...zkpeerCommand(undefined, [], undefined, script),
          "observe",
          listOf(ensemble),
          ...args,
        ];
        const child = startChild(command, { logFile: join(dir, `${code}.log`), cwd: ownPath(".") });
        await until(() => /joined/.test(child.log()) || child.exit() !== null, "it joins");
        assert.equal((await child.stop()).code, code, child.log());
        assert.equal(/the last flush failed/.test(child.log()), code !== 0);
      }
    }));

  it("shows with --top who writes where, with addresses that the members report", () =>
    beside(async (ensemble, dir) => {
      await using early = connect(ensemble.members[0].connectString);
      await early.create("/q");
      for (const _ of "abc") {
        await early.create("/q/lock-", "", { ephemeral: true, sequential: true });
      }
      const ask = ensemble.connectString;
      const observer = await startObserver(
        dir,
        listOf(ensemble),
        "--top",
        "--ask",
        ask,
        "--every",
        "1",
      );
      const zk = connect(ensemble.members[1].connectString);
      await zk.create("/app", null);
      const row = /sessions: 127\.0\.0\.1:\d+ {2}writes\/s .* \/app$/m;
      const writes = setInterval(() => void zk.set("/app", null).catch(() => {}), 100);
      try {
        await until(() => row.test(observer.child.log()), "the client's address");
      } finally {
        clearInterval(writes);
      }
      assert.match(observer.child.log(), /paths: \/app {2}writes\/s/);
      await early.set("/q", new Uint8Array(900_000));
      const state = [
        /queues: \/q {2}waiting 2, .* 127\.0\.0\.1:\d+ lock-0{10}$/m,
        /large znode: \/q has .* written by 127\.0\.0\.1/,
      ];
      await until(() => state.every((line) => line.test(observer.child.log())), "the state");
      await zk.close();
      assert.equal((await observer.child.stop()).code, 0);
    }, () => ["4lw.commands.whitelist=*"]));

  it("serves metrics of the whole ensemble to Prometheus", () =>
    beside(async (ensemble, dir) => {
      const [port, adminPort] = await freePorts(2);
      const args = ["--ask", ensemble.connectString, "--metrics-port", String(port)];
      args.push("--set", `admin.serverPort=${adminPort}`); // or it would ask whoever has port 8080
      const observer = await startObserver(dir, listOf(ensemble), ...args);
      const zk = connect(ensemble.connectString);
      for (let i = 0; i < 3; i++) await zk.create(`/${i}`, bytes("1"));
      const expected = [
        'ensemble_writes_total{kind="create"} 3.0',
        "ensemble_sessions 1.0",
        ...[1, 2, 3].map((sid) => `ensemble_member_answers{server="${sid}"} 1.0`),
        ...[1, 2, 3].map((sid) => `ensemble_member_lag{server="${sid}"} 0.0`),
      ];
      const deadline = performance.now() + 60_000;
      for (let missing = expected; missing.length > 0;) {
        assert.ok(performance.now() < deadline, `missing: ${missing.join(", ")}`);
        const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
        missing = expected.filter((line) => !text.split("\n").includes(line));
      }
      await zk.close();
      assert.equal((await observer.child.stop()).code, 0);
    }));

  it("continues where the output ended, or after any transaction that the ensemble still has", () =>
    beside(async (ensemble, dir) => {
      const zk = connect(ensemble.connectString);
      await zk.create("/a", bytes("0"));
      const runs = mkdtempSync(join(dir, "runs-"));
      const data = join(dir, "data");
      const run = async (name: string, ...args: string[]) => {
        mkdirSync(join(runs, name));
        const observer = await startObserver(
          join(runs, name),
          listOf(ensemble),
          "--changes",
          ...args,
        );
        await zk.set("/a", bytes(name));
        await observer.reached((await zk.get("/a")).stat.mzxid);
        assert.equal((await observer.child.stop()).code, 0, observer.child.log());
        return { from: observer.from, changes: observer.changes() };
      };
      const first = await run("first", "--data", "--data-dir", data);
      for (let i = 0; i < 20; i++) await zk.set("/a", bytes(`between ${i}`));
      const second = await run("second", "--data", "--data-dir", data);
      assert.ok(second.from > first.from + 20n);
      const after = String(first.changes[0].zxid);
      const kept = await run("kept", "--data", "--after", after, "--data-dir", data);
      const sent = await run("sent", "--data", "--after", after);
      await zk.close();
      const logged = loggedAfter(first.from, ensemble.members[0].peer.config.dataDir);
      const all = [first.changes[0], ...sent.changes];
      assert.deepEqual([...first.changes, ...second.changes], logged.slice(0, all.length - 2));
      assert.deepEqual([first.changes[0], ...kept.changes], logged.slice(0, all.length - 1));
      assert.deepEqual(all, logged.slice(0, all.length));
    }));

  it("prints only the paths of --path, and its position passes the others", () =>
    beside(async (ensemble, dir) => {
      const data = join(dir, "data");
      const args = ["--changes", "--path", "/app/**", "--path", "/b", "--data-dir", data];
      const observer = await startObserver(dir, listOf(ensemble), ...args);
      const zk = connect(ensemble.connectString);
      for (const path of ["/app", "/app/a", "/apple", "/b"]) await zk.create(path, null);
      await zk.multi([part.set("/apple", null), part.set("/app/a", null)]);
      const { mzxid } = await zk.set("/apple", null);
      const file = join(data, "observer.changes");
      const position = () => existsSync(file) ? BigInt(readFileSync(file, "utf8")) : 0n;
      await until(() => position() === mzxid, "the position is at the last write");
      await zk.close();
      assert.equal((await observer.child.stop()).code, 0);
      const printed = observer.changes().map(({ path, type }) => path ?? type);
      assert.deepEqual(printed, ["/app/a", "/b", "multi"]);
    }));

  it("says that the ensemble no longer has the missed transactions", () =>
    beside(async (ensemble, dir) => {
      const zk = connect(ensemble.connectString);
      await zk.create("/a", bytes("0"));
      const { stat } = await zk.get("/a");
      for (let i = 0; i < 6; i++) {
        await Promise.all(Array.from({ length: 100 }, () => zk.set("/a", bytes("1"))));
      }
      await zk.close();
      const after = `0x${stat.czxid.toString(16)}`;
      for (const zxid of [after, "0xfffffff"]) {
        const args = ["observe", listOf(ensemble), "--changes", "--after", zxid];
        const logFile = join(dir, `${zxid}.log`);
        const child = startChild([...zkpeerCommand(), ...args], { logFile });
        await until(() => child.exit() !== null, "the observer ends");
        assert.match(
          child.log(),
          /the changes end here: the ensemble (no longer has|does not have)/,
        );
        assert.equal(child.exit()?.code, 1);
        assert.doesNotMatch(child.log(), /^\{/m);
      }
    }, () => ["snapshotSizeFactor=-1"])); // the leader does not read its log on disk

  it("ends with 1 when the reader is too slow, and the reader still gets whole lines", () =>
    beside(async (ensemble) => {
      const [command, ...rest] = zkpeerCommand();
      const args = ["observe", listOf(ensemble), "--changes", "--data", "--buffer", "1"];
      const child = spawn(command, [...rest, ...args], { stdio: ["ignore", "pipe", "pipe"] });
      adopt(child);
      const exit = new Promise((done) => child.on("exit", done));
      let log = "";
      child.stderr.on("data", (chunk) => log += String(chunk));
      await until(() => log.includes("joined"), "the observer joins");
      const zk = connect(ensemble.connectString);
      await zk.create("/a", null);
      const { stat } = await zk.get("/a");
      while (!log.includes("too slow")) await zk.set("/a", new Uint8Array(100_000).fill(97));
      let text = "";
      child.stdout.on("data", (chunk) => text += String(chunk));
      assert.equal(await exit, 1, log);
      await until(() => text.endsWith("\n"), "the last line");
      const zxids = text.trimEnd().split("\n").map((line) => BigInt(JSON.parse(line).zxid));
      assert.ok(zxids.length > 5, `${zxids.length} lines`);
      const first = zxids.indexOf(stat.czxid);
      assert.ok(first >= 0);
      assert.deepEqual(zxids, zxids.map((_, i) => stat.czxid + BigInt(i - first)));
      assert.match(log, new RegExp(`transaction 0x${((zxids.at(-1) ?? 0n) + 1n).toString(16)}`));
      await zk.close();
    }));

  it("joins members that require TLS and SASL", () => {
    const root = issue({ name: "Root", isCa: true });
    const own = issue({ name: "member", issuer: root, hosts: ["127.0.0.1"] });
    const login = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    const jaas = `QuorumServer { ${login} user_m="secret"; };\n` +
      `QuorumLearner { ${login} username="m" password="secret"; };\n`;
    const settingsFor = (dir: string) => [
      `java.security.auth.login.config=${join(dir, "jaas.conf")}`,
      "quorum.auth.enableSasl=true",
      "quorum.auth.learnerRequireSasl=true",
      "quorum.auth.serverRequireSasl=true",
      "sslQuorum=true",
      `ssl.quorum.keyStore.location=${pemStore(join(dir, "own.pem"), own)}`,
      `ssl.quorum.trustStore.location=${pemTrust(join(dir, "ca.pem"), root)}`,
    ];
    const written = (dir: string) => {
      writeFileSync(join(dir, "jaas.conf"), jaas);
      return settingsFor(dir);
    };
    return beside(async (ensemble, dir) => {
      const set = settingsFor(dir).flatMap((setting) => ["--set", setting]);
      const observer = await startObserver(dir, listOf(ensemble), "--changes", ...set);
      const zk = connect(ensemble.connectString);
      await zk.create("/a", bytes("1"));
      await observer.reached((await zk.get("/a")).stat.czxid);
      await zk.close();
      assert.equal((await observer.child.stop()).code, 0, observer.child.log());
    }, written);
  });

  it("refuses what it cannot do, and says what to write", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-refused-"));
    const alone = join(dir, "zoo.cfg");
    const io = nodeIo(new AbortController().signal);
    writeFileSync(alone, `dataDir=${dir}\nclientPort=2181\n`);
    try {
      const rows: [string[], number, RegExp][] = [
        [[], 2, /name the ensemble/],
        [["a:2181,b:1:2"], 2, /is not a list of members.*HOST:CLIENTPORT/],
        [["a:1:2", "--client-port", "a:"], 2, /--client-port must be 1 to 65535, or ADDR:PORT/],
        [[join(dir, "none.cfg")], 2, /file is missing/],
        [[alone], 2, /not the configuration of an ensemble/],
        [["a:1:2", "--client", "b:1"], 2, /leave out a:1:2/],
        [["a:1:2", "--path", "/a"], 2, /--path needs --changes/],
        [["a:1:2", "--changes", "--path", "app"], 2, /--path .* such as '\/app\/\*\*'/],
        [["a:1:2", "--data"], 2, /--data needs --changes/],
        [["a:1:2", "--changes", "--buffer", "0"], 2, /--buffer must be 1 to/],
        [["a:1:2", "--top", "--changes"], 2, /exclude each other/],
        [["a:1:2", "--compare", "--top"], 2, /--top and --compare exclude each other/],
        [["a:1:2", "--read-max", "5"], 2, /--read-max needs --compare/],
        [["a:1:2", "--ask", "b:1"], 2, /--ask needs/],
        [["a:1:2", "--metrics-port", "x"], 2, /--metrics-port must be 1 to 65535/],
        [["a:1:2", "--top", "--ask", "b"], 2, /--ask must be HOST:PORT/],
        [["a:1:2", "--after", "0x1"], 2, /--after needs --changes/],
        [["a:1:2", "--changes", "--after", "yesterday"], 2, /--after must be a zxid such as 0x/],
        [
          ["a:1:2", "--set", "quorum.auth.enableSasl=true"],
          2,
          /SASL between members needs a JAAS file/,
        ],
        [["a:1:2", "--data-dir", dir], 3, /not that of an observer/],
      ];
      for (const [args, code, text] of rows) {
        const written = { out: "", err: "" };
        const ended = await main(["observe", ...args], {
          ...io,
          stdout: { write: (data) => void (written.out += String(data)) },
          stderr: { write: (data) => void (written.err += String(data)) },
          env: {},
        });
        assert.match(written.err, text);
        assert.equal(ended, code, written.err);
        assert.equal(written.out, "");
      }
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

it("members without a number are counted from 1", () => {
  assert.deepEqual(memberLines("a:1:2,[::1]:3:4"), ["server.1=a:1:2", "server.2=[::1]:3:4"]);
  assert.deepEqual(memberLines("5=a:1:2, server.7=b:3:4"), ["server.5=a:1:2", "server.7=b:3:4"]);
  assert.equal(memberLines("a:1"), null);
  assert.equal(memberLines("/etc/zoo.cfg"), null);
});

it("lines wait for a slow reader up to the limit", async () => {
  const written: string[] = [];
  let taken = () => {};
  const lines = new LineQueue({
    write: (text, done) => {
      written.push(text);
      taken = done;
    },
  }, 8);
  assert.equal(lines.push("aaa"), true);
  assert.equal(lines.push("bbb"), true);
  assert.equal(lines.push("c"), false);
  await until(() => written.length === 1, "the first write");
  assert.equal(lines.push("c"), false);
  taken();
  assert.equal(lines.push("ccccccccccc"), true); // one line always has room
  await until(() => written.length === 2, "the second write");
  const emptied = lines.emptied();
  taken();
  await emptied;
  assert.deepEqual(written, ["aaa\nbbb\n", "ccccccccccc\n"]);
});

it("status lines show the kinds of writes, and an idle ensemble only once", () => {
  const counter = new WriteCounter();
  const header = { clientId: 1n, cxid: 1, zxid: 1n, time: 0n, type: OpCode.delete };
  const txn = makeTxn(header, { kind: "delete", record: { path: "/a" } }, null);
  for (let i = 0; i < 15; i++) counter.count(txn);
  counter.count({ ...txn, header: { ...header, type: OpCode.create } });
  const move = { ...header, cxid: MOVE_XID, type: OpCode.error };
  counter.count(makeTxn(move, { kind: "error", record: { err: 0 } }, null));
  assert.equal(counter.line(16n, 10), "zxid 0x10  1.6 writes/s: delete 1.5, create 0.1");
  assert.equal(counter.line(16n, 10), "zxid 0x10  no writes");
  assert.equal(counter.line(16n, 10), null);
});
