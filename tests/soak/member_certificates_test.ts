// An ensemble with TLS between its members becomes ours member by member, without a new setting,
// whatever its certificates name. After each step, the leader stops, and the other two go on.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { LAST_RELEASE, unpackLastRelease } from "../support/last_release.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";

const JAVA = "3.9.5";
const root = issue({ name: "Root", isCa: true });
const issueFor = (hosts) => issue({ name: "member", issuer: root, hosts });

/** The certificates of members on these hosts. */
const KINDS = {
  "one certificate for all hosts": (hosts) => Array(3).fill(issueFor(hosts)),
  "one certificate for no host": () => Array(3).fill(issueFor([])),
  "a certificate for each host": (hosts) => hosts.map((host) => issueFor([host])),
  "three certificates for no host": (hosts) => hosts.map(() => issueFor([])),
};

/** All connections come from 127.0.0.1. */
const PLACES = {
  "at listed addresses": () => Array(3).fill("127.0.0.1"),
  "behind NAT": () => Promise.all([1, 2, 3].map(loopback)),
};

const old = mkdtempSync(join(tmpdir(), "zkpeer-last-release-"));
before(() => unpackLastRelease(old));
after(() => rmSync(old, { recursive: true }));

async function upgrade(kind, hosts, certificates) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-certificates-"));
  const members = hosts.map((host, at) => ({
    version: kind,
    host,
    settings: {
      sslQuorum: "true",
      "ssl.quorum.keyStore.location": pemStore(join(dir, `${at}.pem`), certificates[at]),
      "ssl.quorum.trustStore.location": pemTrust(join(dir, "ca.pem"), root),
    },
  }));
  const launch = { checkout: old };
  await using(await MixedEnsemble.lay(members, { dir, launch }), async (mixed) => {
    await mixed.startAll();
    for (const sid of mixed.sids) {
      launch.checkout = undefined;
      await mixed.become(sid, OURS);
      await mixed.serving();
      await mixed.align(`/swapped-${sid}`);
      const leader = await mixed.leader();
      await mixed.stop(leader);
      await mixed.serving(mixed.sids.filter((other) => other !== leader));
      launch.checkout = leader > sid ? old : undefined;
      await mixed.start(leader);
      await mixed.serving();
      await mixed.align(`/back-${sid}`);
    }
  });
}

for (const kind of [OURS, JAVA]) {
  const from = kind === OURS ? LAST_RELEASE.version : `Java ${JAVA}`;
  const skip = kind === OURS ? false : javaUnavailable(JAVA) ?? false;
  describe(`an ensemble of ${from} keeps its quorum`, { skip }, () => {
    for (const [place, hostsOf] of Object.entries(PLACES)) {
      for (const [title, certificatesOf] of Object.entries(KINDS)) {
        it(`${place}, with ${title}`, async () => {
          const hosts = await hostsOf();
          await upgrade(kind, hosts, certificatesOf(hosts));
        });
      }
    }
  });
}
