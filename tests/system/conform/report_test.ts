// `zkpeer conform server` passes servers that are right in other ways than Java, and its report opens
// with the causes of failures.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Progress } from "../../../lib/cli/conform/progress.ts";
import { GROUPS } from "../../../lib/tools/conform/groups.ts";
import { matrixText, readColumn } from "../../../lib/tools/conform/matrix.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { type EmbeddedServer, startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { fakeIo } from "../../support/fakes/io.ts";
import { type Planted, startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { until } from "../../support/until.ts";
import { changes, changesHeader } from "../../conform/faults.ts";

let server: EmbeddedServer;
before(async () => {
  server = await startServer();
});
after(() => server.stop());

/** Tests a server that differs from ours. `only` is a list of cases with spaces between them. */
async function test(difference: Planted, only: string, ...more: string[]) {
  const other = await startFaulty(server.port, difference);
  const cases = only.split(" ").flatMap((name) => ["--only", name]);
  try {
    return await runConform(["server", `127.0.0.1:${other.port}`, ...cases, ...more]);
  } finally {
    await other.stop();
  }
}

const refuses = (op, err) => changesHeader((_, asked) => asked === op, { err });

describe("zkpeer conform server passes a server that", () => {
  it("sends events only just before the answer to the next read", async () => {
    const lazy = () => {
      const held = [];
      return {
        reply(reply, request) {
          if (reply.kind === "event") held.push(reply);
          const isRead = [OpCode.exists, OpCode.getData].includes(request?.header.type);
          return reply.kind === "event" ? [] : [...held.splice(0, isRead ? Infinity : 0), reply];
        },
      };
    };
    const { code, out } = await test(lazy, "watch/1 watch/10 watch/11 watch/15 watch/17 multi/7");
    assert.equal(code, 0, out);
  });

  it("refuses a session with an empty password", async () => {
    const connected = (response, readOnly) => ({
      response: response.timeOut === 0 ? { ...response, passwd: new Uint8Array(0) } : response,
      readOnly,
    });
    const { code, out } = await test({ connected }, "connect/8 connect/9 connect/10 connect/25");
    assert.match(out, /must 3\/3, should 0\/1/);
    assert.equal(code, 0);
  });

  it("has a short password, in all cases but the one about its length", async () => {
    const connected = (response, readOnly) => ({
      response: { ...response, passwd: new Uint8Array(8) },
      readOnly,
    });
    const only = [1, 2, 3, 5, 13, 14, 15, 17].map((number) => `connect/${number}`).join(" ");
    assert.match(
      (await test({ connected }, only)).out,
      /^gets passwd wrong: 1 case \(connect\/1\)/,
    );
  });

  it("has wrong fields in a Stat, in the cases that are not about them", async () => {
    const wrong = { ephemeralOwner: 1n, numChildren: 0, cversion: 0 };
    const change = (record) => ({ ...record, stat: { ...record.stat, ...wrong } });
    for (const op of [OpCode.exists, OpCode.getData]) {
      const { code, out } = await test(changes(op, change), "read/9 read/15 multi/1");
      assert.equal(code, 0, out);
    }
  });

  it("has negative session ids, as member 200 does", async () => {
    const connected = (response, readOnly) => ({
      response: { ...response, sessionId: response.sessionId | -(1n << 63n) },
      readOnly,
    });
    const { code, out } = await test({ connected }, "connect/1");
    assert.equal(code, 0, out);
  });

  it("shows the write of another connection a moment later, as another member may", async () => {
    let isBehind = true;
    const reply = (one, request) => {
      if (request?.header.type !== OpCode.exists || !isBehind) return [one];
      isBehind = false;
      const header = { ...one.header, zxid: 1n, err: ErrorCode.NONODE };
      return [{ ...one, header, body: { kind: "raw", bytes: new Uint8Array(0) } }];
    };
    const { code, out } = await test({ reply }, "session/8");
    assert.equal(code, 0, out);
  });

  it("checks an old access list once, as Java's leader may just after a setACL", async () => {
    let count = 0;
    const reply = (one, request) => {
      if (request?.header.type !== OpCode.setData || ++count > 1) return [one];
      const header = { ...one.header, err: ErrorCode.NOAUTH };
      return [{ ...one, header, body: { kind: "raw", bytes: new Uint8Array(0) } }];
    };
    const { code, out } = await test({ reply }, "watch/29");
    assert.match(out, /^passed at the second try, alone: watch\/29$/m);
    assert.equal(code, 0);
  });

  it("is late once, and says so", async () => {
    let count = 0;
    const reply = (one, request) =>
      request?.header.type === OpCode.sync && ++count === 1 ? [] : [one];
    const { code, out } = await test({ reply }, "write/4", "--wait", "2");
    assert.match(out, /^passed at the second try, alone: write\/4$/m);
    assert.equal(code, 0);
  });
});

describe("the report", () => {
  it("opens with the causes, and shows the messages of one case for each", async () => {
    const reply = (one, request) =>
      refuses(OpCode.addWatch, ErrorCode.UNIMPLEMENTED).reply(one, request)
        .flatMap((next) => refuses(OpCode.sync, -1).reply(next, request));
    const { code, out } = await test({ reply }, "write/4 watch/19 watch/20 watch/26 create/1");
    assert.deepEqual(out.split("\n").slice(0, 2), [
      "lacks addWatch: 3 cases (watch/19 watch/20 watch/26)",
      "answers sync with SYSTEMERROR: 1 case (write/4)",
    ]);
    assert.equal(out.match(/^ {2}see docs/gm)?.length, 2);
    assert.equal(code, 1);
  });

  it("does not call a case failed whose set-up failed, and does not call the run passed", async () => {
    const { code, out } = await test(
      refuses(OpCode.create, ErrorCode.NOAUTH),
      "create/12",
      "--json",
    );
    const { result, notRun } = JSON.parse(out);
    assert.deepEqual([code, result, notRun], [1, "skipped", true]);
    assert.match(matrixText([readColumn("mine", out)], GROUPS), /^\| \*\*not run\*\* \| 1 \|$/m);
  });

  it("shows the parts of a long multi", async () => {
    const { out } = await test(refuses(OpCode.multi, -1), "watch/14");
    assert.match(out, /multi with 2000 parts\n {4}parts\[0\] create {"path":"[^"]+\/watch-14\/0"/);
    assert.match(out, /^ {4}… 1988 more parts$/m);
  });

  it("is preceded by lines of progress, also without a terminal", async () => {
    const io = fakeIo();
    using progress = new Progress(9, io, 1);
    progress.add({ result: "passed" });
    progress.add({ result: "failed" });
    await until(() => io.err().includes("progress: 2 of 9 cases, 1 failed\n"));
  });
});
