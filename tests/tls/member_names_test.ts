// What a member remembers and looks up to judge a caller. tests/host/member_names_test.ts has real handshakes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseCertificate } from "../../lib/tls/certificate.ts";
import { listedHosts, MemberNames } from "../../lib/tls/member_names.ts";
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

const certificateFor = (...hosts) => parseCertificate(issue({ name: "caller", hosts }).der);
const linesOf = (...hosts) => ({
  members: new Map([[1n, { addresses: hosts.map((host) => ({ host })) }]]),
});
const ADDRESSES = { zk1: ["192.0.2.1", "192.0.2.11"], zk1b: ["no address"], next: ["fd00::4"] };

/** Why a caller is refused, or null. The second membership is a proposed one. */
function judged(certificate, address) {
  const roster = {
    memberships: [linesOf("zk1", "zk1b", "0.0.0.0"), linesOf("next")],
    allowedNames: ["guest"],
  };
  const names = new MemberNames({ memberships: [], allowedNames: [] }, {
    ownCertificates: () => [first],
    addressesOf: (host, done) => done(ADDRESSES[host]),
  });
  names.follow(() => roster);
  const verdicts = [];
  names.judge(certificate, address, (why) => verdicts.push(why));
  assert.equal(verdicts.length, 1);
  return verdicts[0];
}

const ELSEWHERE = "192.0.2.9";
const CALLERS = [
  ["names a listed host", certificateFor("client", "zk1"), ELSEWHERE, true],
  ["names a member's second host", certificateFor("zk1b"), ELSEWHERE, true],
  ["names a host of the proposed membership", certificateFor("next"), ELSEWHERE, true],
  ["has an allowed name", certificateFor("guest"), ELSEWHERE, true],
  ["names another host", certificateFor("client"), ELSEWHERE, false],
  ["names the address that stands for all", certificateFor("0.0.0.0"), ELSEWHERE, false],
  ["shows our own certificate", first, ELSEWHERE, true],
  ["shows another one with our subject", second, ELSEWHERE, false],
  ["comes from a listed host's second address", second, "192.0.2.11", true],
  ["comes from a proposed host, in another spelling", second, "fd00:0:0:0:0:0:0:4", true],
  ["has no address, as a listed host", second, "no address", false],
];
for (const [what, certificate, address, isAdmitted] of CALLERS) {
  it(`a caller that ${what} is ${isAdmitted ? "admitted" : "refused"}`, () =>
    assert.equal(judged(certificate, address) === null, isAdmitted));
}

it("a refusal names the certificate, its hosts, and the key that admits it", () => {
  const certificate = certificateFor("client");
  assert.match(
    judged(certificate, ELSEWHERE),
    /of CN=caller is for client, .* ssl.quorum.allowedNames$/,
  );
  assert.match(judged({ ...certificate, name: "" }, ELSEWHERE), /^the certificate of nobody is/);
});

it("a member that is not listed has no hosts", () => assert.deepEqual(listedHosts(undefined), []));
