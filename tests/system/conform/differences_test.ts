// `zkpeer conform proxy` with several faults in one proxy: it names each kind once, worst first, and
// invents none.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import * as step from "../../../lib/tools/conform/case.ts";
import { compareProxy } from "../../../lib/tools/conform/proxy.ts";
import { sentenceOf } from "../../../lib/tools/conform/sentences.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { Seeded } from "../../support/generate.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { confuses, NO_FLAG, together } from "../../support/planted_faults/known_differences.ts";
import { changes } from "../../conform/faults.ts";

const { ask, create, exists, getChildren, getData, ok, setData, sync, text } = step;

let server;
before(async () => server = await startServer());
after(() => server.stop());

/** The kinds that a proxy with this fault shows in a case, or else the sentences of the case. */
async function kindsOf(fault, steps) {
  const proxy = await startFaulty(server.port, fault);
  const at = (port) => ({ host: "127.0.0.1", port });
  const options = { ports: hostRemote(), release: "3.9.6", patienceMs: 60_000 };
  try {
    const { outcomes: [{ differences }] } = await compareProxy(
      [{ id: "test/1", level: "must", title: "", see: "", steps }],
      { ...options, address: at(proxy.port) },
      at(server.port),
    );
    return differences.map(({ kind, wrong }) => kind ?? sentenceOf(wrong));
  } finally {
    await proxy.stop();
  }
}

const ofEvent = (name, change) => ({
  reply: (reply) =>
    reply.kind === "event" && reply.event.path.endsWith(`/${name}`) ? change(reply) : [reply],
});
const ofReply = (op, change) => ({
  reply: (reply, request) => request?.header.type === op ? change(reply) : [reply],
});
const ofStat = (op, more) => changes(op, (one) => ({ ...one, stat: { ...one.stat, ...more } }));

/** Holds the first message that `isHeld` until the next one has passed. */
function holds(isHeld, isNext) {
  const held = [];
  return {
    reply: (reply, request) =>
      isHeld(reply, request)
        ? (held.push(reply), [])
        : [reply, ...isNext(reply, request) ? held.splice(0) : []],
  };
}

const WATCHED = ["a", "b", "c", "d", "e", "f"];
/** Checks next to nothing itself, so that it goes on behind a changed answer. */
const STEPS = [
  ...WATCHED.flatMap((name) => [ok(create(`$/${name}`)), ok(getData(`$/${name}`, true))]),
  ask(create("$/a"), ErrorCode.NODEEXISTS, { also: [ErrorCode.SYSTEMERROR] }),
  ...WATCHED.map((name) => ok(setData(`$/${name}`, text("new")))),
  ok(getChildren("$")),
  ok(exists("$/a")),
  ask(exists("$/none"), ErrorCode.NONODE, { also: [ErrorCode.NOAUTH] }),
  step.together(ok(sync("$")), ok(step.getACL("$/a")), ok(step.getChildren2("$"))),
];

const isOf = (op) => (_, request) => request?.header.type === op;
const isEvent = (name) => (reply) => reply.kind === "event" && reply.event.path.endsWith(name);

/** Each of these ends the case, so a proxy has one at most. */
const LAST = [
  ["drops or reorders replies", () => ofReply(OpCode.sync, () => [])],
  ["drops or reorders replies", () => holds(isOf(OpCode.sync), isOf(OpCode.getACL))],
  ["adds replies", () => ofReply(OpCode.sync, (reply) => [reply, reply])],
  [
    "changes header.xid",
    () => ofReply(OpCode.sync, (reply) => [{ ...reply, header: { ...reply.header, xid: 999 } }]),
  ],
];

/** In groups of equal harm, worst first. */
const OTHERS = [[
  ["changes the error NODEEXISTS to SYSTEMERROR", () => confuses(ErrorCode.NODEEXISTS, -1)],
  ["changes the error NONODE to NOAUTH", () => confuses(ErrorCode.NONODE, ErrorCode.NOAUTH)],
], [
  ["adds watch events", () => ofEvent("b", (reply) => [reply, reply])],
  ["reorders watch events", () => holds(isEvent("/c"), isEvent("/d"))],
  [
    "changes type of watch events",
    () => ofEvent("e", (reply) => [{ ...reply, event: { ...reply.event, type: 2 } }]),
  ],
], [
  ["changes stat.aversion", () => ofStat(OpCode.getData, { aversion: 7 })],
  ["changes stat.version", () => ofStat(OpCode.setData, { version: 7 })],
  ["changes children", () => changes(OpCode.getChildren, () => ({ children: ["a"] }))],
], [
  ["leaves out readOnly", () => NO_FLAG],
]];

describe("a proxy with several faults", () => {
  const GROUPS = [LAST, ...OTHERS];
  const groupOf = (kind) => GROUPS.findIndex((group) => group.some(([name]) => name === kind));
  const random = new Seeded(1);
  const drawn = Array.from({ length: 12 }, () => [
    ...random.below(2) === 0 ? [] : [random.pick(LAST)],
    ...OTHERS.flat().filter(() => random.below(2) === 0),
  ]);
  for (const faults of [[], ...LAST.map((one) => [one]), OTHERS.flat(), ...drawn]) {
    const planted = faults.map(([kind]) => kind);
    it(`shows exactly: ${planted.join(", ")}`, async () => {
      const kinds = await kindsOf(() => together(...faults.map(([, make]) => make())), STEPS);
      assert.deepEqual(kinds.toSorted(), planted.toSorted());
      assert.deepEqual(kinds.map(groupOf), kinds.map(groupOf).toSorted());
    });
  }

  it("shows a dropped event once, and compares those behind it", async () => {
    const fault = together(ofEvent("a", () => []), OTHERS[1][2][1]());
    assert.deepEqual((await kindsOf(fault, STEPS)).toSorted(), [
      "changes type of watch events",
      "drops or delays watch events",
    ]);
  });

  it("names the changed field of a record in a list", async () => {
    const fault = changes(
      OpCode.getACL,
      (one) => ({ ...one, acl: one.acl.map((entry) => ({ ...entry, perms: 1 })) }),
    );
    assert.match((await kindsOf(fault, STEPS)).join(), /^changes acl[^,]*\.perms$/);
  });

  it("does not take what a case no longer waited for as dropped", async () => {
    const fault = together(NO_FLAG, { closes: (reply) => reply.header.xid === 12 });
    assert.deepEqual(await kindsOf(fault, STEPS), [
      "closes the connection at create",
      "leaves out readOnly",
    ]);
  });

  it("compares the right replies behind a connect request that had to be repeated", async () => {
    let count = 0;
    const fault = { takes: () => ++count > 1 };
    const steps = [
      { ...step.connect("a", {}, {}), isPatient: true },
      ok(sync("/")),
      ok(exists("/")),
    ];
    assert.deepEqual(await kindsOf(fault, steps), ["closes the connection at a connect request"]);
  });

  it("shows a wrong zxid, which only the case can see, beside other differences", async () => {
    const stat = { version: 0, mzxid: step.same("this.stat.czxid") };
    const fault = together(NO_FLAG, ofStat(OpCode.exists, { mzxid: 1n, version: 7 }));
    const kinds = await kindsOf(fault, [ok(create("$/a")), ask(exists("$/a"), { stat })]);
    assert.match(
      kinds.join("\n"),
      /^changes stat\.version\nstat\.mzxid is 0x1; .*\nleaves out readOnly$/,
    );
  });

  it("is reported with one example for each kind, as text, JUnit and a page", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    const [html, junit] = [join(folder, "a.html"), join(folder, "a.xml")];
    const proxy = await startFaulty(server.port, together(NO_FLAG, OTHERS[0][0][1]()));
    try {
      const { code, out } = await runConform([
        ...["proxy", `127.0.0.1:${proxy.port}`, "--behind", server.connectString, "--wait", "60"],
        ...["--only", "create/1", "--only", "create/3", "--html", html, "--junit", junit],
      ]);
      const manual = readFileSync(
        new URL("../../../docs/test/conformance_clients.md", import.meta.url),
        "utf8",
      );
      const [sample] = /^changes the error[^`]*/m.exec(manual);
      const lines = out.split("\n");
      assert.deepEqual(sample.split("\n").filter((line) => !lines.includes(line)), ["  …", "  …"]);
      assert.equal(out.match(/readOnly is missing/g).length, 1);
      assert.equal(code, 1);
      const page = readFileSync(html, "utf8");
      assert.match(page, /<ol><li>.*NODEEXISTS to SYSTEMERROR.*<li>.*leaves out readOnly/);
      assert.equal(page.match(/id="create\/3"/g).length, 1);
      assert.match(readFileSync(junit, "utf8"), /tests="2" failures="2"/);
    } finally {
      await proxy.stop();
      rmSync(folder, { recursive: true });
    }
  });
});
