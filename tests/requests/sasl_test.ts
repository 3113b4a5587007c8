// Clients that authenticate with SASL: the replies to op 102, and the permissions of their ids. Our
// own client, against a server in the same process.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe } from "node:test";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import { answerChallenge, CLIENT_SERVICE } from "../../lib/server/auth/sasl.ts";
import { connect } from "../../lib/host/wiring/connect.ts";
import { startServer } from "../../lib/testbed/embed.ts";
import { ErrorCode as E, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeClient, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const saslUsers = new Map([["ann", "secret"]]);
const AUTH = { ...DEFAULT_AUTH, saslEnabled: true };

/** Sends a token; returns the error and the token of the answer. */
function ask(
  client: FakeClient,
  token: Uint8Array,
  xid = 1,
): { err: number; token: string | null } {
  client.raw(FakeClient.frame(xid, OpCode.sasl, (out) => out.buffer(token)));
  const bytes = Buffer.from(client.take());
  assert.deepEqual([bytes.readInt32BE(4), bytes.readBigInt64BE(8)], [xid, 0n]);
  const length = bytes.readInt32BE(20);
  const text = length < 0 ? null : bytes.subarray(24, 24 + length).toString();
  assert.equal(bytes.length, 24 + Math.max(length, 0));
  return { err: bytes.readInt32BE(16), token: text };
}

const EMPTY = new Uint8Array(0);

/** Both steps; returns the last answer. */
function login(client: FakeClient, user: string, password: string) {
  const { err, token } = ask(client, EMPTY);
  assert.equal(err, 0);
  const challenge = new Uint8Array(Buffer.from(token ?? ""));
  const answer = answerChallenge(CLIENT_SERVICE, challenge, { user, password }, "c");
  assert.ok("response" in answer);
  return { ...ask(client, answer.response, 2), proof: answer.proof, response: answer.response };
}

describe("a SASL exchange", () => {
  it("ends with the server's proof, and with the id of the user", () => {
    const client = new FakeServer({ server: { auth: AUTH, saslUsers } }).connect();
    const { err, token, proof, response } = login(client, "ann", "secret");
    assert.deepEqual([err, token], [0, `rspauth=${proof}`]);
    assert.deepEqual(client.conn?.ids.at(-1), { scheme: "sasl", id: "ann" });
    // The same response again does not authenticate twice.
    assert.deepEqual(ask(client, response, 3), { err: E.AUTHFAILED, token: null });
    assert.equal(client.isClosed, true);
  });

  it("makes the configured users super users", () => {
    const auth = { ...AUTH, saslSuperUsers: ["ann"] };
    const client = new FakeServer({ server: { auth, saslUsers } }).connect();
    login(client, "ann", "secret");
    assert.deepEqual(client.conn?.ids.at(-1), { scheme: "super", id: "" });
  });

  const failures: [string, object, { err: number; isClosed: boolean }][] = [
    ["-115", {}, { err: E.AUTHFAILED, isClosed: true }],
    ["no error where failures are allowed", { keepsSaslFailures: true }, {
      err: 0,
      isClosed: false,
    }],
    [
      "-124 where SASL is required, whatever is allowed",
      { keepsSaslFailures: true, auth: { ...AUTH, enforcedSchemes: ["sasl"] } },
      { err: E.SESSIONCLOSEDREQUIRESASLAUTH, isClosed: true },
    ],
  ];
  for (const [what, options, { err, isClosed }] of failures) {
    it(`that fails is answered with ${what}, and gives no id`, () => {
      for (const [user, password] of [["ann", "wrong"], ["eve", "secret"]]) {
        const server = new FakeServer({ server: { auth: AUTH, saslUsers, ...options } });
        const client = server.connect();
        const answer = login(client, user, password);
        assert.deepEqual([answer.err, answer.token], [err, null]);
        assert.equal(client.isClosed, isClosed);
        assert.equal(client.conn?.ids.some(({ scheme }) => scheme === "sasl"), false);
        assert.match(server.notes.join(), /127\.0\.0\.1 failed to SASL authenticate: /);
        assert.ok(!server.notes.join().includes('wrong"'), "no password in the log");
      }
    });
  }

  it("does not begin with a response", () => {
    const client = new FakeServer({ server: { auth: AUTH, saslUsers } }).connect();
    assert.deepEqual(ask(client, Uint8Array.of(1)), { err: E.AUTHFAILED, token: null });
    assert.equal(client.isClosed, true);
  });
});

describe("our client with SASL", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-sasl-"));
  after(() => rmSync(dir, { recursive: true, force: true }));
  const jaas = join(dir, "jaas.conf");
  writeFileSync(
    jaas,
    "Server { org.apache.zookeeper.server.auth.DigestLoginModule required\n" +
      '  user_ann="päss" user_bob="b" user_root="r"; };\n',
  );
  const settings = [
    `java.security.auth.login.config=${jaas}`,
    "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "superUser=root",
  ];
  const ann = { user: "ann", password: "päss" };
  const ANNS = [{ perms: 31, id: { scheme: "sasl", id: "ann" } }];

  it("has the rights of its user, also after a reconnect; the super user has all", async () => {
    await using server = await startServer({ settings });
    await using first = connect(server.connectString, { sasl: ann, retryMs: 1 });
    await first.create("/ann", null, 0, ANNS);
    server.peer.shed(100); // closes every connection
    await first.set("/ann", new Uint8Array([1])).catch(() =>
      first.set("/ann", new Uint8Array([1]))
    );
    await using other = connect(server.connectString, { sasl: { user: "bob", password: "b" } });
    await assert.rejects(other.get("/ann"), { code: E.NOAUTH });
    await using nobody = connect(server.connectString);
    await assert.rejects(nobody.get("/ann"), { code: E.NOAUTH });
    await using root = connect(server.connectString, { sasl: { user: "root", password: "r" } });
    assert.deepEqual((await root.get("/ann")).data, new Uint8Array([1]));
  });

  it("fails with AUTHFAILED, now and later, when it is refused", async () => {
    await using server = await startServer({ settings });
    const client = connect(server.connectString, { sasl: { user: "ann", password: "x" } });
    await assert.rejects(client.exists("/"), { code: E.AUTHFAILED });
    await assert.rejects(client.exists("/"), /AUTHFAILED: user or password refused/);
    await client.close();
  });

  it("gets another challenge on each connection", async () => {
    await using server = await startServer({ settings });
    const challenge = async () => {
      await using client = connect(server.connectString);
      return (await client.ask(OpCode.sasl, "/", (out) => out.buffer(EMPTY))).body.ustring();
    };
    const [first, second] = [await challenge(), await challenge()];
    assert.match(first, /nonce="[^"]{40}"/);
    assert.notEqual(first, second);
  });

  it("fails with AUTHFAILED at a server without SASL", async () => {
    await using server = await startServer();
    const client = connect(server.connectString, { sasl: ann });
    await assert.rejects(client.exists("/"), /AUTHFAILED: the server has no SASL/);
  });

  it("is served where SASL is required; clients without it are not", async () => {
    const required = [...settings, "sessionRequireClientSASLAuth=true"];
    await using server = await startServer({ settings: required });
    await using client = connect(server.connectString, { sasl: ann });
    assert.notEqual(await client.exists("/"), null);
    const stranger = connect(server.connectString);
    await assert.rejects(stranger.exists("/"), { code: E.SESSIONCLOSEDREQUIRESASLAUTH });
    stranger.abandon();
  });
});
