// A server's account of usage against a plain model of seeded traffic with one culprit.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { describe } from "node:test";
import {
  writeAuthPacket,
  writeCreateRequest,
  writeMultiHeader,
} from "../../lib/codec/records/client.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { linesOf, summaryOf, tablesOf } from "../../lib/server/usage/ensemble.ts";
import { samplingError } from "../../lib/server/usage/report.ts";
import { MULTI_END, partHeader } from "../../lib/codec/wire/multi.ts";
import { FakeClient, FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { modelOf, play, prepare, TROUBLES, usageMix } from "../support/usage_mix.ts";

const MEMBER = { member: "1", source: "account", isJava: false, trouble: null, dataWatches: null };

function usageAfter(mix) {
  const server = new FakeServer();
  prepare(server, mix);
  server.pass(120_000);
  play(server, mix);
  const report = server.server.inspection.usage(mix.seconds * 1000);
  return { ...report, members: [MEMBER], unlistedObservers: 0, connections: [] };
}

/** Rows that the report lacks must be within its slack. */
function assertAgrees(report, mix) {
  const model = modelOf(mix);
  for (
    const [rows, key, wanted] of [[report.clients, "client", model.hosts], [
      report.paths,
      "path",
      model.paths,
    ]]
  ) {
    const byName = new Map(rows.map((row) => [row[key], row]));
    for (const [name, counts] of wanted) {
      for (const field of ["reads", "writes", "errors"]) {
        const off = (byName.get(name)?.[field] ?? 0) - counts[field];
        const error = samplingError(counts[field], report.sampling);
        const slack = key === "path" ? report.slack : 0;
        assert.ok(off <= error && -off <= error + slack, `${field} of ${name} are off by ${off}`);
      }
    }
  }
}

function assertFirst(usage, { culprit: { host, path } }, trouble) {
  const first = Object.fromEntries(tablesOf(usage).map(({ title, rows }) => [title, rows[0]]));
  const growing = /^growing: (\S+)/m.exec(summaryOf(usage).join("\n"))?.[1];
  assert.equal(growing, trouble.endsWith("leak") ? host : undefined);
  if (trouble.endsWith("leak")) {
    assert.equal(first.sessions.name, host);
    if (path !== null) assert.equal(first.sessions.note, `${path}/reply-*`);
    return;
  }
  assert.deepEqual([first.clients.name, first.requests.name], [host, host]);
  assert.ok(first.paths.name.startsWith(path), first.paths.name);
  assert.equal(first.paths.note, host);
}

describe("the account of a server", () => {
  for (const trouble of TROUBLES) {
    it(`puts the culprit first and counts exactly: ${trouble}`, () => {
      for (const seed of [1, 2]) {
        const mix = usageMix(seed, trouble);
        const usage = usageAfter(mix);
        assert.equal(usage.sampling, 1);
        assertFirst(usage, mix, trouble);
        assertAgrees(usage, mix);
      }
    });
  }

  for (const trouble of TROUBLES.filter((one) => !one.endsWith("leak"))) {
    it(`puts the culprit first and counts within the error when it samples: ${trouble}`, () => {
      const mix = usageMix(4, trouble, 2, 15_000);
      const usage = usageAfter(mix);
      assert.ok(usage.sampling > 1);
      assertFirst(usage, mix, trouble);
      assertAgrees(usage, mix);
    });
  }

  it("prints what the manual shows", () => {
    const manual = readFileSync(new URL("../../docs/operate/top.md", import.meta.url), "utf8");
    const text = linesOf(usageAfter(usageMix(1, "large listing")), 3).join("\n");
    assert.ok(manual.includes(`\`\`\`\n${text}\n\`\`\``), text);
  });

  it("counts each of 50 large listings among a million small reads", () => {
    const server = new FakeServer();
    prepare(server, usageMix(1, null, 0));
    const [reader, lister] = [server.connect(), server.dial("10.0.0.2")];
    lister.connect(10_000);
    lister.create("/big");
    for (let i = 0; i < 300; i++) lister.create(`/big/${"x".repeat(110)}`, "", 2);
    reader.send = lister.send = () => true;
    const get = FakeClient.frame(
      1,
      OpCode.getData,
      (out) => (out.ustring("/config"), out.boolean(false)),
    );
    const chunk = Buffer.concat(new Array(1000).fill(get));
    for (let i = 0; i < 1000; i++) {
      reader.raw(chunk);
      if (i % 20 === 7) {
        lister.ask(OpCode.getChildren, (out) => (out.ustring("/big"), out.boolean(false)));
      }
    }
    const { paths, sampling } = server.server.inspection.usage(10_000);
    const reads = (path) => paths.find((row) => row.path === path).reads;
    assert.equal(reads("/big"), 50);
    assert.ok(Math.abs(reads("/config") - 1e6) <= samplingError(1e6, sampling));
  });

  const actionsOf = (server) =>
    server.server.inspection.usage(10_000).actions
      .map(({ client, op, path, error }) => [client, op, path, error].filter(Boolean).join(" "));

  it("names a client with its login, and shows neither a password nor data", () => {
    const server = new FakeServer();
    const client = server.connect();
    const auth = Buffer.from("ann:hunter2");
    client.ask(OpCode.auth, (out) => writeAuthPacket(out, { type: 0, scheme: "digest", auth }), -4);
    client.replies();
    client.create("/a", "hunter2");
    assert.deepEqual(actionsOf(server), ["127.0.0.1 createSession", "ann@127.0.0.1 create /a"]);
    assert.doesNotMatch(JSON.stringify(server.server.inspection.usage(10_000)), /hunter|ann:/);
  });

  it("does not show a digest login without a colon, which is the whole credential", () => {
    const server = new FakeServer();
    const client = server.connect();
    const auth = Buffer.from("hunter2");
    client.ask(OpCode.auth, (out) => writeAuthPacket(out, { type: 0, scheme: "digest", auth }), -4);
    client.replies();
    client.create("/a");
    assert.deepEqual(actionsOf(server), ["127.0.0.1 createSession", "127.0.0.1 create /a"]);
  });

  const creates = (out, parts) => {
    for (const [path, size, flags] of parts) {
      writeMultiHeader(out, partHeader(OpCode.create));
      writeCreateRequest(out, { path, data: Buffer.alloc(size), acl: OPEN, flags });
    }
    writeMultiHeader(out, MULTI_END);
  };

  it("gives each part of a multi its data, and counts only persistent znodes as created", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.call(OpCode.multi, (out) => creates(out, [["/big", 50_000, 0], ["/small", 0, 1]]));
    client.call(OpCode.multi, (out) => creates(out, [["/refused", 0, 0], ["/big", 0, 0]]));
    for (const flags of [0, 1, 2, 3]) client.create(`/mode${flags}`, "", flags);
    const { paths } = server.server.inspection.usage(10_000);
    const small = paths.find(({ path }) => path === "/small");
    assert.ok(paths[0].bytes > 50_000 && small.bytes < 200 && small.largest > 50_000);
    const created = paths.filter(({ created }) => created > 0).map(({ path }) => path);
    assert.deepEqual(created, ["/big", "/mode0", "/mode2"]);
  });

  it("names a request that is too long by the bytes that have arrived", () => {
    const frame = FakeClient.frame(1, OpCode.multi, (out) => creates(out, [["/t", 3 << 20, 0]]));
    for (const [arrived, op, path] of [[4000, "multi", "/t"], [14, "multi"], [4]]) {
      const server = new FakeServer();
      server.connect().raw(frame.subarray(0, arrived));
      const [line] = server.details;
      assert.deepEqual([line.client, line.op, line.path], ["127.0.0.1", op, path]);
      const row = server.server.inspection.usage(10_000).actions.find(({ errors }) => errors > 0);
      assert.deepEqual([row.error, row.path, row.largest], [
        "CONNECTIONLOSS",
        path ?? "",
        frame.length - 4,
      ]);
    }
  });

  it("counts the parts of a refused multi and of a multiRead, and watch events", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.create("/a");
    const multi = (op, part, paths, more) =>
      client.call(op, (out) => {
        for (const path of paths) {
          writeMultiHeader(out, partHeader(part));
          out.ustring(path);
          more(out);
        }
        writeMultiHeader(out, MULTI_END);
      });
    multi(OpCode.multi, OpCode.delete, ["/a", "/none", "/later"], (out) => out.int(-1));
    multi(OpCode.multiRead, OpCode.getData, ["/a", "/none"], (out) => out.boolean(false));
    client.read(OpCode.exists, "/a", true);
    client.set("/a", "");
    assert.deepEqual(actionsOf(server).map((row) => row.replace("127.0.0.1 ", "")).sort(), [
      "create /a",
      "createSession",
      "delete /a",
      "delete /later",
      "delete /none NONODE",
      "exists /a",
      "getData /a",
      "getData /none NONODE",
      "notification /a",
      "setData /a",
    ]);
  });

  it("counts requests that cannot be decoded, and the server goes on", () => {
    const server = new FakeServer();
    const client = server.connect();
    for (const op of [OpCode.getData, OpCode.setData, OpCode.multi, OpCode.multiRead]) {
      assert.equal(client.call(op, (out) => out.int(99)).err, ErrorCode.MARSHALLINGERROR);
    }
    assert.equal(server.server.inspection.usage(10_000).all.errors, 4);
  });

  it("can be turned off", () => {
    const server = new FakeServer({ server: { countsUsage: false } });
    assert.equal(server.connect().create("/a"), 0);
    assert.equal(server.server.inspection.usage(10_000), null);
  });
});
