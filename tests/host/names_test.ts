// Resolving host names: a name that hangs delays neither other names nor files.

import assert from "node:assert/strict";
import { afterEach, describe, it, mock } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { loadConfig } from "../../lib/server/config/config.ts";
import { listenerAddress, USUAL_IP_FLAGS } from "../../lib/host/net/address_order.ts";
import { currentAddresses, Names, SYSTEM_NAMES } from "../../lib/host/net/names.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { loopbackComplaints } from "../../lib/host/wiring/loopback_check.ts";

/** Sources that answer when the test says so. `byServer` knows the names in `zone`. */
function sources(zone = {}) {
  const asked = [];
  const pending = new Map();
  return {
    asked,
    answer: (host, result) => {
      const answer = pending.get(host);
      pending.delete(host);
      answer(result);
    },
    bySystem: (host, answer) => {
      asked.push(host);
      pending.set(host, answer);
    },
    byServer: (host, answer) =>
      answer(zone[host] ?? Object.assign(new Error("unknown"), { code: "ENOTFOUND" })),
  };
}

const ask = (names, host) => new Promise((done) => names.addressesOf(host, done));

describe("names", () => {
  it("have one look-up at a time, however many callers there are", async () => {
    const source = sources();
    const names = new Names(source);
    const answers = [ask(names, "a"), ask(names, "a"), ask(names, "a")];
    assert.deepEqual(source.asked, ["a"]);
    source.answer("a", ["10.0.0.1"]);
    assert.deepEqual(await Promise.all(answers), Array(3).fill(["10.0.0.1"]));
    ask(names, "a");
    assert.deepEqual(source.asked, ["a", "a"], "the address may have changed");
  });

  it("that hang use at most two threads, and others are still resolved", async () => {
    const source = sources({ good: ["10.0.0.9"] });
    const names = new Names(source);
    for (const host of ["hangs1", "hangs2", "hangs3", "hangs1"]) names.addressesOf(host, () => {});
    assert.deepEqual(await ask(names, "good"), ["10.0.0.9"]);
    assert.deepEqual(source.asked, ["hangs1", "hangs2"]);
  });

  it("that are gone have no current address", async () => {
    const source = sources();
    const names = new Names(source);
    const current = (answer) => {
      const found = new Promise((done) => currentAddresses("a", done, names));
      source.answer("a", answer);
      return found;
    };
    assert.deepEqual(await current(["10.0.0.1"]), ["10.0.0.1"]);
    assert.deepEqual(await current(new Error("unknown")), []);
  });

  it("that hang or fail later keep their last address", async () => {
    const source = sources();
    const names = new Names(source);
    const first = ask(names, "a");
    source.answer("a", ["10.0.0.1"]);
    await first;
    assert.deepEqual(await ask(names, "a"), ["10.0.0.1"], "the look-up has not answered yet");
    const failing = ask(names, "a");
    source.answer("a", new Error("no answer"));
    assert.deepEqual(await failing, ["10.0.0.1"]);
  });

  it("that do not exist are reported after the system has answered", async () => {
    const source = sources();
    const names = new Names(source);
    const answer = ask(names, "none");
    await wait(400);
    source.answer("none", new Error("not found"));
    assert.match(String(await answer), /not found/);
  });
});

describe("the one queue of look-ups also has", () => {
  const ADDRESSES = { zk1: ["::1", "127.0.1.1"], zk2: ["10.0.0.2"] };
  afterEach(() => mock.restoreAll());
  const answer = () =>
    mock.method(SYSTEM_NAMES, "addressesOf", (host, done) => done(ADDRESSES[host]));

  it("that of a listener", async () => {
    answer();
    const found = await new Promise((done) => listenerAddress("zk1", USUAL_IP_FLAGS, done));
    assert.equal(found, "127.0.1.1");
  });

  it("those of the check for a member on loopback", async () => {
    answer();
    const text =
      "dataDir=/d\ninitLimit=5\nsyncLimit=2\nserver.1=zk1:2888:3888\nserver.2=zk2:2888:3888";
    const readFile = (path) => path === "cfg" ? text : null;
    const [{ message }] = await loopbackComplaints(
      loadConfig({ path: "cfg", readFile, myid: "1" }).config,
    );
    assert.match(message, /zk1 resolves to the loopback address 127\.0\.1\.1/);
  });
});

it("a name without any address is not dialled", async () => {
  const names = new Names({ bySystem: (_host, answer) => queueMicrotask(() => answer([])) });
  const network = new HostNetwork(null, undefined, names, { connect: assert.fail });
  const fault = await new Promise((done) => network.dial({ host: "zk1", port: 1 }, 10_000, done));
  assert.equal(fault.code, "RESOLVE");
});
