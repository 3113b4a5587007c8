// The AdminServer of a server process. tests/peer/admin_test.ts has those of embedded servers.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

describe("the AdminServer", () => {
  it("makes a standalone server exit with 4 if its port is taken", async () => {
    const holder = createServer();
    await new Promise<void>((done) => holder.listen(0, "127.0.0.1", done));
    const at = holder.address();
    assert.ok(at !== null && typeof at === "object");
    const settings = {
      "admin.enableServer": "true",
      "admin.serverAddress": "127.0.0.1",
      "admin.serverPort": String(at.port),
    };
    try {
      await inPlace(settings, async (place) => {
        const server = place.start();
        assert.deepEqual(await server.exited, { code: 4, signal: null }, server.log());
        assert.match(server.log(), /ERROR .*the AdminServer cannot listen/);
        assert.ok(server.log().includes(`127.0.0.1:${at.port}`), server.log());
        assert.match(server.log(), /admin\.enableServer=false/);
      });
    } finally {
      await new Promise((done) => holder.close(done));
    }
  });
});
