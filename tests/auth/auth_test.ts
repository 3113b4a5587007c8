// Schemes, access lists and permissions (client.md 5).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, test } from "node:test";
import { isFault } from "../../lib/base/errors.ts";
import { isDistinguishedName } from "../../lib/server/auth/distinguished_name.ts";
import {
  authenticate,
  type AuthOptions,
  checkAuthOptions,
  DEFAULT_AUTH,
  digestIdOf,
  ensembleCheck,
  fixup,
  idsBytes,
  idsRoom,
  ipIdOf,
  isEnough,
  isValidId,
  lacksId,
  maskDigest,
  permits,
  saslIds,
  userNameOf,
  withIds,
  x509Ids,
} from "../../lib/server/auth/mod.ts";
import type { ACL, Id } from "../../lib/codec/records/data.ts";
import { isBrisk } from "../support/brisk.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const id = (scheme: string, text: string): Id => ({ scheme, id: text });
const acl = (perms: number, scheme: string | null, text: string | null): ACL => ({
  perms,
  id: { scheme, id: text },
});
const ALL: AuthOptions = {
  ...DEFAULT_AUTH,
  saslEnabled: true,
  x509Enabled: true,
  ensembleEnabled: true,
};
/** Room for the ids that replace `auth` in one list, in bytes. */
const ROOM = 1 << 20;

describe("digest ids", () => {
  const rows: [text: string, id: string][] = [
    ["u:p", "u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ="],
    ["super:pw", "super:0bX78nEegDzJM3ju0iLBEJdWzjg="],
    ["user:pass:word", "user:yNMcEO4y6Bgll487yEAxpvnMYoo="],
    ["abc", "abc:qZk+NkcGgWq6PiVxeFDCbJzQ2J0="],
    ["", ":2jmj7l5rSw0yVb/vlWAYkK/YBwk="],
  ];
  for (const [text, expected] of rows) {
    test(`"${text}" gives ${expected}`, () => {
      assert.equal(digestIdOf(text), expected);
      const { ok, ids } = authenticate("digest", bytes(text), [id("ip", "1.2.3.4")], DEFAULT_AUTH);
      assert.equal(ok, true);
      assert.deepEqual(ids, [id("ip", "1.2.3.4"), id("digest", expected)]);
    });
  }

  test("a hash is found by its Java name, and an unknown one is a configuration fault", () => {
    assert.equal(digestIdOf("abc", "MD5"), "abc:kAFQmDzST7DWlj99KOF/cg==");
    assert.equal(
      digestIdOf("abc", "SHA-256"),
      "abc:ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=",
    );
    for (const [java, node] of [["SHA-512/256", "sha512-256"], ["SHA3-256", "sha3-256"]]) {
      assert.equal(digestIdOf("a", java), `a:${createHash(node).update("a").digest("base64")}`);
    }
    assert.throws(
      () => checkAuthOptions({ ...DEFAULT_AUTH, digestAlg: "ROT13" }),
      (e) => isFault(e, "CONFIG") && /ROT13/.test(e.message) && /digestAlg/.test(e.message),
    );
  });

  test("malformed UTF-8 is hashed after replacement characters are inserted", () => {
    const { ids } = authenticate("digest", new Uint8Array([0x75, 0x3a, 0xc0]), [], DEFAULT_AUTH);
    assert.deepEqual(ids, [id("digest", digestIdOf("u:\ufffd"))]);
  });

  test("the super digest adds super before the digest id, and must match completely", () => {
    const options = { ...DEFAULT_AUTH, superDigest: digestIdOf("super:pw") };
    assert.deepEqual(authenticate("digest", bytes("super:pw"), [], options).ids, [
      id("super", ""),
      id("digest", digestIdOf("super:pw")),
    ]);
    assert.deepEqual(authenticate("digest", bytes("super:no"), [], options).ids, [
      id("digest", digestIdOf("super:no")),
    ]);
  });

  test("authenticating twice adds nothing", () => {
    const once = authenticate("digest", bytes("u:p"), [], DEFAULT_AUTH).ids;
    assert.deepEqual(authenticate("digest", bytes("u:p"), once, DEFAULT_AUTH).ids, once);
  });

  test("an id is new if its scheme or its text is new", () => {
    const ids = [id("digest", "u:h"), id("digest", "v:h"), id("sasl", "u:h")];
    assert.deepEqual(withIds([ids[0]], ids).ids, ids);
  });
});

describe("the auth op", () => {
  const rows: [scheme: string | null, auth: string | null, options: AuthOptions, ok: boolean][] = [
    ["digest", null, ALL, false],
    ["digest", "u:p", { ...ALL, digestEnabled: false }, false],
    ["ip", "anything", ALL, true],
    ["ip", null, { ...ALL, digestEnabled: false }, true],
    ["sasl", "u", ALL, false],
    ["x509", "", ALL, false],
    ["world", "anyone", ALL, false],
    ["super", "", ALL, false],
    ["auth", "", ALL, false],
    ["nobody", "", ALL, false],
    [null, "", ALL, false],
    ["ensemble", "one", DEFAULT_AUTH, false],
    ["ensemble", "one", ALL, true],
    ["ensemble", "one", { ...ALL, ensembleAuthNames: ["one", "two"] }, true],
    ["ensemble", "six", { ...ALL, ensembleAuthNames: ["one", "two"] }, false],
    ["ensemble", "", { ...ALL, ensembleAuthNames: ["one", "two"] }, true],
  ];
  for (const [scheme, auth, options, ok] of rows) {
    const names = options.ensembleAuthNames?.join() ?? "any";
    const title = `scheme ${scheme} with ${JSON.stringify(auth)} (ensembles ${names})`;
    test(`${title} ${ok ? "succeeds" : "fails"}`, () => {
      const before = [id("ip", "9.9.9.9")];
      const after = authenticate(scheme, auth === null ? null : bytes(auth), before, options);
      assert.deepEqual(after, { ok, ids: before });
    });
  }

  test("x509 succeeds again for a connection with a certificate", () => {
    const current = x509Ids("CN=me", ALL);
    assert.deepEqual(authenticate("x509", null, current, ALL), { ok: true, ids: current });
    assert.ok(authenticate("x509", null, [id("ip", "9.9.9.9"), ...current], ALL).ok);
    assert.ok(!authenticate("x509", null, current, { ...ALL, x509Enabled: false }).ok);
  });

  test("the check of the ensemble is skipped for a client that names none", () => {
    const check = (auth) => ensembleCheck(auth, { ...ALL, ensembleAuthNames: ["one"] });
    assert.deepEqual([bytes("one"), bytes("six"), null].map(check), ["success", "fail", "skip"]);
  });
});

describe("valid ids", () => {
  const rows: [scheme: string | null, text: string | null, valid: boolean][] = [
    ["ip", "10.0.0.1", true],
    ["ip", "10.0.0.0/8", true],
    ["ip", "10.0.0.0/0", true],
    ["ip", "10.0.0.0/33", false],
    ["ip", "10.0.0.0/", false],
    ["ip", "10.0.0.0/8/8", false],
    ["ip", "10.0.0", false],
    ["ip", "10.0.0.256", false],
    ["ip", "10.0.0.255", true],
    ["ip", "10.0.0.-1", false],
    ["ip", "10.0.0.0/-1", false],
    ["ip", "10.0.0.+1", true],
    ["ip", "::+1", true],
    ["ip", "::1:2:3:4:5:6:7", true],
    ["ip", "10.0.0.a", false],
    ["ip", "10..0.1", false],
    ["ip", "00000000010.0.0.1", true],
    ["ip", "10.0.0.1/00000000008", true],
    ["ip", "localhost", false],
    ["ip", "::1", true],
    ["ip", "::", true],
    ["ip", "fe80::/10", true],
    ["ip", "2001:db8::1/128", true],
    ["ip", "2001:db8::1/129", false],
    ["ip", "1:2:3:4:5:6:7:8", true],
    ["ip", "1:2:3:4:5:6:7", false],
    ["ip", "1:2:3:4:5:6:7::8", false],
    ["ip", "1::2::3", false],
    ["ip", "12345::", false],
    ["ip", "::g", false],
    ["ip", "::1.2.3.4", false],
    ["ip", "fe80::1%eth0", false],
    ["ip", ":::1", false],
    ["digest", "u:hash", true],
    ["digest", "u:hash:", true],
    ["digest", ":hash", true],
    ["digest", "u", false],
    ["digest", "u:", false],
    ["digest", "u:a:b", false],
    ["digest", "", false],
    ["sasl", "user", true],
    ["sasl", "zk/host@REALM", true],
    ["sasl", "zk@REALM", true],
    ["sasl", "a/b/c@REALM", false],
    ["sasl", "a@b@c", false],
    ["x509", "CN=me,O=us", true],
    ["x509", "me", false],
    ["ensemble", "one", false],
    ["world", "anyone", false],
    ["super", "", false],
    ["auth", "", false],
    ["nobody", "x", false],
    ["ip", null, false],
    [null, "x", false],
  ];
  for (const [scheme, text, valid] of rows) {
    test(`${scheme}:${text} is ${valid ? "valid" : "not valid"}`, () => {
      assert.equal(isValidId(scheme, text, ALL), valid);
    });
  }

  test("a scheme that is not registered has no valid ids", () => {
    assert.equal(isValidId("sasl", "user", DEFAULT_AUTH), false);
    assert.equal(isValidId("x509", "CN=me", DEFAULT_AUTH), false);
    assert.equal(isValidId("digest", "u:h", { ...DEFAULT_AUTH, digestEnabled: false }), false);
  });
});

describe("distinguished names", () => {
  // X500Principal of Java 17 gives the same answers.
  const keywords = "CN C L S ST O OU T IP STREET DC DNQUALIFIER DNQ SURNAME GIVENNAME INITIALS " +
    "GENERATION EMAIL EMAILADDRESS UID SERIALNUMBER";
  const good = [
    "CN=Steve Kille,O=Isode Limited,C=GB",
    "OU=Sales+CN=J. Smith,O=Widget Inc.,C=US",
    'CN=L. Eagle,O="Sue, Grabbit and Runn",C=GB',
    "CN=L. Eagle,O=Sue\\, Grabbit and Runn,C=GB",
    "CN=Before\\0DAfter,O=Test,C=GB",
    "1.3.6.1.4.1.1466.0=#04024869,O=Test,C=GB",
    "OID.2.5.4.3=me",
    "cn=lower; o=semicolons",
    keywords.split(" ").map((keyword) => `${keyword}=a`).join(),
    'CN= "a,b" ,O=c',
    'CN="a\\"b"',
    'CN="a\\0Db"',
    "CN=",
    "CN=YWJj==,O=x",
    "CN=a\nb",
    "",
  ];
  const bad = ["me", "=me", "XX=me", "CN=a,", "CN=a,b", 'CN="open', "CN=a\\q", "1.2=#0", "CN=a<b"];
  const badTypes = ["CNx", "3.1=a", "x1.2=a", "1.2x=a", "1=a"];
  const badQuotes = ['CN="a"b', 'CN="a"xO=b', 'CN="a",b', 'CN="a\\qb"', 'CN="a\\"'];
  const badValues = ["CN=a\\", "CN=a\\qb", "CN=a\\0q", "1.2= #0", "1.2=#050", "1.2=#x#0500"];
  for (const name of good) {
    test(`"${name}" is valid`, () => assert.equal(isDistinguishedName(name), true));
  }
  for (const name of [...bad, ...badTypes, ...badQuotes, ...badValues]) {
    test(`"${name}" is not valid`, () => {
      assert.deepEqual([name, `  ${name}`].map(isDistinguishedName), [false, false]);
    });
  }
});

describe("permissions", () => {
  const caller = [id("ip", "10.1.2.3"), id("digest", "u:h"), id("sasl", "bob"), id("x509", "CN=b")];
  const rows: [title: string, acl: ACL[] | null, needed: number, ids: Id[], may: boolean][] = [
    ["a null list is open", null, 31, [], true],
    ["an empty list is open", [], 31, [], true],
    ["world has the permissions in its entry", [acl(1, "world", "anyone")], 1, [], true],
    ["world does not have other permissions", [acl(1, "world", "anyone")], 2, [], false],
    ["one of two needed bits is enough", [acl(16, "world", "anyone")], 17, [], true],
    ["another id of world matches nobody", [acl(31, "world", "someone")], 1, caller, false],
    ["an equal digest id", [acl(1, "digest", "u:h")], 1, caller, true],
    ["another digest id", [acl(1, "digest", "u:x")], 1, caller, false],
    ["the same text in another scheme", [acl(1, "sasl", "u:h")], 1, caller, false],
    ["an address in the range", [acl(1, "ip", "10.1.0.0/16")], 1, caller, true],
    ["an address outside the range", [acl(1, "ip", "10.2.0.0/15")], 1, caller, false],
    ["bits that end inside a byte", [acl(1, "ip", "10.1.2.2/31")], 1, caller, true],
    ["bits that end inside a byte, outside", [acl(1, "ip", "10.1.2.4/31")], 1, caller, false],
    ["no bits at all", [acl(1, "ip", "99.9.9.9/0")], 1, caller, true],
    ["IPv4 is not in an IPv6 range", [acl(1, "ip", "::/0")], 1, caller, false],
    ["an IPv6 address", [acl(1, "ip", "fe80::/10")], 1, [id("ip", "fe80:0:0:0:0:0:0:1")], true],
    ["a zone never matches", [acl(1, "ip", "::/0")], 1, [id("ip", "fe80:0:0:0:0:0:0:1%2")], false],
    ["an invalid range in a list", [acl(31, "ip", "nowhere")], 1, caller, false],
    ["sasl by equal name", [acl(4, "sasl", "bob")], 4, caller, true],
    ["x509 by equal name", [acl(4, "x509", "CN=b")], 4, caller, true],
    ["x509 names are compared as text", [acl(4, "x509", "cn=b")], 4, caller, false],
    ["a later entry counts", [acl(1, "ip", "1.1.1.1"), acl(1, "digest", "u:h")], 1, caller, true],
    ["super has every permission", [acl(0, "world", "anyone")], 31, [id("super", "")], true],
    ["a scheme of null", [acl(31, null, null)], 1, caller, false],
    ["a range of null", [acl(31, "ip", null)], 1, caller, false],
    ["anyone of another scheme is only a name", [acl(31, "sasl", "anyone")], 1, caller, false],
    [
      "two entries of one id add up",
      [acl(1, "sasl", "bob"), acl(2, "sasl", "bob")],
      1,
      caller,
      true,
    ],
  ];
  for (const [title, list, needed, ids, may] of rows) {
    test(title, () => assert.equal(permits(list, needed, ids, ALL), may));
    if (list === null || list.length === 0) continue;
    test(`${title}, in a long list`, () => {
      const others = Array.from({ length: 50 }, (_, i) => acl(31, "digest", `other:${i}`));
      assert.equal(permits([...others, ...list, ...others], needed, ids, ALL), may);
      assert.equal(permits([...list, ...list.map(() => others).flat()], needed, ids, ALL), may);
    });
  }

  test("of a long list depend on the current caller", () => {
    const list = Array.from({ length: 50 }, (_, i) => acl(1, "digest", `u:${i}`));
    for (const [user, may] of [["u:7", true], ["u:50", false], ["u:49", true]] as const) {
      for (const ids of [[id("digest", user)], [id("ip", "1.2.3.4"), id("digest", user)]]) {
        assert.equal(permits(list, 1, ids, ALL), may);
        assert.equal(permits(list, 1, ids, { ...ALL, digestEnabled: false }), false);
      }
    }
  });

  test("of a long list are found without searching it again, for any caller", () => {
    let looks = 0;
    const list = Array.from({ length: 1000 }, (_, i) => ({
      get perms() {
        looks += 1;
        return 1;
      },
      id: id(i % 2 === 0 ? "ip" : "digest", i % 2 === 0 ? `10.0.${i >> 8}.${i & 255}` : `u:${i}`),
    }));
    for (let i = 0; i < 100; i++) {
      const ids = [id("ip", `10.0.0.${2 * i}`), id("digest", `v:${i}`)];
      assert.equal(permits(list, 1, ids, ALL), true);
      assert.equal(permits(list, 1, ids.slice(1), ALL), false);
    }
    assert.equal(looks, list.length);
  });

  test("of an address in a long list do not depend on the next range", () => {
    const everybody = Array.from({ length: 40 }, () => acl(1, "ip", "0.0.0.0/0"));
    const list = [acl(2, "ip", "10.0.0.1"), ...everybody];
    assert.equal(permits(list, 2, [id("ip", "10.0.0.1")], ALL), true);
    assert.equal(permits(list, 2, [id("ip", "10.0.0.2")], ALL), false);
  });

  test("by address are the same in a long list, for any number of bits", () => {
    for (const [address, width] of [["171.205.3.97", 32], ["ab:cd:8000::7f", 128]] as const) {
      const callers = [
        address,
        address.replace("97", "98"),
        address.replace("7f", "7e"),
        "10.0.0.1",
      ];
      for (let bits = 0; bits <= width; bits++) {
        const entry = acl(1, "ip", `${address}/${bits}`);
        const list = [...Array.from({ length: 40 }, () => acl(1, "ip", "0.0.0.0/32")), entry];
        for (const caller of [...callers, "171.205.131.97", "ab:cd:8000:8000::7f", "1b:cd::"]) {
          const ids = [id("ip", caller)];
          assert.equal(permits(list, 1, ids, ALL), permits([entry], 1, ids, ALL), caller);
        }
      }
    }
  });

  test("by address depend on the last bit of the prefix, and not on the next", () => {
    const families = [[[171, 205, 3, 97], 8], [[0xfe80, 1, 2, 3, 0x8000, 5, 6, 0xabcd], 16]];
    for (const [parts, width] of families) {
      const text = (parts) =>
        width === 8 ? parts.join(".") : parts.map((part) => part.toString(16)).join(":");
      for (let bit = 0; bit < width * parts.length; bit++) {
        const at = Math.floor(bit / width);
        const other = text(parts.with(at, parts[at] ^ 1 << (width - 1 - bit % width)));
        const may = (bits) =>
          permits([acl(1, "ip", `${text(parts)}/${bits}`)], 1, [id("ip", other)], ALL);
        assert.deepEqual([may(bit), may(bit + 1)], [true, false], other);
      }
    }
  });

  test("skipACL permits everything", () => {
    assert.equal(permits([acl(0, "world", "anyone")], 1, [], { ...ALL, skipACL: true }), true);
  });

  test("ids of a scheme that is not registered are ignored", () => {
    assert.equal(permits([acl(31, "sasl", "bob")], 1, caller, DEFAULT_AUTH), false);
  });

  test("the sasl user super matches every sasl entry, letAnySaslUserDoX every user", () => {
    const any = { ...ALL, letAnySaslUserDoX: "everyone" };
    for (const length of [1, 100]) {
      const list = (name: string) => Array.from({ length }, () => acl(1, "sasl", name));
      assert.equal(permits(list("bob"), 1, [id("sasl", "super")], ALL), true);
      assert.equal(permits(list("everyone"), 1, caller, any), true);
      assert.equal(permits(list("alice"), 1, caller, any), false);
    }
    assert.equal(permits([acl(1, "digest", "everyone")], 1, caller, any), false);
  });

  test("the x509 super user matches every x509 entry and is super after its handshake", () => {
    const options = { ...ALL, x509SuperUser: "CN=root" };
    assert.equal(permits([acl(1, "x509", "CN=x")], 1, [id("x509", "CN=root")], options), true);
    assert.deepEqual(x509Ids("CN=root", options), [id("super", "CN=root"), id("x509", "CN=root")]);
    assert.deepEqual(x509Ids("CN=b", options), [id("x509", "CN=b")]);
  });

  test("a sasl super user is super after the exchange", () => {
    const options = { ...ALL, saslSuperUsers: ["zk", "admin"] };
    assert.deepEqual(saslIds("admin", options), [id("sasl", "admin"), id("super", "")]);
    assert.deepEqual(saslIds("bob", options), [id("sasl", "bob")]);
  });
});

describe("the access list of a request", () => {
  const caller = [id("ip", "1.2.3.4"), id("digest", "u:h"), id("super", ""), id("sasl", "bob")];
  const rows: [title: string, acl: ACL[] | null, fixed: ACL[] | null][] = [
    ["null is rejected", null, null],
    ["empty is rejected", [], null],
    ["world is kept, also with unknown bits", [acl(64, "world", "anyone")], [
      acl(64, "world", "anyone"),
    ]],
    ["no permission at all is kept", [acl(0, "world", "anyone")], [
      acl(0, "world", "anyone"),
    ]],
    ["another id of world is rejected", [acl(1, "world", "me")], null],
    ["a null id of world is rejected", [acl(1, "world", null)], null],
    ["no scheme is rejected", [acl(1, null, "x")], null],
    ["an unknown scheme is rejected", [acl(1, "x", "x")], null],
    ["super is rejected", [acl(1, "super", "")], null],
    ["anyone of another scheme is rejected", [acl(1, "ip", "anyone")], null],
    ["exact duplicates are removed, the order is kept", [
      acl(1, "ip", "1.1.1.1"),
      acl(2, "ip", "1.1.1.1"),
      acl(1, "ip", "1.1.1.1"),
    ], [acl(1, "ip", "1.1.1.1"), acl(2, "ip", "1.1.1.1")]],
    ["auth is replaced by the authenticated ids", [acl(3, "auth", "ignored")], [
      acl(3, "digest", "u:h"),
      acl(3, "sasl", "bob"),
    ]],
    ["two auth entries give duplicates", [acl(1, "auth", "a"), acl(1, "auth", "b")], [
      acl(1, "digest", "u:h"),
      acl(1, "sasl", "bob"),
      acl(1, "digest", "u:h"),
      acl(1, "sasl", "bob"),
    ]],
    [
      "one bad entry spoils the list",
      [acl(1, "world", "anyone"), acl(1, "ip", "x")],
      null,
    ],
  ];
  for (const [title, list, fixed] of rows) {
    test(title, () => assert.deepEqual(fixup(list, caller, ALL, ROOM), fixed));
  }

  test("auth without an authenticated id is rejected", () => {
    assert.equal(fixup([acl(1, "auth", "")], [id("ip", "1.2.3.4")], ALL, ROOM), null);
  });

  test("auth stands for the name of a certificate, also beside world", () => {
    const fixed = fixup(
      [acl(1, "world", "anyone"), acl(2, "auth", "")],
      [id("x509", "CN=b")],
      ALL,
      ROOM,
    );
    assert.deepEqual(fixed, [acl(1, "world", "anyone"), acl(2, "x509", "CN=b")]);
  });

  test("the ids that replace auth may fill their room, which is half a record", () => {
    const [list, ids] = [[acl(1, "auth", ""), acl(2, "auth", "")], [id("sasl", "bob")]];
    // An entry has three ints, and at most four bytes for a character.
    assert.deepEqual([idsBytes(ids), idsBytes([{ scheme: null, id: null }])], [12 + 4 * 7, 12]);
    assert.equal(fixup(list, ids, ALL, idsRoom(160))?.length, 2);
    assert.equal(fixup(list, ids, ALL, idsRoom(159)), null);
  });

  test("skipACL does not skip the checks of a list", () => {
    assert.equal(fixup([acl(1, "ip", "x")], [], { ...ALL, skipACL: true }, ROOM), null);
  });

  test("fifty thousand entries do not take quadratic time", () => {
    const list = Array.from({ length: 50_000 }, (_, i) => acl(1, "digest", `u${i}:h`));
    isBrisk(2000, () => () => assert.equal(fixup(list, [], ALL, ROOM)?.length, 50_000));
  });

  test("many auth entries for a caller with many ids stop at the limit", () => {
    const list = Array.from({ length: 50_000 }, (_, perms) => acl(perms, "auth", ""));
    const caller = Array.from({ length: 1000 }, (_, i) => id("digest", `u${i}:h`));
    isBrisk(2000, () => () => assert.equal(fixup(list, caller, ALL, ROOM), null)); // 50 million ids
    assert.equal(fixup(list.slice(0, 10), caller, ALL, ROOM)?.length, 10_000);
  });
});

test("a list lacks an id only if the scheme of a null id is known", () => {
  const lacks = (scheme: string) => lacksId([acl(1, scheme, null)], ALL);
  assert.deepEqual(["world", "ip", "digest", "unknown"].map(lacks), [true, true, true, false]);
});

test("the first invalid entry decides whether a list lacks an id", () => {
  const valid = [acl(1, "auth", null), acl(1, "world", "anyone"), acl(1, "ip", "::1")];
  const lacking = acl(1, "ip", null);
  const lists = [null, valid, [...valid, lacking], [acl(1, "ip", "anyone"), lacking]];
  assert.deepEqual(lists.map((list) => lacksId(list, ALL)), [false, false, true, false]);
});

test("digest ids are masked from their first colon, other ids are not", () => {
  assert.deepEqual(
    maskDigest([acl(1, "digest", "u:abc:d"), acl(2, "ip", "::1"), acl(3, "digest", "plain")]),
    [acl(1, "digest", "u:x"), acl(2, "ip", "::1"), acl(3, "digest", "plain")],
  );
  assert.deepEqual(maskDigest([acl(1, "digest", null)]), [acl(1, "digest", null)]);
});

test("a user name is the part of an id that whoAmI may show", () => {
  assert.equal(userNameOf(id("digest", "u:hash"), ALL), "u");
  assert.equal(userNameOf(id("ip", "1.2.3.4"), ALL), "1.2.3.4");
  assert.equal(userNameOf(id("super", ""), ALL), "");
  assert.equal(userNameOf(id("super", "CN=root"), ALL), "");
  assert.equal(userNameOf(id("ip", "::1"), ALL), "::1");
  assert.equal(userNameOf({ scheme: "digest", id: null }, ALL), "");
});

describe("required authentication", () => {
  test("one id of a configured scheme is enough", () => {
    const options = { ...ALL, enforcedSchemes: ["sasl", "digest"] };
    assert.equal(isEnough([id("ip", "1.2.3.4")], options), false);
    assert.equal(isEnough([id("ip", "1.2.3.4"), id("digest", "u:h")], options), true);
    assert.equal(isEnough([], ALL), true);
  });

  test("a server does not start with an empty or unknown list of schemes", () => {
    for (const enforcedSchemes of [[], ["kerberos"], ["sasl", "nope"]]) {
      assert.throws(
        () => checkAuthOptions({ ...ALL, enforcedSchemes }),
        (e) => isFault(e, "CONFIG") && /enforce\.auth\.schemes/.test(e.message),
      );
    }
    checkAuthOptions({ ...ALL, enforcedSchemes: ["sasl"] });
    checkAuthOptions(DEFAULT_AUTH);
  });
});

describe("the address of a connection as text", () => {
  const rows: [remote: string, text: string][] = [
    ["127.0.0.1", "127.0.0.1"],
    ["::ffff:127.0.0.1", "127.0.0.1"],
    ["::ffff:7f00:1", "127.0.0.1"],
    ["::1", "0:0:0:0:0:0:0:1"],
    ["2001:DB8::00ff:1", "2001:db8:0:0:0:0:ff:1"],
    ["fe80::1%eth0", "fe80:0:0:0:0:0:0:1%eth0"],
  ];
  for (const [remote, text] of rows) {
    test(`${remote} is ${text}`, () => assert.equal(ipIdOf(remote), text));
  }
});
