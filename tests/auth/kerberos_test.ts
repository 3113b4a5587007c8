// Names that clients and members get from their Kerberos principals, and invalid tokens.
// tests/interop/kerberos_test.ts uses real tickets.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { clientName, memberName, parseNameRules } from "../../lib/server/auth/kerberos_names.ts";
import { KerberosAcceptor, KerberosInitiator } from "../../lib/server/auth/mechanism.ts";
import { Fault } from "../../lib/base/errors.ts";
import { GssLibrary } from "../../lib/host/gssapi.ts";

describe("the name of a principal", () => {
  const name = (principal, { rules = "DEFAULT", asked = principal, ...removes } = {}) => {
    const all = { removesHost: false, removesRealm: false, ...removes };
    const options = { ...all, rules: parseNameRules(rules) };
    const result = clientName(principal, asked, options, "HOME");
    return typeof result === "string" ? result : result.why;
  };
  const ADMINS = "RULE:[2:$1;$2](.*;admin)s/;.*//";
  const rows = [
    ["ann@HOME", {}, "ann@HOME"],
    ["app/host@HOME", {}, "app/host@HOME"],
    ["app/host@HOME", { removesHost: true }, "app@HOME"],
    ["app/host@HOME", { removesHost: true, removesRealm: true }, "app"],
    ["ann@OTHER", {}, "ann@OTHER"],
    ["ann@OTHER", { removesRealm: true }, "ann@OTHER"],
    ["ann@OTHER", { asked: "root" }, "no rule of security.auth_to_local fits ann@OTHER"],
    ["ann@HOME", { asked: "root" }, 'ann@HOME asks to be "root"'],
    ["ann@HOME", { asked: "ann@OTHER" }, 'ann@HOME asks to be "ann@OTHER"'],
    ["ann@HOME", { asked: "ann" }, "ann@HOME"],
    ["app/host@HOME", { asked: "app@HOME", removesHost: true }, "app@HOME"],
    ["a/b/c@HOME", {}, "the principal a/b/c@HOME has more than two parts"],
    ["ann@OTHER", { rules: "RULE:[1:$1@$0](.*@OTHER)s/@.*// DEFAULT" }, "ann@OTHER"],
    ["ann@OTHER", { rules: "RULE:[1:o-$1](o-a.*)", removesRealm: true }, "o-ann"],
    ["bob/admin@HOME", { rules: ADMINS, removesHost: true, removesRealm: true }, "bob"],
    ["ann@HOME", { rules: "RULE:[1:$1]s/n/m/g", removesRealm: true }, "amm"],
    ["ann@HOME", { rules: "RULE:[1:$1@$0]" }, "a name rule makes ann@HOME of ann@HOME"],
    ["ann@HOME", { rules: " RULE:[01:$1]s/n/m/ " }, "amn@HOME"],
    ["ann@HOME", { rules: "RULE:[2:x] RULE:[1:$1](an) RULE:[1:y]" }, "y@HOME"],
    ["app/host@HOME", { rules: "RULE:[1:x] RULE:[2:$0-$2]", removesHost: true }, "HOME-host@HOME"],
    ["null@HOME", { rules: "RULE:[1:$1]" }, "null@HOME"],
    ["ann", { rules: "RULE:[1:$1$0]" }, "ann"],
    ["app/host", { rules: "RULE:[2:$1$0]" }, "app/host"],
  ] as const;
  for (const [principal, options, expected] of rows) {
    it(`is ${expected} for ${principal} with ${JSON.stringify(options)}`, () => {
      assert.equal(name(principal, options), expected);
    });
  }

  // tests/interop/name_rules_test.ts compares such rules with Java.
  it("follows Java's syntax of patterns and replacements", () => {
    const rows = String.raw`
      s/.+/x$0/ xann   s/n/\./ a.n   s/n/\$&/ a$&n   s/(a)/$10/ a0nn   s/(a)(n)/$02$1/ nan
      s/(a)()()()()()()()()(n)/$1\0$10/ a0nn   s/x/$1/ ann   s/\Aa|\An/b/g bnn   s/n\z/b/ anb
      s/n\Z/b/ anb   s/\Qan\E|\Q./b/g bn   s/[]a][^]a]/b/ bn   s/\x61\w\.?/b/ bn   s/a&&?/b/ ann
      s/[1\p{Alpha}]\p{Alnum}/b/ bn   (\p{Lower}+)s/a/b/ bnn   s/[^\p{Upper}\p{Digit}]/b/ bnn`;
    for (const [, rule, short] of `${rows} s/(?<one>a)/x\${one}/ xann`.matchAll(/(\S+) (\S+)/g)) {
      assert.equal(name("ann@HOME", { rules: `RULE:[1:$1]${rule}` }), `${short}@HOME`, rule);
    }
    for (const pattern of ["\\p{L}", "\\h", "\\0141", "\\x{61}", "[a[b]]", "[a-z&&b]"]) {
      assert.throws(() => parseNameRules(`RULE:[1:$1](${pattern})`), /does not support/);
    }
  });

  it("stays whole after a faulty rule, which would give all users one name", () => {
    const replacements = ["$1", "${one}", "$", "\\"].map((to) => `[1:$1]s/.+/${to}/`);
    for (const rule of ["[1:$2]", "[1:$10]", "[1:$]", ...replacements]) {
      const options = { rules: `RULE:${rule} DEFAULT`, removesRealm: true };
      assert.equal(name("ann@HOME", options), "ann@HOME");
      assert.equal(name("app/host@HOME", options), "app/host");
    }
  });

  it("refuses invalid name rules", () => {
    assert.throws(() => parseNameRules("DEFAULT RULE"), /the name rule 'DEFAULT RULE' cannot/);
    assert.throws(() => parseNameRules("RULE:[1:$1]([)"), /its pattern is wrong/);
    assert.throws(() => parseNameRules("xDEFAULT"), { code: "CONFIG", message: /auth_to_local/ });
  });

  it("is accepted from a member only with a configured host", () => {
    const hosts = new Set(["a.example"]);
    assert.equal(memberName("zk/a.example@HOME", "zk/a.example@HOME", hosts), "zk/a.example@HOME");
    for (
      const [principal, asked] of [["zk/b@H", "zk/b@H"], ["zk@H", "zk@H"], ["zk/a.example", "x"]]
    ) {
      assert.ok(memberName(principal, asked, hosts).why.startsWith(principal));
    }
    assert.match(memberName("zk/a.example/c", "zk/a.example/c", hosts).why, /not the principal/);
  });
});

describe("an exchange with Kerberos", () => {
  /** A context that accepts any ticket and protects nothing. */
  const side = (changes = {}, nameOf = (principal, asked) => `${principal} ${asked}`) => {
    let closed = 0;
    const context = {
      accept: (token) => {
        if (token[0] === 0) throw new Fault("PROTOCOL", "the ticket is bad");
        return { token: Uint8Array.of(7), peer: "ann@HOME" };
      },
      initiate: (token, done) => done({ token: Uint8Array.of(9), isEstablished: token !== null }),
      wrap: (bytes) => bytes,
      unwrap: (bytes) => bytes,
      close: () => void (closed += 1),
      ...changes,
    };
    const acceptor = new KerberosAcceptor(context, nameOf);
    return { acceptor, initiator: new KerberosInitiator(context), closed: () => closed };
  };
  const run = (...tokens: number[][]) => {
    const { acceptor, closed } = side();
    const answers = tokens.map((token) => acceptor.step(Uint8Array.from(token)));
    return { last: answers.at(-1), closed: closed() };
  };

  it("offers no security layer, and then returns the name", () => {
    const offer = { token: Uint8Array.of(1, 0, 0, 0), user: null };
    assert.deepEqual(run([1], []), { last: offer, closed: 0 });
    const named = (user) => ({ last: { token: null, user }, closed: 1 });
    assert.deepEqual(run([1], [], [1, 0, 0, 0]), named("ann@HOME ann@HOME"));
    assert.deepEqual(run([1], [], [1, 0, 0, 0, 0x62]), named("ann@HOME b"));
  });

  it("fails for a bad ticket, no ticket, another security layer or a choice that is too short", () => {
    const rows = [[[0]], [[]], [[1], [], [4, 0, 0, 0]], [[1], [], [1]], [[1], [], []]];
    for (const tokens of rows) {
      const { last, closed } = run(...tokens);
      assert.ok(last !== undefined && "why" in last);
      assert.equal(closed, 1);
    }
  });

  const NO_LAYER = Uint8Array.of(1, 0, 0, 0);
  const TICKET = Uint8Array.of(9);
  const throwing = (error) => () => {
    throw error;
  };

  it("offers nothing before it knows the peer, and leaves out an empty answer", () => {
    const answers = [{ token: TICKET, peer: null }, { token: Uint8Array.of(), peer: "ann@HOME" }];
    const { acceptor } = side({ accept: () => answers.shift() });
    assert.deepEqual(acceptor.step(TICKET), { token: TICKET, user: null });
    assert.deepEqual(acceptor.step(TICKET), { token: NO_LAYER, user: null });
    assert.equal(acceptor.step(NO_LAYER).user, "ann@HOME ann@HOME");
  });

  it("fails for a principal that the name rules refuse", () => {
    const { acceptor, closed } = side({}, () => ({ why: "no rule" }));
    const answers = [TICKET, Uint8Array.of(), NO_LAYER].map((token) => acceptor.step(token));
    assert.deepEqual([answers[2], closed()], [{ why: "no rule" }, 1]);
  });

  /** The last answer of the initiator, whether it is done, and how often it closed its context. */
  const initiate = (tokens, changes = {}) => {
    const { initiator, closed } = side(changes);
    const answers = [];
    for (const token of [null, ...tokens]) initiator.step(token, (answer) => answers.push(answer));
    assert.equal(answers.length, tokens.length + 1);
    return [answers.at(-1), initiator.isDone, closed()];
  };

  it("is done for the initiator only when it has chosen no security layer", () => {
    assert.deepEqual(initiate([]), [TICKET, false, 0]);
    assert.deepEqual(initiate([TICKET]), [TICKET, false, 0]);
    assert.deepEqual(initiate([TICKET, Uint8Array.of(7, 1, 0, 0)]), [NO_LAYER, true, 1]);
    for (const offer of [Uint8Array.of(6, 1, 0, 0), null]) {
      assert.deepEqual(initiate([TICKET, offer]), [
        { why: "it insists on a security layer" },
        false,
        1,
      ]);
    }
  });

  it("fails for the initiator with the fault of its context", () => {
    const fault = new Fault("PROTOCOL", "the token is bad");
    const failed = [{ why: fault.message }, false, 1];
    assert.deepEqual(initiate([], { initiate: (_, done) => done(fault) }), failed);
    assert.deepEqual(initiate([TICKET, NO_LAYER], { unwrap: throwing(fault) }), failed);
  });

  it("does not take our own mistake for a refusal", () => {
    const mistake = throwing(new RangeError());
    assert.throws(() => side({ accept: mistake }).acceptor.step(TICKET), RangeError);
    assert.throws(() => initiate([TICKET, NO_LAYER], { unwrap: mistake }), RangeError);
  });

  it("says what to install when koffi is missing", () => {
    const missing = () => {
      throw new Error("Cannot find module");
    };
    assert.throws(() => new GssLibrary(null, missing), /needs the npm package koffi.*npm install/);
  });
});
