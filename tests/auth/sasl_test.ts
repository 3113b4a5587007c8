// DIGEST-MD5 against exchanges that were recorded with the JDK's server and client, and with
// pure-sasl.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DigestAcceptor } from "../../lib/server/auth/mechanism.ts";
import {
  answerChallenge,
  checkResponse,
  CLIENT_SERVICE,
  digestChallenge,
  isProof,
  nonceText,
} from "../../lib/server/auth/sasl.ts";
import { digestResponse } from "../support/clients/digest_md5.ts";

const bytes = (text) => new Uint8Array(Buffer.from(text));
const text = (token) => Buffer.from(token).toString();

interface Exchange {
  readonly user: string;
  readonly password: string;
  readonly nonce: string;
  readonly cnonce: string;
  readonly response: string;
  readonly proof: string;
}

/** Recorded with the DIGEST-MD5 of Java 17 on both sides. */
const JAVA: Exchange[] = [
  {
    user: "eva",
    password: "päss",
    nonce: "BLGUJ2QAPpPWyaQmakJm/FqrL/+OCCzaLNDUoExb",
    cnonce: "T5xq/wApcmWbRoedhrs7Y8mNgRf8hygcJSpIocep",
    response: "5107a1a9d3bcef659a10babf769df33b",
    proof: "9d161e41be8ec8f748ab6ab2c9def753",
  },
  {
    user: "zoë",
    password: "pαss",
    nonce: "reITQ5GN+XL3092HidkGw1o6s15+JNqlgXNeIOUI",
    cnonce: "TCGTEozsHtEBV5vbqv5c3dbVer/WJrImbS/GHN8n",
    response: "b62b7481d1ee068c2abe67a0b153a4b7",
    proof: "3b2a4c65b42048b95ba2341953ff9cf9",
  },
  {
    user: "zα",
    password: "päss",
    nonce: "C+YSIW0fYNh3WHpJ+MqRa0LSYKPxLu0hz/Mc1JHN",
    cnonce: "0pG2M5QfU7wVZcJTSpHd5F5zMC43vAapyWki+bw8",
    response: "52c9f94fe16cbde8af2da672d414a4f7",
    proof: "9a344bcd6c12b4626693b847a40a2c1f",
  },
  {
    user: 'a"b\\c, d',
    password: 'x "y" \\z',
    nonce: "GeeYLMLArMjyMRCUr75A4mA2RkO2WJ3vCCTIJovF",
    cnonce: "AKcTr8yff6YbmgnQi2dsiAGtIOVnIdg0kXa2oiPC",
    response: "a1e6d7ccc6a2c3d93298b3604422d8fb",
    proof: "73e935ab291495e6272abbe827548d96",
  },
];

const quote = (value: string): string => `"${value.replace(/["\\]/g, "\\$&")}"`;
const javaResponse = ({ user, nonce, cnonce, response }: Exchange): string =>
  `charset=utf-8,username=${quote(user)},realm="zk-sasl-md5",nonce="${nonce}",nc=00000001,` +
  `cnonce="${cnonce}",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=${response},` +
  `qop=auth,authzid=${quote(user)}`;

/** kazoo 2.11 with pure-sasl 0.6 at a server of Java 3.9.5. */
const KAZOO = 'qop=auth,realm="zk-sasl-md5",username="bob",' +
  'nonce="9MblKatHamiyK95Hkw7RKmcvAgziBV0tMe0BH3Nt",cnonce="5112258477860427",nc=00000001,' +
  'digest-uri="zookeeper/zk-sasl-md5",response=d945a7459509bc7fe7c1947d6ca31cac';
const KAZOO_NONCE = "9MblKatHamiyK95Hkw7RKmcvAgziBV0tMe0BH3Nt";
const BOB = new Map([["bob", 'bob, "pw"']]);

describe("the server's side of DIGEST-MD5", () => {
  it("sends Java's challenge", () => {
    const nonce = nonceText(new Uint8Array(30));
    assert.equal(nonce.length, 40);
    assert.equal(
      text(digestChallenge(CLIENT_SERVICE, nonce)),
      `realm="zk-sasl-md5",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`,
    );
  });

  for (const exchange of JAVA) {
    it(`accepts Java's response of ${exchange.user}, and answers as Java does`, () => {
      const { user, password, nonce, proof } = exchange;
      const response = bytes(javaResponse(exchange));
      const checked = checkResponse(CLIENT_SERVICE, nonce, response, new Map([[user, password]]));
      assert.deepEqual(checked, { user, proof: bytes(`rspauth=${proof}`) });
    });
  }

  it("accepts the response of pure-sasl", () => {
    assert.deepEqual(checkResponse(CLIENT_SERVICE, KAZOO_NONCE, bytes(KAZOO), BOB), {
      user: "bob",
      proof: bytes("rspauth=fb038b32a90a2219f30f91a5884bbec8"),
    });
  });

  it("accepts a response without qop, and one of 4096 bytes", () => {
    for (const response of [KAZOO.replace("qop=auth,", ""), KAZOO.padEnd(4096)]) {
      assert.equal(checkResponse(CLIENT_SERVICE, KAZOO_NONCE, bytes(response), BOB).user, "bob");
    }
  });

  it("refuses a user who asks for another identity", () => {
    const login = (authzid) => {
      const side = new DigestAcceptor(CLIENT_SERVICE, "n", new Map([["ann", "a"], ["bob", "b"]]));
      const asked = { user: "ann", password: "a", authzid };
      const answer = side.step(digestResponse(CLIENT_SERVICE, side.step(bytes("")).token, asked));
      return answer.user ?? answer.why;
    };
    assert.deepEqual([undefined, "ann", "bob"].map(login), [
      "ann",
      "ann",
      'user "ann" asks to be "bob"',
    ]);
  });

  it("applies the name rules only to a user with an @", () => {
    const login = (user, nameOf) => {
      const side = new DigestAcceptor(CLIENT_SERVICE, "n", new Map([[user, "pw"]]), nameOf);
      const { token } = side.step(bytes(""));
      return side.step(
        answerChallenge(CLIENT_SERVICE, token, { user, password: "pw" }, "c").response,
      );
    };
    assert.equal(login("ann@HOME", () => "short").user, "short");
    assert.equal(login("ann", () => "short").user, "ann");
    assert.equal(login("ann@HOME", null).user, "ann@HOME");
    assert.deepEqual(login("ann@HOME", () => ({ why: "no rule" })), { why: "no rule" });
  });

  const refused: [string, string, RegExp][] = [
    ["an empty response", "", /another nonce/],
    ["bytes that are no list", "\0\x01", /malformed/],
    ["a directive that comes twice", `${KAZOO},qop=auth`, /malformed/],
    ["an open quote", `${KAZOO},x="`, /malformed/],
    ["more than 4096 bytes", `${KAZOO},x="${"x".repeat(4096)}"`, /malformed/],
    ["another nonce", KAZOO.replace("9Mbl", "9Mbm"), /another nonce/],
    ["another count", KAZOO.replace("nc=00000001", "nc=00000002"), /another nc/],
    ["another realm", KAZOO.replace('realm="zk-', 'realm="'), /another realm/],
    ["another service", KAZOO.replace("zookeeper/", "imap/"), /another digest-uri/],
    ["integrity protection", KAZOO.replace("qop=auth", "qop=auth-int"), /another qop/],
    ["no user", KAZOO.replace("username", "x"), /incomplete/],
    ["no cnonce", KAZOO.replace("cnonce", "x"), /incomplete/],
    ["no hash", KAZOO.replace(/,response=.*/, ""), /incomplete/],
    ["an empty hash", KAZOO.replace(/response=.*/, "response="), /wrong password for "bob"/],
    ["another hash", KAZOO.replace("d945", "d946"), /wrong password for "bob"/],
    ["an unknown user", KAZOO.replace('"bob"', '"eve"'), /user "eve" is unknown/],
    ["the user of a prototype", KAZOO.replace('"bob"', '"constructor"'), /is unknown/],
  ];
  for (const [what, response, why] of refused) {
    it(`refuses ${what}`, () => {
      const checked = checkResponse(CLIENT_SERVICE, KAZOO_NONCE, bytes(response), BOB);
      assert.ok("why" in checked);
      assert.match(checked.why, why);
    });
  }
});

describe("the client's side of DIGEST-MD5", () => {
  for (const exchange of JAVA) {
    it(`answers for ${exchange.user} as Java's client does, and knows the server's proof`, () => {
      const challenge = digestChallenge(CLIENT_SERVICE, exchange.nonce);
      const answer = answerChallenge(CLIENT_SERVICE, challenge, exchange, exchange.cnonce);
      assert.ok("response" in answer);
      assert.equal(text(answer.response), javaResponse(exchange));
      assert.equal(isProof(bytes(`rspauth=${exchange.proof}`), answer.proof), true);
      for (const other of ["", "rspauth=", "rspauth", `rspauth=${exchange.response}`]) {
        assert.equal(isProof(bytes(other), answer.proof), false);
      }
    });
  }

  it("answers a challenge of 2048 bytes without a realm, and takes no longer proof", () => {
    const challenge = bytes('nonce="x",algorithm=md5-sess,qop="auth-int, auth"'.padEnd(2048));
    const { response, proof } = answerChallenge(CLIENT_SERVICE, challenge, JAVA[0], "c");
    assert.match(text(response), /,realm="",/);
    const proves = (length) => isProof(bytes(`rspauth=${proof}`.padEnd(length)), proof);
    assert.deepEqual([2048, 2049].map(proves), [true, false]);
  });

  it("refuses challenges that it cannot answer", () => {
    const rows: [string, RegExp][] = [
      ["", /does not offer DIGEST-MD5/],
      ["algorithm=md5-sess", /does not offer DIGEST-MD5/],
      ['nonce="x",algorithm=md5-sess'.padEnd(2049), /does not offer DIGEST-MD5/],
      ['nonce="x"', /does not offer DIGEST-MD5/],
      ['nonce="x",algorithm=md5-sess,qop="auth-conf"', /protect the whole connection/],
    ];
    for (const [challenge, why] of rows) {
      const answer = answerChallenge(CLIENT_SERVICE, bytes(challenge), JAVA[0], "c");
      assert.ok("why" in answer);
      assert.match(answer.why, why);
    }
  });
});
