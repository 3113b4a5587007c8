// `zkpeer conform proxy`: a proxy that forwards bytes passes, one that changes an answer is found.

import assert from "node:assert/strict";
import { connect as dial, createServer } from "node:net";
import { after, before, describe, it } from "node:test";
import { OpCode } from "../../lib/txn/opcodes.ts";
import { type EmbeddedServer, startServer } from "../../mod.ts";
import { runHere } from "../support/fakes/io.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";

let server: EmbeddedServer;
before(async () => {
  server = await startServer();
});
after(() => server.stop());

const conform = (...args: string[]) => runHere(["conform", "proxy", ...args]);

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

  it("refuses wrong arguments with exit code 2", async () => {
    for (const args of [[], [server.connectString], ["--behind", server.connectString]]) {
      const { code, err } = await conform(...args);
      assert.equal(code, 2);
      assert.match(err, /say which proxy and which server/);
    }
  });
});
