// The AdminServer of one process (operations.md 3). It passes requests to the pages, and executes
// their orders: snapshots to a file or a stream, restores, reloads, step-downs, shedding of connections. It
// runs from before the first role until the process ends.
//
// Must agree with Java's JettyAdminServer and the commands snapshot, restore and shed_connections.

import * as z from "zod/mini";
import { done, failed, type Page, text } from "../../admin/routes.ts";
import { type Address, listenerText } from "../../../base/address.ts";
import { fields, jsonText } from "../../admin/json.ts";
import { AdminPages } from "../../admin/pages.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import { hex, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Clock, Closable, Disk, Http, HttpExchange } from "../../../ports.ts";
import type { SnapshotInfo } from "../../store/store.ts";
import { readJson } from "../../../base/text/json.ts";
import type { Tree, TreeOptions } from "../../tree/tree.ts";
import type { Operator, ShownServer } from "./operator.ts";
import { type ConfigSource, Reload, type ReloadedServer } from "./reload.ts";
import { removeUploads, Upload } from "./restore.ts";
import { senderOf } from "./sender.ts";
import { smallBody } from "./small_body.ts";
import { adminPagesOptions } from "../settings.ts";

/** Why the visitor may not see the page `usage` with this header `Authorization`; null if it may. */
export type UsageRefusal = (login: string) => string | null;

export interface AdminServers {
  readonly http: Http;
  readonly disk: Disk;
  readonly note: Trace["note"];
  /** Serves the console, which is a client of the ensemble and so lives outside the server. */
  readonly console?: (
    exchange: HttpExchange,
    server: AdministeredServer,
    usageRefusal: UsageRefusal,
  ) => void;
  /** Absent if the server was not started from a file. */
  readonly configSource?: ConfigSource;
  newClock(): Clock;
}

/** The server that is administered. */
export interface AdministeredServer extends ShownServer, ReloadedServer {
  readonly operator: Operator;
  /** Where it listens for clients without TLS. */
  readonly clientAddress: Address | null;
  readonly treeOptions: TreeOptions;
  readonly tree: Tree | null;
  /** Replaces the database. `zxid` is that of the snapshot; `done` gets that of the new tree. */
  restore(tree: Tree, zxid: Zxid, done: (result: Zxid | Fault) => void): void;
  /** Closes about this percentage of the clients' connections. Returns how many it closed. */
  shed(percentage: number): number;
}

export interface AdminHandler {
  bound(at: Address): void;
  /** The port cannot be opened. */
  failed(fault: Fault): void;
}

/** Bytes of a streamed snapshot that are read and written in one step. */
const SLICE_BYTES = 256 << 10;

/** How long a probe of readiness waits for the disk. Then the disk's previous answer counts. */
const PROBE_WAIT: Millis = 250;

export class AdminServer {
  readonly #ports: AdminServers;
  readonly #server: AdministeredServer;
  readonly #handler: AdminHandler;
  readonly #clock: Clock;
  readonly #pages: AdminPages;
  readonly #reload: Reload | null;
  #listener: Closable | null = null;
  #isRestoring = false;
  /** The probes of readiness that wait for the disk. */
  readonly #probes: HttpExchange[] = [];

  constructor(ports: AdminServers, server: AdministeredServer, handler: AdminHandler) {
    this.#ports = ports;
    this.#server = server;
    this.#handler = handler;
    this.#clock = ports.newClock();
    const now = this.#clock.now().mono;
    this.#pages = new AdminPages(adminPagesOptions(server.config), server.operator.words, now);
    this.#reload = ports.configSource
      ? new Reload(ports.configSource, server, ports.newClock())
      : null;
  }

  listen(): void {
    const { config } = this.#server;
    removeUploads(this.#ports.disk, this.#server.store.dirs.snapshots);
    const at = { host: config.adminAddress, port: config.adminPort };
    this.#listener = this.#ports.http.listen(
      at,
      (exchange) => this.#asked(exchange),
      (bound) => {
        if (this.#listener === null) return;
        if (!(bound instanceof Fault)) {
          this.#server.operator.adminPort = bound.port;
          return this.#handler.bound(bound);
        }
        this.#handler.failed(
          new Fault(bound.code, "the AdminServer cannot listen", {
            where: `${listenerText(at)}, command URL ${config.adminCommandUrl}`,
            cause: bound,
            hint: "set admin.serverPort to a free port, or admin.enableServer=false",
          }),
        );
      },
      { idleMs: config.adminIdleTimeoutMs },
    );
  }

  close(): void {
    this.#listener?.close();
    this.#listener = null;
    this.#probes.length = 0;
    this.#reload?.stop();
    this.#clock.wakeAt(null, () => {});
  }

  #asked(exchange: HttpExchange): void {
    if (!exchange.target.includes("/health/ready")) return this.#answer(exchange);
    if (this.#probes.push(exchange) > 1) return;
    this.#clock.wakeAt(this.#clock.now().mono + PROBE_WAIT, this.#answerProbes);
    this.#server.store.lookForObstacle(this.#answerProbes);
  }

  readonly #answerProbes = (): void => {
    this.#clock.wakeAt(null, () => {});
    for (const exchange of this.#probes.splice(0)) this.#answer(exchange);
  };

  #answer(exchange: HttpExchange): void {
    const request = { method: exchange.method, target: exchange.target, ...senderOf(exchange) };
    const { operator } = this.#server;
    const page = this.#pages.answer(request, operator.pagesView(), this.#clock.now().mono);
    switch (page.kind) {
      case "snapshot":
        return this.#snapshot(exchange, page.streams);
      case "reload":
        if (this.#reload === null) {
          return send(exchange, failed(409, "reload", "this server has no configuration file"));
        }
        return this.#reload.run((answer) => {
          this.#pages.options = adminPagesOptions(this.#server.config);
          send(exchange, answer);
        });
      case "restore":
        return this.#restore(exchange);
      case "shed":
        return this.#shed(exchange);
      case "stepDown":
        return this.#stepDown(exchange, page.successor);
      case "console":
        if (!this.#ports.console) return send(exchange, text(404, "this server has no console\n"));
        return this.#ports.console(
          exchange,
          this.#server,
          (login) => this.#pages.usageRefusal(request, login, operator.pagesView()),
        );
      default:
        return send(exchange, page);
    }
  }

  // ---- snapshot -----------------------------------------------------------------------------------

  #snapshot(exchange: HttpExchange, streams: boolean): void {
    const { store, operator } = this.#server;
    let isGone = false;
    exchange.onGone = () => isGone = true;
    store.takeSnapshot(false, (result) => {
      if (result instanceof Fault) {
        operator.meters.tally("snapshot_error_count").add(1);
        this.#ports.note("warn", "admin", "no snapshot was taken", { why: result.message });
        const status = result.code === "DISK_FULL" ? 507 : 500;
        return send(exchange, failed(status, "snapshot", result.message));
      }
      const facts = { last_zxid: hex(result.zxid), snapshot_size: String(result.size) };
      // A closed connection accepts every write. We would read the whole file for nothing.
      if (isGone) return;
      if (streams && exchange.method !== "HEAD") return this.#stream(exchange, result, facts);
      send(exchange, done("snapshot", fields()), facts);
    });
  }

  /** Sends the file as it is on disk, one slice each time the connection has room. */
  #stream(exchange: HttpExchange, file: SnapshotInfo, facts: Record<string, string>): void {
    let at = 0;
    let isGone = false;
    let isReading = false;
    const pump = (): void => {
      if (isGone || isReading) return;
      if (at >= file.size) return exchange.end();
      isReading = true;
      const length = Math.min(SLICE_BYTES, file.size - at);
      this.#ports.disk.later("read", [file.path, at, length], (bytes) => {
        isReading = false;
        if (isGone) return;
        if (isFault(bytes) || bytes.length === 0) {
          // The file was purged meanwhile, or the disk failed. The client must see that the
          // snapshot is incomplete.
          this.#ports.note("warn", "admin", "a snapshot that was streaming cannot be read", {
            file: file.path,
            at,
          });
          return exchange.destroy();
        }
        at += bytes.length;
        if (exchange.write(bytes)) pump();
      });
    };
    exchange.onDrained = pump;
    exchange.onGone = () => isGone = true;
    exchange.answer(200, {
      ...facts,
      "content-type": "application/octet-stream",
      "content-length": String(file.size),
    });
    pump();
  }

  // ---- restore ------------------------------------------------------------------------------------

  #restore(exchange: HttpExchange): void {
    const { store, operator } = this.#server;
    const { disk, note, newClock } = this.#ports;
    if (this.#isRestoring) {
      return send(exchange, failed(409, "restore", "another restore is under way"));
    }
    this.#isRestoring = true;
    const began = this.#clock.now().mono;
    const refuse = (fault: Fault): void => {
      this.#isRestoring = false;
      operator.meters.tally("restore_error_count").add(1);
      note("warn", "admin", "no database was restored", { why: fault.message });
      const isTheirs = ["SHORT", "LENGTH", "BAD_MAGIC", "CHECKSUM", "CORRUPT", "TRAILING"]
        .includes(fault.code);
      const status = isTheirs ? 400 : fault.code === "DISK_FULL" ? 507 : 500;
      send(exchange, failed(status, "restore", fault.message));
    };
    const upload = new Upload(
      { disk, clock: newClock() },
      store.dirs.snapshots,
      store.reserveBytes,
      this.#server.treeOptions,
      {
        hold: (on) => exchange.hold(on),
        failed: refuse,
        loaded: ({ tree, zxid }) => {
          const before = this.#server.tree?.lastZxid ?? null;
          const { nodeCount } = tree;
          this.#server.restore(tree, zxid, (result) => {
            if (result instanceof Fault) return refuse(result);
            this.#isRestoring = false;
            operator.meters.tally("restore_time").add(this.#clock.now().mono - began);
            note("warn", "admin", "another database was restored", {
              taken: hex(zxid),
              from: before === null ? null : hex(before),
              to: hex(result),
              znodes: nodeCount,
              sessions: tree.sessions.size,
            });
            send(exchange, done("restore", fields(["last_zxid", result])));
          });
        },
      },
    );
    exchange.onGone = () => {
      // Once the tree is loaded it is put in place, even if the client has disconnected.
      if (upload.cancel()) this.#isRestoring = false;
    };
    exchange.receive({
      bytes: (chunk) => upload.bytes(chunk),
      ended: () => upload.ended(),
      broken: () => {
        if (upload.cancel()) this.#isRestoring = false;
      },
    });
  }

  // ---- step_down ----------------------------------------------------------------------------------

  #stepDown(exchange: HttpExchange, successor: Sid | null): void {
    const refuse = (why: string): void => send(exchange, failed(409, "step_down", why));
    const { ensemble } = this.#server;
    if (ensemble === null) return refuse("this server is not a member of an ensemble");
    ensemble.stepDown.ask(successor, (refusal) => {
      if (refusal === null) return send(exchange, done("step_down", fields()));
      this.#ports.note("warn", "admin", "this server does not step down", { why: refusal });
      refuse(refusal);
    });
  }

  // ---- shed_connections ---------------------------------------------------------------------------

  #shed(exchange: HttpExchange): void {
    const refuse = (error: string): void => send(exchange, failed(400, "shed_connections", error));
    smallBody(exchange, (text) => {
      const body = readJson(SHED_BODY, text ?? "");
      if (body === undefined) return refuse("Invalid JSON or failed to read request body");
      if (body.percentage === undefined) return refuse("Missing required field: percentage");
      // Java reads 0 where there is no number.
      const percentage = typeof body.percentage === "object"
        ? 0
        : Math.trunc(Number(body.percentage)) || 0;
      if (percentage < 0 || percentage > 100) {
        return refuse("Percentage must be between 0 and 100");
      }
      const shed = this.#server.shed(percentage);
      this.#ports.note("info", "admin", "connections were shed", { shed, percentage });
      const page = fields(["connections_shed", shed], ["percentage_requested", percentage]);
      send(exchange, done("shed_connections", page));
    });
  }
}

/** JSON that is not an object has no percentage. */
const SHED_BODY = z.catch(z.object({ percentage: z.optional(z.unknown()) }), {});

function send(
  exchange: HttpExchange,
  page: Page,
  headers: Readonly<Record<string, string>> = {},
): void {
  if (page.kind !== "json" && page.kind !== "text") return;
  const isJson = page.kind === "json";
  const bytes = new TextEncoder().encode(isJson ? jsonText(page.body) : page.text);
  exchange.answer(page.status, {
    ...headers,
    ...(page.status === 405 || exchange.method === "OPTIONS" ? { allow: "GET, HEAD, POST" } : {}),
    "content-type": isJson ? "application/json" : page.type,
    "content-length": String(bytes.length),
    "cache-control": "no-store",
  });
  exchange.write(bytes);
  exchange.end();
}
