// What operators must find in the log of a server, and what must not flood it.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe } from "node:test";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import { defaultServerOptions } from "../support/fakes/options.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const MINUTE = 60_000;

describe("the log of a server", () => {
  it("names each session that expires, in Java's words", () => {
    const server = new FakeServer();
    const { sessionId } = server.connect(10_000);
    server.pass(30_000);
    assert.deepEqual(
      server.notes.filter((text) => text.includes("Expiring")),
      [`Expiring session 0x${sessionId.toString(16)}, timeout of 10000ms exceeded`],
    );
  });

  it("reports connections above maxClientCnxns once a minute for each address", () => {
    const { throttle } = defaultServerOptions(DEFAULT_AUTH, 2000);
    const server = new FakeServer({ server: { throttle: { ...throttle, maxClientCnxns: 1 } } });
    const told = () => server.notes.splice(0).filter((text) => text.includes("Too many"));
    for (const host of ["10.0.0.1", "10.0.0.2"]) {
      for (let i = 0; i < 50; i++) server.dial(host);
    }
    assert.deepEqual(told(), [
      "Too many connections from 10.0.0.1 - max is 1",
      "Too many connections from 10.0.0.2 - max is 1",
    ]);
    server.mono += MINUTE;
    server.dial("10.0.0.1");
    assert.equal(told().length, 1);
  });

  const STRANGERS = [
    ["GET /health HTTP/1.1\r\n\r\n", /^an HTTP request came to the client port/],
    ["PRI * HTTP/2.0\r\n\r\n", /^an HTTP\/2 request/],
    ["\x16\x03\x01\x02\x00\x01", /^a TLS handshake/],
    ["PROXY TCP4 10.0.0.1 10.0.0.2 1 2\r\n", /^a header of the PROXY protocol/],
    ["\r\n\r\n\0\r\nQUIT\n", /^a header of the PROXY protocol/],
    ["SSH-2.0-Go\r\n", /^an SSH client/],
    ["Hello?\r\n", /^text/],
  ];
  for (const [bytes, what] of STRANGERS) {
    it(`explains once a minute what ${JSON.stringify(bytes.slice(0, 8))} is`, () => {
      const server = new FakeServer();
      for (let i = 0; i < 20; i++) {
        const client = server.dial();
        client.raw(Buffer.from(bytes, "latin1"));
        assert.ok(client.isClosed);
      }
      assert.equal(server.notes.length, 1, server.notes.join("\n"));
      assert.match(server.notes[0], what);
      assert.doesNotMatch(server.notes[0], /jute/);
    });
  }

  it("names the setting when a client exceeds the limit of a packet", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.raw(Uint8Array.of(0, 0x20, 0, 0));
    assert.match(server.notes.at(-1), /Len error: .*2097152.*jute\.maxbuffer/);
  });
});
