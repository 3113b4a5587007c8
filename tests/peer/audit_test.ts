// What the audit log promises (security.md). tests/interop/audit_test.ts compares it with Java's.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { digestIdOf } from "../../lib/server/auth/schemes.ts";
import { OPEN_ACL, part } from "../../lib/client/client.ts";
import { writeCreateRequest } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { HeldClients } from "./held_clients.ts";

/** `story` gets a client of a follower, and that member's lines from `operation=` on. */
const audited = (story) => () =>
  new HeldClients({ settings: { "audit.enable": "true" } }).run(async (sim) => {
    const [node] = sim.others;
    const lines = [];
    sim.cluster.observer.noted = (from, { area, text }) => {
      if (from === node && area === "audit") lines.push(text.slice(text.indexOf("operation=")));
    };
    await story({ sim, node, lines, zk: await sim.at(node) });
  });

const created = (znode, result, type = "persistent") =>
  `operation=create\tznode=${znode}\tznode_type=${type}\tresult=${result}`;

describe("the audit log", () => {
  it(
    "has each write with its result, and each part of a multi",
    audited(async ({ zk, lines }) => {
      await zk.create("/a");
      await assert.rejects(zk.create("/a"));
      await zk.multi([part.set("/a", null), part.delete("/a")]);
      await zk.multi([part.delete("/a")]);
      assert.deepEqual(lines, [
        created("/a", "success"),
        created("/a", "failure"),
        "operation=setData\tznode=/a\tresult=success",
        "operation=delete\tznode=/a\tresult=success",
        "operation=multiOperation\tresult=failure",
      ]);
    }),
  );

  it(
    "hides a password that was written as the id of the scheme auth",
    audited(async ({ zk, lines }) => {
      await assert.rejects(zk.setAcl("/", [{ perms: 31, id: { scheme: "auth", id: "ann:pw" } }]));
      assert.match(lines[0], /acl=auth:ann:\*\*:cdrwa/);
    }),
  );

  for (const alg of ["SHA1", "SHA-256", "SHA-512"]) {
    it(`shows no password and no hash of ${alg}, in no field`, () => {
      const settings = { "audit.enable": "true", "DigestAuthenticationProvider.digestAlg": alg };
      return new HeldClients({ settings }).run(async (sim) => {
        const lines = [];
        sim.cluster.observer.noted = (_, { area, text }) => area === "audit" && lines.push(text);
        const zk = await sim.at(sim.others[0]);
        const logins = ["ann:secret1", "secret2"];
        for (const login of logins) await zk.auth("digest", login);
        const hashed = logins.map((login) => digestIdOf(login, alg));
        for (const [at, id] of [...hashed, "bob:secret3", "secret4"].entries()) {
          const acl = [{ perms: 31, id: { scheme: "digest", id } }];
          const path = `/z${at}`;
          await Promise.allSettled([
            zk.create(path, null, 0, acl),
            zk.multi([part.create(`${path}m`, null, 0, acl)]),
            zk.setAcl(path, acl),
            zk.setAcl("/missing", acl),
          ]);
        }
        assert.equal(lines.length, 16);
        const text = lines.join("\n");
        for (const secret of ["secret", ...hashed.map((id) => id.split(":")[1])]) {
          assert.ok(!text.includes(secret), `${secret} in ${text}`);
        }
        assert.match(lines[2], /\tacl=digest:ann:\*+:cdrwa\tresult=success/);
        const users = /user=(\S+)/.exec(lines[0])[1].split(",");
        assert.deepEqual(users.filter((user) => !/^\d/.test(user)).sort(), ["*******", "ann"]);
      });
    });
  }

  it(
    "lets no client forge a line or a field",
    audited(async ({ zk, lines }) => {
      const request = { path: "/a\tb\nc", data: null, acl: [...OPEN_ACL], flags: 0 };
      await assert.rejects(zk.ask(OpCode.create, "/", (out) => writeCreateRequest(out, request)));
      assert.deepEqual(lines, [created("/a\\u0009b\\u000ac", "failure")]);
    }),
  );

  it(
    "has a write that was committed while its client waited for a leader",
    audited(async ({ sim, zk, lines }) => {
      await sim.sleep(100);
      const last = sim.leader.peer.tree.lastZxid + 1n;
      for (const { storage } of sim.others) storage.hold();
      const create = zk.create("/a");
      await sim.until(() => sim.others.every(({ peer }) => peer.store.appended === last));
      sim.leader.crash();
      for (const { storage } of sim.others) storage.release();
      await create;
      assert.deepEqual(lines, [created("/a", "success")]);
    }),
  );

  it(
    "has the ephemerals of a closed session, and not again after a restart",
    audited(async ({ sim, node, zk, lines }) => {
      await zk.create("/e", null, 1);
      await zk.close();
      await sim.sleep(100);
      node.stop();
      await sim.until(() => !node.isUp);
      node.start();
      await sim.allServe();
      assert.deepEqual(lines, [
        created("/e", "success", "ephemeral"),
        "operation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/e\tresult=success",
        "operation=serverStop\tresult=invoked",
        "operation=serverStart\tresult=success",
      ]);
    }),
  );
});
