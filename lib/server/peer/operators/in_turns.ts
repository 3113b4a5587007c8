// Lets the pages of the AdminServer and of Prometheus take turns with the work for clients, so that a
// flood of requests for them delays no heartbeat.

import type { ClientTurns } from "../../../base/client_turns.ts";
import type { Http, HttpExchange } from "../../../ports.ts";

/** One connection can send any number of requests without waiting for an answer. */
const WAITING_MAX = 1000;

export function inTurns(http: Http, turns: ClientTurns): Http {
  let waiting = 0;
  const queue = (exchange: HttpExchange, asked: (exchange: HttpExchange) => void): void => {
    if (waiting === WAITING_MAX) return exchange.destroy();
    let isGone = false;
    exchange.onGone = () => isGone = true;
    waiting += 1;
    turns.run("pages", () => {
      waiting -= 1;
      if (!isGone) asked(exchange);
    });
  };
  return {
    listen: (at, asked, ready, options) =>
      http.listen(at, (exchange) => queue(exchange, asked), ready, { ...options, turns }),
  };
}
