// What the client refuses before it sends anything, and how its errors name the mistake.

import assert from "node:assert/strict";
import { it } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import * as kinds from "../../lib/client/arguments.ts";
import { CREATE_OPTIONS } from "../../lib/client/create.ts";
import { PARTS } from "../../lib/client/parts.ts";
import { READS } from "../../lib/client/read_many.ts";
import { digestAcl, part } from "../../lib/host/wiring/client.ts";
import { Dialogue, scripted } from "./dialogue.ts";

const acl = (perms, scheme, id) => [{ perms, id: { scheme, id } }];

for (
  const [kind, right, wrong] of [
    [kinds.INT, [0, 2 ** 31 - 1, -(2 ** 31)], [2 ** 31, 0.5, NaN, "1", 1n, null]],
    [kinds.BIGINT, [0n], [0, "0"]],
    [kinds.BOOLEAN, [true, false], [0, "true"]],
    [kinds.FUNCTION, [() => {}], [{}]],
    [kinds.DURATION, [0, 0.5, Infinity], [-1, NaN, "5"]],
    [kinds.DATA, ["", null, new Uint8Array(1), runInNewContext("new Uint8Array(1)")], [[1], 0]],
    [kinds.ACL_LIST, [acl(1, "ip", "a")], [acl("r", "", ""), acl(1, 1, ""), acl(1, "", 1)]],
    [kinds.ACL_LIST, [[], acl(1, null, null)], ["a", [...acl(1, "", ""), null], [{ perms: 1 }]]],
    [CREATE_OPTIONS.parents, [true, false, "containers"], ["container", 1]],
    [CREATE_OPTIONS.ttlMs, [2 ** 40], [0.5, 1n]],
    [PARTS, [[part.delete("/a")]], [[null], [{}], [{ header: {} }]]],
    [READS, [[{ get: "/" }, { children: "/" }]], [[{ get: 1 }], [{ get: "/", children: "/" }]]],
  ]
) {
  it(`${inspect(wrong[0], { depth: 0 })} and the like are not ${kind[0]}`, () => {
    for (const value of right) kinds.check("call", "x", value, kind);
    for (const value of wrong) {
      assert.throws(() => kinds.check("call", "x", value, kind), /call: x must be/, inspect(value));
    }
  });
}

it("a refusal describes the value, and shows no text that may be a password", () => {
  const values = ["pw", ["pw"], Object.create(null), 5n, null];
  const shown = ["a string", "this array", "a value of type Object", "5n", "null"];
  for (const [at, value] of values.entries()) {
    assert.throws(() => kinds.check("c", "x", value, kinds.INT), RegExp(`, not ${shown[at]}$`));
  }
});

/** Calls, with right values for the arguments before their options. */
const SIGNATURES = {
  "connected whoAmI reconfig getConfig": {},
  "get getText exists children childrenWithStat getAcl countDescendants ephemerals": { path: "/a" },
  "delete deleteTree sync addWatch removeWatches hasWatches watch watchData": { path: "/a" },
  "watchChildren lock tryLock readLock writeLock elect leader cache": { path: "/a" },
  "create createWithStat set register": { path: "/a", data: "" },
  "setAcl": { path: "/a", acl: [] },
  "auth": { scheme: "digest", data: "" },
  "transaction multi": { parts: [] },
  "readMany": { reads: [] },
};

it(
  "each call names itself and its wrong argument, and sends nothing",
  scripted(async (talk, zk) => {
    const refuses = async (call, args, why) => {
      const outcome = await talk.ends((async () => await zk[call](...args))());
      // The data of createWithStat is checked where that of create is.
      assert.match(
        `${outcome}`,
        RegExp(`^TypeError: ${call.replace("WithStat", "($&)?")}: ${why}`),
      );
    };
    for (const [calls, signature] of Object.entries(SIGNATURES)) {
      const args = Object.values(signature);
      for (const call of calls.split(" ")) {
        await refuses(call, [...args, { toString: 1 }], 'there is no option "toString"');
        await refuses(call, [...args, { signal: null }], "signal must be");
        await refuses(call, [...args, null], "options must be");
        for (const [at, name] of Object.keys(signature).entries()) {
          await refuses(call, args.with(at, 5), `${name} must be`);
        }
      }
    }
    await refuses("auth", ["digest", 1234], "data must be a string, a Uint8Array or null$");
    await refuses("onStateChange", [null], "listener must be");
    for (const id of ["1,2", -1, "1x", ""]) await refuses("reconfig", [{ remove: [id] }], "remove");
  }),
);

it("a client needs a server, and options of the right types or null", () => {
  assert.throws(() => new Dialogue({ hosts: [] }), { code: "CONFIG" });
  const flags = ["readOnly", "renewSession", "retryReads"];
  for (const name of [...flags, "connectWithinMs", "retryMs", "onEvent", "onState", "onLost"]) {
    assert.throws(() => new Dialogue({ [name]: "1" }), RegExp(`connect: ${name} must be`));
    assert.equal(new Dialogue({ [name]: null }).zk.state, "connecting");
  }
});

it("digestAcl needs a user and a password", () => {
  assert.throws(() => digestAcl("ann"), TypeError);
  assert.throws(() => digestAcl(undefined, "pw"), TypeError);
});
