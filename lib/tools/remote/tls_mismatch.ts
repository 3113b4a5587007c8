// Finds out whether a member gives no answer only because it and this command disagree about TLS.
// Such a member may be well, and must not be called down. A closed connection alone does not show
// that, because a proxy closes it too when its server is gone.

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { exchangeBytes } from "../../server/admin/exchange.ts";
import type { Silence } from "../../server/admin/silence.ts";
import { clientHello, isTlsRecord } from "../../server/tls/hello.ts";
import { type Remote, usesTls } from "./remote.ts";

/** The cause of `silence` if that is TLS; otherwise `silence` itself. */
export async function withTlsCause(
  remote: Remote,
  port: Address,
  silence: Silence,
  within: Millis,
): Promise<Silence> {
  // Java waits for a fifth byte before it refuses a word without TLS, so it seems slow.
  const isSuspect = silence.state === "closed" || (silence.state === "slow" && !usesTls(remote));
  if (!isSuspect) return silence;
  const plain = { ...remote, network: remote.plainNetwork };
  const startOfAnswer = (request: string): Promise<Uint8Array> =>
    new Promise((done) =>
      exchangeBytes(plain, port, request, within, false, ({ bytes }) => done(bytes), 2)
    );
  const hello = String.fromCharCode(...clientHello(remote.random.bytes(32, "TLS hello")));
  if (isTlsRecord(await startOfAnswer(hello))) {
    const why = usesTls(remote)
      ? `TLS with its client port fails: ${silence.why}`
      : "its client port takes only TLS";
    return { state: "needs-tls", why };
  }
  if (!usesTls(remote)) return silence;
  // Nothing proves whose answer this is, so its content is not used.
  const bytes = await startOfAnswer("srvr");
  return bytes.length > 0 && !isTlsRecord(bytes)
    ? { state: "lacks-tls", why: "its client port has no TLS" }
    : silence;
}
