// The page that a Prometheus server scrapes: `GET /metrics` on a port of its own (operations.md 4.4).
//
// Must agree with Java's PrometheusMetricsProvider and its servlet.

import type { Sender } from "../../admin/page_auth.ts";
import { prometheusText, type PrometheusView } from "../../admin/prometheus.ts";
import { type Address, addressText } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { PrometheusSettings } from "../../config/prometheus.ts";
import type { Clock, Closable, Http, HttpExchange } from "../../../ports.ts";
import { senderOf } from "./sender.ts";

const IDLE_MS: Millis = 30_000;
/** Quantiles cover the values of the last one to two periods of this length. */
const ROTATE_MS: Millis = 300_000;

export interface MetricsEndpointHandler {
  bound(at: Address): void;
  /** The port cannot be opened. */
  failed(fault: Fault): void;
}

export class MetricsEndpoint {
  readonly #clock: Clock;
  readonly #settings: PrometheusSettings;
  readonly #view: (sender?: Sender) => PrometheusView;
  #listener: Closable | null = null;

  /** `clock` must be this endpoint's own: a clock has one alarm. */
  constructor(
    clock: Clock,
    settings: PrometheusSettings,
    view: (sender?: Sender) => PrometheusView,
  ) {
    this.#clock = clock;
    this.#settings = settings;
    this.#view = view;
  }

  listen(http: Http, handler: MetricsEndpointHandler): void {
    const at = { host: this.#settings.host, port: this.#settings.port };
    this.#listener = http.listen(
      at,
      (exchange) => this.#answer(exchange),
      (bound) => {
        if (this.#listener === null) return;
        if (!(bound instanceof Fault)) return handler.bound(bound);
        handler.failed(
          new Fault(bound.code, "Cannot boot MetricsProvider: the Prometheus port is not open", {
            where: addressText(at),
            cause: bound,
            hint: "set metricsProvider.httpPort to a free port",
          }),
        );
      },
      { idleMs: IDLE_MS },
    );
    this.#rotateLater();
  }

  close(): void {
    this.#listener?.close();
    this.#listener = null;
    this.#clock.wakeAt(null, () => {});
  }

  #rotateLater(): void {
    this.#clock.wakeAt(this.#clock.now().mono + ROTATE_MS, () => {
      this.#view().metrics.rotate();
      this.#rotateLater();
    });
  }

  #answer(exchange: HttpExchange): void {
    const { method, target } = exchange;
    const [path = "", query = ""] = target.split("?", 2);
    if (path !== "/metrics") return send(exchange, 404, "metrics are at /metrics\n");
    if (method !== "GET" && method !== "HEAD") {
      return send(exchange, 405, `${method} is not allowed here\n`, { allow: "GET, HEAD" });
    }
    const wanted = new Set(new URLSearchParams(query).getAll("name[]"));
    const view = this.#view(senderOf(exchange));
    send(exchange, 200, prometheusText(view, this.#settings.naming, wanted));
  }
}

function send(
  exchange: HttpExchange,
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  const bytes = new TextEncoder().encode(text);
  exchange.answer(status, {
    ...headers,
    "content-type": "text/plain; version=0.0.4; charset=utf-8",
    "content-length": String(bytes.length),
  });
  if (exchange.method !== "HEAD") exchange.write(bytes);
  exchange.end();
}
