import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { it } from "node:test";
import { TlsSecurity } from "../../lib/host/tls/tls.ts";

it("TLS logs ten refusals in 10 s, and its next line counts the others", (t) => {
  const lines = [];
  const note = (_level, _area, _text, detail) => lines.push(detail);
  const policy = { accepts: "tls", handshakesMax: 0, detectionMs: 5000 };
  const security = new TlsSecurity(null, policy, null, note);
  let now = 0;
  const clock = t.mock.method(performance, "now", () => now);
  t.after(() => clock.mock.restore());
  const call = (remotePort) =>
    security.accept(Object.assign(new PassThrough(), { remoteAddress: "::1", remotePort }), null);

  for (let port = 1; port <= 25; port++) call(port);
  assert.deepEqual(lines.map(({ from }) => from).slice(9), ["[::1]:10"]);
  now = 10_000;
  call(26);
  call(27);
  assert.deepEqual(lines.slice(9).map((line) => line.refusedWithoutLine), [
    undefined,
    15,
    undefined,
  ]);
});
