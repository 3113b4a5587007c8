// Generated chains, stores and revocation answers: who gets into Java, and who gets into zkpeer.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { tlsTrial } from "../support/differential/tls_trial.ts";
import { TlsProbe } from "../support/pki/tls_probe.ts";
import { javaUnavailable } from "../support/servers/java.ts";

const TRIALS = [
  { seed: 1, java: "3.9.5", check: "none", trustStore: "jks", mixtures: 20 },
  { seed: 2, java: "3.9.6", check: "ocsp", trustStore: "p12", mixtures: 20 },
  { seed: 3, java: "3.10.0", check: "crl", trustStore: "jks", mixtures: 20, isSplit: true },
];

describe("certificates beside Java", { skip: javaUnavailable() ?? false }, () => {
  const seen = [];
  let probe;
  before(() => void (probe = new TlsProbe()));
  after(() => probe.close());

  for (const trial of TRIALS) {
    it(`zkpeer accepts nobody whom Java refuses: ${JSON.stringify(trial)}`, async () => {
      seen.push(...await tlsTrial(probe, trial));
    });
  }

  it("docs/operate/security.md lists exactly the cases that zkpeer alone has refused", () => {
    const page = readFileSync(new URL("../../docs/operate/security.md", import.meta.url), "utf8");
    const table = page.slice(page.indexOf("| zkpeer alone refuses |")).split("\n\n")[0];
    const rows = table.split("\n").slice(2).map((line) => line.split("|")[1].trim());
    assert.deepEqual(rows.sort(), [...new Set(seen)].sort());
  });
});
