// What the self-test asks of the machine: certificates, their files, and file handles.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { certificateFlaw } from "../../lib/admin/outlook.ts";
import { CredentialFiles } from "../../lib/host/credentials.ts";
import { ownPath } from "../../lib/launch/paths.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { ownRuntime, zkpeerCommand } from "../support/servers/zkpeer.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-self-test-"));
after(() => rmSync(dir, { recursive: true }));
const root = issue({ name: "Root", isCa: true });
const path = join(dir, "own.pem");
const renew = (days) => pemStore(path, issue({ issuer: root, days: [-1, days] }));
const daysLeft = ({ endsAt }) => Math.round((endsAt - Date.now()) / 86_400_000);

function load(reloads) {
  const store = (path) => ({ path, type: "PEM", password: "", passwordPath: null });
  const trustStore = store(pemTrust(join(dir, "ca.pem"), root));
  const options = { keyStore: store(path), trustStore, versions: ["TLSv1.3"], ciphers: null };
  return new CredentialFiles({ ...options, reloads }, () => {});
}

it("a renewed store that is not loaded is told, but not one that was only written again", () => {
  renew(10);
  const files = load(false);
  const bytes = readFileSync(path);
  writeFileSync(path, `${bytes}\n`);
  assert.equal(files.whyNotLoaded(), null);
  renew(400);
  assert.match(files.whyNotLoaded(), /the old ones are still in use/);
  assert.equal(daysLeft(files), 10);
  rmSync(path);
  assert.match(files.whyNotLoaded(), /the next start would fail/);
  writeFileSync(path, bytes);
  assert.equal(files.whyNotLoaded(), null);
});

it("a store that may be reloaded is loaded without a connection", () => {
  renew(10);
  const files = load(true);
  writeFileSync(path, "half a file");
  assert.match(files.whyNotLoaded(), /the next start would fail/);
  renew(400);
  assert.deepEqual([files.whyNotLoaded(), daysLeft(files)], [null, 400]);
});

it("a certificate ends with its issuer", () => {
  const issuer = issue({ name: "Middle", issuer: root, isCa: true, days: [-1, 5] });
  pemStore(path, issue({ issuer, days: [-1, 400] }), issuer);
  assert.equal(daysLeft(load(false)), 5);
});

it("a certificate warns for 30 days, and only that for members ends elections", () => {
  const code = (use, days) => certificateFlaw({ use, endsAt: days * 86_400_000 }, 0)?.code;
  assert.deepEqual(
    [code("members", 30.1), code("members", 29.9), code("members", -1), code("clients", -1)],
    [undefined, "certificate-ends", "certificate-expired", "certificate-ends"],
  );
});

it("a process knows that it has too few file handles, and keeps none for the test", () => {
  const script = join(dir, "handles.mts");
  writeFileSync(
    script,
    `import { hasHandles } from ${JSON.stringify(ownPath("lib/host/handles.ts"))};
    console.log([hasHandles(16), hasHandles(200), hasHandles(16)].join());`,
  );
  const command = zkpeerCommand(ownRuntime, [], undefined, script);
  const out = execFileSync("sh", ["-c", 'ulimit -n 200; exec "$@"', "sh", ...command]);
  assert.equal(`${out}`, "true,false,true\n");
});
