// Read-only mode: a member without a quorum serves clients that agree to it, and they move to full
// service when the quorum is back. The same story with Java's servers and with ours, told by
// unmodified clients.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { scripts } from "../support/clients/install.ts";
import { installed as kazoo } from "../support/clients/kazoo.ts";
import { adopt } from "../support/servers/child.ts";
import { javaTools, javaUnavailable, prepare } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const JAVA = "3.9.6";
const FLAG = "-Dreadonlymode.enabled=true";
const bytes = (text) => new TextEncoder().encode(text);

/** A client program that the test talks to. */
class Program {
  output = "";
  #child;

  constructor([command, ...args]) {
    this.#child = spawn(command, args, { stdio: ["pipe", "pipe", "pipe"] });
    adopt(this.#child);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on("data", (data) => void (this.output += new TextDecoder().decode(data)));
    }
    this.ended = new Promise((done) => this.#child.on("close", done));
  }

  say(line) {
    this.#child.stdin.write(`${line}\n`);
  }

  async hears(made, pattern) {
    const isHeard = () => Promise.resolve(pattern.test(this.output));
    await made.eventually(`${pattern}`, 90_000, isHeard).catch((error) => {
      throw new Error(`${error.message}; so far: ${this.output}`);
    });
  }
}

const why = javaUnavailable(JAVA);

for (const kind of [JAVA, OURS]) {
  describe(
    `read-only mode of ${kind}`,
    { skip: why ?? ("why" in kazoo ? kazoo.why : false) },
    () => {
      let made;
      let hosts = "";
      before(async () => {
        made = await MixedEnsemble.lay([kind, kind, kind], {
          settings: { localSessionsEnabled: "true", "4lw.commands.whitelist": "*" },
          jvmArgs: [FLAG],
          env: { SERVER_JVMFLAGS: FLAG },
        });
        hosts = made.seats.map(({ host, clientPort }) => `${host}:${clientPort}`).join(",");
        await made.startAll();
        await made.persist([1], "/before", bytes("old"));
        assert.equal(await made.word(1, "isro"), "rw");
        await made.kill(2, 3);
      });
      after(async () => {
        await made.close();
        rmSync(made.dir, { recursive: true });
      });

      it("is visible in isro, srvr and mntr", async () => {
        const isReadOnly = async () => await made.word(1, "isro").catch(() => "") === "ro";
        await made.eventually("read-only mode", 60_000, isReadOnly);
        const srvr = await made.word(1, "srvr");
        assert.match(srvr, /^READ-ONLY mode; serving only read-only clients$/m);
        assert.match(srvr, /^Mode: read-only$/m);
        assert.equal((await made.gauges(1)).get("server_state"), "read-only");
      });

      it("lets kazoo and Java's client read, refuses a write, and accepts it later", async () => {
        const python = join("dir" in kazoo ? kazoo.dir : "", "env", "bin", "python");
        const script = new Program([python, join(scripts, "kazoo_read_only.py"), hosts]);
        const { classpath } = await prepare(JAVA);
        const java = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", classpath];
        const cli = new Program([...java, javaTools.cli, "-server", hosts, "-r"]);
        await cli.hears(made, /state:ConnectedReadOnly/);
        cli.say("get /before");
        await cli.hears(made, /(^|\] )old$/m);
        cli.say("create /refused x");
        await cli.hears(made, /not a read-only call|NotReadOnly/i);
        await script.hears(made, /write NotReadOnlyCallError/);
        await made.start(2, 3);
        assert.equal(await script.ended, 0, script.output);
        const told = script.output.split("\n").filter((line) => /^(state|read|write)/.test(line));
        assert.deepEqual(told, [
          "state CONNECTED_RO",
          "read old",
          "write NotReadOnlyCallError",
          "state CONNECTED",
          "read x",
        ]);
        await cli.hears(made, /state:SyncConnected/);
        cli.say("create /by-java x");
        await cli.hears(made, /Created \/by-java/);
        cli.say("quit");
        await cli.ended;
        // The clients may have moved to the other two, which are a quorum without this member.
        const isWritable = async () => await made.word(1, "isro") === "rw";
        await made.eventually("server 1 accepts writes", 60_000, isWritable);
      });
    },
  );
}
