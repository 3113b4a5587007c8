// A member whose certificate is bad is refused by Java's servers and by ours. Our log names the
// cause. The other members go on without an election.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { issue, revoke } from "../support/pki/certificates.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { ASCII_PASSWORD, opensslStore, pemStore, storesOf } from "../support/pki/key_stores.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { until } from "../support/until.ts";

/** What a server of ours logs when it refuses a member that dials it. */
const REFUSES = {
  stranger: /shows no certificate; it may have none of an authority in our trust store/,
  expired: /the certificate of CN=member: it expired on/,
  revoked: /the certificate of CN=member: it is revoked/,
};
/** What it logs when a Java server refuses it. Only that server's log has the cause. */
const REFUSED = /server [12] closes our election connections at once .*refuses our certificate/;

describe("a member with a bad certificate", () => {
  const rows = [["3.8.6", [OURS, OURS, "3.8.6"]], ["3.9.6", ["3.9.6", "3.9.6", OURS]]];
  for (const [version, kinds] of rows) {
    const skip = javaUnavailable(version) ?? false;
    const who = kinds[2] === OURS
      ? `ours is refused by Java ${version}`
      : `Java ${version} is refused by ours`;
    it(`${who}, with the cause in our log`, { skip }, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-refused-"));
      const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
      const other = issue({ name: "Other", isCa: true, keyType: "rsa" });
      let revoked = [];
      const http = createServer((_request, response) => response.end(revoke(root, revoked)));
      await new Promise((done) => http.listen(0, "127.0.0.1", done));
      const crlUrl = `http://127.0.0.1:${http.address().port}/root.crl`;
      const made = await MixedEnsemble.lay(kinds, {
        settings: {
          sslQuorum: "true",
          "ssl.quorum.crl": "true",
          "ssl.quorum.keyStore.location": join(dir, "own.p12"),
          "ssl.quorum.keyStore.password": ASCII_PASSWORD,
          "ssl.quorum.trustStore.location": join(dir, "ca.p12"),
          "ssl.quorum.trustStore.password": ASCII_PASSWORD,
        },
      });
      const member = { name: "member", issuer: root, keyType: "rsa", crlUrl };
      const hosts = [made.seat(1).host, "127.0.0.1"];
      const bad = {
        stranger: issue({ ...member, issuer: other, hosts }),
        expired: issue({ ...member, hosts, days: [-9, -2] }),
        revoked: issue({ ...member, hosts }),
      };
      revoked = [bad.revoked];
      const ours = made.sids.filter((sid) => made.seat(sid).kind === OURS);
      const causes = kinds[2] === OURS ? { stranger: REFUSED } : REFUSES;
      try {
        storesOf(dir, issue({ ...member, hosts }), root);
        await made.startAll();
        await made.align("/before");
        await made.stop(3);
        const leader = await made.leader();
        for (const what of Object.keys(causes)) {
          const certificate = bad[what];
          const pem = pemStore(join(dir, `${what}.pem`), certificate, root);
          const store = opensslStore(join(dir, `${what}.p12`), pem, ASCII_PASSWORD);
          made.configure({ "ssl.quorum.keyStore.location": store });
          const before = ours.map((sid) => made.isRunning(sid) ? made.server(sid).log().length : 0);
          await made.start(3);
          const news = () =>
            ours.map((sid, i) => made.server(sid).log().slice(before[i])).join("\n");
          await until(() => causes[what].test(news()), `the cause in our log: ${what}`);
          await made.stop(3);
          assert.equal(await made.leader(), leader, what);
        }
        made.configure({ "ssl.quorum.keyStore.location": join(dir, "own.p12") });
        await made.start(3);
        assert.deepEqual(await made.serving([3]), ["follower"]);
      } finally {
        await made.close();
        http.close();
        http.closeAllConnections();
        rmSync(made.dir, { recursive: true, force: true });
        rmSync(dir, { recursive: true, force: true });
      }
    });
  }
});
