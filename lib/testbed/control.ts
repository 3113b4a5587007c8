// Takes orders over HTTP, for tests in any language. An order is a POST whose arguments are in the
// URL; its answer is JSON and comes when the order is obeyed. Web pages must not send orders: a
// page could do so from a browser on this machine, so the names of hosts are checked.

import { Fault, isFault } from "../base/errors.ts";
import type { HttpExchange } from "../ports.ts";
import { nearest } from "../base/text/nearest.ts";
import type { Orders, TestbedState } from "./orders.ts";

/** The arguments of an order. */
type Words = ReadonlyMap<string, string>;

interface Order {
  /** The arguments that it takes. */
  readonly takes: readonly string[];
  readonly needs?: string;
  readonly obey: (bed: Orders, words: Words) => Promise<TestbedState>;
}

const onMembers = (
  obey: (bed: Orders, member: number | undefined) => Promise<TestbedState>,
): Order => ({ takes: ["member"], obey: (bed, words) => obey(bed, numberIn(words, "member")) });

const ORDERS: ReadonlyMap<string, Order> = new Map([
  ["expire", {
    takes: ["session"],
    needs: "session",
    obey: (bed, words) => bed.expire(words.get("session") ?? ""),
  }],
  ["cut", {
    takes: ["session", "client", "member"],
    obey: (bed, words) =>
      bed.cut({
        session: words.get("session"),
        client: words.get("client"),
        member: numberIn(words, "member"),
      }),
  }],
  ["slow", {
    takes: ["ms", "member"],
    needs: "ms",
    obey: (bed, words) => bed.slow(numberIn(words, "ms") ?? 0, numberIn(words, "member")),
  }],
  ["lose-leader", { takes: [], obey: (bed) => bed.loseLeader() }],
  ["stop", onMembers((bed, member) => bed.stopMember(member))],
  ["start", onMembers((bed, member) => bed.startMember(member))],
  ["restart", onMembers((bed, member) => bed.restartMember(member))],
  ["fill-disk", onMembers((bed, member) => bed.fillDisk(member))],
  ["read-only", onMembers((bed, member) => bed.goReadOnly(member))],
  ["forward", {
    takes: ["ms"],
    needs: "ms",
    obey: (bed, words) => bed.forward(numberIn(words, "ms") ?? 0),
  }],
  ["heal", { takes: [], obey: (bed) => bed.heal() }],
]);

/** Ends the testbed. */
const END = "end";

/** Answers one request. `end` stops the servers. */
export function answer(exchange: HttpExchange, bed: Orders, end: () => Promise<void>): void {
  let hasBody = false;
  exchange.receive({
    bytes: () => void (hasBody = true),
    ended: () => {
      result(exchange, hasBody, bed, end).then(
        (state) => send(exchange, 200, state),
        (error: unknown) => send(exchange, statusOf(error), { error: textOf(error) }),
      );
    },
    broken: () => {},
  });
}

async function result(
  { method, target, headers }: HttpExchange,
  hasBody: boolean,
  bed: Orders,
  end: () => Promise<void>,
): Promise<unknown> {
  refuseWebPages(headers);
  const [path, query = ""] = target.split("?", 2);
  const name = path.slice(1);
  if (name === "" || name === "state") {
    if (method !== "GET") throw new Refusal(405, `GET shows the state, not ${method}`);
    return bed.state();
  }
  const order = ORDERS.get(name);
  if (order === undefined && name !== END) throw new Refusal(404, unknown(name));
  if (method !== "POST") {
    throw new Refusal(405, `${name} is an order: use POST, as in curl -X POST, not ${method}`);
  }
  if (hasBody) {
    throw new Refusal(400, `${name} has a body; write arguments into the URL, as in /slow?ms=500`);
  }
  const words = new Map(new URLSearchParams(query));
  const takes = order?.takes ?? [];
  const extra = [...words.keys()].find((word) => !takes.includes(word));
  if (extra !== undefined) {
    const known = takes.length === 0 ? "no arguments" : takes.join(", ");
    throw new Refusal(400, `${name} does not take ${extra}; it takes ${known}`);
  }
  if (order?.needs !== undefined && !words.has(order.needs)) {
    throw new Refusal(400, `${name} needs ${order.needs}, as in /${name}?${order.needs}=…`);
  }
  if (order !== undefined) return await order.obey(bed, words);
  await end();
  return { done: "the testbed has ended" };
}

function unknown(name: string): string {
  const names = [...ORDERS.keys(), END];
  const near = nearest(name, names);
  const hint = near === null ? `the orders are ${names.join(", ")}` : `did you mean ${near}?`;
  return `there is no order ${name}; ${hint}`;
}

/** A request that is wrong, with the status of its answer. */
class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const LOOPBACK = /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d{1,5})?$/i;

/**
 * A browser says in `Origin` which page sends a request. A page can also give its own host name the
 * address 127.0.0.1; then `Host` shows that name.
 */
function refuseWebPages(headers: ReadonlyMap<string, string>): void {
  const host = headers.get("host") ?? "";
  if (!LOOPBACK.test(host)) {
    throw new Refusal(403, `the host is ${host || "missing"}; use 127.0.0.1 or localhost`);
  }
  const origin = headers.get("origin");
  if (origin !== undefined && !LOOPBACK.test(origin.replace(/^https?:\/\//, ""))) {
    throw new Refusal(403, `a web page of ${origin} must not send orders`);
  }
}

function numberIn(words: Words, name: string): number | undefined {
  const text = words.get(name);
  if (text === undefined) return undefined;
  if (/^\d{1,12}$/.test(text)) return Number(text);
  throw new Refusal(400, `${name} is ${text || "empty"}; it must be a whole number`);
}

function statusOf(error: unknown): number {
  if (error instanceof Refusal) return error.status;
  if (isFault(error, "CONFIG")) return 400;
  if (isFault(error, "PROTOCOL")) return 409;
  return isFault(error, "TIMEOUT") ? 504 : 500;
}

const textOf = (error: unknown): string => {
  if (error instanceof Refusal || error instanceof Fault) return error.message;
  return error instanceof Error ? error.stack ?? error.message : String(error);
};

function send(exchange: HttpExchange, status: number, body: unknown): void {
  const bytes = new TextEncoder().encode(`${JSON.stringify(body)}\n`);
  exchange.answer(status, {
    "content-type": "application/json",
    "content-length": String(bytes.length),
    "cache-control": "no-store",
  });
  exchange.write(bytes);
  exchange.end();
}
