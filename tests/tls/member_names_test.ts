// What a member remembers and looks up to judge a caller. tests/host/member_names_test.ts has real handshakes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseCertificate } from "../../lib/tls/certificate.ts";
import { MemberNames } from "../../lib/tls/member_names.ts";
import { issue } from "../support/pki/certificates.ts";

const [first, second] = [1, 2].map(() => parseCertificate(issue({ name: "member" }).der));

/** `lookUps` has the answers that the name server still owes. */
function member(...hosts) {
  const lookUps = new Map();
  const roster = { memberships: [], allowedNames: [] };
  const list = (...hosts) => {
    const lines = hosts.map((host, at) => [BigInt(at), { addresses: [{ host }] }]);
    roster.memberships = [{ members: new Map(lines) }];
  };
  list(...hosts);
  const addressesOf = (host, done) => lookUps.set(host, done);
  const names = new MemberNames(roster, { ownCertificates: () => [], addressesOf });
  const verdictsFor = (address) => {
    const verdicts = [];
    names.judge(first, address, (why) => verdicts.push(why === null));
    return verdicts;
  };
  return { names, list, lookUps, verdictsFor };
}

it("a member remembers the latest certificate at each port of a listed host", () => {
  const { names } = member("zk1");
  const known = () => [first, second].map((one) => names.knows(one));
  names.sawAt({ host: "zk1", port: 1 }, first);
  assert.deepEqual(known(), [true, false]);
  names.sawAt({ host: "zk1", port: 1 }, second);
  assert.deepEqual(known(), [false, true]);
  names.sawAt({ host: "zk1", port: 2 }, first);
  assert.deepEqual(known(), [true, true]);
});

it("a member forgets the certificate of a host that is not listed", () => {
  const { names, list } = member("zk1");
  names.sawAt({ host: "zk1", port: 1 }, first);
  names.sawAt({ host: "zk2", port: 1 }, second);
  list("zk2");
  assert.deepEqual([first, second].map((one) => names.knows(one)), [false, false]);
});

it("a caller from a listed address does not wait for the names of other members", () => {
  const { lookUps, verdictsFor } = member("zk1", "zk2", "zk3");
  const verdicts = verdictsFor("fe80::1%eth0");
  lookUps.get("zk2")(["192.0.2.2", "fe80:0:0::1"]);
  assert.deepEqual(verdicts, [true]);
  for (const host of ["zk1", "zk3"]) lookUps.get(host)([]);
  assert.deepEqual(verdicts, [true]);
});

it("a caller is refused only when all names are looked up", () => {
  const { lookUps, verdictsFor } = member("zk1", "zk2", "zk2");
  const verdicts = verdictsFor("192.0.2.9");
  lookUps.get("zk1")(["192.0.2.1"]);
  assert.deepEqual(verdicts, []);
  lookUps.get("zk2")([]);
  assert.deepEqual(verdicts, [false]);
  assert.deepEqual(member("0.0.0.0").verdictsFor("192.0.2.9"), [false]);
});
