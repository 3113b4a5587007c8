// The check of a new key store does what security.md says in "Renewing certificates".

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { it } from "node:test";
import { runHere } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const root = issue({ name: "Root", isCa: true });
const MEMBER = {
  "server.1": "127.0.0.1:1:2",
  standaloneEnabled: "false",
  initLimit: "5",
  syncLimit: "2",
  "ssl.quorum.hostnameVerification": "false",
};
const USES = [
  ["clients", "ssl", { "client.portUnification": "true" }],
  ["members", "ssl.quorum", { ...MEMBER, sslQuorum: "true" }],
  ["the AdminServer", "ssl.quorum", { "admin.enableServer": "true", "admin.forceHttps": "true" }],
];

for (const [use, prefix, settings] of USES) {
  it(`--check-config reads a new store for ${use}, and says when it reads none`, () =>
    inPlace(settings, async ({ dir, dataDir, cfgFile }) => {
      const store = (name, days) => pemStore(`${dir}/${name}.pem`, issue({ issuer: root, days }));
      writeFileSync(`${dataDir}/myid`, "1");
      const lines = ["ssl", "ssl.quorum"].flatMap((kind) => [
        `${kind}.keyStore.location=${store("old", [-1, 300])}\n`,
        `${kind}.trustStore.location=${pemTrust(`${dir}/ca.pem`, root)}\n`,
      ]);
      writeFileSync(cfgFile, lines.join(""), { flag: "a" });
      const check = async (kind, file) => {
        const set = ["--set", `${kind}.keyStore.location=${file}`];
        const { code, err } = await runHere(["serve", cfgFile, "--check-config", ...set]);
        return `${code} ${err}`;
      };
      assert.match(await check(prefix, store("new", [-1, 300])), /^0 (?![^]*(store|certificate))/i);
      assert.match(await check(prefix, store("new", [-9, -1])), /^5 [^]*warning: .*expired/);
      assert.match(await check(prefix, store("new", [1, 9])), /^5 [^]*warning: .*not valid yet/);
      // Only members check each other by the same trust store.
      const foreign = pemStore(`${dir}/foreign.pem`, issue({ issuer: issue({ isCa: true }) }));
      const expected = use === "members" ? /^5 [^]*trust store refuses our own/ : /^0 /;
      assert.match(await check(prefix, foreign), expected);
      assert.match(await check(prefix, `${dir}/none.pem`), /^2 /);
      const other = prefix === "ssl" ? "ssl.quorum" : "ssl";
      assert.match(await check(other, `${dir}/none.pem`), /^5 [^]*warning: .* is not read/);
    }));
}
