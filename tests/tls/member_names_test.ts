// Whom a member takes for another one, and what it remembers and looks up for that.
// tests/system/host/member_names_test.ts has real handshakes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseCertificate } from "../../lib/server/tls/certificate.ts";
import { listedHosts, MemberNames } from "../../lib/server/tls/member_names.ts";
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
  const names = new MemberNames(roster, { shownAs: () => undefined, addressesOf });
  const verdictsFor = (address) => {
    const verdicts = [];
    names.judgeCaller(first, address, (why) => verdicts.push(why === null));
    return verdicts;
  };
  return { names, list, lookUps, verdictsFor };
}

it("a member remembers the latest certificate at each port of a listed host", () => {
  const { names } = member("zk1");
  const known = () => [first, second].map((one) => names.knows(one, "client"));
  names.judgeDialled(first, { host: "zk1", port: 1 });
  assert.deepEqual(known(), [true, false]);
  names.judgeDialled(second, { host: "zk1", port: 1 });
  assert.deepEqual(known(), [false, true]);
  names.judgeDialled(first, { host: "zk1", port: 2 });
  assert.deepEqual(known(), [true, true]);
});

it("a member forgets the certificate of a host that is not listed", () => {
  const { names, list } = member("zk1");
  names.judgeDialled(first, { host: "zk1", port: 1 });
  names.judgeDialled(second, { host: "zk2", port: 1 });
  list("zk2");
  assert.deepEqual([first, second].map((one) => names.knows(one, "client")), [false, false]);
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
    allowedNames: ["unlisted"],
  };
  const names = new MemberNames({ memberships: [], allowedNames: [] }, {
    shownAs: () => first,
    addressesOf: (host, done) => done(ADDRESSES[host]),
  });
  names.follow(() => roster, () => {});
  const verdicts = [];
  names.judgeCaller(certificate, address, (why) => verdicts.push(why));
  assert.equal(verdicts.length, 1);
  return verdicts[0];
}

const ELSEWHERE = "192.0.2.9";
const CALLERS = [
  ["names a listed host", certificateFor("client", "zk1"), ELSEWHERE, true],
  ["names a member's second host", certificateFor("zk1b"), ELSEWHERE, true],
  ["names a host of the proposed membership", certificateFor("next"), ELSEWHERE, true],
  ["has an allowed name", certificateFor("unlisted"), ELSEWHERE, true],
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

const [LISTED, ALLOWED] = [["zk1.test", "zk2.test", "192.0.2.3"], "backup.test"];
const kind = (name, hosts, names) => ({
  title: `CN=${name} for [${hosts}]`,
  make: () => parseCertificate(issue({ name, hosts }).der),
  names,
});
/** `names`: whether it names a listed host, only the allowed name, or neither. */
const KINDS = [
  kind("member", ["zk1.test"], "listed"),
  kind("member", ["ZK2.test"], "listed"),
  kind("member", ["192.0.2.3"], "listed"),
  kind("member", ["*.test", "zk2.test"], "listed"),
  kind("zk1.test", [], "listed"),
  kind("member", [ALLOWED], "allowed"),
  kind(ALLOWED, [], "allowed"),
  kind("member", [], null),
  kind("printer.test", [], null),
  kind("member", ["printer.test"], null),
  kind("zk1.test", ["printer.test"], null),
  kind("member", [ELSEWHERE], null),
  ...["*.test", "zk*.test", "*1.test", "zk1.test*", "back*.test", "192.0.2.*", "*"].flatMap((
    pattern,
  ) => [kind("member", [pattern], null), kind(pattern, [], null)]),
].map((one) => ({ ...one, own: one.make(), other: one.make() }));

/** `own` has our certificate for each side, and may be changed. */
function rule(own) {
  const sought = [];
  const roster = { memberships: [linesOf(...LISTED)], allowedNames: [ALLOWED] };
  const names = new MemberNames(roster, {
    shownAs: (side) => own[side],
    addressesOf: (host, done) => done([`192.0.2.${LISTED.indexOf(host) + 1}`]),
  });
  names.follow(() => roster, (certificate) => sought.push(certificate));
  const admits = (certificate, address) => {
    let verdict;
    names.judgeCaller(certificate, address, (why) => verdict = why === null);
    return verdict;
  };
  const dials = (certificate, host = "zk2.test", port = 1) =>
    names.judgeDialled(certificate, { host, port }) === null;
  return { names, admits, dials, sought };
}

it("an address stands in for a name only if our certificate for that side names no listed host", () => {
  for (const client of KINDS) {
    for (const server of KINDS) {
      for (const { title, names, other } of KINDS) {
        const { admits, dials, sought } = rule({ client: client.own, server: server.own });
        const [asCaller, asDialled] = [client, server]
          .map((own) => names !== null || own.names !== "listed");
        const found = {
          throughNat: admits(other, ELSEWHERE),
          isSought: sought.length > 0,
          atListedAddress: admits(other, "192.0.2.2"),
          dialled: dials(other),
          throughNatOnceDialled: admits(other, ELSEWHERE),
          shared: [client, server].every(({ own }) => admits(own, ELSEWHERE) && dials(own)),
        };
        assert.deepEqual(found, {
          throughNat: names !== null,
          isSought: names === null && asCaller,
          atListedAddress: asCaller,
          dialled: asDialled,
          throughNatOnceDialled: asCaller && asDialled,
          shared: true,
        }, `dials with ${client.title}, listens with ${server.title}, meets ${title}`);
      }
    }
  }
});

it("a renewal without a restart cuts off no member that was dialled before", () => {
  for (const before of KINDS) {
    for (const after of KINDS) {
      const own = { client: before.own, server: before.own };
      const { admits, dials } = rule(own);
      assert.ok(dials(before.other));
      Object.assign(own, { client: after.own, server: after.own });
      const what = `from ${before.title} to ${after.title}`;
      // The second dial replaces what the first one has left.
      assert.ok(dials(before.other) && dials(before.other, "zk2.test", 2), what);
      assert.ok(dials(before.other) && admits(before.other, ELSEWHERE), what);
      assert.equal(dials(first), after.names !== "listed", what);
      assert.ok(dials(after.other) && admits(after.other, ELSEWHERE), what);
    }
  }
});

it("a host that is dialled but not listed may name itself", () => {
  const { dials, admits } = rule({ client: KINDS[0].own, server: KINDS[0].own });
  const next = certificateFor("zk4.test");
  assert.deepEqual([dials(next, "zk4.test"), dials(next), admits(next, ELSEWHERE)], [
    true,
    false,
    false,
  ]);
});

it("a refusal of a wildcard certificate asks for another certificate", () => {
  const byCommonName = parseCertificate(issue({ name: "*.test" }).der);
  for (const certificate of [certificateFor("*.test"), byCommonName]) {
    assert.match(judged(certificate, ELSEWHERE), /; a \* names no member, so issue it for /);
  }
  assert.match(judged(certificateFor("*.test", "app"), ELSEWHERE), /; to admit it, add its name/);
});
