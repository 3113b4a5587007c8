// Connect strings with a root path, and the paths that a client with a root sends and shows.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { PathRoot, splitRoot } from "../../lib/client/root.ts";
import { deadEnd } from "../support/servers/dead_end.ts";

const OWN = `127.0.0.1:${await deadEnd()}`;

describe("the root path of a connect string", () => {
  it("follows the last server", () => {
    assert.deepEqual(splitRoot("a:1,b:2"), ["a:1,b:2", ""]);
    assert.deepEqual(splitRoot("a:1,[::1]:2/app/one"), ["a:1,[::1]:2", "/app/one"]);
    assert.deepEqual(splitRoot("a:1/x,y"), ["a:1", "/x,y"]);
    assert.deepEqual(splitRoot("/x,y:1z"), ["", "/x,y:1z"]);
  });

  it("is refused after the first of several servers, and when no znode can have it", () => {
    for (
      const [text, message] of [
        [`${OWN}/app,${OWN}/app`, `'${OWN}/app,${OWN}/app' has servers after the root path`],
        [`${OWN}/app,${OWN}`, `'${OWN}/app,${OWN}' has servers after the root path`],
        [`${OWN}/app/`, "'/app/' cannot be the root of a client: the path ends with /"],
        [`${OWN}//app`, "'//app' cannot be the root of a client: there is an empty name at 1"],
      ]
    ) {
      const hint = "write it once, after the last server: host:port,host:port/app";
      const refusal = { code: "CONFIG", message: `${message}; ${hint}` };
      assert.throws(() => connect(text).close(), refusal);
    }
  });
});

describe("the paths of a client with a root", () => {
  it("are whole for the server and short for the user", () => {
    const root = new PathRoot("/app");
    for (const [user, server] of [["/", "/app"], ["/a", "/app/a"], ["/app", "/app/app"]]) {
      assert.equal(root.outer(user), server);
      assert.equal(root.inner(server), user);
      for (const kind of ["create", "create2"]) {
        assert.equal(root.innerResult({ kind, record: { path: server } }).record.path, user);
      }
    }
  });

  it("stay as they are when they are invalid or outside of the root", () => {
    const root = new PathRoot("/app");
    assert.equal(root.outer("a"), "a");
    const withoutPath = { kind: "delete", record: { path: null, version: -1 } };
    assert.deepEqual(root.outerPart(withoutPath), withoutPath);
    const outside = ["/application", "/zookeeper/config", ""];
    assert.deepEqual(outside.map((path) => root.inner(path)), outside);
  });

  it("are the server's when the root is /", () => {
    const root = new PathRoot("/");
    assert.deepEqual([root.outer("/a"), root.inner("/a"), root.outer("/")], ["/a", "/a", "/"]);
  });
});

it("connect names an argument of the wrong type", () => {
  assert.throws(() => connect(undefined), /TypeError: connect: servers must be a string/);
  assert.throws(() => connect(OWN, { timeoutMs: "5s" }).close(), /TypeError: .*timeoutMs must be/);
  for (const options of [{ tls: true }, { sasl: "ann:pw" }, { sasl: { user: "ann" } }]) {
    assert.throws(() => connect(OWN, options).close(), /TypeError: connect: (tls|sasl)/);
  }
});
