// What tells whether certificates are revoked: lists and answers of responders, over HTTP from the
// addresses that trusted certificates name. Each is used for a while and then fetched again. If that
// fails, the old one no longer counts, as in Java: it could hide a revocation.

import { concat } from "@std/bytes";
import { get, type IncomingMessage } from "node:http";
import { get as getSecure } from "node:https";
import type { Millis } from "../../base/time.ts";
import type { Proof, Proofs } from "../../server/tls/chain.ts";
import { Der, Tag } from "../../server/tls/der.ts";
import { isOcspAnswer, parseOcspAnswer } from "../../server/tls/ocsp.ts";
import { parseRevocationList } from "../../server/tls/revocation.ts";
import { awaited } from "../loop_work.ts";

const FRESH: Millis = 30_000;
const WITHIN: Millis = 5_000;
const REDIRECTS_MAX = 10;
const REDIRECTS: readonly number[] = [301, 302, 303, 307];
const BYTES_MAX = 64 << 20;
/** Each certificate has an answer of its own. */
const PROOFS_MAX = 10_000;

export class RevocationProofs implements Proofs {
  readonly #kept = new Map<string, { proof: Proof; fetchedAt: Millis }>();
  /** All callers for a URL share its download. */
  readonly #underWay = new Map<string, Promise<void>>();

  /** What `url` returned, if that is fresh enough to decide with. */
  get(url: string): Proof | undefined {
    const kept = this.#kept.get(url);
    return kept !== undefined && Date.now() - kept.fetchedAt < FRESH ? kept.proof : undefined;
  }

  /** Calls `done` when each URL has been fetched, or cannot be. */
  fetch(urls: readonly string[], done: () => void): void {
    for (const url of urls) if (!this.#underWay.has(url)) this.#underWay.set(url, this.#renew(url));
    Promise.all(urls.map((url) => this.#underWay.get(url))).then(awaited(done));
  }

  async #renew(url: string): Promise<void> {
    const proof = await download(url).then(read).catch((error: Error) => error.message);
    this.#underWay.delete(url);
    this.#kept.set(url, { proof, fetchedAt: Date.now() });
    const [oldest] = this.#kept.keys();
    if (this.#kept.size > PROOFS_MAX) this.#kept.delete(oldest);
  }
}

function read(bytes: Uint8Array): Proof {
  const whole = bytes[0] === Tag.sequence ? Der.only(bytes) : null; // else PEM
  return whole !== null && isOcspAnswer(whole)
    ? parseOcspAnswer(whole)
    : parseRevocationList(bytes);
}

/** Throws an error that says why there is no proof. */
async function download(url: string): Promise<Uint8Array> {
  const signal = AbortSignal.timeout(WITHIN);
  const { protocol } = new URL(url);
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const request = (protocol === "https:" ? getSecure : get)(url, { agent: false, signal });
    try {
      const response = await new Promise<IncomingMessage>((answered, failed) => {
        request.on("response", answered).on("error", failed);
      });
      const { statusCode = 0, headers: { location } } = response;
      if (!REDIRECTS.includes(statusCode) || location === undefined) return await bodyOf(response);
      url = new URL(location, url).href;
    } finally {
      request.destroy();
    }
    // As in Java, a redirect may not change the protocol.
    if (!url.startsWith(protocol)) throw new Error("a redirect to another protocol");
  }
  throw new Error("too many redirects");
}

async function bodyOf(response: IncomingMessage): Promise<Uint8Array> {
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of response) {
    if ((size += chunk.length) > BYTES_MAX) throw new Error("it is too large");
    chunks.push(chunk);
  }
  return concat(chunks);
}
