// What a member remembers and logs about names. tests/host/member_names_test.ts has real handshakes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseCertificate } from "../../lib/tls/certificate.ts";
import { MemberNames } from "../../lib/tls/member_names.ts";
import { issue } from "../support/pki/certificates.ts";

const HOST = "zk1.test";
const [named, nameless] = [[HOST], []]
  .map((hosts) => parseCertificate(issue({ name: "member", hosts }).der));

/** `shown` has the member's own certificate for each side. */
function member(shown) {
  const reasons = [];
  const membership = { members: new Map([[1n, { addresses: [{ host: HOST }] }]]) };
  const own = { sides: ["client", "server"], shownAs: (side) => shown[side] };
  const note = (_level, _area, _text, { why }) => reasons.push(why);
  return { names: new MemberNames(1n, membership, own, note), reasons };
}

for (
  const [which, shown] of [
    ["certificate for dialling", { client: nameless, server: named }],
    ["certificate for listening", { client: named, server: nameless }],
    ["certificate", { client: nameless, server: nameless }],
  ]
) {
  it(`a member says that its ${which} lacks its host`, () => {
    const { names, reasons } = member(shown);
    names.look();
    assert.deepEqual(reasons, [`our own ${which} does not name ${HOST}`]);
  });
}

it("a renewed member still accepts the first 100 certificates that it had not checked", () => {
  const shown = { client: nameless, server: nameless };
  const { names } = member(shown);
  const callers = Array.from({ length: 102 }, (_, n) => ({ ...nameless, der: Uint8Array.of(n) }));
  const firstRefused = () => callers.findIndex((caller) => !names.accepts(caller, null));
  assert.equal(firstRefused(), -1);
  Object.assign(shown, { client: named, server: named });
  assert.equal(firstRefused(), 100);
});
