// What the self-test asks of the machine: certificates, their files, and file handles.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { certificateFailure } from "../../../lib/server/admin/self_test_report.ts";
import { CredentialFiles } from "../../../lib/host/tls/credentials.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { ownRuntime, zkpeerCommand } from "../../support/servers/zkpeer.ts";

const DAY = 86_400_000;
const dir = mkdtempSync(join(tmpdir(), "zkpeer-self-test-"));
after(() => rmSync(dir, { recursive: true }));
const root = issue({ name: "Root", isCa: true });
const path = join(dir, "own.pem");
const renew = (days) => pemStore(path, issue({ issuer: root, days: [-1, days] }));
const daysLeft = ({ lives }) =>
  Math.round((Math.min(...lives.map(({ endsAt }) => endsAt)) - Date.now()) / DAY);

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

it("a look at the stores that does not wait for them finds the same", async () => {
  renew(10);
  const files = load(false);
  assert.equal(await files.whyNotLoadedLater(), null);
  renew(400);
  assert.match(await files.whyNotLoadedLater(), /the old ones are still in use/);
  rmSync(path);
  assert.match(await files.whyNotLoadedLater(), /the next start would fail/);
});

it("a certificate ends with its issuer", () => {
  const issuer = issue({ name: "Middle", issuer: root, isCa: true, days: [-1, 5] });
  pemStore(path, issue({ issuer, days: [-1, 400] }), issuer);
  assert.equal(daysLeft(load(false)), 5);
});

/** A life of so many days, of which some are left at the time 0. */
const life = (days, left, isIssuer = false) => ({
  beginsAt: (left - days) * DAY,
  endsAt: left * DAY,
  isIssuer,
});

it("a short-lived certificate warns in the last quarter of its life", () => {
  const code = (days, left) =>
    certificateFailure({ use: "members", lives: [life(days, left)] }, 0)?.code;
  for (const days of [1 / 24, 1, 6, 7, 30, 47, 64]) {
    assert.deepEqual(
      [1, 0.5, 0.3, 0.24, 0.01, -0.01].map((share) => code(days, share * days)),
      [
        undefined,
        undefined,
        undefined,
        "certificate-ends",
        "certificate-ends",
        "certificate-expired",
      ],
      `${days} days`,
    );
  }
  for (const days of [89.99, 90, 365, 3650]) {
    assert.deepEqual([code(days, 30.1), code(days, 29.9)], [undefined, "certificate-ends"]);
  }
});

it("a fresh short-lived certificate does not hide the end of its issuer", () => {
  const why = (...lives) => certificateFailure({ use: "clients", lives }, 0)?.why;
  assert.equal(why(life(1, 0.9), life(365, 40, true)), undefined);
  assert.match(why(life(1, 0.9), life(365, 20, true)), /^an issuer of its cert.* Jan 21 /);
  assert.match(why(life(1, 0.1), life(365, 20, true)), /^its certificate .* Jan 01 /);
});

it("a long-lived certificate warns for 30 days, and only that for members ends elections", () => {
  const code = (use, days) => certificateFailure({ use, lives: [life(365, days)] }, 0)?.code;
  assert.deepEqual(
    [code("members", 30.1), code("members", 29.9), code("members", -1), code("clients", -1)],
    [undefined, "certificate-ends", "certificate-expired", "certificate-ends"],
  );
});

it("a process knows that it has too few file handles, and keeps none for the test", () => {
  const script = join(dir, "handles.mts");
  writeFileSync(
    script,
    `import { hasHandles } from ${JSON.stringify(ownPath("lib/host/disk/handles.ts"))};
    console.log([hasHandles(16), hasHandles(200), hasHandles(16)].join());`,
  );
  const command = zkpeerCommand(ownRuntime, [], undefined, script);
  const out = execFileSync("sh", ["-c", 'ulimit -n 200; exec "$@"', "sh", ...command]);
  assert.equal(`${out}`, "true,false,true\n");
});
