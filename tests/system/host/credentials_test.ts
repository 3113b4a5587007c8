// Sound stores that a runtime cannot use. The operator must hear of them before a handshake fails.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, it } from "node:test";
import { CredentialFiles, isDeno } from "../../../lib/host/tls/credentials.ts";
import { lacking } from "../../support/programs.ts";

const skip = lacking("openssl");
const dir = mkdtempSync(`${tmpdir()}/zkpeer-credentials-`);
after(() => rmSync(dir, { recursive: true }));

/** `kind` are the words after OpenSSL's `-newkey`. */
function storeOf(name, kind, issuer) {
  const [key, path] = [`${dir}/${name}.key`, `${dir}/${name}.crt`];
  const signer = issuer ? ["-CAkey", issuer.parts[0], "-CA", issuer.path] : [];
  const files = ["-keyout", key, "-out", path, ...signer];
  const words = `req -x509 -nodes -subj /CN=${name} -newkey ${kind}`.split(" ");
  execFileSync("openssl", [...words, ...files], { stdio: "pipe" });
  return { path, parts: [key, path], type: "PEM", password: "", passwordPath: null };
}

function load(keyStore, trustStore = null, isMember = true) {
  const notes = [];
  const options = { keyStore, trustStore, versions: ["TLSv1.3"], ciphers: null, reloads: true };
  const note = (level, _area, _text, { why }) => notes.push(`${level}: ${why}`);
  const checkedAs = isMember ? ["server", "client"] : [];
  return { files: new CredentialFiles({ ...options, isMember, checkedAs }, note), notes };
}

const SECP256K1 = "ec -pkeyopt ec_paramgen_curve:secp256k1";

for (const [kind, words = kind] of [["ed448"], ["rsa-pss"], ["secp256k1", SECP256K1]]) {
  it(
    `Deno refuses an ${kind} key at the start, and keeps the old key at a renewal`,
    { skip },
    () => {
      const { files } = load(storeOf("own", "ed25519"));
      const { context } = files.current("server");
      const renewed = storeOf("own", words);
      assert.equal(files.whyNotLoaded() !== null, isDeno);
      assert.equal(files.current("server").context === context, isDeno);
      if (isDeno) assert.throws(() => load(renewed), RegExp(`cannot use \\w+ ${kind} key`));
    },
  );
}

it("a member's next connection has a renewed store at once", { skip }, () => {
  const { files } = load(storeOf("own", "ed25519"));
  const [{ now }, time] = [Date, Date.now()];
  Date.now = () => time;
  try {
    const { context } = files.current("client");
    assert.equal(files.current("client").context, context);
    storeOf("own", "rsa:2048");
    assert.notEqual(files.current("client").context, context);
  } finally {
    Date.now = now;
  }
});

it("a member warns if it would refuse the signature of its own certificate", { skip }, () => {
  const ca = storeOf("ca", "ec -pkeyopt ec_paramgen_curve:P-521");
  const warnings = (hash, trusted) => {
    const own = storeOf("own", `ed25519 -${hash}`, ca);
    const parts = trusted.parts.filter((part) => part.endsWith(".crt"));
    return load(own, { ...trusted, parts }).notes.join();
  };
  assert.match(
    warnings("sha256", ca),
    isDeno ? /^warn: the certificate of CN=own: .*P-521 only with SHA-384/ : /^$/,
  );
  assert.equal(warnings("sha384", ca), "");
  assert.match(
    warnings("sha256", storeOf("other", "ed25519")),
    /no certificate of the trust store/,
  );
  // A certificate that is itself trusted needs no signature.
  assert.equal(warnings("sha256", { ...ca, parts: [ca.path, `${dir}/own.crt`] }), "");
});

it(
  "a server warns of its own certificate if others must refuse its purpose or its key",
  { skip },
  () => {
    const warnings = (usage, isMember) => {
      const own = storeOf("own", `ed25519 -addext extendedKeyUsage=${usage}`);
      return load(own, null, isMember).notes.map((note) => /^warn: .* as a (\w+)$/.exec(note)[1]);
    };
    assert.deepEqual(warnings("serverAuth", false), []);
    assert.deepEqual(warnings("serverAuth", true), ["client"]);
    assert.deepEqual(warnings("clientAuth", false), ["server"]);
    assert.deepEqual(warnings("clientAuth", true), ["server"]);
    assert.deepEqual(warnings("serverAuth,clientAuth", true), []);
    for (const curve of ["P-256", "P-384", "P-521"]) {
      assert.deepEqual(load(storeOf("own", `ec -pkeyopt ec_paramgen_curve:${curve}`)).notes, []);
    }
    if (!isDeno) assert.match(load(storeOf("own", SECP256K1)).notes.join(), /^warn: .*curve P-256/);
  },
);

it("each block of a PEM store that has no effect gets a warning", { skip }, () => {
  const ca = storeOf("ca", "ed25519");
  const [own, other] = [storeOf("own", "ed25519", ca), storeOf("other", "ed25519")];
  const trust = { ...ca, parts: [ca.path] };
  const plus = (store, part) => ({ ...store, parts: [...store.parts, part] });
  const rows = [
    [own, trust, /^$/],
    [own, own, /^$/],
    [plus(own, ca.path), trust, /^$/],
    [plus(own, other.path), trust, /^warn: block 3 .* is not in the chain of the key$/],
    [plus(own, other.parts[0]), trust, /^warn: block 3 .* is a second key$/],
    [own, plus(trust, other.parts[0]), /^warn: block 2 .* is a key in a trust store$/],
  ];
  for (const [keys, anchors, wanted] of rows) {
    assert.match(load(keys, anchors).notes.join(), wanted);
  }
});

it("a PEM store that ends inside a certificate is used, with a warning", { skip }, () => {
  const ca = storeOf("ca", "ed25519");
  const own = storeOf("own", "ed25519", ca);
  const [text, cut] = [readFileSync(ca.path, "latin1"), `${dir}/cut.crt`];
  const withCut = (store) => ({ ...store, parts: [...store.parts, cut] });
  const trust = { ...ca, parts: [ca.path] };
  for (let length = "-----BEGIN ".length; length <= text.length; length += 1) {
    writeFileSync(cut, text.slice(0, length));
    const wanted = length < text.trimEnd().length ? /^warn: [^,]*END line[^,]*$/ : /^$/;
    const stores = length % 2 === 0 ? [withCut(own), trust] : [own, withCut(trust)];
    assert.match(load(...stores).notes.join(), wanted, `${length} characters`);
  }
});
