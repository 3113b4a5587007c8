// `zkpeer conform proxy`: a proxy that forwards bytes passes, one that changes an answer is found.

import assert from "node:assert/strict";
import { connect as dial, createServer } from "node:net";
import { after, before, describe, it } from "node:test";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { choose } from "../../../lib/tools/conform/groups.ts";
import { compareProxy } from "../../../lib/tools/conform/proxy.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { changes } from "../../conform/faults.ts";
import { connect, type EmbeddedServer, startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";

let server: EmbeddedServer;
before(async () => {
  server = await startServer();
});
after(() => server.stop());

const conform = (...args: string[]) => runConform(["proxy", ...args]);

const COMMON = { ports: hostRemote(), release: "3.9.6", patienceMs: 60_000 };

/** A proxy that forwards all bytes. */
async function startRelay(port: number): Promise<{ port: number; stop(): void }> {
  const relay = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    const behind = dial({ port, host: "127.0.0.1", allowHalfOpen: true, noDelay: true });
    client.pipe(behind).pipe(client);
    for (const [one, other] of [[client, behind], [behind, client]]) {
      one.on("error", () => other.destroy());
      one.on("close", () => other.destroy());
    }
  });
  await new Promise<void>((done) => relay.listen(0, "127.0.0.1", done));
  const bound = relay.address();
  return {
    port: typeof bound === "object" && bound !== null ? bound.port : 0,
    stop: () => void relay.close(),
  };
}

describe("zkpeer conform proxy", () => {
  it("finds no difference through a proxy that forwards all bytes", async () => {
    const relay = await startRelay(server.port);
    try {
      const only = ["create", "multi", "watch/1", "connect/8"].flatMap((id) => ["--only", id]);
      const behind = ["--behind", server.connectString, "--wait", "60"];
      const { code, out, err } = await conform(`127.0.0.1:${relay.port}`, ...behind, ...only);
      assert.match(out, /^the same answers in (\d+) of \1 cases\n$/);
      assert.deepEqual([code, err], [0, ""]);
    } finally {
      relay.stop();
    }
  });

  it("shows the field that a proxy changes, although the case passes", async () => {
    const faulty = await startFaulty(server.port, {
      reply(reply, request) {
        if (reply.kind !== "reply" || request?.header.type !== OpCode.getData) return [reply];
        return [{ ...reply, header: { ...reply.header, zxid: 0n } }];
      },
    });
    try {
      const args = ["--behind", server.connectString, "--only", "framing/11", "--wait", "60"];
      const { code, out } = await conform(`127.0.0.1:${faulty.port}`, ...args);
      assert.match(out, /header\.zxid is "0x0" through the proxy, "an id" past it/);
      assert.match(out, /^the same answers in 0 of 1 cases$/m);
      assert.equal(code, 1);
    } finally {
      await faulty.stop();
    }
  });

  it("counts the cases that differ while it runs", async () => {
    const faulty = await startFaulty(
      server.port,
      changes(OpCode.getACL, (got) => ({ ...got, acl: [] })),
    );
    const lines: string[] = [];
    try {
      await compareProxy(
        choose(["create/1", "acl/10"]),
        {
          ...COMMON,
          address: { host: "127.0.0.1", port: faulty.port },
          progressed: (text) => lines.push(text),
        },
        { host: "127.0.0.1", port: server.port },
      );
    } finally {
      await faulty.stop();
    }
    assert.deepEqual(lines.slice(0, 3), [0, 1, 2].map((n) => `${n} of 2 cases past the proxy`));
    assert.match(lines[3], /^1 of 2 cases through the proxy, [01] with other answers$/);
    assert.deepEqual(lines.slice(4), ["2 of 2 cases through the proxy, 1 with other answers"]);
  });

  it("ignores the order of lists, and nodes that others create meanwhile", async () => {
    const reversed = (name) => (record) => ({ [name]: record[name].toReversed() });
    const inner = await startFaulty(server.port, changes(OpCode.getChildren, reversed("children")));
    const outer = await startFaulty(
      inner.port,
      changes(OpCode.getEphemerals, reversed("ephemerals")),
    );
    await using zk = connect(server.connectString);
    await zk.create("/before", null);
    const created = [];
    try {
      const { outcomes } = await compareProxy(
        choose(["read/4", "read/8", "read/11"]),
        {
          ...COMMON,
          address: { host: "127.0.0.1", port: outer.port },
          ended: ({ case: { id } }) =>
            void (id === "read/8" && created.push(zk.create(`/${created.length}`, null))),
        },
        { host: "127.0.0.1", port: server.port },
      );
      await Promise.all(created);
      assert.deepEqual(outcomes.map(({ wrong }) => wrong), [[], [], []]);
    } finally {
      await Promise.all([inner.stop(), outer.stop()]);
    }
  });

  it("starts a proxy again that ends, and names the case", async () => {
    const ends = { ends: (request) => request.header.type === OpCode.getACL };
    let faulty = await startFaulty(server.port, ends);
    const { port } = faulty;
    const restart = async () => {
      await faulty.stop();
      faulty = await startFaulty(server.port, ends, port);
      return null;
    };
    try {
      const options = { ...COMMON, address: { host: "127.0.0.1", port }, restart };
      const cases = choose(["create/1", "session/11", "acl/10"]);
      const { outcomes } = await compareProxy(cases, options, {
        ...options.address,
        port: server.port,
      });
      assert.deepEqual(outcomes.map(({ end, hasCrashed }) => [end, hasCrashed]), [
        ["passed", undefined],
        ["passed", undefined],
        ["failed", true],
      ]);
      const args = ["--behind", server.connectString, "--only", "acl", "--restart", "exit 3"];
      const { code, out } = await conform(`127.0.0.1:${port}`, ...args);
      assert.match(out, /^crashes or .*\nnot run, because the command of --restart ended with 3/);
      assert.equal(code, 1);
    } finally {
      await faulty.stop();
    }
  });

  it("refuses wrong arguments with exit code 2", async () => {
    for (const args of [[], [server.connectString], ["--behind", server.connectString]]) {
      const { code, err } = await conform(...args);
      assert.equal(code, 2);
      assert.match(err, /say which proxy and which server/);
    }
  });
});
