// The start of a TLS 1.2 handshake (RFC 5246): names of suites, our hello, the server's certificate.

import assert from "node:assert/strict";
import { it } from "node:test";
import { toHex } from "../../lib/base/hex_bytes.ts";
import { opensslCipher } from "../../lib/server/tls/ciphers.ts";
import { certificateIn, clientHello } from "../../lib/server/tls/hello.ts";
import { issue } from "../support/pki/certificates.ts";

const sized = (bytes) => [bytes.length >> 8, bytes.length & 255, ...bytes];
const record = (bytes, type = 22) => [type, 3, 3, ...sized(bytes)];
const message = (type, bytes) => [type, 0, ...sized(bytes)];
const chainOf = (...ders) => message(11, [0, ...sized(ders.flatMap((der) => [0, ...sized(der)]))]);
const nameIn = (...records) => certificateIn(Uint8Array.from(records.flat()))?.name ?? null;
const messages = [...message(2, [3, 3]), ...chainOf(issue({ name: "zk1" }).der, issue().der)];

it("a cipher suite gets the name that `openssl ciphers -stdname` lists", () => {
  const rows = [
    ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
    ["TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384", "ECDHE-ECDSA-AES256-SHA384"],
    ["TLS_DHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "DHE-RSA-CHACHA20-POLY1305"],
    ["SSL_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
  ];
  for (const [java, openssl] of rows) assert.equal(opensslCipher(java), openssl);
  for (const other of ["TLS_AES_128_GCM_SHA256", `!${rows[0][0]}`, `${rows[0][0]}:HIGH`]) {
    assert.equal(opensslCipher(other), other);
  }
});

it("the hello offers ECDHE with AES-GCM, for servers with EC and RSA keys", () => {
  const hello = clientHello(new Uint8Array(32).fill(7));
  assert.deepEqual([...hello], record(message(1, hello.subarray(9))));
  let rest = toHex(hello.subarray(9));
  const take = (bytes = parseInt(take(2), 16)) => {
    const taken = rest.slice(0, 2 * bytes);
    rest = rest.slice(2 * bytes);
    return taken;
  };
  assert.equal(take(35), `0303${"07".repeat(32)}00`);
  assert.match(take(), /c02b.*c02f/);
  assert.equal(take(2), "0100");
  assert.equal(2 * parseInt(take(2), 16), rest.length);
  const extensions = {};
  while (rest !== "") extensions[take(2)] = take();
  const { "000a": groups, "000d": signatures, ...others } = extensions;
  assert.match(groups, /0017/); // P-256
  assert.match(signatures, /0403.*0401/); // ECDSA and RSA with SHA-256
  assert.deepEqual(others, { "000b": "0100", "0017": "", ff01: "00" }); // RFC 8422, 7627, 5746
});

it("the server's certificate is found wherever records split it, also around an alert", () => {
  for (let at = 0; at < messages.length; at += 13) {
    const [head, tail] = [messages.slice(0, at), messages.slice(at)];
    assert.equal(nameIn(record(head), record([1, 112], 21), record(tail)), "CN=zk1");
  }
});

it("an answer has no certificate if it is cut short, empty or malformed", () => {
  const answers = [[], record(messages).slice(0, -1), record(chainOf()), record(chainOf([1, 2]))];
  for (const answer of answers) assert.equal(certificateIn(Uint8Array.from(answer)), null);
});
