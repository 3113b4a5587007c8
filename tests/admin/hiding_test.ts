// When the client ports would refuse a caller anything (security.md, "Administrators").

import assert from "node:assert/strict";
import { it } from "node:test";
import { namesBelow, whyHidden, whyShutOut } from "../../lib/server/admin/hiding.ts";
import { acl } from "../support/data/tree_txns.ts";

const READ_ONLY = { hasProtectedZnodes: true };
const NOW = { ...READ_ONLY, hasUnreadableZnodes: true };
const BEFORE = { remembersUnreadableZnodes: true };
const [SKIPPED, LOGIN] = [{ skipACL: true }, { enforcedSchemes: ["digest"] }];
const NOTHING = /^null$/;

const HIDDEN = [
  ["all znodes are open", {}, {}, "past paths", NOTHING],
  ["a znode is protected", NOW, {}, "all", /are protected/],
  ["a page has paths, and a znode is unreadable", NOW, {}, "paths", /are protected/],
  ["a page has past paths, and a znode is unreadable", NOW, {}, "past paths", /are protected/],
  ["a znode is read-only", READ_ONLY, {}, "all", /are protected/],
  ["a page has paths, and a znode is read-only", READ_ONLY, {}, "paths", NOTHING],
  ["a page has past paths, and a znode is read-only", READ_ONLY, {}, "past paths", NOTHING],
  ["its list is skipped", NOW, SKIPPED, "all", NOTHING],
  ["a page shows a protected znode that is gone", BEFORE, {}, "past paths", /were protected/],
  ["a page shows only the present", BEFORE, {}, "paths", NOTHING],
  ["the list of the gone znode was skipped", BEFORE, SKIPPED, "past paths", NOTHING],
  ["clients must log in", {}, LOGIN, "all", /must log in/],
  ["a page has paths, and clients must log in", {}, LOGIN, "paths", /must log in/],
  ["clients must log in, and lists are skipped", NOW, { ...LOGIN, ...SKIPPED }, "all", /must log/],
];
for (const [when, tree, auth, reach, why] of HIDDEN) {
  it(`${why === NOTHING ? "nothing" : "something"} is hidden if ${when}`, () => {
    const options = { skipACL: false, enforcedSchemes: null, ...auth };
    const open = { hasProtectedZnodes: false, hasUnreadableZnodes: false };
    assert.match(`${whyHidden({ ...open, ...tree }, options, reach)}`, why);
  });
}

it("the names of children are hidden unless the world may read their parent", () => {
  const lists = [acl(1), acl(30), acl(31, "ip", "10.0.0.1")];
  assert.deepEqual(lists.map((list) => namesBelow(list).hasUnreadableZnodes), [false, true, true]);
});

const [plain, tls] = [false, true].map((needsCertificate) => (host) => ({
  host,
  needsCertificate,
}));
const [ADDRESS, CERTIFICATE] = [/another address/, /show a certificate/];

const PORTS = [
  ["a port on all addresses", [plain("")], {}, NOTHING],
  ["a port on 0.0.0.0", [plain("0.0.0.0")], {}, NOTHING],
  ["a port on the called address", [plain("10.0.0.1")], {}, NOTHING],
  ["a port on another spelling of it", [plain("fd00::1")], { calledHost: "fd00:0::1" }, NOTHING],
  ["a port on another address", [plain("10.0.0.2")], {}, ADDRESS],
  ["that port, on the server's machine", [plain("10.0.0.2")], { isLocal: true }, NOTHING],
  ["a port on loopback, through a proxy there", [plain("::1")], { calledHost: "::1" }, ADDRESS],
  ["no port", [], { isLocal: true }, ADDRESS],
  ["a port for certificates", [tls("")], {}, CERTIFICATE],
  ["that port, with a certificate", [tls("")], { hasCertificate: true }, NOTHING],
  ["that port beside a plain one", [tls(""), plain("")], {}, NOTHING],
  ["that port beside a plain one out of reach", [tls(""), plain("::1")], {}, CERTIFICATE],
];
for (const [what, ports, facts, why] of PORTS) {
  it(`a caller is ${why === NOTHING ? "admitted" : "shut out"} by ${what}`, () => {
    const caller = { isLocal: false, calledHost: "10.0.0.1", hasCertificate: false, ...facts };
    assert.match(`${whyShutOut(ports, caller)}`, why);
  });
}
