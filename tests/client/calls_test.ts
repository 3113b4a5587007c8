// The calls of the client against a simulated ensemble, and what they refuse.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ErrorCode, part, textOf } from "../../lib/host/wiring/client.ts";
import { CALLS } from "./calls.ts";
import { simulated } from "./sim_clients.ts";

describe("calls of the client", () => {
  for (const [, title, test] of CALLS) {
    it(
      title,
      simulated(async (sim) => {
        const root = await sim.client().create("/root");
        await test(sim.client({ root }), () => sim.client({ root }));
      }),
    );
  }

  it(
    "reconfig removes a member, if the version fits",
    simulated(async (sim) => {
      const zk = sim.client({}, [sim.cluster.leader()]);
      const { sid } = sim.cluster.nodes.find((node) => node !== sim.cluster.leader());
      await assert.rejects(zk.reconfig({ remove: [sid], version: 7n }), {
        code: ErrorCode.BADVERSION,
      });
      const { data } = await zk.reconfig({ remove: [sid] });
      assert.equal(textOf(data).match(/^server/gm).length, 2);
      assert.deepEqual((await zk.getConfig()).data, data);
    }, { spares: 0, settings: { reconfigEnabled: "true", skipACL: "yes" } }),
  );

  it(
    "a wrong type is a TypeError, and nothing is written",
    simulated(async (sim) => {
      const zk = sim.client();
      for (
        const [call, message] of [
          [
            () => zk.create("/a", 5),
            /^create: data must be a string, a Uint8Array or null, not 5$/,
          ],
          [() => zk.create("/a", { ephemeral: true }), /data must be/],
          [() => zk.create("/a", new Uint16Array(1)), /not a value of type Uint16Array/],
          [() => zk.create("/a", "", { ephemral: true }), /no option "ephemral"/],
          [() => zk.create("/a", "", { ephemeral: "false" }), /true or false, not a string/],
          [() => zk.create("/a", "", { ephemeral: true, ttlMs: 1 }), /excludes/],
          [() => zk.create("/a", "", { acl: [{ perms: "r" }] }), /acl must be/],
          [() => zk.create("/a", "", true), /options must be an object/],
          [() => zk.set("/"), /not undefined/],
          [() => zk.set("/", "", NaN), /version must be/],
          [() => zk.delete("/a", "1"), /options must be/],
          [() => zk.get(["/a"]), /path must be a string/],
          [() => zk.get("/a", new AbortController().signal), /options must be/],
          [() => zk.lock("/a", { signal: new AbortController() }), /AbortSignal/],
          [() => zk.auth("digest", { user: "ann" }), /data must be/],
          [() => zk.transaction([{ create: "/a" }]), /made by part/],
          [() => part.check("/a"), /version must be/],
          [() => sim.client({ timeoutMs: "5s" }), /timeoutMs must be/],
        ]
      ) await assert.rejects(async () => await call(), { name: "TypeError", message });
      await assert.rejects(zk.deleteTree("/"), /cannot be deleted/);
      assert.deepEqual(await zk.children("/"), ["zookeeper"]);
    }),
  );
});
