// `zkpeer tap`: a transparent proxy that decodes what passes through it, live. Bytes are forwarded first
// and decoded later, in slices of a millisecond, so decoding neither changes nor delays them. Several
// servers can be tapped at once; they are decoded as one capture. The decoder gets packets as a capture
// would have them, so all formats and filters of `decode` work.

import { readFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { connect as connectTls, createServer as createTlsServer, TLSSocket } from "node:tls";
import { type Address, addressText, parseAddress } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Side } from "../../tools/capture/packets/piece.ts";
import { refuseOldDeno } from "../../host/system/runtime.ts";
import { readStore, SAFE_CONTEXT } from "../../host/tls/credentials.ts";
import { diskFault } from "../../host/system_errors.ts";
import { onChunk, pauseReading, resumeReading } from "../../host/net/reading.ts";
import { serverProblem } from "../../host/tls/tls.ts";
import { readable } from "../../base/text/safe.ts";
import type { Certificate } from "../../server/tls/certificate.ts";
import { pemRemarks } from "../../server/tls/pem_certificates.ts";
import { readTrustStore } from "../../server/tls/stores.ts";
import { command, Refusal } from "../frame/command.ts";
import { kind, oneOf, PORT, withLoopback } from "../../base/text/kinds.ts";
import type { Options } from "../../base/text/options.ts";
import { DecodeSession } from "./decode.ts";
import { OUTPUT_OPTIONS } from "./options.ts";
import type { CliIo } from "../frame/io.ts";
import { TapPackets } from "./tap_packets.ts";

const LISTENER = kind("[ADDR:]PORT", "PORT or HOST:PORT", (text) => endpointOf(withLoopback(text)));
const SERVER = kind("HOST:PORT", "HOST:PORT", (text) => {
  const to = endpointOf(text.replace(/^tls:\/\//, ""));
  return to && { to, isTls: text.startsWith("tls://") };
});

const OPTIONS = {
  listen: {
    kind: LISTENER,
    required: true,
    many: true,
    help: "address for clients; port 0 means any free port",
  },
  to: {
    kind: SERVER,
    required: true,
    many: true,
    help: "the server to connect them to; tls://HOST:PORT for TLS",
  },
  "tls-cert": {
    needs: "tls-key",
    value: "FILE",
    help: "the tap's own certificate and its chain, as PEM",
  },
  "tls-key": {
    needs: "tls-cert",
    value: "FILE",
    help: "its private key; with both, clients must use TLS",
  },
  "tls-ca": { value: "FILE", help: "PEM certificates to check tls:// servers with" },
  kind: {
    kind: oneOf(["client", "election", "quorum"], "KIND"),
    fallback: "client",
    help: "what the servers speak: client, election or quorum; only a hint",
  },
  ...OUTPUT_OPTIONS,
} as const satisfies Options;

export const tap = command({
  name: "tap",
  summary: "decode live traffic, as a proxy between clients and servers",
  options: OPTIONS,
  more: `
  zkpeer tap --listen 2182 --to zk1:2181
  zkpeer tap --listen 127.0.0.1:0 --to zk1:2181 --format jsonl --slower 10ms

Each --listen belongs to the --to in the same place. With several, a client that connects to
localhost:2182,localhost:2183 can be watched while it moves from one server to the other:

  zkpeer tap --listen 2182 --to zk1:2181 --listen 2183 --to zk2:2181

To decode TLS connections, give the tap a certificate that the clients trust. If the server asks for
a certificate, it gets the same one:

  zkpeer tap --listen 2282 --to tls://zk1:2281 --tls-ca ca.pem \\
    --tls-cert tap.pem --tls-key tap.key

Ends at SIGINT or SIGTERM; with --format summary or html the result is written then.
`,
  async run(options, io) {
    const { listen, to } = options;
    if (listen.length !== to.length) {
      throw new Refusal(
        `each --listen needs a --to: there are ${listen.length} --listen and ${to.length} --to`,
      );
    }
    if (to.some(({ isTls }) => isTls)) refuseOldDeno("TLS");
    const routes = listen.map((at, i): Route => ({ listen: at, ...to[i] }));
    const port = [...options.port, ...routes.map(({ to }) => [to.port, options.kind] as const)];
    const session = new DecodeSession({ ...options, port }, io);
    await new Tap(session, io, identityOf(options, io)).serve(routes);
    session.end();
    return 0;
  },
});

/** A side that has sent all may still wait for the answer, as after `ruok`. */
const HALF_OPEN = { noDelay: true, allowHalfOpen: true } as const;

/** How often forwarded bytes are decoded, and for how long that may keep others waiting. */
const DECODE_EVERY_MS = 20;
const SLICE_MS = 1;

/** Connections to `listen` are forwarded to `to`. */
export interface Route {
  readonly listen: Address;
  readonly to: Address;
  /** Whether the server speaks TLS. */
  readonly isTls?: boolean;
}

/** The tap's own certificate and key as PEM text, and the authorities that it trusts. */
export interface TapIdentity {
  /** Null: clients connect without TLS. */
  readonly own: { readonly cert: string; readonly key: string } | null;
  /** Null: the system's authorities. */
  readonly ca: readonly Certificate[] | null;
}

const PLAIN: TapIdentity = { own: null, ca: null };

function identityOf(
  files: Readonly<Record<"tls-cert" | "tls-key" | "tls-ca", string | null>>,
  io: CliIo,
) {
  const read = (path: string): string => {
    try {
      return readFileSync(path, "utf8");
    } catch (error) {
      throw new Fault("CONFIG", diskFault(error, "reading", path).message);
    }
  };
  const { "tls-cert": cert, "tls-key": key, "tls-ca": ca } = files;
  const own = cert === null || key === null ? null : { cert: read(cert), key: read(key) };
  if (ca === null) return { own, ca };
  const store = { path: ca, type: "PEM", password: "", passwordPath: null } as const;
  const use = { takesKey: ca === key, takes: () => true };
  for (const { why } of readStore(store, (bytes) => pemRemarks(bytes, use))) {
    io.stderr.write(`warning: ${ca}: ${why}\n`);
  }
  return { own, ca: readStore(store, readTrustStore) };
}

/** The host may be empty: a listener then takes all addresses of the machine. */
function endpointOf(text: string): Address | null {
  const port = text.startsWith(":") ? PORT.read(text.slice(1)) : null;
  return port === null ? parseAddress(text) : { host: "", port };
}

/** The proxy: pairs of sockets, and a copy of their bytes on its way to the decoder. */
export class Tap {
  readonly #session: DecodeSession;
  readonly #io: CliIo;
  readonly #identity: TapIdentity;
  readonly #sockets = new Set<Socket>();
  readonly #packets: TapPackets;

  constructor(session: DecodeSession, io: CliIo, identity: TapIdentity = PLAIN) {
    this.#session = session;
    this.#io = io;
    this.#identity = identity;
    this.#packets = new TapPackets((packet) => session.decoder.packet(packet));
    session.liveOrigin = this.#packets.origin;
  }

  /** How many sockets are open. */
  get sockets(): number {
    return this.#sockets.size;
  }

  /** Resolves when the process is asked to end. */
  async serve(routes: readonly Route[]): Promise<void> {
    const servers: Server[] = [];
    try {
      for (const { listen, to, isTls = false } of routes) {
        const server = this.#listener((client) => this.#accept(client, to, isTls));
        await listening(server, listen);
        servers.push(server);
        const address = server.address();
        const port = typeof address === "object" && address !== null ? address.port : listen.port;
        const at = addressText({ host: listen.host, port });
        this.#io.stderr.write(`tapping ${at} → ${addressText(to)}\n`);
      }
      await this.#untilStopped();
    } finally {
      for (const server of servers) server.close();
      for (const socket of this.#sockets) socket.destroy();
    }
    this.#packets.decode(Number.POSITIVE_INFINITY);
  }

  async #untilStopped(): Promise<void> {
    const decoding = setInterval(() => {
      this.#packets.decodeSliced(SLICE_MS, () => this.#session.tick());
    }, DECODE_EVERY_MS);
    await new Promise<void>((done) => {
      if (this.#io.signal.aborted) return done();
      this.#io.signal.addEventListener("abort", () => done(), { once: true });
    });
    clearInterval(decoding);
  }

  #listener(accept: (client: Socket) => void): Server {
    const { own } = this.#identity;
    if (own === null) return createServer(HALF_OPEN, accept);
    const server = createTlsServer({ ...HALF_OPEN, ...own }, accept);
    server.on("tlsClientError", (error, client) => {
      const from = addressText({ host: client.remoteAddress ?? "?", port: client.remotePort ?? 0 });
      this.#io.stderr.write(`tap: client ${from}: ${error.message}\n`);
    });
    return server;
  }

  #dial({ host, port }: Address, isTls: boolean): Socket {
    if (!isTls) return connect({ host, port, ...HALF_OPEN });
    return connectTls({
      host,
      port,
      ...HALF_OPEN,
      ...SAFE_CONTEXT,
      ...this.#identity.own,
      rejectUnauthorized: false, // `serverProblem` decides
      ...(isIp(host) ? {} : { servername: host }),
    });
  }

  #accept(client: Socket, to: Address, isTls: boolean): void {
    const { host, port } = to;
    const server = this.#dial(to, isTls);
    this.#sockets.add(client).add(server);
    const flow = this.#packets.open(
      { host: client.remoteAddress ?? "0.0.0.0", port: client.remotePort ?? 0 },
      to,
    );
    const forward = (): void => {
      this.#pass(client, server, (bytes) => flow.data(0, bytes), () => flow.end(0));
      this.#pass(server, client, (bytes) => flow.data(1, bytes), () => flow.end(1));
    };
    const over = (side: Side): void => {
      flow.reset(side);
      cut(client);
      cut(server);
    };
    client.on("error", () => over(0));
    const fail = (why: string): void => {
      this.#io.stderr.write(`tap: ${addressText({ host, port })}: ${readable(why)}\n`);
      over(1);
    };
    server.on("error", (error) => fail(error.message));
    if (server instanceof TLSSocket) {
      // The client's first bytes may hold a password, so they wait for the check.
      server.once("secureConnect", () => {
        const problem = serverProblem(server, this.#identity.ca, host || "localhost");
        if (problem !== null) return fail(problem);
        flow.begin(server.remoteAddress);
        forward();
      });
    } else {
      server.once("connect", () => flow.begin(server.remoteAddress));
      forward();
    }
    for (const [one, other] of [[client, server], [server, client]]) {
      one.once("close", () => {
        this.#sockets.delete(one);
        other.destroySoon();
      });
    }
  }

  /** Forwards bytes, then shows them. A slow reader slows the writer down, as without the proxy. */
  #pass(from: Socket, to: Socket, show: (bytes: Uint8Array) => void, end: () => void): void {
    onChunk(from, (bytes) => {
      if (!to.write(bytes)) {
        pauseReading(from);
        to.once("drain", () => resumeReading(from));
      }
      show(bytes);
    });
    const ended = (): void => {
      to.end();
      end();
    };
    if (from.readableEnded) ended();
    else from.once("end", ended);
  }
}

/** Ends a connection by a reset, because the other side ended by one: a FIN would look regular. */
function cut(socket: Socket): void {
  if (socket.connecting || socket instanceof TLSSocket) socket.destroy();
  else if (!socket.destroyed) socket.resetAndDestroy();
}

const isIp = (host: string): boolean => /^[0-9.]+$/.test(host) || host.includes(":");

function listening(server: Server, at: Address): Promise<void> {
  return new Promise((done, fail) => {
    server.once("error", (error: NodeJS.ErrnoException) => {
      const code = error.code === "EADDRINUSE" ? "PORT_IN_USE" : "LINK";
      fail(new Fault(code, `cannot listen on ${addressText(at)}: ${error.code}`));
    });
    server.listen(at.port, at.host === "" ? undefined : at.host, () => done());
  });
}
