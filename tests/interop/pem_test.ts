// PEM trust stores of many forms: zkpeer trusts what Java trusts, and tells of each block that differs.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { parseCertificate } from "../../lib/server/tls/certificate.ts";
import { pemCertificates, pemRemarks } from "../../lib/server/tls/pem_certificates.ts";
import { Seeded } from "../support/generate.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts, javaUnavailable, prepare, runJava } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { runStatus } from "../support/status.ts";

const JAVA = "3.10.0";
const skip = javaUnavailable(JAVA) ?? false;

const trusted = (pem, ...words) =>
  `${execFileSync("openssl", ["x509", "-trustout", ...words], { input: pem })}`;
const labelled = (label) => (pem) => pem.replaceAll("CERTIFICATE", label);
const FORMS = [
  (pem) => pem,
  trusted,
  (pem) => trusted(pem, "-addtrust", "serverAuth", "-setalias", "one"),
  (pem) => trusted(pem, "-addreject", "clientAuth"),
  ...["X509 CERTIFICATE", "X.509 CERTIFICATE", "PKCS7", "X509 CRL"].map(labelled),
];
/** With these, zkpeer must read exactly what Java reads. */
const HARMLESS = [
  (text) => text,
  (text) => text.replaceAll("\n", "\r\n"),
  (text) => `subject=somebody\n${text}`,
  (text) => text.replace(/([^-])\n(?!-)/g, "$1"),
  (text) => text.replace(/^(?=.)/gm, "# "),
  (text) => text.replace(/^(?=\w)/gm, "#"),
];
const ODD = [
  (text) => text.replace(/^(?=.)/gm, "  "),
  (text) => text.replaceAll("\n", " \n"),
  (text) => text.replace(/-----.*-----/g, (line) => line.toLowerCase()),
  (text) => text.replaceAll("-----", "----"),
  (text) => text.replace(/-----END.*/, ""),
];

it("generated PEM files give the certificates of Java, or a warning", { skip }, async () => {
  const dice = new Seeded(1);
  const forms = ["a", "b", "c"].map((name) => issue({ name, isCa: true }))
    .map(({ pem }) => FORMS.map((form) => form(pem)));
  const files = Array.from({ length: 1000 }, (_, i) => {
    const changes = i % 2 === 0 ? HARMLESS : [...HARMLESS, ...ODD];
    return Buffer.from(forms.map((all) => dice.pick(changes)(dice.pick(all))).join(""));
  });
  const stdin = files.map((file) => file.toString("base64")).join("\n");
  const judge = ownPath("tests/support/pki/PemJudge.java");
  const { code, stdout, stderr } = await runJava(await prepare(JAVA), judge, [], { stdin });
  assert.equal(code, 0, stderr);
  const verdicts = stdout.split("\n");
  assert.equal(new Set(verdicts).size, 8, "each choice of the three certificates occurs");
  for (const [i, file] of files.entries()) {
    const java = verdicts[i].split(" ").filter((name) => name !== "");
    const ours = pemCertificates(file).map((der) => parseCertificate(der).name);
    const remarks = pemRemarks(file, { takesKey: false, takes: () => true });
    if (i % 2 === 0) assert.deepEqual(ours, java, `${file}`);
    // Earlier releases have trusted certificates with spaces, so those stay, with a warning.
    const spaced = remarks.filter(({ why }) => /Java would skip/.test(why));
    assert.equal(ours.filter((name) => !java.includes(name)).length, spaced.length, `${file}`);
    assert.equal(remarks.some(({ isLeftOut }) => isLeftOut), ours.length < 3, `${file}`);
  }
});

it(
  "both servers ignore the trust settings of an authority, and a commented one",
  { skip },
  async () => {
    const ports = await freePorts(2);
    const members = [JAVA, OURS].map((version, i) => (
      { version, settings: { secureClientPort: `${ports[i]}` } }
    ));
    await using(await MixedEnsemble.lay(members), async (mixed) => {
      const { host } = mixed.seat(1);
      const [rejected, commented] = ["rejected", "commented"].map((name) =>
        issue({ name, isCa: true })
      );
      const file = (name) => join(mixed.dir, `${name}.pem`);
      const keysOf = (name, issuer) =>
        pemStore(file(name), issue({ name, issuer, hosts: [host, "127.0.0.1"] }));
      const anchors = trusted(rejected.pem, "-addreject", "clientAuth") +
        commented.pem.replace(/^/gm, "#");
      writeFileSync(file("anchors"), anchors);
      mixed.configure({
        serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
        secureClientPortAddress: host,
        "ssl.keyStore.location": keysOf("server", rejected),
        "ssl.trustStore.location": file("anchors"),
      });
      await mixed.startAll();
      const ask = async (issuer) => {
        const stores = [
          "--trust-store",
          pemTrust(file("ca"), rejected),
          "--key-store",
          keysOf("client", issuer),
        ];
        const { out } = await runStatus(
          ports.map((port) => `${host}:${port}`).join(),
          "--json",
          ...stores,
        );
        return JSON.parse(out).members.map(({ silence }) => silence);
      };
      assert.deepEqual(await ask(rejected), [null, null]);
      assert.deepEqual(await ask(commented), ["needs-tls", "needs-tls"]);
      assert.match(
        mixed.server(2).log(),
        /TRUSTED CERTIFICATE\) has trust settings[^]*commented out/,
      );
    });
  },
);
