// Who may use a guarded command of the AdminServer. system/cli/admin_access_test.ts asks real
// servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { mayListRoot, originRefusal, refusalOf } from "../../lib/server/admin/page_auth.ts";
import { ROUTES } from "../../lib/server/admin/routes.ts";
import { DEFAULT_AUTH, digestIdOf } from "../../lib/server/auth/mod.ts";

const entry = (scheme, id, perms = 31) => ({ perms, id: { scheme, id } });
const ANYONE = [entry("world", "anyone")];
const OWNER = [entry("digest", digestIdOf("root:pw"))];
const NET = [entry("ip", "10.0.0.0/24")];
const PARTLY = [entry("world", "anyone", 15)];
const ALL_ADDRESSES = { host: "", needsCertificate: false };
const AUTH = {
  ...DEFAULT_AUTH,
  x509Enabled: true,
  superDigest: digestIdOf("super:pw"),
  x509SuperUser: "CN=super",
  saslSuperUsers: ["boss", "ghost"],
};
const ON_LOOPBACK = { remote: "127.0.0.1", local: "127.0.0.1" };

/** By default: a snapshot from another machine, of an ensemble that hides nothing. */
function refusal(authorization, {
  command = "snapshot",
  rootAcl = ANYONE,
  isProtected = rootAcl !== ANYONE,
  isUnreadable = isProtected,
  lists = { rootAcl, hasProtectedZnodes: isProtected, hasUnreadableZnodes: isUnreadable },
  clientPorts = [ALL_ADDRESSES],
  auth = {},
  headers = {},
  saslUsers = null,
  saslNames = null,
  ...sender
} = {}) {
  const all = new Map(Object.entries({ ...headers, ...authorization && { authorization } }));
  return refusalOf(
    ROUTES.find(({ names }) => names.includes(command)).guard,
    { remote: "10.0.0.7", local: "10.0.0.1", ...sender, headers: all },
    { lists, clientPorts },
    { auth: { ...AUTH, ...auth }, saslUsers, saslNames, ownHosts: ["ZK1"] },
  );
}

function rows(title, all) {
  describe(title, () => {
    for (const [who, authorization, facts, status] of all) {
      it(`${who}: ${status ?? "allowed"}`, () =>
        assert.equal(refusal(authorization, facts)?.status ?? null, status));
    }
  });
}

rows("a snapshot of an ensemble that hides nothing", [
  ["no header", undefined, {}, 401],
  ["any invented user", "digest a:b", {}, null],
  ["three parts", "digest a b", {}, 401],
  ["two spaces", "digest  a:b", {}, 401],
  ["a space at the end", "digest a:b ", {}, null],
  ["a scheme without a credential", "digest", {}, 401],
  ["an unknown scheme", "nope a:b", {}, 401],
  ["world", "world anyone", {}, 401],
  ["a certificate over plain HTTP", "x509", {}, 401],
  ["the address", "ip", {}, null],
  [
    "anybody, if lists are skipped",
    "digest a:b",
    { rootAcl: OWNER, auth: { skipACL: true } },
    null,
  ],
]);

const SASL_ONLY = { enforcedSchemes: ["sasl"] };

rows("a snapshot of protected znodes", [
  ["an invented user, if the root is open", "digest a:b", { isProtected: true }, 403],
  ["an invented user, if the root has an empty list", "digest a:b", { rootAcl: [] }, 403],
  ["loopback", "ip", { isProtected: true, ...ON_LOOPBACK }, 403],
  ["another user", "digest a:b", { rootAcl: OWNER }, 403],
  ["the owner of /", "digest root:pw", { rootAcl: OWNER }, 403],
  ["the owner beside the world", "digest root:pw", { rootAcl: [...PARTLY, ...OWNER] }, 403],
  ["the super user", "digest super:pw", { rootAcl: OWNER }, null],
  ["the super user with a wrong password", "digest super:wp", { rootAcl: OWNER }, 403],
  ["the hash of the super user", `digest ${AUTH.superDigest}`, { rootAcl: OWNER }, 403],
  ["an address in the list", "ip", { rootAcl: NET }, 403],
  ["a name, if only addresses are listed", "digest root:pw", { rootAcl: NET }, 403],
  ["all but one permission", "digest a:b", { rootAcl: PARTLY }, 403],
  ["a user whom the world gives the rest", "digest a:b", {
    rootAcl: [...PARTLY, entry("digest", digestIdOf("a:b"), 16)],
  }, 403],
]);

rows("a snapshot where clients must log in", [
  ["an invented user", "digest a:b", { auth: SASL_ONLY }, 403],
  ["an invented user of that scheme", "digest a:b", { auth: { enforcedSchemes: ["digest"] } }, 403],
  ["anybody, if lists are skipped", "digest a:b", { auth: { ...SASL_ONLY, skipACL: true } }, 403],
  ["the owner of /", "digest root:pw", { auth: SASL_ONLY, rootAcl: OWNER }, 403],
  ["the super user", "digest super:pw", { auth: SASL_ONLY, rootAcl: OWNER }, null],
]);

const saslUsers = new Map([["boss", "a:b"], ["ann", "pw"], ["super", "x"], ["boss@R", "r"]]);
const JAAS = { auth: SASL_ONLY, saslUsers };
const NO_DIGEST = { ...JAAS, auth: { ...SASL_ONLY, digestEnabled: false } };

rows("a snapshot by a user of the JAAS file", [
  ["the super user", "digest boss:a:b", JAAS, null],
  ["the super user, if the scheme digest is off", "digest boss:a:b", NO_DIGEST, null],
  ["a wrong password", "digest boss:a", JAAS, 403],
  ["a wrong password, if the scheme digest is off", "digest boss:a", NO_DIGEST, 401],
  ["an empty password", "digest boss:", JAAS, 403],
  ["no password", "digest boss", JAAS, 403],
  ["the password of another user", "digest boss:pw", JAAS, 403],
  ["another scheme", "sasl boss:a:b", JAAS, 401],
  ["another user", "digest ann:pw", JAAS, 403],
  ["a user who is only called super", "digest super:x", JAAS, 403],
  ["a super user whom the file lacks", "digest ghost:", JAAS, 403],
  ["a server without the file", "digest boss:a:b", { auth: SASL_ONLY }, 403],
  ["a name that the rules make the super user's", "digest boss@R:r", {
    ...JAAS,
    saslNames: (name) => name.split("@")[0],
  }, null],
  ["a name that the rules refuse", "digest boss@R:r", {
    ...JAAS,
    saslNames: () => ({ why: "no rule" }),
  }, 403],
]);

describe("every guarded command", () => {
  const PATHS = ["dump", "usage", "watches", "watches_by_path"];
  const LOGINS = [
    ["digest root:pw", {}, false],
    ["ip", {}, false],
    ["x509", { certificateName: "CN=a" }, false],
    ["digest ann:pw", { saslUsers }, false],
    ["digest super:pw", {}, true],
    ["digest boss:a:b", { saslUsers }, true],
    ["x509", { certificateName: "CN=super" }, true],
  ];
  const rootAcl = [...OWNER, ...NET, entry("x509", "CN=a"), entry("sasl", "ann"), ...ANYONE];
  for (const { names: [command] } of ROUTES.filter(({ guard }) => guard)) {
    it(`${command} is closed by the ACLs, and opened by none`, () => {
      for (const [login, facts, isSuper] of LOGINS) {
        const status = (isProtected, isUnreadable) =>
          refusal(login, { command, rootAcl, isProtected, isUnreadable, ...facts })?.status;
        const closed = isSuper ? undefined : 403;
        assert.deepEqual(
          [status(false, false), status(true, false), status(true, true)],
          [undefined, PATHS.includes(command) ? undefined : closed, closed],
          login,
        );
      }
    });
  }
});

const at = (host) => ({ clientPorts: [{ host, needsCertificate: false }] });
const TLS = { host: "", needsCertificate: true };

rows("a snapshot by the reach of the client port", [
  ["on loopback, from outside", "ip", at("127.0.0.1"), 403],
  ["on loopback, from there", "ip", { ...at("127.0.0.1"), ...ON_LOOPBACK }, null],
  ["on the address that was called", "ip", at("10.0.0.1"), null],
  ["on another address", "ip", at("10.9.0.1"), 403],
  ["on another address, from loopback", "ip", { ...at("10.9.0.1"), ...ON_LOOPBACK }, null],
  ["only with a certificate, without one", "ip", { clientPorts: [TLS] }, 403],
  ["only with a certificate, from loopback", "ip", { clientPorts: [TLS], ...ON_LOOPBACK }, 403],
  ["only with a certificate", "x509", { clientPorts: [TLS], certificateName: "CN=a" }, null],
  ["also without a certificate", "ip", { clientPorts: [TLS, ALL_ADDRESSES] }, null],
  ["without one only on loopback", "ip", { clientPorts: [TLS, ...at("::1").clientPorts] }, 403],
]);

rows("a list of paths", [
  ["no header, if nothing is hidden", undefined, { command: "dump" }, null],
  ["the header of a proxy, if nothing is hidden", "Basic YTpi", { command: "dump" }, null],
  ["no header", undefined, { command: "dump", isProtected: true }, 401],
]);

for (const command of ["reload", "step_down"]) {
  const local = (headers) => ({ command, rootAcl: OWNER, ...ON_LOOPBACK, headers });
  rows(command, [
    ["anybody, if nothing is hidden", "digest a:b", { command }, null],
    ["another machine", "ip", { command, rootAcl: OWNER, headers: { host: "localhost" } }, 403],
    ["loopback", undefined, local({ host: "localhost:8080" }), null],
    ["loopback of IPv6", undefined, { ...local({ host: "[::1]:8080" }), remote: "::1" }, null],
    ["loopback under the server's name", undefined, local({ host: "zk1:8080" }), null],
    ["loopback, without data", undefined, { ...local({}), lists: null }, null],
    ["the owner, without data", "digest root:pw", { command, lists: null }, 503],
    ["the super user, without data", "digest super:pw", { command, lists: null }, null],
    ["a page of another site", "ip", local({ host: "localhost", origin: "http://site" }), 403],
    ["a site whose name means loopback", "ip", local({ host: "site", origin: "http://site" }), 403],
    ["a proxy on loopback", "ip", local({ host: "localhost", "x-forwarded-proto": "http" }), 403],
    ["a caller that claims loopback", "ip", {
      command,
      rootAcl: OWNER,
      headers: { "x-forwarded-for": "127.0.0.1" },
    }, 403],
  ]);
}

const LOCAL_OWNER = { rootAcl: [entry("ip", "127.0.0.1")], ...ON_LOOPBACK };
const AS_SITE = { headers: { host: "site:8080" } };

rows("a snapshot from loopback, where a page sends no origin", [
  ["a program, if / names loopback", "ip", LOCAL_OWNER, 403],
  ["a site, if / names loopback", "ip", { ...LOCAL_OWNER, ...AS_SITE }, 403],
  ["a site, if the client port is there", "ip", { ...at("::1"), ...ON_LOOPBACK, ...AS_SITE }, 403],
]);

rows("a snapshot by the scheme of the login", [
  ["two spaces at the end", "digest super:pw  ", { rootAcl: OWNER }, null],
  ["a third word", "digest super:pw x", { rootAcl: OWNER }, 401],
  [
    "a named certificate",
    "x509",
    { rootAcl: [entry("x509", "CN=a")], certificateName: "CN=a" },
    403,
  ],
  ["the super user's certificate", "x509", { rootAcl: OWNER, certificateName: "CN=super" }, null],
  ["a password beside that", "digest a:b", { rootAcl: OWNER, certificateName: "CN=super" }, 403],
  [
    "another certificate",
    "x509",
    { rootAcl: [entry("x509", "CN=a")], certificateName: "CN=b" },
    403,
  ],
  ["a password beside a named certificate", "digest a:b", {
    rootAcl: [entry("x509", "CN=a")],
    certificateName: "CN=a",
  }, 403],
  ["a password beside an admitted certificate", "digest a:b", {
    clientPorts: [TLS],
    certificateName: "CN=a",
  }, 403],
  ["the super user, where the client port is out of reach", "digest super:pw", {
    ...at("::1"),
    rootAcl: OWNER,
  }, null],
  ...[1, 2, 4, 8, 16].map((
    bit,
  ) => [`an address without the permission ${bit}`, "ip", {
    rootAcl: [entry("ip", "10.0.0.7", 31 - bit)],
  }, 403]),
]);

const JUST_GONE = { rootAcl: ANYONE, hasProtectedZnodes: false, remembersUnreadableZnodes: true };

rows("just after the last protected znode is gone", [
  ["the statistics of usage", "ip", { command: "usage", lists: JUST_GONE }, 403],
  ["a snapshot", "ip", { lists: JUST_GONE }, null],
]);

const reloadWith = (headers) => ({ command: "reload", rootAcl: OWNER, ...ON_LOOPBACK, headers });

rows("a reload from loopback", [
  ...["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-real-ip"]
    .map((name) => [`with the header ${name}`, undefined, reloadWith({ [name]: "a" }), 401]),
  ...["x-via", "via-x", "accept"]
    .map((name) => [`with the header ${name}`, undefined, reloadWith({ [name]: "a" }), null]),
  ["under the server's name in capitals", undefined, reloadWith({ host: "Zk1" }), null],
  ["under another name", undefined, reloadWith({ host: "zk2" }), 401],
  ["under a name that is no address", undefined, reloadWith({ host: "[:x" }), 401],
]);

const ORIGINS = [
  [undefined, "zk1:8080", null],
  ["http://zk1:8080", "zk1:8080", null],
  ["https://zk1:8080", "zk1:8080", null],
  ["http://ZK1:8080", "Zk1:8080", null],
  ["http://zk1:8081", "zk1:8080", 403],
  ["null", "zk1:8080", 403],
  ["http://zk1", undefined, 403],
];
for (const [origin, host, status] of ORIGINS) {
  it(`a request to ${host} from the origin ${origin}: ${status ?? "allowed"}`, () =>
    assert.equal(originRefusal(new Map(Object.entries({ origin, host })))?.status ?? null, status));
}

describe("metrics name the children of /", () => {
  const ROWS = [
    [
      "to anybody who may list it, beside protected znodes",
      [entry("world", "anyone", 1)],
      {},
      true,
    ],
    ["not to a caller that may not list it", [entry("world", "anyone", 30)], {}, false],
    ["not to such a caller on loopback", OWNER, ON_LOOPBACK, false],
    [
      "to an administrator",
      OWNER,
      { headers: new Map([["authorization", "digest super:pw"]]) },
      true,
    ],
    [
      "not to the owner of /",
      OWNER,
      { headers: new Map([["authorization", "digest root:pw"]]) },
      false,
    ],
    ["to nobody while the server has no data", null, {}, false],
  ];
  for (const [claim, rootAcl, facts, mayList] of ROWS) {
    it(claim, () => {
      const sender = { remote: "10.0.0.7", local: "10.0.0.1", headers: new Map(), ...facts };
      const lists = rootAcl && { rootAcl, hasProtectedZnodes: true, hasUnreadableZnodes: true };
      const options = { auth: AUTH, saslUsers: null, saslNames: null, ownHosts: [] };
      assert.equal(mayListRoot(sender, { lists, clientPorts: [ALL_ADDRESSES] }, options), mayList);
    });
  }
});

it("a missing login and a wrong one are refused in Java's words", () => {
  assert.equal(refusal(undefined).error, "Auth info is missing for the command");
  assert.equal(refusal("nope a:b").error, "Not authenticated");
});

it("the address that a proxy reports gives no rights", () => {
  const proxied = { rootAcl: NET, ...ON_LOOPBACK, headers: { "x-forwarded-for": "10.0.0.3" } };
  assert.equal(refusal("ip", proxied).status, 403);
});

it("a refusal says why, and how an operator names an administrator", () => {
  const advice = (facts) => refusal("ip", { isProtected: true, ...facts }).error.split("; ")[1];
  assert.match(refusal("ip", { auth: SASL_ONLY }).error, /^clients must log in, so only an admin/);
  assert.match(advice({}), /^log in as the super user.*superDigest=.* openssl dgst -sha1 .*reload/);
  assert.doesNotMatch(advice({}), /setAcl/);
  for (const facts of [{ rootAcl: OWNER }, { rootAcl: PARTLY }, { auth: { superDigest: null } }]) {
    assert.equal(advice(facts), advice({}), "it tells nothing of / or of the super user");
  }
  assert.match(advice({ auth: { digestAlg: "SHA-256" } }), / openssl dgst -sha-256 /);
  assert.match(advice({ auth: { digestEnabled: false } }), /superUser=/);
  assert.match(advice({ command: "reload" }), /^call localhost/);
});
