// The console over HTTP. GET gives the page, and POST to the same address answers its questions. It
// refuses requests that a page of another site makes through the visitor's browser.

import * as z from "zod/mini";
import { originRefusal } from "../../server/admin/page_auth.ts";
import { parseAddress } from "../../base/address.ts";
import type { UsageRefusal } from "../../server/peer/operators/admin.ts";
import { smallBody } from "../../server/peer/operators/small_body.ts";
import type { HttpExchange } from "../../ports.ts";
import { Monitor } from "../remote/monitor.ts";
import type { Asking } from "../remote/probe.ts";
import type { Target } from "../remote/target.ts";
import { readJson } from "../../base/text/json.ts";
import { CONSOLE_CSS, CONSOLE_HTML, CONSOLE_JS } from "../web/built.ts";
import type { ConsoleData } from "../web/console_data.ts";
import { htmlPage } from "../web/page.ts";
import { Answerer, Declined } from "./answers.ts";

export interface SiteOptions extends ConsoleData {
  readonly asking: Partial<Asking>;
  /** The names that `Host` may have besides `localhost` and IP addresses, and what to do for others. */
  readonly hosts: readonly string[];
  readonly hostAdvice: string;
  readonly charts: { readonly script: string; readonly style: string };
  /** Gets the console's own mistakes, which must not end a server. */
  readonly failed: (error: unknown) => void;
}

export const QUESTION = z.object({
  ask: z.enum(["status", "sessions", "usage", "znode", "search"]),
  path: z.prefault(z.string(), "/"),
  find: z.prefault(z.string(), ""),
  after: z.prefault(z.string(), ""),
  login: z.prefault(
    z.nullable(
      z.object({ scheme: z.enum(["digest", "sasl"]), user: z.string(), password: z.string() }),
    ),
    null,
  ),
});

export function consoleSite(
  target: Target,
  options: SiteOptions,
): (exchange: HttpExchange, usageRefusal?: UsageRefusal) => void {
  const { asking, charts, treeRefusal } = options;
  const answerer = new Answerer(target, new Monitor(target, asking), treeRefusal);
  const page = htmlPage({
    title: "zkpeer console",
    body: CONSOLE_HTML,
    style: charts.style + CONSOLE_CSS,
    script: `${charts.script}\n${CONSOLE_JS}`,
    data: { treeRefusal } satisfies ConsoleData,
    isLive: true,
  });
  const respond = async (exchange: HttpExchange, usageRefusal?: UsageRefusal): Promise<void> => {
    checkSender(exchange, options);
    const { method, target } = exchange;
    if (!/^\/(console)?(\?|$)/.test(target)) {
      throw new Declined(404, "not found; the console is at /");
    }
    if (method === "GET" || method === "HEAD") return send(exchange, 200, "text/html", page);
    if (method !== "POST") {
      throw new Declined(405, "only the methods GET, HEAD and POST are supported");
    }
    const body = await new Promise<string | null>((done) => smallBody(exchange, done));
    const question = readJson(QUESTION, body ?? "");
    if (question === undefined) {
      throw new Declined(400, 'the body must be a question such as {"ask":"status"}');
    }
    const answer = await answerer.answer(question, usageRefusal);
    send(exchange, 200, "application/json", JSON.stringify(answer));
  };
  return (exchange, usageRefusal) =>
    void respond(exchange, usageRefusal).catch((error) => {
      if (error instanceof Declined) {
        return send(exchange, error.status, "text/plain", `${error.message}\n`);
      }
      options.failed(error);
      send(exchange, 500, "text/plain", "the console has failed; its log has the reason\n");
    });
}

/** Another site can point its own name at this server. It cannot do that with an IP address. */
function checkSender({ headers }: HttpExchange, { hosts, hostAdvice }: SiteOptions): void {
  const host = parseAddress(headers.get("host") ?? "", 80)?.host.toLowerCase() ?? "";
  const isKnown = /^localhost$|^\d+(\.\d+){3}$|^[\da-f]*:[\da-f:.]+$/.test(host) ||
    (host !== "" && hosts.some((name) => name.toLowerCase() === host));
  if (!isKnown) throw new Declined(403, `the console does not answer as '${host}'; ${hostAdvice}`);
  const refusal = originRefusal(headers);
  if (refusal !== null) throw new Declined(refusal.status, refusal.error);
}

export function send(exchange: HttpExchange, status: number, type: string, text: string): void {
  const bytes = new TextEncoder().encode(text);
  exchange.answer(status, {
    ...(status === 405 ? { allow: "GET, HEAD, POST" } : {}),
    "content-type": `${type};charset=utf-8`,
    "content-length": String(bytes.length),
    "cache-control": "no-store",
    "content-security-policy": "frame-ancestors 'none'",
    "x-content-type-options": "nosniff",
  });
  exchange.write(bytes);
  exchange.end();
}
