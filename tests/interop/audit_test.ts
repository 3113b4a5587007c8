// The audit log: a Java server and ours do the same work and must write the same lines.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { OPEN_ACL, part, type ZkClient } from "../../lib/client/client.ts";
import { connect } from "../../lib/host/wiring/connect.ts";
import { writeCreateRequest, writeCreateTTLRequest } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { javaUnavailable, prepare, standalone, type TestServer } from "../support/servers/java.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const VERSION = "3.9.6";
const skip = javaUnavailable(VERSION) ?? false;
const dir = mkdtempSync(join(tmpdir(), "zkpeer-audit-"));
after(() => rmSync(dir, { recursive: true, force: true }));

const settings = { "audit.enable": "true", "extendedTypesEnabled": "true" };
const bytes = Buffer.from("x");

/** A write that the server may refuse; either has a line. */
const tried = (write: Promise<unknown>): Promise<unknown> => write.catch(() => null);

async function work(hosts: string): Promise<void> {
  const other = connect(hosts);
  const zk = connect(hosts);
  const acl = [...OPEN_ACL];
  const create = (op: number, path: string, flags: number) =>
    zk.ask(op, path, (out) => writeCreateRequest(out, { path, data: bytes, acl, flags }));
  await zk.create("/a", bytes);
  await zk.create("/a/e", bytes, 1);
  await zk.create("/a/s-", bytes, 2);
  await zk.create("/a/es-", bytes, 3);
  await create(OpCode.createContainer, "/c", 4);
  for (const flags of [5, 6]) {
    await zk.ask(
      OpCode.createTTL,
      "/t",
      (out) => writeCreateTTLRequest(out, { path: "/t", data: null, acl, flags, ttl: 100_000n }),
    );
  }
  await zk.set("/a", null);
  for (const user of ["ann:secret", "bob:secret", "zoë:x", "carol:y", "d:z"]) {
    await zk.auth("digest", Buffer.from(user));
    await zk.set("/a", bytes);
  }
  const mine = [
    { perms: 31, id: { scheme: "auth", id: "" } },
    { perms: 1, id: { scheme: "ip", id: "127.0.0.1" } },
  ];
  await setAcl(zk, "/c", mine);
  await setAcl(zk, "/nope", mine);
  await tried(other.set("/c", null));
  await tried(other.create("/a", null));
  await tried(create(OpCode.create, "/a\nforged", 0));
  await tried(create(OpCode.create, "/flags", 9));
  await tried(zk.delete("/nope"));
  await tried(zk.set("/a", null, 77));
  await zk.multi([
    part.create("/m", bytes),
    part.create("/m/s-", bytes, 2),
    part.set("/m", null),
    part.check("/m", 1),
    part.create("/m/e", bytes, 1),
    part.delete("/a/e"),
  ]);
  await tried(zk.multi([part.create("/n", null), part.delete("/nope")]));
  await zk.delete("/t");
  await zk.get("/a");
  await other.create("/of-other", null, 1);
  await other.close();
  await zk.close();
}

const setAcl = (zk: ZkClient, path: string, acl: typeof OPEN_ACL) =>
  tried(zk.ask(OpCode.setACL, path, (out) => {
    out.ustring(path);
    out.int(acl.length);
    for (const { perms, id } of acl) {
      out.int(perms);
      out.ustring(id.scheme);
      out.ustring(id.id);
    }
    out.int(-1);
  }));

/** Lines as `LEVEL fields`, with sessions numbered in order of appearance. */
function audited(text: string, pattern: RegExp): string[] {
  const sessions: string[] = [];
  return [...text.matchAll(pattern)].map(([, level, line]) =>
    `${level} ${line}`.replace(/session=(0x[0-9a-f]+)/, (_all, session) => {
      if (!sessions.includes(session)) sessions.push(session);
      return `session=${sessions.indexOf(session)}`;
    })
  );
}

const JAVA_LINE = /(INFO|ERROR) Slf4jAuditLogger - (.*)$/gm;
const FILE_LINE = /^[-\d]{10} [:\d]{8},\d{3} (INFO|ERROR) o\.a\.z\.a\.Slf4jAuditLogger: (.*)$/gm;
const LOG_LINE = /- (INFO|ERROR) +\[audit\] - (.*)$/gm;

async function run(server: TestServer): Promise<void> {
  await work(`${server.clientHost}:${server.clientPort}`);
  await server.stop();
}

describe("the audit log", { skip }, () => {
  let expected: string[] = [];

  it("has the same lines as a Java server's, in a file", async () => {
    const folder = join(dir, "java");
    mkdirSync(folder);
    const java = await standalone(await prepare(VERSION), { dir: folder, settings });
    await run(java);
    // Java drops a line end in a path; we show it as an escape.
    const log = java.log().replaceAll("znode=/aforged", "znode=/a\\u000aforged");
    expected = audited(log, JAVA_LINE);
    assert.ok(expected.length > 30, java.log());
    const ours = join(dir, "file");
    const file = { "log.dir": ours, "auditlog.file": "zookeeper_audit.log" };
    await run(await standaloneZkpeer({ dir: ours, settings: { ...settings, ...file } }));
    const text = readFileSync(join(ours, "zookeeper_audit.log"), "utf8");
    assert.deepEqual(audited(text, FILE_LINE), expected);
  });

  it("goes to the server's log if no file is named", async () => {
    const server = await standaloneZkpeer({ dir: join(dir, "log"), settings });
    await run(server);
    assert.deepEqual(audited(server.log(), LOG_LINE), expected);
  });
});
