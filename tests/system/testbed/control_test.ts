// Orders over HTTP, and `zkpeer testbed` as a child process of a test.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { connect, startServer } from "../../../mod.ts";
import { adopt } from "../../support/servers/child.ts";
import { http } from "../../support/clients/http.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

describe("orders over HTTP", () => {
  let server, port;
  before(async () => {
    server = await startServer();
    port = new URL(await server.control()).port;
  });
  after(() => server.stop());

  const ask = async (method, path, more = {}) => {
    const { status, text } = await http({ port, path, method, ...more });
    return { status, ...JSON.parse(text) };
  };

  it("show the state and change it", async () => {
    const zk = connect(server.connectString);
    await zk.connected();
    const before = await ask("GET", "/state");
    assert.equal(before.status, 200);
    assert.deepEqual(before, { status: 200, ...server.state() });
    const answer = await ask("POST", `/expire?session=${zk.sessionId}`);
    assert.equal(answer.done, `session ${before.sessions[0].session} has expired`);
    assert.deepEqual(answer.sessions, []);
    assert.equal((await ask("POST", "/slow?ms=70&member=1")).members[0].slowMs, 70);
    assert.equal((await ask("POST", "/heal")).members[0].slowMs, 0);
    await zk.close();
  });

  const WRONG = [
    ["POST", "/looseleader", 404, /no order looseleader; did you mean lose-leader\?/],
    ["POST", "/dance", 404, /no order dance; the orders are expire, cut, /],
    ["GET", "/heal", 405, /use POST/],
    ["POST", "/state", 405, /GET shows the state/],
    ["POST", "/slow", 400, /slow needs ms, as in \/slow\?ms=/],
    ["POST", "/slow?seconds=1", 400, /slow does not take seconds; it takes ms, member/],
    ["POST", "/slow?ms=soon", 400, /ms is soon; it must be a whole number/],
    ["POST", "/stop?member=7", 400, /no member 7; the only one is 1/],
    ["POST", "/expire?session=0x7", 400, /no session 0x7/],
    ["POST", "/read-only", 409, /start an ensemble/],
  ];
  for (const [method, path, status, says] of WRONG) {
    it(`${method} ${path} is refused with the status ${status} and a reason`, async () => {
      const answer = await ask(method, path);
      assert.equal(answer.status, status);
      assert.match(answer.error, says);
    });
  }

  it("have no body", async () => {
    const answer = await ask("POST", "/slow", { body: new TextEncoder().encode('{"ms":5}') });
    assert.equal(answer.status, 400);
    assert.match(answer.error, /write arguments into the URL, as in \/slow\?ms=500/);
  });

  const SENDERS = [
    [{ host: "localhost" }, 200],
    [{ host: "[::1]:80" }, 200],
    [{ host: "zookeeper.example" }, 403],
    [{ host: "127.0.0.1.example" }, 403],
    [{ origin: "http://localhost:3000" }, 200],
    [{ origin: "https://shop.example" }, 403],
    [{ origin: "null" }, 403],
  ];
  for (const [headers, status] of SENDERS) {
    it(`are ${status === 200 ? "taken" : "refused"} with ${JSON.stringify(headers)}`, async () => {
      assert.equal((await ask("POST", "/heal", { headers })).status, status);
    });
  }
});

it("the order to end is answered when the servers have ended", async () => {
  const server = await startServer();
  const { dataDir } = server.peer.config;
  const { port } = new URL(await server.control());
  const { text } = await http({ port, path: "/end", method: "POST" });
  assert.deepEqual(JSON.parse(text), { done: "the testbed has ended" });
  assert.equal(existsSync(dataDir), false);
  await server.ended;
});

it("zkpeer testbed ends with its input, and removes its folder", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-testbeds-"));
  const folders = () => readdirSync(dir).filter((name) => name.startsWith("zkpeer-"));
  const [command, ...args] = [...zkpeerCommand(), "testbed", "--until-eof"];
  const child = spawn(command, args, {
    cwd: fileURLToPath(new URL("../../../", import.meta.url)),
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...process.env, TMPDIR: dir },
  });
  adopt(child);
  const exit = new Promise((done) => child.on("exit", done));
  try {
    const [line] = await once(createInterface(child.stdout), "line");
    const { connectString, control, pid } = JSON.parse(line);
    assert.equal(pid, child.pid);
    assert.equal(folders().length, 1);
    const zk = connect(connectString);
    await zk.create("/served");
    const { text } = await http({ port: new URL(control).port, path: "/state" });
    assert.equal(JSON.parse(text).sessions.length, 1);
    child.stdin.end();
    assert.equal(await exit, 0);
    assert.deepEqual(folders(), []);
    zk.abandon();
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});
