// An HTTP/1.1 server for operators, through node:http. lib/admin decides what requests mean.
// Headers and times are limited here, because anybody may be able to reach this port.

import { AsyncResource } from "node:async_hooks";
import {
  createServer,
  type IncomingMessage,
  METHODS,
  type Server,
  type ServerResponse,
} from "node:http";
import { createServer as createTcpServer, type Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { addressText } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Fault } from "../../base/errors.ts";
import type { Address, Closable, Http, HttpExchange, HttpOptions } from "../../ports.ts";
import { awaitUntilClosed } from "../loop_work.ts";
import { resumeReading } from "./reading.ts";
import { keepAccepting } from "./deaf_listeners.ts";
import type { SocketSecurity } from "../tls/security.ts";
import { plainHost } from "./socket_link.ts";
import { LONGEST_BACKLOG } from "./sockets.ts";
import { listenFault } from "../system_errors.ts";

/** Java's server allows 8 KiB for all headers. */
const HEAD_BYTES = 8192;
const HEAD_WITHIN = 30_000;
/** Connections at the same time. This port serves people and monitors. */
const CONNECTIONS_MAX = 200;

/** Java's server sends this over HTTPS. */
const ONLY_SECURE = { "Strict-Transport-Security": "max-age=86400; includeSubDomains" };

/** The owners of the certificates that connections have shown. */
const certificateNames = new WeakMap<Socket, string>();

export class HostHttp implements Http {
  readonly #security: SocketSecurity | null;

  /** `security` decides about each connection before it is read from; null: plain HTTP. */
  constructor(security: SocketSecurity | null = null) {
    this.#security = security;
  }

  listen(
    at: Address,
    asked: (exchange: HttpExchange) => void,
    ready: (bound: Address | Fault) => void,
    options: HttpOptions,
  ): Closable {
    // On Deno, a timer or wait that begins within a request keeps that request and its connection
    // alive, and so does each one that follows from it. So ours begin in the listener's context.
    const handle = AsyncResource.bind((request: IncomingMessage, response: ServerResponse) => {
      asked(new NodeExchange(request, response, options.idleMs));
    });
    const server = createServer({ maxHeaderSize: HEAD_BYTES }, handle);
    server.maxConnections = CONNECTIONS_MAX;
    server.headersTimeout = HEAD_WITHIN;
    server.requestTimeout = 0; // a snapshot may take long to upload; an idle connection is closed
    server.keepAliveTimeout = options.idleMs;
    server.setTimeout(options.idleMs);
    let isClosed = false;
    let isListening = false;
    server.on("error", (error: Error) => {
      if (!isClosed && !isListening) ready(listenFault(error, addressText(at)));
    });
    server.on("clientError", (error: ParserError, socket) => {
      if (!socket.writable) return;
      socket.end(`HTTP/1.1 ${refusalOf(error)}\r\nConnection: close\r\n\r\n`);
    });
    const front = this.#security === null ? null : frontOf(server, this.#security, options);
    const listener = front?.listener ?? server;
    front?.listener.on("error", (error) => server.emit("error", error));
    const host = at.host === "" ? undefined : at.host;
    const place = { host, port: at.port, backlog: LONGEST_BACKLOG };
    let accepting: Closable | null = null;
    listener.listen(place, () => {
      isListening = true;
      const bound = listener.address();
      assert(bound !== null && typeof bound === "object", "a TCP listener has an address");
      if (isClosed) return;
      accepting = keepAccepting(listener, { ...place, port: bound.port });
      ready({ host: at.host, port: bound.port });
    });
    return {
      close() {
        isClosed = true;
        accepting?.close();
        front?.close();
        server.close();
        server.closeAllConnections();
      },
    };
  }
}

interface ParserError extends Error {
  readonly code?: string;
  /** The bytes that could not be parsed. */
  readonly rawPacket?: Uint8Array;
}

/** The status line for an invalid request, or for one that no server here supports. */
function refusalOf({ code, rawPacket }: ParserError): string {
  if (code === "HPE_HEADER_OVERFLOW") return "431 Request Header Fields Too Large";
  if (code === "ERR_HTTP_REQUEST_TIMEOUT") return "408 Request Timeout";
  const [line] = new TextDecoder().decode(rawPacket?.subarray(0, 1000)).split("\r\n");
  const method = /^([!#$%&'*+.^_`|~\w-]+) \S+ HTTP\/1\.[01]$/.exec(line)?.[1];
  return method === undefined || METHODS.includes(method)
    ? "400 Bad Request"
    : "501 Not Implemented";
}

/** The path in a request line, which may contain a whole URL (RFC 9112 3.2.2). */
const pathOf = (target: string): string => {
  const path = target.replace(/^https?:\/\/[^/?#]*/i, "");
  return path.startsWith("/") || path === target ? path : `/${path}`;
};

/** A listener that hands connections to `server` when they have passed `security`. */
function frontOf(server: Server, security: SocketSecurity, { turns }: HttpOptions) {
  const open = new Set<Socket>();
  const listener = createTcpServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) => {
    open.add(socket);
    socket.on("close", () => open.delete(socket));
    security.accept(socket, (secured) => {
      if (secured.certificateName !== null) {
        certificateNames.set(secured.socket, secured.certificateName);
      }
      server.emit("connection", secured.socket);
      resumeReading(secured.socket);
    }, turns && { turns, lane: "pages" }); // a probe must not wait behind a wave of clients
  });
  listener.maxConnections = CONNECTIONS_MAX;
  server.emit("listening"); // begins to watch the time limits of requests
  const close = (): void => {
    listener.close();
    for (const socket of open) socket.destroy();
  };
  return { listener, close };
}

class NodeExchange implements HttpExchange {
  readonly method: string;
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly remote: Address;
  readonly localHost: string;
  readonly certificateName?: string;
  onDrained: () => void = () => {};
  onGone: () => void = () => {};
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #idleMs: number;
  /** The exchange has ended; nothing can be answered any more. */
  #isOver = false;
  #isDestroyed = false;

  constructor(request: IncomingMessage, response: ServerResponse, idleMs: number) {
    this.#request = request;
    this.#response = response;
    this.#idleMs = idleMs;
    const { headers } = request;
    const hasBody = "content-length" in headers || "transfer-encoding" in headers;
    if (!hasBody) this.#working();
    this.method = request.method ?? "GET";
    this.target = pathOf(request.url ?? "/");
    this.headers = new Map(
      Object.entries(request.headers).map(([name, value]) => [
        name,
        Array.isArray(value) ? value.join(", ") : value ?? "",
      ]),
    );
    const { localAddress, remoteAddress, remotePort } = request.socket;
    this.remote = { host: plainHost(remoteAddress), port: remotePort ?? 0 };
    this.localHost = plainHost(localAddress);
    this.certificateName = certificateNames.get(request.socket);
    awaitUntilClosed(response);
    response.on("drain", () => this.onDrained());
    response.on("close", () => this.#gone());
    response.on("error", () => this.#gone());
  }

  receive(handler: { bytes(chunk: Uint8Array): void; ended(): void; broken(): void }): void {
    const request = this.#request;
    let isDone = false;
    const finish = (tell: () => void): void => {
      if (isDone) return;
      isDone = true;
      if (!this.#isDestroyed) tell();
    };
    request.on("data", (chunk: Uint8Array) => {
      if (isDone || this.#isDestroyed) return;
      handler.bytes(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    });
    request.on("end", () => {
      this.#working();
      finish(() => handler.ended());
    });
    request.on("error", () => finish(() => handler.broken()));
    request.on("close", () => finish(() => handler.broken()));
  }

  hold(on: boolean): void {
    if (on) this.#request.pause();
    else this.#request.resume();
  }

  answer(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#isOver) return;
    this.#request.socket.setTimeout(this.#idleMs);
    this.#request.resume(); // an unread body would block the connection
    const isSecure = this.#request.socket instanceof TLSSocket;
    this.#response.writeHead(status, { ...headers, ...(isSecure ? ONLY_SECURE : {}) });
  }

  write(bytes: Uint8Array): boolean {
    return this.#isOver || this.#response.write(bytes);
  }

  end(): void {
    if (!this.#isOver) this.#response.end();
  }

  destroy(): void {
    this.#isOver = true;
    this.#isDestroyed = true;
    this.#request.socket.destroy();
  }

  /** Called while we have something to do. The idle time of the other side does not count then. */
  #working(): void {
    this.#request.socket.setTimeout(0);
  }

  #gone(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (!this.#response.writableFinished) this.onGone();
  }
}
