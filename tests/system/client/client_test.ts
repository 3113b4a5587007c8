// Our client with a real Java server: requests, errors, watches, a lost link, an ended session.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "../../../lib/host/wiring/connect.ts";
import { part, ZkClient, ZkError } from "../../../lib/client/client.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import type { Link, Network } from "../../../lib/ports.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { partHeader } from "../../../lib/codec/wire/multi.ts";
import {
  type JavaServer,
  javaUnavailable,
  prepare,
  standalone,
} from "../../support/servers/java.ts";
import { until } from "../../support/until.ts";

const skip = (await javaUnavailable()) ?? false;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A network whose links a test can break. */
class BreakableNetwork implements Network {
  readonly #real = new HostNetwork();
  readonly links: Link[] = [];
  listen: Network["listen"] = (...args) => this.#real.listen(...args);
  dial: Network["dial"] = (to, within, done) =>
    this.#real.dial(to, within, (link) => {
      if ("write" in link) this.links.push(link);
      done(link);
    });
}

describe("our client with a Java server", { skip }, () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-client-"));
  let server: JavaServer;
  before(async () => {
    server = await standalone(await prepare("3.9.5"), { dir });
  });
  after(async () => {
    await server.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  const client = (onEvent: (text: string) => void = () => {}) => {
    const network = new BreakableNetwork();
    const zk = new ZkClient(network, new HostClock(), {
      servers: [{ host: server.clientHost, port: server.clientPort }],
      timeoutMs: 10_000,
      onEvent: (event) => onEvent(`${event.type} ${event.path}`),
    });
    return { zk, network };
  };

  it("creates, reads, changes and deletes, and names its errors", async () => {
    const { zk } = client();
    assert.equal(await zk.create("/a", bytes("one")), "/a");
    const { data, stat } = await zk.get("/a");
    assert.deepEqual(data, bytes("one"));
    assert.equal((await zk.set("/a", bytes("two"), stat.version)).version, 1);
    await assert.rejects(
      zk.set("/a", null, 7),
      (e: unknown) =>
        e instanceof ZkError && e.code === ErrorCode.BADVERSION &&
        e.message === "BADVERSION for /a (setData)",
    );
    assert.match(await zk.create("/a/s-", null, 3), /^\/a\/s-\d{10}$/);
    assert.equal((await zk.children("/a")).length, 1);
    assert.equal(await zk.exists("/none"), null);
    await zk.close();
  });

  it("a multi is executed completely or not at all", async () => {
    const { zk } = client();
    const done = await zk.multi([part.create("/m", bytes("x")), part.set("/m", bytes("y"))]);
    assert.deepEqual(done.map((r) => r.kind), ["create", "setData"]);
    const refused = await zk.multi([part.delete("/m"), part.check("/none", 0)]);
    assert.deepEqual(refused.map((r) => r.kind), ["error", "error"]);
    assert.notEqual(await zk.exists("/m"), null);
    await zk.close();
  });

  it("after a broken link the session continues, and missed watches fire", async () => {
    const events: string[] = [];
    const { zk, network } = client((event) => events.push(event));
    const other = client().zk;
    await zk.create("/w", null);
    await zk.get("/w", true);
    await zk.exists("/w2", true);
    await zk.addWatch("/r", true);
    const id = zk.sessionId;
    network.links[0].end();
    await until(() => zk.session.state === "disconnected");
    await other.set("/w", bytes("changed"));
    await other.create("/w2", null);
    await zk.connected();
    await other.create("/r/below", null).catch(() => other.create("/r", null));
    await until(() => events.length >= 3);
    assert.equal(zk.sessionId, id);
    assert.deepEqual(events.sort(), ["1 /r", "1 /w2", "3 /w"]);
    await other.close();
    await zk.close();
  });

  it("a client with a root sees only what is below it", async () => {
    const { zk: whole } = client();
    const events: string[] = [];
    const app = connect(`${server.clientHost}:${server.clientPort}/app/one`, {
      onEvent: (event) => events.push(`${event.type} ${event.path}`),
    });
    await assert.rejects(app.create("/a", null), { message: "NONODE for /a (create)" });
    await whole.create("/app", null);
    await whole.create("/app/one", bytes("root"));

    assert.deepEqual((await app.get("/", true)).data, bytes("root"));
    await app.children("/", true);
    await app.exists("/a", true);
    await app.addWatch("/", true);
    assert.equal(await app.create("/a", null), "/a");
    assert.match(await app.create("/a/s-", null, 2), /^\/a\/s-\d{10}$/);
    const done = await app.multi([part.create("/b", null), part.set("/b", bytes("x")), {
      ...part.create("/c", null),
      header: partHeader(OpCode.create2),
    }]);
    assert.deepEqual(done.map((one) => one.record?.path ?? null), ["/b", null, "/c"]);
    await app.set("/", null);
    await app.sync();
    await app.delete("/b");
    await assert.rejects(app.create("d", null), { message: "BADARGUMENTS for d (create)" });

    await until(() => events.includes("2 /b"));
    assert.deepEqual([...new Set(events)].sort().filter((event) => !event.includes("s-")), [
      "1 /a",
      "1 /b",
      "1 /c",
      "2 /b",
      "3 /",
      "3 /b",
      "4 /",
    ]);
    assert.deepEqual((await whole.children("/app/one")).sort(), ["a", "c"]);
    await app.close();
    await whole.close();
  });

  it("a closed session deletes its ephemerals", async () => {
    const { zk } = client();
    await zk.create("/e", null, 1);
    await zk.close();
    const { zk: other } = client();
    assert.equal(await other.exists("/e"), null);
    await other.close();
    await until(() => other.session.state === "closed");
  });
});
