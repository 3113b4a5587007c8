// An HTTP/1.1 server for operators, above the same links as the other ports. node:http reads and
// writes the messages, and lib/server/admin decides what they mean. Headers and times are limited here,
// because anybody may be able to reach this port.

import { AsyncResource } from "node:async_hooks";
import {
  createServer,
  type IncomingMessage,
  METHODS,
  type Server,
  type ServerResponse,
} from "node:http";
import type { Address } from "../../base/address.ts";
import type { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Closable, Http, HttpExchange, HttpOptions, Link, Network } from "../../ports.ts";
import { awaited } from "../loop_work.ts";
import { LinkStream } from "./link_stream.ts";
import { HostNetwork } from "./network.ts";

/** Java's server allows 8 KiB for all headers. */
const HEAD_BYTES = 8192;
const HEAD_WITHIN = 30_000;
/** Connections at the same time. This port serves people and monitors. */
export const CONNECTIONS_MAX = 200;

/** Java's server sends this over HTTPS. */
const ONLY_SECURE = { "Strict-Transport-Security": "max-age=86400; includeSubDomains" };

export class HostHttp implements Http {
  readonly #network: Network;

  constructor(network: Network = new HostNetwork()) {
    this.#network = network;
  }

  listen(
    at: Address,
    asked: (exchange: HttpExchange) => void,
    ready: (bound: Address | Fault) => void,
    options: HttpOptions,
  ): Closable {
    const server = httpServer(asked, options.idleMs);
    // Without this, Deno cuts a connection after each answer, and nobody times the requests.
    Object.defineProperty(server, "listening", { value: true }).emit("listening");
    const open = new Set<LinkStream>();
    const accepted = (link: Link): void => {
      if (open.size === CONNECTIONS_MAX) return link.destroy();
      const stream = new LinkStream(link).on("close", () => open.delete(stream));
      open.add(stream);
      server.emit("connection", stream);
    };
    const { turns } = options; // a probe must not wait behind a wave of clients
    const handshakes = turns && { turns, lane: "pages" as const };
    const listener = this.#network.listen(at, accepted, ready, { handshakes });
    return {
      close() {
        listener.close();
        server.close();
        for (const stream of open) stream.destroy();
      },
    };
  }
}

/** `zkpeer console` lets it listen by itself, because before Deno 2.7 it takes no other streams. */
export function httpServer(asked: (exchange: HttpExchange) => void, idleMs: Millis): Server {
  // On Deno, a timer or wait that begins within a request keeps that request and its connection
  // alive, and so does each one that follows from it. So ours begin in the listener's context.
  const handle = AsyncResource.bind((request: IncomingMessage, response: ServerResponse) => {
    asked(new NodeExchange(request, response, idleMs));
  });
  const server = createServer({ maxHeaderSize: HEAD_BYTES }, handle);
  server.headersTimeout = HEAD_WITHIN;
  server.requestTimeout = 0; // a snapshot may take long to upload; an idle connection is closed
  server.keepAliveTimeout = idleMs;
  server.setTimeout(idleMs);
  server.on("clientError", (error: ParserError, socket) => {
    if (!socket.writable) return;
    socket.end(`HTTP/1.1 ${refusalOf(error)}\r\nConnection: close\r\n\r\n`);
  });
  return server;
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
  readonly #ownHeaders: Readonly<Record<string, string>>;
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
    const { link, remoteAddress, remotePort, localAddress } = request.socket as unknown as Partial<
      LinkStream
    >;
    this.remote = { host: remoteAddress ?? "", port: remotePort ?? 0 };
    this.localHost = localAddress ?? "";
    this.certificateName = link?.certificateName;
    this.#ownHeaders = link?.isEncrypted === true ? ONLY_SECURE : {};
    response.once("close", awaited(() => this.#gone()));
    response.on("drain", () => this.onDrained());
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
    this.#response.writeHead(status, { ...headers, ...this.#ownHeaders });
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
