// A case of `zkpeer conform server` fails only for its own rule. Where a request that only prepares
// it goes wrong, or the server lacks an operation that it only uses, it is not judged.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { PLAINEST } from "../../../lib/tools/conform/blame.ts";
import { operationsOf } from "../../../lib/tools/conform/operations.ts";
import { ErrorCode, errorName, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { conformServer } from "../../../lib/host/wiring/conform.ts";
import { startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { Seeded } from "../../support/generate.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { lacking, refusing } from "../../support/planted_faults/lacking.ts";
import { ALL } from "../../conform/faults.ts";
import { asksOf, testLacking, WAYS } from "./without.ts";

let server;
before(async () => {
  server = await startServer();
});
after(() => server.stop());

async function test(fault, id, ...more) {
  const faulty = await startFaulty(server.port, fault);
  try {
    const address = `127.0.0.1:${faulty.port}`;
    return await runConform(["server", address, "--only", id, "--wait", "60", ...more]);
  } finally {
    await faulty.stop();
  }
}

const isLongMulti = ({ body }) => body.multi?.parts.length >= 100;

describe("a case is not judged", () => {
  it("when the server refuses the long multis that prepare it", async () => {
    const fault = () => refusing(isLongMulti, ErrorCode.BADARGUMENTS);
    const { code, out } = await test(fault, "read/5");
    assert.match(
      out,
      /^not judged, because its set-up fails at multi: header\.err is -8 .*read\/5/,
    );
    assert.match(out, /^read +0\/0 +1 not run$/m);
    assert.equal(code, 1);
  });

  it("when a part of such a multi fails, which the reply's header does not show", async () => {
    const request = (frame) => {
      if (!isLongMulti(frame)) return frame;
      const { multi } = frame.body;
      const parts = [...multi.parts, ...multi.parts.slice(0, 1)];
      return { ...frame, body: { ...frame.body, multi: { ...multi, parts } } };
    };
    const { out } = await test({ request }, "read/5");
    assert.match(out, /^not judged, .* a part of the multi gets error -110 \(NODEEXISTS\)/);
  });

  it("when the server lacks an operation that it only uses", async () => {
    const { out } = await test(() => lacking("multi"), "read/5", "--only", "watch/14");
    assert.match(out, /^not judged, because the server lacks multi: 2 cases \(read\/5 watch\/14\)/);
  });

  it("when it gets no second session", async () => {
    let count = 0;
    const connected = (response, readOnly) => ({
      response: ++count % 2 === 0 ? { ...response, timeOut: 0 } : response,
      readOnly,
    });
    const { out } = await test({ connected }, "connect/25", "--strict");
    assert.match(out, /^not judged, because its set-up fails at a connect request: timeOut is 0/);
  });

  it("and that counts for the exit code only if its failure would", async () => {
    const fault = () => lacking("checkWatches");
    const only = ["framing/8", "--only", "create/1"];
    const { code, out } = await test(fault, ...only);
    assert.match(out, /1 skipped and not judged, because the server lacks checkWatches/);
    assert.deepEqual([code, (await test(fault, ...only, "--strict")).code], [0, 1]);
  });
});

describe("a case that is not judged on either of two servers", () => {
  it("is no difference between them, nor one that a proxy makes", async () => {
    const behind = await startFaulty(server.port, () => lacking("setACL"));
    const proxy = await startFaulty(behind.port, {});
    try {
      const [there, here] = [behind, proxy].map(({ port }) => `127.0.0.1:${port}`);
      for (const [mode, option] of [["server", "--like"], ["proxy", "--behind"]]) {
        const words = [mode, here, option, there, "--only", "watch/12", "--wait", "60"];
        // A run passes only if it has judged some case.
        const { code, out } = await runConform([...words, "--only", "create/1"]);
        assert.equal(code, 0, out);
      }
    } finally {
      await Promise.all([proxy.stop(), behind.stop()]);
    }
  });
});

describe("no operation is called missing", () => {
  const isCreate = ({ header }) => header.type === OpCode.create;
  const LACKS = /lacks|breaks/;

  it("when a restart loses the data, and the next case still gets its node", async () => {
    let own = await startServer();
    const clientPort = own.port;
    const restart = async () => {
      await own.stop();
      own = await startServer({ clientPort });
    };
    try {
      const only = ["create/1", "session/11", "session/15"];
      const results = await conformServer(own.connectString, { only, restart, waitMs: 60_000 });
      assert.doesNotMatch(results.text(), LACKS);
      assert.deepEqual(results.cases.map(({ result }) => result), ["failed", "skipped", "passed"]);
      assert.match(results.cases[1].why, /^not judged, because its set-up fails at a connect/);
    } finally {
      await own.stop();
    }
  });

  for (const error of [-4, -7, -101, -112, -114, -119, -124, -125, -127]) {
    it(`when each create gets ${errorName(error)}`, async () => {
      const { code, out } = await test(() => refusing(isCreate, error), "delete/1");
      assert.doesNotMatch(out, LACKS);
      assert.equal(code, 1);
    });
  }

  it("when the server refuses creates for a while, or from some moment on", async () => {
    for (let seed = 1; seed <= 12; seed++) {
      const random = new Seeded(seed);
      const [from, way] = [seed % 4, random.pick(WAYS.slice(1))];
      const to = from + random.pick(from === 0 ? [1, 2] : [1, 3, Infinity]);
      const creates = [];
      const isRefused = (request) => {
        if (isCreate(request) && !creates.includes(request)) creates.push(request);
        return creates.slice(from, to).includes(request);
      };
      const { out } = await test(() => refusing(isRefused, way), "multi/7", "--json");
      assert.doesNotMatch(out, LACKS, `seed ${seed}`);
    }
  });

  it("when the node for its plainest request is lost too", async () => {
    const lost = new Set();
    const isLost = ({ header, body }) => {
      if (header.type === OpCode.sync) lost.add(body.record.path);
      return lost.has(body.record?.path);
    };
    assert.doesNotMatch(
      (await test(() => refusing(isLost, ErrorCode.NONODE), "write/4")).out,
      LACKS,
    );
  });
});

describe("the cases", () => {
  it("send the operations that they are about", () => {
    const idle = ALL.flatMap((one) => {
      const sent = asksOf(one).flatMap(({ request }) => operationsOf(request));
      return (one.about ?? []).filter((operation) => !sent.includes(operation))
        .map((operation) => `${one.id}: ${operation}`);
    });
    assert.deepEqual(idle, []);
  });

  it("have a step that is judged", () => {
    const isJudged = (step) =>
      (step.asks?.length > 0 ? [step, ...step.asks] : [step.ask ?? step]).some((one) =>
        one.role !== "setUp" && !["together", "post", "cut", "wait", "hold"].includes(one.kind)
      );
    assert.deepEqual(ALL.filter(({ steps }) => !steps.some(isJudged)).map(({ id }) => id), []);
  });
});

// Each operation is refused in one way. The soak tests try all in all ways.
for (const [at, operation] of Object.keys(PLAINEST).entries()) {
  testLacking(operation, WAYS[at % WAYS.length], true);
}
