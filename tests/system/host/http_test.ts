// The host's HTTP server: exchanges as the AdminServer sees them, and idle connections.

import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, get } from "node:http";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import type { Address } from "../../../lib/base/address.ts";
import { Fault } from "../../../lib/base/errors.ts";
import { HostHttp } from "../../../lib/host/net/http.ts";
import { LinkStream } from "../../../lib/host/net/link_stream.ts";
import type { HttpExchange } from "../../../lib/ports.ts";
import { http } from "../../support/clients/http.ts";
import { TRANSPORTS } from "../../support/transports.ts";
import { until } from "../../support/until.ts";

/** Idle connections are closed after this time. Long enough for a thread that is delayed. */
const IDLE = 1500;
/** For connections that must not be closed while they work. */
const PATIENT = 60_000;

/** Runs a server whose requests `asked` handles; `work` receives its port. */
async function servingOn(
  network,
  asked: (exchange: HttpExchange) => void,
  work: (port: number) => Promise<void>,
  idleMs = IDLE,
  host = "127.0.0.1",
): Promise<void> {
  let listener = { close() {} };
  const bound = await new Promise<Address | Fault>((done) => {
    const at = { host, port: 0 };
    listener = new HostHttp(network).listen(at, asked, done, { idleMs });
  });
  try {
    assert.ok(!(bound instanceof Fault));
    await work(bound.port);
  } finally {
    listener.close();
  }
}

function answer(exchange: HttpExchange, text: string): void {
  exchange.answer(200, { "content-type": "text/plain" });
  exchange.write(new TextEncoder().encode(text));
  exchange.end();
}

/** All bytes that arrive until the other side closes. */
function untilClosed(socket: Socket): Promise<string> {
  return new Promise((done) => {
    let text = "";
    socket.on("data", (data: Uint8Array) => text += new TextDecoder().decode(data));
    socket.on("error", () => {}); // a reset also closes the socket
    socket.on("close", () => done(text));
  });
}

for (const [name, newNetwork] of Object.entries(TRANSPORTS)) {
  const serving = (...args) => servingOn(newNetwork(), ...args);

  describe(`an exchange on ${name}`, () => {
    it("has method, target, headers and the whole body, which can be held back", async () => {
      const body = new Uint8Array(1_000_000).map((_, i) => i);
      await serving((exchange) => {
        let size = 0;
        let sum = 0;
        let isHeld = false;
        exchange.receive({
          bytes(chunk) {
            size += chunk.length;
            for (const byte of chunk) sum += byte;
            if (isHeld) return;
            isHeld = true;
            exchange.hold(true);
            setTimeout(() => exchange.hold(false), 20);
          },
          ended: () => {
            const { method, target, headers } = exchange;
            answer(exchange, [method, target, headers.get("x-one"), size, sum].join(" "));
          },
          broken: () => assert.fail("the body is whole"),
        });
      }, async (port) => {
        const headers = { "X-One": "1" };
        const { text } = await http({ port, path: "/a?b=c", method: "POST", headers, body });
        const sum = body.reduce((all, byte) => all + byte, 0);
        assert.equal(text, `POST /a?b=c 1 1000000 ${sum}`);
      }, PATIENT);
    });

    it("has the caller's IPv4 address in its usual form, on any address too", async () => {
      const tell = (exchange: HttpExchange) => answer(exchange, exchange.remote.host);
      await serving(
        tell,
        async (port) => {
          assert.equal((await http({ port, path: "/" })).text, "127.0.0.1");
        },
        IDLE,
        "", // any address, of IPv6 too where there is such
      );
    });

    it("may take long, with or without a body", async () => {
      await serving((exchange) => {
        const late = (): void => void setTimeout(() => answer(exchange, "late"), 3 * IDLE);
        if (exchange.method === "GET") return late();
        exchange.receive({ bytes() {}, ended: late, broken: () => assert.fail("it is whole") });
      }, async (port) => {
        assert.equal((await http({ port, path: "/" })).text, "late");
        const body = new Uint8Array(5);
        assert.equal((await http({ port, path: "/", method: "POST", body })).text, "late");
      });
    });

    it("is broken when the other side stops sending in the middle of the body", async () => {
      let heard = "";
      await serving((exchange) => {
        exchange.receive({
          bytes: (chunk) => heard += new TextDecoder().decode(chunk),
          ended: () => heard += " ended",
          broken: () => heard += " broken",
        });
      }, async (port) => {
        const socket = connect(port, "127.0.0.1");
        socket.write("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc");
        await untilClosed(socket);
        await until(() => heard !== "abc", "it is told");
        assert.equal(heard, "abc broken");
      });
    });

    it("is informed when the other side disconnects", async () => {
      const seen: string[] = [];
      await serving((exchange) => {
        seen.push("asked");
        exchange.onGone = () => void seen.push("gone");
      }, async (port) => {
        const socket = connect(port, "127.0.0.1");
        socket.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
        await until(() => seen.includes("asked"), "the request comes");
        socket.destroy();
        await until(() => seen.includes("gone"), "its going is told");
      });
    });
  });

  describe(`a connection on ${name}`, () => {
    it("gets all of its answer, although it has ended its own side and reads late", async () => {
      let written = 0;
      await serving((exchange) => {
        exchange.answer(200, {});
        // The first writes fill the system's buffers, and the last ones wait in the link.
        for (; written < 8_000_000; written += 40_000) exchange.write(new Uint8Array(40_000));
        exchange.end();
      }, async (port) => {
        const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
        socket.end("GET / HTTP/1.0\r\n\r\n");
        await until(() => written > 0);
        const text = await untilClosed(socket);
        assert.equal(text.length - text.indexOf("\0"), written);
      }, PATIENT);
    });

    it("serves one request after another, each with its whole answer", async () => {
      const ports = new Set();
      await serving((exchange) => {
        ports.add(exchange.remote.port);
        answer(exchange, "x".repeat(Number(exchange.target.slice(1))));
      }, async (port) => {
        const agent = new Agent({ keepAlive: true, maxSockets: 1 });
        for (const length of [1, 3_000_000, 100, 70_000]) {
          const request = get({ host: "127.0.0.1", port, path: `/${length}`, agent });
          const [response] = await once(request, "response");
          assert.equal((await response.toArray()).join("").length, length);
        }
        agent.destroy();
      }, PATIENT);
      assert.equal(ports.size, 1);
    });

    it("without a request is closed", async () => {
      await serving(() => assert.fail("nothing was asked"), async (port) => {
        assert.equal(await untilClosed(connect(port, "127.0.0.1")), "");
      });
    });

    it("hears what is wrong with its request", async () => {
      const REFUSED: [string, RegExp][] = [
        ["FOO / HTTP/1.1\r\nhost: h\r\n\r\n", /^HTTP\/1.1 501 /],
        [`GET / HTTP/1.1\r\nhost: h\r\nx: ${"a".repeat(20_000)}\r\n\r\n`, /^HTTP\/1.1 431 /],
        ["GET / HTTP/1.1\r\n\r\n", /^HTTP\/1.1 400 /],
        ["no request at all\r\n\r\n", /^HTTP\/1.1 400 /],
      ];
      await serving(() => assert.fail("nothing was asked"), async (port) => {
        for (const [request, status] of REFUSED) {
          const socket = connect(port, "127.0.0.1");
          socket.write(request);
          assert.match(await untilClosed(socket), status);
        }
      });
    });

    it("may name the whole URL, as proxies do", async () => {
      await serving((exchange) => answer(exchange, exchange.target), async (port) => {
        for (
          const [url, path] of [["http://h:80/a/b?c=1", "/a/b?c=1"], ["http://h", "/"], [
            "/a",
            "/a",
          ]]
        ) {
          const socket = connect(port, "127.0.0.1");
          socket.write(`GET ${url} HTTP/1.1\r\nhost: h\r\nconnection: close\r\n\r\n`);
          const text = await untilClosed(socket);
          assert.ok(text.includes(`\r\n${path}\r\n`), text);
        }
      });
    });

    it("that is not HTTP is closed with 400", async () => {
      await serving(() => assert.fail("nothing was asked"), async (port) => {
        const socket = connect(port, "127.0.0.1");
        socket.write("this is no request\r\n\r\n");
        const text = await untilClosed(socket);
        assert.ok(text === "" || text.startsWith("HTTP/1.1 400"), text);
      });
    });
  });
}

it("a stream that has ended on both sides leaves the queue of its link to be sent", async () => {
  for (const [isEnded, wanted] of [[true, ["end"]], [false, ["destroy"]]]) {
    const [calls, at] = [[], { host: "h", port: 1 }];
    const stream = new LinkStream({
      ...{ remote: at, local: at, hold() {}, write: () => true },
      attach: (handler) => isEnded && queueMicrotask(handler.ended),
      end: () => calls.push("end"),
      destroy: () => calls.push("destroy"),
    }).resume();
    await once(isEnded ? stream.end("the rest") : stream.destroy(), "close");
    assert.deepEqual(calls, wanted);
  }
});
