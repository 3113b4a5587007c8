// `zkpeer serve` as a supervisor sees it: signals, exit codes, log lines.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { ZkError } from "../../../lib/client/client.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore } from "../../support/pki/key_stores.ts";
import { whileFrozen } from "../../support/servers/frozen.ts";
import { fourLetter, freePorts } from "../../support/servers/java.ts";
import { until } from "../../support/until.ts";
import { inPlace, runProgram, runZkpeer } from "../../support/servers/zkpeer_process.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe("a server that was stalled for longer than a session lasts", () => {
  it("keeps the sessions of living clients, and expires the others", async () => {
    await inPlace({ maxSessionTimeout: "3000" }, async (place) => {
      const server = place.start();
      await server.waitServing();
      const [living, dead] = [await place.client(), await place.client()];
      await living.create("/living", null, 1);
      await dead.create("/dead", null, 1);
      dead.abandon();
      await whileFrozen(server, () => sleep(4500));
      await until(() => /Expiring session/.test(server.log()), "a session expires");
      const witness = await place.client();
      assert.notEqual(await witness.exists("/living"), null);
      assert.equal(await witness.exists("/dead"), null);
    });
  });
});

describe("a server whose log cannot be written", () => {
  const places = [
    ["is on a full disk", () => "exec 2>/dev/full"],
    [
      "goes to a reader that has ended",
      (dir: string) => `mkfifo ${dir}/log; (read line < ${dir}/log) & exec 2>${dir}/log`,
    ],
  ] as const;
  for (const [what, before] of places) {
    it(`continues to serve when the log ${what}`, async () => {
      await inPlace({}, async (place) => {
        const server = place.start({ before: before(place.dir), args: ["--log-level", "debug"] });
        await server.waitServing();
        const client = await place.client();
        await client.create("/n");
        for (let i = 0; i < 3; i++) await place.client(); // each of them is logged
        await client.set("/n", bytes("x"));
        server.kill("SIGTERM");
        assert.deepEqual(await server.exited, { code: 143, signal: null });
      });
    });
  }
});

describe("the event loop of a server", () => {
  it("lets a signal end a stream of writes", async () => {
    await inPlace({}, async (place) => {
      const server = place.start();
      await server.waitServing();
      const client = await place.client();
      await client.create("/n");
      await assert.rejects(async () => {
        for (let i = 1; i < 100_000; i++) {
          assert.equal((await client.set("/n", bytes("x"))).version, i);
          if (i === 300) server.kill("SIGTERM");
        }
      }, ZkError);
      assert.deepEqual(await server.exited, { code: 143, signal: null });
    });
  });
});

describe("a server that was started with nohup", () => {
  it("goes on after SIGHUP, and ends with SIGTERM", async () => {
    await inPlace({}, async (place) => {
      const server = place.start({ before: `exec bash -c 'nohup "$@"' bash "$@"` });
      await server.waitServing();
      server.kill("SIGHUP");
      await (await place.client()).create("/goes-on");
      server.kill("SIGTERM");
      assert.deepEqual(await server.exited, { code: 143, signal: null });
    });
  });
});

it("a server whose working folder is deleted still answers envi", () =>
  inPlace({ "4lw.commands.whitelist": "*" }, async (place) => {
    const server = place.start({ before: `mkdir ${place.dir}/gone; cd ${place.dir}/gone` });
    await server.waitServing();
    rmSync(`${place.dir}/gone`, { recursive: true });
    assert.match(await fourLetter(place.port, "envi"), /^user\.dir=\//m);
  }));

describe("a server that receives a signal", () => {
  for (const [signal, code] of [["SIGTERM", 143], ["SIGINT", 130], ["SIGHUP", 129]] as const) {
    it(`closes its clients, keeps its data and exits with ${code} on ${signal}`, async () => {
      await inPlace({}, async (place) => {
        const server = place.start();
        await server.waitServing();
        const client = await place.client();
        await client.create("/kept", bytes("data"));
        // A client that connects, sends nothing and reads nothing.
        const mute = connect({ port: place.port, host: "127.0.0.1", allowHalfOpen: true });
        await new Promise<void>((done) => mute.once("connect", () => done()));
        mute.pause();
        const begun = performance.now();
        server.kill(signal);
        assert.deepEqual(await server.exited, { code, signal: null });
        // A link lingers for ten seconds, and a silent client may stay that long.
        assert.ok(performance.now() - begun < 9_000, "it does not wait for silent clients");
        mute.destroy();
        await until(() => !client.session.isUsable, "the client's connection is closed");
        assert.match(server.log(), new RegExp(`received ${signal}, shutting down`));
        assert.match(server.log(), new RegExp(`Exiting with code ${code}`));
        const next = place.start();
        await next.waitServing();
        await client.connected();
        assert.equal(
          new TextDecoder().decode((await client.get("/kept")).data ?? bytes("")),
          "data",
        );
      });
    });
  }

  it("also stops when the signal comes before it has read its configuration", async () => {
    await inPlace({}, (place) => {
      const program = join(place.dir, "early.mts");
      const of = (file: string): string => JSON.stringify(join(root, "lib/cli", file));
      writeFileSync(
        program,
        `import { main } from ${of("main.ts")};\nimport { nodeIo } from ${of("frame/io.ts")};\n` +
          `const io = nodeIo(AbortSignal.abort("SIGTERM"));\n` +
          `process.exitCode = await main(["serve", ${JSON.stringify(place.cfgFile)}], io);\n`,
      );
      const { code, stderr } = runProgram(program);
      assert.equal(code, 143, stderr);
      assert.match(stderr, /received SIGTERM, shutting down/);
      assert.deepEqual(readdirSync(place.dataDir), []);
      return Promise.resolve();
    });
  });

  it("acknowledges no write that is missing after a restart", async () => {
    await inPlace({}, async (place) => {
      const server = place.start();
      await server.waitServing();
      const client = await place.client();
      await client.create("/n");
      let acknowledged = 0;
      const write = (): void => {
        client.set("/n", bytes("x")).then(({ version }) => {
          acknowledged = version;
          write();
        }, (error: unknown) => {
          assert.ok(error instanceof ZkError && error.code === ErrorCode.CONNECTIONLOSS);
        });
      };
      for (let i = 0; i < 20; i++) write();
      await until(() => acknowledged > 100, "writes are in progress");
      server.kill("SIGTERM");
      assert.equal((await server.exited).code, 143);
      const next = place.start();
      await next.waitServing();
      const version = (await (await place.client()).exists("/n"))?.version ?? -1;
      assert.ok(version >= acknowledged && version <= acknowledged + 20, `${version}`);
    });
  });
});

describe("a second server in a data directory", () => {
  it("exits with 3 and names the first server's process, even if only the logs are shared", async () => {
    const logs = mkdtempSync(join(tmpdir(), "zkpeer-logs-"));
    await inPlace({ dataLogDir: logs }, async (place) => {
      await place.start().waitServing();
      await inPlace({ dataLogDir: logs }, (other) => {
        for (const cfgFile of [place.cfgFile, other.cfgFile]) {
          const { code, stderr } = runZkpeer("serve", cfgFile);
          assert.equal(code, 3, stderr);
          const told = stderr.split("\n").filter((line) => line.includes(" ERROR "));
          assert.equal(told.length, 1, stderr);
          assert.match(told[0], /process \d+ uses this data directory/);
        }
        return Promise.resolve();
      });
      await (await place.client()).create("/undisturbed");
    });
    rmSync(logs, { recursive: true });
  });

  it("exits with 3 if a server without a lock names the folder, at the port of zoo.cfg", async (t) => {
    await inPlace({}, async (place) => {
      const folder = join(place.dataDir, "version-2");
      mkdirSync(folder);
      const first = createServer((socket) =>
        socket.on("error", () => {}).once("data", () => socket.end(`dataDir=${folder}\n`))
      );
      t.after(() => first.close());
      await new Promise((done) => first.listen(place.port, "127.0.0.1", done));
      const [port] = await freePorts(1);
      const second = place.start({ args: ["--client-port", `${port}`] });
      await until(() => second.exit() !== null || /listening for clients/.test(second.log()));
      assert.equal(second.exit()?.code, 3, second.log());
      assert.match(second.log(), new RegExp(`the server on port ${place.port} uses this data`));
    });
  });

  it("starts at once if the first server was killed", async () => {
    await inPlace({}, async (place) => {
      const first = place.start();
      await first.waitServing();
      await (await place.client()).create("/kept");
      first.kill("SIGKILL");
      await first.exited;
      await place.start().waitServing();
      assert.notEqual(await (await place.client()).get("/kept"), null);
    });
  });
});

describe("a server that cannot start", () => {
  it("reports that its port is in use and exits with 1, without changing files", async () => {
    await inPlace({}, async (place) => {
      const other = createServer();
      await new Promise<void>((done) => other.listen(place.port, "127.0.0.1", () => done()));
      const { code, stderr } = runZkpeer("serve", place.cfgFile);
      other.close();
      assert.equal(code, 1, stderr);
      assert.match(stderr, /Address already in use/);
      assert.ok(stderr.includes(`127.0.0.1:${place.port}`), stderr);
      assert.match(stderr, /stop what holds the port, or set clientPort to another/);
      assert.deepEqual(readdirSync(place.dataDir), [], "they may be another server's");
    });
  });

  it("also looks at the port for TLS before it touches files", async () => {
    await inPlace({}, async (place) => {
      const lines = [
        `dataDir=${place.dataDir}`,
        `secureClientPort=${place.port}`,
        "secureClientPortAddress=127.0.0.1",
        "admin.enableServer=false",
        `ssl.keyStore.location=${pemStore(join(place.dir, "own.pem"), issue())}`,
        "ssl.clientAuth=none",
      ];
      writeFileSync(place.cfgFile, lines.join("\n"));
      const other = createServer();
      await new Promise<void>((done) => other.listen(place.port, "127.0.0.1", () => done()));
      const { code, stderr } = runZkpeer("serve", place.cfgFile);
      other.close();
      assert.equal(code, 1, stderr);
      assert.match(stderr, /stop what holds the port, or set secureClientPort to another/);
      assert.deepEqual(readdirSync(place.dataDir), [], "they may be another server's");
    });
  });

  it("names line and key of a wrong setting and exits with 2", async () => {
    await inPlace({ tickTime: "soon" }, (place) => {
      const { code, stderr, stdout } = runZkpeer("serve", place.cfgFile);
      assert.equal(code, 2);
      assert.ok(stderr.includes(`${place.cfgFile}:1`), stderr);
      assert.match(stderr, /tickTime/);
      assert.match(stderr, /soon/);
      assert.equal(stdout, "");
      return Promise.resolve();
    });
  });

  it("exits with 2 when its configuration does not exist or its options are invalid", () => {
    const missing = runZkpeer("serve", "/nowhere/zoo.cfg");
    assert.equal(missing.code, 2);
    assert.match(missing.stderr, /\/nowhere\/zoo\.cfg/);
    const option = runZkpeer("serve", "--log-levle", "info");
    assert.equal(option.code, 2);
    assert.match(option.stderr, /did you mean --log-level/);
  });

  it("exits with 3 when its data directory cannot be used", async () => {
    await inPlace({}, (place) => {
      writeFileSync(join(place.dataDir, "version-2"), "a file where a folder must be");
      const { code, stderr } = runZkpeer("serve", place.cfgFile);
      assert.equal(code, 3, stderr);
      assert.ok(stderr.includes(join(place.dataDir, "version-2")), stderr);
      return Promise.resolve();
    });
    await inPlace({ "zookeeper.datadir.autocreate": "false" }, (place) => {
      const { code, stderr } = runZkpeer("serve", place.cfgFile);
      assert.equal(code, 3, stderr);
      assert.match(stderr, /Missing data directory/);
      assert.match(stderr, /zookeeper\.datadir\.autocreate=true/);
      assert.deepEqual(readdirSync(place.dataDir), []);
      return Promise.resolve();
    });
  });
});

describe("the command line", () => {
  it("prints help and versions to stdout with exit code 0", () => {
    const help = runZkpeer("serve", "--help");
    assert.equal(help.code, 0);
    assert.match(help.stdout, /zkpeer serve/);
    assert.match(help.stdout, /Exit codes: 1 unexpected error/);
    assert.equal(help.stderr, "");
    const version = runZkpeer("version");
    assert.equal(version.code, 0);
    assert.match(version.stdout, /^zkpeer \d+\.\d+\.\d+ \(ZooKeeper 3\.9\.\d+\)\n$/);
  });

  it("checks a configuration without starting or creating anything", async () => {
    await inPlace({ snapCount: "5000" }, (place) => {
      const { code, stdout } = runZkpeer("serve", place.cfgFile, "--check-config");
      assert.equal(code, 0);
      assert.match(stdout, /snapCount=5000/);
      assert.deepEqual(readdirSync(place.dataDir), []);
      return Promise.resolve();
    });
  });
});

describe("the log of a server", () => {
  it("has one JSON object per line if requested", async () => {
    await inPlace({ fooBar: "1" }, async (place) => {
      const server = place.start({ args: ["--log-format", "json"] });
      await server.waitServing();
      await server.stop();
      const lines = server.log().trim().split("\n").map((line) => JSON.parse(line));
      for (const line of lines) {
        assert.ok(!Number.isNaN(Date.parse(line.time)), JSON.stringify(line));
        assert.match(line.level, /^(error|warn|info|debug)$/);
        assert.equal(typeof line.area, "string");
        assert.equal(typeof line.text, "string");
      }
      const warnings = lines.filter(({ level }) => level === "warn");
      assert.ok(warnings.some(({ text }) => text.includes("fooBar")), JSON.stringify(warnings));
    });
  });

  it("has only the requested levels, by area", async () => {
    await inPlace({}, async (place) => {
      const server = place.start({ args: ["--log-level", "error,store=info"] });
      await server.waitServing();
      await server.stop();
      const lines = server.log().trim().split("\n");
      assert.match(lines.pop(), /Exiting with code 143/); // zkServer.sh stop needs it
      const areas = lines.map((line) => / \[(\w+)\] - /.exec(line)?.[1]);
      assert.ok(areas.length > 0);
      assert.deepEqual([...new Set(areas)], ["store"]);
    });
  });
});
