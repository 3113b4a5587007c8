// `zkpeer conform client` finds bugs that real libraries have had, and passes their repairs. A Java
// server is the judge: what fails a case does harm there, and what passes it does none.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/client.ts";
import { startOnJava, STORIES } from "../support/clients/conform/on_java.ts";
import * as releases from "../support/clients/conform/releases.ts";
import { runConform } from "../support/conform.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { javaUnavailable, prepare, standalone } from "../support/servers/java.ts";

const JAVA = "3.9.6";
const { aiozk, kazoo, nodeClient, rustClient, zkstream } = releases;
const dir = mkdtempSync(join(tmpdir(), "zkpeer-power-"));
after(() => rmSync(dir, { recursive: true }));

const kazooThat = (what, ...bug) => releases.kazooThat(what, mkdtempSync(join(dir, "k")), ...bug);
const AT_SILENCE = ["protocol/connection.py", /raise ConnectionDropped\(\s+"outstanding heart/];
const dropsSession = kazooThat("drops its live session", ...AT_SILENCE, "client._reset_session()");
const neverReturns = kazooThat("never returns", ...AT_SILENCE, "return STOP_CONNECTING");
const matchesNoReply = kazooThat(
  "keeps its cut requests in the queue",
  "client.py",
  "request, async_object, xid = self._pending.popleft()",
  "[one[1].set_exception(exc) for one in self._pending]; break",
);

/** A case, a library, and the harm that the case must name; null: it passes. */
const ROWS = [
  ["client/12", matchesNoReply, /does not work again/],
  ["client/12", kazoo, null],
  ["client/31", await zkstream("0.11.4"), /its watches are lost/],
  ["client/31", await zkstream("0.11.9"), null],
  ["client/31", kazoo, /its watches are lost/],
  ["client/33", rustClient("0.11.0"), /the second is lost/],
  ["client/33", rustClient("0.11.1"), null],
  ["client/35", dropsSession, /its locks are lost/],
  ["client/35", neverReturns, /its locks are lost/],
  ["client/35", nodeClient, /its locks are lost/],
  ["client/35", kazoo, null],
  ["client/35", await zkstream("0.11.9"), null],
];

const ioOf = ({ installed }) => fakeIo(process.env, installed.dir);

async function verdictOf(id, library) {
  const args = ["client", "--only", id, "--json", "--", ...library.command];
  return JSON.parse((await runConform(args, ioOf(library))).out);
}

describe(
  "zkpeer conform client and a Java server",
  { skip: javaUnavailable(JAVA) ?? false },
  () => {
    let java, zk;
    before(async () => {
      java = await standalone(await prepare(JAVA), { dir });
      zk = await connect(`127.0.0.1:${java.clientPort}`);
    });
    after(async () => {
      await zk?.close();
      await java?.stop();
    });

    async function isUnharmed(id, library, path) {
      for (const one of [path, `${path}/a`, `${path}/b`]) await zk.create(one, Buffer.from("x"));
      using tested = await startOnJava(java.clientPort, library.command, ioOf(library));
      assert.ok(await tested.ask(`get ${path}`, { data: "x" }), "it works before the trouble");
      return await STORIES[id](tested, zk, path);
    }

    for (const [at, [id, library, harm]] of ROWS.entries()) {
      const title = `agree that ${library.title} ${harm === null ? "passes" : "fails"} ${id}`;
      it(title, { skip: library.installed.why ?? false }, async () => {
        const [{ result, wrong = [] }, isSound] = await Promise.all([
          verdictOf(id, library),
          isUnharmed(id, library, `/row-${at}`),
        ]);
        const wanted = harm === null ? ["passed", true] : ["failed", false];
        assert.deepEqual([result, isSound], wanted, `${result}, ${isSound}: ${wrong}`);
        if (harm !== null) assert.match(wrong[0], harm);
      });
    }
  },
);

it("client/27 passes aiozk, which notices a cut only at the end of its session timeout", {
  skip: aiozk.installed.why ?? false,
}, async () => {
  const { result, wrong } = await verdictOf("client/27", aiozk);
  assert.equal(result, "passed", String(wrong));
});
