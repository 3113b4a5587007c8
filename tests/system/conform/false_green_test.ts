// Runs of `zkpeer conform` against real sockets that must not end with 0, although no case fails in
// a new way, and what a run leaves behind when it ends badly.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, afterEach, beforeEach, describe, it } from "node:test";
import { ownPath } from "../../../lib/host/paths.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { conformServer } from "../../../lib/host/wiring/conform.ts";
import { connect, startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { fakeIo } from "../../support/fakes/io.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { lacking } from "../../support/planted_faults/lacking.ts";

const folder = mkdtempSync(join(tmpdir(), "zkpeer-green-"));
const file = join(folder, "known.txt");
const WRITE = ["--write-expect", file, "--repeat", "0"];
const EXPECT = ["--expect", file];
const only = (ids) => [...ids.split(" ").flatMap((id) => ["--only", id]), "--wait", "60"];

let server;
beforeEach(async () => server = await startServer());
afterEach(async () => {
  await server.stop();
  rmSync(file, { force: true });
});
after(() => rmSync(folder, { recursive: true }));

async function conformWith(fault, ...args) {
  const faulty = await startFaulty(server.port, fault);
  return await runConform(["server", `127.0.0.1:${faulty.port}`, ...args])
    .finally(() => faulty.stop());
}

async function rootChildren() {
  await using zk = await connect(server.connectString);
  return await zk.children("/");
}

describe("a case that was tested, and is skipped now,", () => {
  it("is a change when the server reports an older release", async () => {
    const cases = only("create/1 watch/19");
    const old = { word: (text) => text.replace(/version: [\d.]+/, "version: 3.4.14") };
    assert.equal((await conformWith({}, ...cases, ...WRITE)).code, 0);
    const xml = join(folder, "results.xml");
    const { code, out } = await conformWith(old, ...cases, ...EXPECT, "--junit", xml);
    assert.match(out, /^1 change since .*\ntested before, but skipped now: 1 case \(watch\/19\)/);
    assert.match(out, /^skipped now, because that release does not do it yet: 1 case /m);
    assert.match(readFileSync(xml, "utf8"), /<error message="it is skipped now/);
    assert.equal(code, 1);
    const written = await conformWith(old, ...cases, ...WRITE);
    assert.match(written.err, /no longer tested: 1 case \(watch\/19\)/);
    assert.equal((await conformWith(old, ...cases, ...EXPECT)).code, 0);
  });

  it("is a change when the program of a client no longer knows a command", async () => {
    const program = `node ${
      ownPath("lib/tools/conform/client/programs/node_program.cjs")
    } "$0" "$1"`;
    writeFileSync(file, "# Tested cases: client/1-99\n");
    const run = (before) =>
      runConform(
        ["client", ...only("client/1 client/22"), ...EXPECT, "--", "sh", "-c", before + program],
        fakeIo(process.env, ownPath(".")),
      );
    assert.equal((await run("")).code, 0);
    const { code, out } = await run("sed -u s/multi/other/ | ");
    assert.match(out, /^tested before, but skipped now: 1 case \(client\/22\)$/m);
    assert.equal(code, 1);
  });

  it("is no change when an option that it needs is left out", async () => {
    const text = "# Known failures of zkpeer conform server\n" +
      "# Tested cases: create/1 session/5\n";
    writeFileSync(file, text);
    for (const options of [EXPECT, WRITE]) {
      assert.equal((await conformWith({}, ...only("create/1 session/5"), ...options)).code, 0);
    }
    assert.deepEqual(readFileSync(file, "utf8").match(/\w+\/\d+/g).sort(), text.match(/\w+\/\d+/g));
  });
});

describe("the program of a client", () => {
  it("gets no file when it stops working half-way", async () => {
    const program = `mkdir ${folder}/once && node ${
      ownPath("lib/tools/conform/client/programs/node_program.cjs")
    } "$0" "$1"`;
    const { code, err } = await runConform(
      ["client", ...only("client/2"), "--write-expect", file, "--", "sh", "-c", program],
      fakeIo(process.env, ownPath(".")),
    );
    assert.match(err, /was not written, because .* no longer connects in client\/2/);
    assert.deepEqual([code, existsSync(file)], [1, false]);
  });
});

describe("--like", () => {
  it("is refused when it is the tested server under another name", async () => {
    const like = ["--like", `localhost:${server.port}`, ...only("create/1")];
    const { err } = await runConform(["server", server.connectString, ...like]);
    assert.match(err, /--like names the tested server/);
  });
});

describe("a proxy", () => {
  it("is not compared with itself, under any name", async () => {
    const at = (host) => `${host}:${server.port}`;
    for (const host of ["127.0.0.1", "localhost", "[::ffff:127.0.0.1]"]) {
      const args = ["proxy", at("127.0.0.1"), "--behind", at(host), ...only("create/1")];
      const { code, out, err } = await runConform(args);
      assert.match(err, /are the same address/);
      assert.deepEqual([code, out], [2, ""]);
    }
  });
});

describe("a server on which cases cannot be set up", () => {
  it("cannot be judged when they are most", async () => {
    const cases = only("connect/1 create/1 write/1");
    for (const error of [ErrorCode.NOAUTH, ErrorCode.UNIMPLEMENTED]) {
      const fault = () => lacking("create", error);
      rmSync(file, { force: true });
      const { code, err } = await conformWith(fault, ...cases, ...WRITE);
      assert.match(err, /was not written, because 2 of 3 cases could not be set up/);
      assert.deepEqual([code, existsSync(file)], [1, false]);
      writeFileSync(file, "create/1\nwrite/1\n");
      assert.equal((await conformWith(fault, ...cases, ...EXPECT)).code, 1);
    }
  });

  it("stays green when it only lacks an operation that they use", async () => {
    const cases = [...only("create/1 read/5 watch/14"), "--strict"];
    for (const options of [WRITE, EXPECT]) {
      const { code, err } = await conformWith(() => lacking("multi"), ...cases, ...options);
      assert.equal(code, 0, err);
    }
    assert.equal(readFileSync(file, "utf8").match(/`not run: .* lacks multi`/g).length, 2);
  });
});

describe("a server that ends", () => {
  const atDelete = { ends: ({ header }) => header.type === OpCode.delete };

  it("in the last case and stays away cannot be judged", async () => {
    const text = "delete/4  [fails] `the tested program crashes`\n";
    writeFileSync(file, text);
    for (const options of [WRITE, EXPECT, [...EXPECT, "--restart", "false"]]) {
      const { code, err } = await conformWith(atDelete, ...only("delete/4"), ...options);
      assert.match(err, /the server was gone at the end/);
      assert.deepEqual([code, readFileSync(file, "utf8")], [1, text]);
    }
  });

  it("while its nodes are removed cannot be judged, with or without a file", async () => {
    const atRoot = {
      ends: (request) =>
        atDelete.ends(request) && /^\/zkpeer-conform-\w+$/.test(request.body.record.path),
    };
    assert.equal((await conformWith(atRoot, ...only("create/1"))).code, 1);
    assert.equal((await conformWith(atRoot, ...only("create/1"), ...WRITE)).code, 1);
  });

  for (const [crashes, nodes] of [[3, 0], [Infinity, 1]]) {
    it(`at ${crashes} deletes runs again afterwards, with ${nodes} nodes left`, async () => {
      let count = 0;
      const fault = { ends: (request) => atDelete.ends(request) && ++count <= crashes };
      let faulty = await startFaulty(server.port, fault);
      const restart = async () => {
        await faulty.stop();
        faulty = await startFaulty(server.port, fault, faulty.port);
      };
      try {
        const at = `127.0.0.1:${faulty.port}`;
        const options = { only: ["delete/4"], waitMs: 60_000, writeExpect: file, repeat: 0 };
        const { hasPassed, notes } = await conformServer(at, { ...options, restart });
        assert.equal(hasPassed, true);
        assert.equal(notes.filter((note) => note.includes("could not be removed")).length, nodes);
        assert.equal((await rootChildren()).length, 1 + nodes);
        assert.ok((await conformServer(at, { only: ["connect/1"], waitMs: 60_000 })).hasPassed);
      } finally {
        await faulty.stop();
      }
    });
  }
});

describe("conformServer", () => {
  for (const callback of ["onCase", "onRepeat"]) {
    it(`removes its nodes, and then rejects with what ${callback} has thrown`, async () => {
      const mine = new Error("mine");
      let calls = 0;
      const run = conformServer(server.connectString, {
        only: ["delete"],
        like: server.connectString,
        waitMs: 60_000,
        writeExpect: file,
        [callback]() {
          calls++;
          throw mine;
        },
      });
      await assert.rejects(run, (error) => error === mine);
      assert.deepEqual([await rootChildren(), calls, existsSync(file)], [["zookeeper"], 1, false]);
    });
  }
});
