// Sound stores that a runtime cannot use. The operator must hear of them before a handshake fails.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, it } from "node:test";
import { CredentialFiles, isDeno } from "../../lib/host/credentials.ts";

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

function load(keyStore, trustStore = null) {
  const notes = [];
  const options = { keyStore, trustStore, versions: ["TLSv1.3"], ciphers: null, reloads: true };
  const note = (level, _area, _text, { why }) => notes.push(`${level}: ${why}`);
  return { files: new CredentialFiles({ ...options, isMember: true }, note), notes };
}

for (const kind of ["ed448", "rsa-pss"]) {
  it(`Deno refuses an ${kind} key at the start, and keeps the old key at a renewal`, () => {
    const { files } = load(storeOf("own", "ed25519"));
    const { context } = files.current("server");
    const renewed = storeOf("own", kind);
    assert.equal(files.whyNotLoaded() !== null, isDeno);
    assert.equal(files.current("server").context === context, isDeno);
    if (isDeno) assert.throws(() => load(renewed), RegExp(`cannot use \\w+ ${kind} key`));
  });
}

it("a member warns if it would refuse the signature of its own certificate", () => {
  const ca = storeOf("ca", "ec -pkeyopt ec_paramgen_curve:P-521");
  const warnings = (hash, trusted) => {
    const own = storeOf("own", `ed25519 -${hash}`, ca);
    return load(own, trusted).notes.join();
  };
  assert.match(warnings("sha256", ca), isDeno ? /^warn: CN=own: .*P-521 only with SHA-384/ : /^$/);
  assert.equal(warnings("sha384", ca), "");
  assert.equal(warnings("sha256", storeOf("other", "ed25519")), "");
  // A certificate that is itself trusted needs no signature.
  assert.equal(warnings("sha256", { ...ca, parts: [ca.path, `${dir}/own.crt`] }), "");
});
