// The AdminServer's pages: from a request to its response (operations.md 3), without I/O. It finds
// the row of routes.ts, and checks what the row needs.
//
// Must agree with Java's JettyAdminServer, Commands and CommandResponse: names, aliases, keys,
// their order and the status codes. Where Java responds with a null pointer error, or with a status
// code but no reason, we give the reason.

import type { FourLetterWords } from "./four_letter.ts";
import { type Guard, refusalOf, type Sender } from "./page_auth.ts";
import type { PagesView } from "./page_views.ts";
import {
  type Asked,
  failed,
  NOT_SERVING,
  NOT_STANDALONE,
  type Page,
  type PageRequest,
  type PagesOptions,
  type Route,
  ROUTES,
  text,
} from "./routes.ts";

const BY_NAME = new Map(ROUTES.flatMap((route) => route.names.map((name) => [name, route])));

export class AdminPages {
  /** A reload replaces them. */
  options: PagesOptions;
  readonly #words: FourLetterWords;
  readonly #limits: { readonly snapshot: RateLimit; readonly restore: RateLimit };

  /** The trace mask is shared with the four-letter words. `nowMono` is in ms. */
  constructor(options: PagesOptions, words: FourLetterWords, nowMono: number) {
    this.options = options;
    this.#words = words;
    const { rateLimitIntervalMs: interval } = options;
    this.#limits = {
      // Java treats this number as microseconds. A backup every minute works there with the default
      // of 300000, so it must work here.
      snapshot: new RateLimit(Math.floor(interval / 1000), nowMono),
      restore: new RateLimit(interval, nowMono),
    };
  }

  answer(request: PageRequest, view: PagesView, nowMono: number): Page {
    const { method } = request;
    const asked = parseTarget(request.target);
    // HAProxy probes with OPTIONS unless it is told otherwise.
    const isProbe = asked?.path.startsWith("/health/") === true;
    if (method === "OPTIONS" && !isProbe) return text(200, "");
    if (method === "TRACE") return text(403, "the method TRACE is not allowed\n");
    if (asked === null) return text(400, "the path or query of the request is malformed\n");
    const { commandUrl } = this.options;
    const base = commandUrl === "/" ? "" : commandUrl;
    const { path, parameters } = asked;
    const isWhole = path.startsWith("/") && BY_NAME.has(path) && path !== commandUrl;
    if (!isWhole && path !== base && !path.startsWith(`${base}/`)) {
      return text(404, `not found; the commands are under ${commandUrl}\n`);
    }
    if (!["GET", "HEAD", "POST", "OPTIONS"].includes(method)) {
      return text(405, "only the methods GET, HEAD and POST are supported\n");
    }
    const name = isWhole ? path : path.slice(base.length + 1);
    const route = isWhole || !name.startsWith("/") ? BY_NAME.get(name) : undefined;
    if (route === undefined) return failed(200, name, `Unknown command: ${name}`);
    const [options, words, limits] = [this.options, this.#words, this.#limits];
    return this.#run(route, name, { request, parameters, view, nowMono, options, words, limits });
  }

  /**
   * Why a visitor of the console may not see the page `usage`; null if it may. The console asks the
   * members from this machine, so they cannot tell from where the visitor has come.
   */
  usageRefusal(visitor: Sender, login: string, view: PagesView): string | null {
    const headers = new Map(visitor.headers).set("authorization", login);
    const guard: Guard = { needsLogin: false, admitsLoopback: false, reach: "past paths" };
    return refusalOf(guard, { ...visitor, headers }, view.access(), this.options)?.error ?? null;
  }

  #run(route: Route, name: string, asked: Asked): Page {
    const { request, view } = asked;
    // No login and no quorum would change this answer, so it comes first.
    if (route.needs === "standalone" && view.member !== null) {
      return failed(409, name, NOT_STANDALONE);
    }
    if (view.serving === null && route.needs !== "nothing") {
      // Java always says 200, and probes rely on that. But an order must not seem to be done.
      return failed(route.guard?.needsLogin ? 503 : 200, name, NOT_SERVING);
    }
    const refusal = route.guard && refusalOf(route.guard, request, view.access(), this.options);
    if (refusal) return failed(refusal.status, name, refusal.error);
    const { names: [primary], method } = route;
    if (method !== null && (request.method === "POST") !== (method === "POST")) {
      return failed(405, primary, `${primary} needs the method ${method}`);
    }
    return route.answer(asked);
  }
}

/** One call per interval. The intervals are counted from the start, as in Java's RateLimiter. */
class RateLimit {
  readonly #intervalMs: number;
  #windowBegan: number;
  #isFree = true;

  constructor(intervalMs: number, nowMono: number) {
    this.#intervalMs = intervalMs;
    this.#windowBegan = nowMono;
  }

  allows(nowMono: number): boolean {
    if (this.#intervalMs === 0) return true;
    if (nowMono > this.#windowBegan + this.#intervalMs) {
      this.#isFree = true;
      this.#windowBegan = nowMono;
    }
    const isFree = this.#isFree;
    this.#isFree = false;
    return isFree;
  }
}

/** Path and parameters; the first of repeated ones counts. Null when an escape is invalid. */
function parseTarget(
  target: string,
): { path: string; parameters: ReadonlyMap<string, string> } | null {
  const mark = target.indexOf("?");
  const query = mark < 0 ? "" : target.slice(mark + 1);
  const parameters = new Map<string, string>();
  try {
    for (const pair of query.split("&")) {
      if (pair === "") continue;
      const equals = pair.indexOf("=");
      const [key, value] = equals < 0
        ? [pair, ""]
        : [pair.slice(0, equals), pair.slice(equals + 1)];
      const name = plain(key);
      if (!parameters.has(name)) parameters.set(name, plain(value));
    }
    return { path: decodeURIComponent(mark < 0 ? target : target.slice(0, mark)), parameters };
  } catch {
    return null; // an invalid escape; decoding throws for nothing else
  }
}

const plain = (escaped: string): string => decodeURIComponent(escaped.replaceAll("+", " "));
