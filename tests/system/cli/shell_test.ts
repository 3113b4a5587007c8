// What `zkpeer shell` has beyond zkCli. interop/shell_test.ts compares the rest with zkCli itself.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { complete } from "../../../lib/cli/shell/completion.ts";
import { HistoryFile } from "../../../lib/cli/shell/history_file.ts";
import { COMMANDS, runLine } from "../../../lib/cli/shell/interpreter.ts";
import { ShellState } from "../../../lib/cli/shell/state.ts";
import { findTarget } from "../../../lib/tools/remote/target.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { connect, startEnsemble, startServer } from "../../../mod.ts";
import { fakeIo, runHere, withInput } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { standaloneZkpeer, zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { until } from "../../support/until.ts";

const TREE = "create /t top\ncreate /t/a One\ncreate /t/a/x.y three\ncreate /t/b\n";

describe("the shell", () => {
  let dir, server, zk;
  const shell = (args, input = "", io = fakeIo({ HOME: dir }, dir)) =>
    runHere(["shell", ...args], withInput(input, io));
  const run = (args, input?, io?) => shell(["-s", server.connectString, ...args], input, io);
  const ok = async (script, ...args) => {
    const { code, out, err } = await run(["--strict", ...args], script);
    assert.equal(code, 0, out + err);
    return out;
  };
  const fails = async (script, pattern, ...args) => {
    const { code, out, err } = await run(args, script);
    assert.match(out + err, pattern);
    assert.equal(code, 1);
  };
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-shell-"));
    server = await startServer();
    zk = connect(server.connectString);
    await ok(TREE);
  });
  after(async () => {
    await zk.close();
    await server.stop();
    rmSync(dir, { recursive: true });
  });

  for (
    const [script, expected] of [
      ["tree /t", "/t\n├── a\n│   └── x.y\n└── b\n"],
      ["tree --depth 1 /t", "/t\n├── a (+1)\n└── b\n"],
      ["find /t -name *.?", "/t/a/x.y\n"],
      ["find /t --larger 0.004K --newer 1h\nfind /t --older 1h", "/t/a/x.y\n"],
      ["create -e /e\nfind --ephemeral\nfind --owner 0x7", "/e\n"],
      ["grep -i ^one /t\ngrep -l t /t", "/t/a:One\n/t\n/t/a/x.y\n"],
      ["du --json --depth 0 /t", '{"path":"/t","bytes":11,"znodes":4}\n'],
      ["cd /t\r\ncd a\nls\nget ../a/x.y\ncd -\npwd", "[x.y]\nthree\n/t\n"],
      ["create -p /p/q a\u2028b\u00a0c\nget /p/q", "a\u2028b\u00a0c\n"],
    ]
  ) {
    it(`answers ${JSON.stringify(script)}`, async () => assert.equal(await ok(script), expected));
  }

  for (
    const [line, stored, why] of [
      ['set /v {"a": 1}', '{"a":', /set reads 2 of its 3 arguments/],
      ["set /v issue #5", "issue", /drops the rest/],
      ['set /v "open', "open", /quote is not closed/],
      ["set -v -1 -v 7 /v x", "x", /only the first value of its option -v/],
      ["set /v gr\xfcn", "gr\ufffdn", /not UTF-8/],
      ["get /v /t", "old", /get reads 1 of its 2/],
      ["printwatches yes", "old", /means off/],
    ]
  ) {
    it(`refuses ${JSON.stringify(line)}, and only warns of it in place of zkCli`, async () => {
      await zk.deleteTree("/v");
      await zk.create("/v", "old");
      for (const args of [[], ["--strict"], ["--zkcli", "--strict"]]) {
        await fails(Buffer.from(line, "latin1"), why, ...args);
      }
      assert.equal(await zk.getText("/v"), "old");
      const { code, err } = await run(["--zkcli"], Buffer.from(line, "latin1"));
      assert.match(err, why);
      assert.deepEqual([code, await zk.getText("/v")], [0, stored]);
    });
  }

  it("with --strict refuses a version that delete would ignore, and lost bytes in arguments", async () => {
    await fails("delete /t/b 7", /drops the rest/, "--strict", "--zkcli");
    await fails("", /not UTF-8/, "--strict", "set", "/t/b", "gr\ufffdn");
  });

  for (
    const [script, why] of [
      ["deleteall /", /Failed to delete/],
      ["setAcl -R -v 7 /t world:anyone:cdrwa", /BadVersion/],
      ["listquota /t", /does not exist/],
      ["setquota -n 0 /t", /greater than zero/],
      ["close\nls /", /Not connected/],
      ["get /missing\nls /t", /does not exist[^]*\[a, b\]|\[a, b\][^]*does not exist/],
      ["create /half x world:anyone:cdrwa,junk", /junk/],
    ]
  ) {
    it(`ends ${JSON.stringify(script)} with 1, and with 0 only in place of zkCli`, async () => {
      await fails(script, why);
      assert.equal((await run(["--zkcli"], script)).code, 0);
    });
  }

  it("knows of each command how many words it reads", () => {
    const open = [...COMMANDS].filter(([, row]) => (row.wordsMax ?? row.wordsRead) === undefined);
    assert.deepEqual(open.map(([name]) => name), []);
  });

  it("skips comments and blank lines, and keeps a # or U+FFFD that is data", async () => {
    const script = [
      "\ufeff# it's a script",
      " \t\r",
      "create /hash # world:anyone:rw # it's -z",
      "  #get /missing",
      "get /hash # one",
      "set /hash #fff",
      "get /hash",
      "set /hash '\ufffd # x'",
      "get /hash true",
    ];
    assert.equal(await ok(script.join("\n")), "#\n#fff\n\ufffd # x\n");
    assert.equal(await ok(Buffer.from("pwd # gr\xfcn", "latin1")), "/\n");
    await fails("get /missing\n# the end\n\n", /does not exist/);
  });

  it("takes a comma behind the last server, and -D words", async () => {
    const args = ["-Dzookeeper.sasl.client=false", "-Dother=1", "-server"];
    for (const [end, path] of [[",", "/t/a"], [",/t", "/a"]]) {
      const { out, err } = await shell([...args, server.connectString + end, "get", path]);
      assert.match(out, /^One$/m);
      assert.match(err, /warning: -Dother has no effect/);
    }
  });

  it("deletes nothing for an empty name, after a failed cd, or after a fatal error", async () => {
    await fails("deleteall t", /must start with/);
    await fails("cd /\ndeleteall t/\ndeleteall t//a", /must not end[^]*empty node name/);
    await fails("cd /t\ncd missing\ndeleteall a", /must start with/);
    await fails("delete -v x /t/b\ndeleteall /t", /whole number/);
    await fails("deleteall / -b 1\ndeleteall /t", /Failed to delete/, "--strict");
    assert.equal(await zk.countDescendants("/t"), 3);
  });

  it("reports a search without a result, and errors as JSON", async () => {
    await fails("grep -F . /t\nquit", /^$/);
    await fails("grep ( /t", /-F takes plain text/);
    await fails("get /no", /^{"error":"Node does not exist: \/no","code":"NONODE"/, "--json");
  });

  it("keeps every byte of a file", async () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, at) => at);
    await run(["create", "/bin", "--file", "-"], bytes);
    await ok("get /bin --file one\nset /bin x\nset /bin --file one\nget /bin --file two");
    assert.deepEqual(new Uint8Array(readFileSync(join(dir, "two"))), bytes);
    assert.equal(JSON.parse(await ok("get --json /bin")).base64.length, 344);
    await fails("set /bin --file missing", /no such file/i);
  });

  it("exports and imports data and access lists, also those that lock it out", async () => {
    const ann = ["--auth", "ann:pw"];
    const made = 'create /s "" auth::cdrwa\ncreate /s/n\ncreate /s/n/b\nset -b /s/n/b /wA=\n';
    await ok(`${made}setAcl /s/n world:anyone:r\ncreate -e /s/e\nexport /s s.jsonl`, ...ann);
    const znodes = async (path) => (await ok(`export ${path}`, ...ann)).split("\n").slice(1);
    assert.match(await ok("import s.jsonl /new/copy"), /3 znodes created, 1 ephemeral left out/);
    assert.deepEqual(await znodes("/new/copy"), await znodes("/s"));
    await fails("import s.jsonl", /already exists: \/s;/, ...ann);
    await ok("create /old mine\nimport --keep s.jsonl /old");
    assert.equal(await zk.getText("/old"), "mine");
    await ok("create /over mine\nimport --overwrite s.jsonl /over");
    assert.deepEqual(await znodes("/over"), await znodes("/s"));
  });

  it("never takes a part of a subtree or of a file for the whole", async () => {
    await ok("create -p /w/hidden x auth::ra\ncreate /m x auth::a,world:anyone:r", "--auth", "a:b");
    await fails("export /w part", /\/w\/hidden\nincomplete: 1 znode/);
    await fails("export /m part", /hides the password hashes/);
    assert.deepEqual(readdirSync(dir).filter((name) => name.startsWith("part")), []);
    writeFileSync(join(dir, "cut"), (await ok("export /t")).replace(/.*\n$/, ""));
    await fails("import cut /cut", /cut:5: the file is cut short/);
    writeFileSync(join(dir, "cut"), (await ok("export /t")).replace("One", "Öne"), "latin1");
    await fails("import cut /cut", /cut:3: this line is not UTF-8/);
    assert.equal(await zk.exists("/cut"), null);
  });

  it("watches through a lost connection until it is interrupted", async () => {
    const stop = new AbortController();
    const io = fakeIo({}, dir, false, stop.signal);
    const ended = run(["watch", "-R", "/seen"], "", io);
    await until(() => io.err().includes("watching"));
    await server.cut();
    await until(() => io.out().includes("missed"));
    await ok("create -p /seen/a 1");
    await until(() => io.out().includes("created  /seen/a = 1"));
    stop.abort("SIGINT");
    assert.equal((await ended).code, 130);
    assert.doesNotMatch(io.out(), /WATCHER/);
  });

  it("completes words, and shows and accepts escapes on a terminal", async () => {
    await zk.create("/odd/a\u202e b", "\x1b[2J", { parents: true });
    const io = fakeIo({}, dir, true);
    const targetOf = (text) => findTarget(text, hostRemote(), () => null);
    const state = new ShellState(io, { input: "terminal", targetOf }, server.connectString);
    const offers = [];
    for (const line of ["setA", "ls --a", "ls t/a", "get /odd/"]) {
      offers.push(...(await complete(state, line))[0]);
    }
    for (const line of ["ls odd/", `get odd/${offers[3]}`]) await runLine(state, line, io.signal);
    await state.session.close();
    assert.deepEqual(offers, ["setAcl ", "--all ", "a/", "a\\u202e\\u0020b"]);
    assert.equal(io.out(), "[a\\u202e b]\n\\u001b[2J\n");
  });

  it("saves a history without passwords", () => {
    const file = new HistoryFile({ HOME: dir }, assert.fail);
    for (const line of ["ls /", "addauth digest a:b", " set /a b", "pwd"]) file.add(line);
    assert.deepEqual(file.load(), ["pwd", "ls /"]);
    assert.equal(statSync(join(dir, ".zkpeer_history")).mode & 0o77, 0);
  });

  it("runs a script up to quit when nobody reads the output and the input stays open", async () => {
    const [program, ...args] = [...zkpeerCommand(), "shell", "-s", server.connectString];
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "ignore"] });
    child.stdin.write("create /pipe\nls /\n");
    await once(child.stdout, "data");
    child.stdout.destroy();
    child.stdin.write(`${"stat /\ncreate -s /pipe/n\n".repeat(20)}get /missing\nquit\n`);
    assert.equal((await once(child, "exit"))[0], 1);
    child.stdin.destroy();
    assert.equal(await zk.countDescendants("/pipe"), 20);
  });

  it("ends at SIGINT while it waits for input", async () => {
    const [program, ...args] = [...zkpeerCommand(), "shell", "-s", server.connectString];
    const child = spawn(program, args);
    child.stdin.write("ls /\n");
    await once(child.stdout, "data");
    process.kill(child.pid, "SIGINT"); // after child.kill, Deno reports no exit code
    assert.equal((await once(child, "exit"))[0], 130);
    child.stdin.destroy();
  });

  it("writes nothing when a server is named behind the command", async () => {
    const { code, err } = await run(["set", "/t/b", "x", "-s", server.connectString]);
    assert.match(err, /before the command/);
    assert.deepEqual([code, await zk.getText("/t/b")], [2, ""]);
  });

  it("keeps the file behind a symbolic link when an export fails", async () => {
    const file = join(dir, "linked");
    writeFileSync(file, "yesterday");
    symlinkSync(file, join(dir, "latest"));
    await fails("export /missing latest", /does not exist/);
    assert.equal(readFileSync(file, "utf8"), "yesterday");
    await ok("export /t latest");
    assert.equal(readFileSync(file, "utf8"), await ok("export /t"));
  });

  it("leaves no temporary access list when a znode of an import is too large", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "r" }];
    const znodes = Array.from({ length: 100 }, (_, i) => [
      { path: `/${i}`, data: i === 99 ? "x".repeat(1 << 20) : "", acl },
      { path: `/${i}/a`, data: "", acl },
    ]).flat();
    const head = [{ format: "zkpeer-export-1", root: "/cut" }, { path: "/", data: "", acl }];
    const lines = [...head, ...znodes, { znodes: 201 }].map((line) => JSON.stringify(line));
    await fails(lines.join("\n"), /no znode was changed\n.*packet limit/, "import", "-");
    assert.equal(await zk.exists("/cut"), null);
  });

  it("imports a queue that goes on counting, also from a file without counters", async () => {
    const items = "create -s /q/item-\n".repeat(6);
    await ok(`create /q\n${items}delete /q/item-0000000000\ndelete /q/item-0000000005`);
    const file = await ok("export /q");
    const older = file.replace(/,"counter":\d+/g, "");
    const rows = [[file, "", 6], [older, "", 5], [file, "--skip-counters", 4]];
    for (const [at, [text, flag, next]] of rows.entries()) {
      writeFileSync(join(dir, "queue"), text);
      await ok(`import ${flag} queue /q${at}`);
      const made = await zk.create(`/q${at}/next-`, null, { sequential: true });
      assert.equal(made, `/q${at}/next-000000000${next}`);
    }
    writeFileSync(join(dir, "queue"), older.replace("0000000004", "1700000000"));
    const { code, err } = await run(["import", "queue", "/times"]);
    assert.match(`${code} ${err}`, /^0 warning: this file lacks the sequence counter of \/times/);
  });

  it("does not call an import done while its znodes may be locked", async () => {
    const ann = ["--auth", "ann:pw"];
    await ok('create /l "" auth::cdrwa\nexport /l l.jsonl', ...ann);
    await ok("addauth digest zkpeer-restore:lost\nsetAcl /l auth::ra", ...ann);
    await fails("import --keep l.jsonl", /cannot compare\n +\/l/);
    await fails("import --keep --no-acl l.jsonl", /must not become open/, ...ann);
    assert.doesNotMatch(await ok("import --keep l.jsonl\ngetAcl /l", ...ann), /zkpeer/);
  });

  it("imports over existing znodes as its flags say", async () => {
    const entry = "digest:zkpeer-import:AAAA:cdrwa";
    await ok(
      `create /i new\ncreate /i/a\nexport /i i.jsonl\nsetAcl /i world:anyone:cdrwa,${entry}`,
    );
    await ok("set /i old\ndelete /i/a");
    const kept = await run(["import", "--keep", "i.jsonl"]);
    assert.match(kept.out + kept.err, /1 znode created, 1 kept\nwarning: .*\n.*other data/);
    assert.match(await ok("import --overwrite --no-acl i.jsonl\nget /i"), /2 replaced\nnew\n/);
    assert.match(await ok("getAcl /i"), /zkpeer-import/);
    assert.doesNotMatch(await ok("import --overwrite i.jsonl\ngetAcl /i"), /zkpeer/);
    await zk.delete("/i/a");
    await zk.create("/i/a", null, { ephemeral: true });
    await fails("import --overwrite i.jsonl", /now ephemeral.*\n +\/i\/a/);
    await zk.delete("/i/a");
  });

  it("exports and imports below a root path", async () => {
    await ok("create -p /rooted/zookeeper/own 1");
    const args = ["--strict", "-s", `${server.connectString}/rooted`];
    assert.equal((await shell(args, "export / rooted\nimport rooted /copy")).code, 0);
    assert.equal(await zk.getText("/rooted/copy/zookeeper/own"), "1");
  });

  it("names a server that it cannot reach", async () => {
    const { code, err } = await shell(["-s", `127.0.0.1:${(await freePorts(1))[0]}`, "ls", "/x"]);
    assert.match(err, /^cannot reach 127.*\nKeeperErrorCode = ConnectionLoss for \/x\n$/);
    assert.equal(code, 1);
  });

  it("follows the hint of a new server, and later reads the same from its files", async () => {
    const own = await standaloneZkpeer({ dir: join(dir, "own") });
    const reads = "get -s /t/a\nls -R /t\ngetAcl /t\ndu /t\nexport /t\ngetAllChildrenNumber /t\n";
    const [, address] = /type: .* shell -s (\S+)/.exec(own.log());
    const live = await shell(["-s", address], TREE + reads).finally(() => own.stop());
    const from = ["--from", "own/zoo.cfg"];
    assert.equal((await shell(from, reads)).out, live.out);
    assert.equal((await shell([...from, "--at", "0x3", "ls", "-R", "/t"])).out, "/t\n/t/a\n");
    assert.match((await shell([...from, "--at", "0x999"])).err, /no state.*nearest is 0x6/);
    assert.match((await shell(from, "delete /t/b")).err, /can only be read/);
  });

  it("takes TLS and SASL from the settings of a Java client", async () => {
    const root = issue({ name: "Root", isCa: true });
    const own = issue({ name: "m", issuer: root, hosts: ["127.0.0.1"] });
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    writeFileSync(
      join(dir, "jaas"),
      `Server { ${module} user_u="p"; }; Client { ${module} username="u" password="p"; };`,
    );
    const jaas = `java.security.auth.login.config=${join(dir, "jaas")}`;
    const stores = [
      `ssl.keyStore.location=${pemStore(join(dir, "own.pem"), own)}`,
      `ssl.trustStore.location=${pemTrust(join(dir, "ca"), root)}`,
      "ssl.trustStore.type=PEM",
    ];
    const lines = ["client.secure=true", ...stores].map((line) => `zookeeper.${line}\n`);
    writeFileSync(join(dir, "client"), lines.join(""));
    const secure = await startServer({
      settings: [
        ...stores,
        jaas,
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        "client.portUnification=true",
      ],
    });
    const whoami = (file) =>
      shell(
        ["-s", secure.connectString, "-client-configuration", file, "whoami"],
        "",
        fakeIo({ CLIENT_JVMFLAGS: `-D${jaas}` }, dir),
      );
    const flags = [...lines.map((line) => line.trim()), jaas].map((line) => `-D${line}`);
    const answers = await Promise.all([
      whoami("client"),
      shell([...flags, "-s", secure.connectString, "whoami"]),
    ]).finally(() => secure.stop());
    for (const { out, err } of answers) {
      assert.ok(out.includes("sasl: u\n") && out.includes("x509: CN=m\n"), out + err);
    }
    assert.equal((await whoami("missing")).code, 2);
  });

  it("removes a member, and adds it again from a file", async () => {
    const ensemble = await startEnsemble({ settings: ["reconfigEnabled=true", "skipACL=yes"] });
    try {
      const leader = ensemble.members.find(({ peer }) => peer.ensemble?.leaderRole);
      const { sid } = ensemble.members.find((member) => member !== leader).peer.config;
      const ask = async (script) => (await shell(["-s", leader.connectString], script)).out;
      const addresses = ensemble.members.map(({ connectString }) => connectString);
      const withClient = (line, id) => `${line};${addresses[id - 1]}`;
      writeFileSync(
        join(dir, "members"),
        (await ask("config")).replace(/server.(\d).*/g, withClient),
      );
      assert.match(
        (await shell(["-s", leader.connectString], "reconfig -add 9=127.0.0.1:1:2;;3")).err,
        /^Arguments are not valid : .*first TLS port/m,
      );
      assert.match(await ask(`reconfig -remove ${sid}`), /^Committed.*\n(server.*\n){2}version/);
      assert.match(await ask("reconfig -file members"), /^Committed.*\n(server.*\n){3}version/);
      assert.equal((await ask("config -c")).replace(/^\w+ /, ""), `${addresses}\n`);
    } finally {
      await ensemble.stop();
    }
  });
});
