// An ensemble with TLS between its members becomes ours member by member, without a new setting,
// whatever its certificates name. After each step, the leader stops, and the other two go on. Halfway,
// all certificates are renewed.

import assert from "node:assert/strict";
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
/** Java and the last release find each of the hosts in this common name. */
const wildcardFor = ([host]) => issue({ name: host.replace(/\d+$/, "*"), issuer: root });

/** The certificates of members on these hosts. */
const KINDS = {
  "one certificate for all hosts": (hosts) => Array(3).fill(issueFor(hosts)),
  "one certificate for no host": () => Array(3).fill(issueFor([])),
  "a certificate for each host": (hosts) => hosts.map((host) => issueFor([host])),
  "three certificates for no host": (hosts) => hosts.map(() => issueFor([])),
  "one wildcard certificate": (hosts) => Array(hosts.length).fill(wildcardFor(hosts)),
  "a wildcard certificate for each": (hosts) => hosts.map(() => wildcardFor(hosts)),
};

/** All connections come from 127.0.0.1. */
const PLACES = {
  "at listed addresses": () => Array(3).fill("127.0.0.1"),
  "behind NAT": async () => {
    const host = await loopback();
    return [1, 2, 3].map((last) => host.replace(/\d+$/, last));
  },
};

const old = mkdtempSync(join(tmpdir(), "zkpeer-last-release-"));
before(() => unpackLastRelease(old));
after(() => rmSync(old, { recursive: true }));

/** `body` also gets a function that writes the key stores, and what runs as our members. */
async function withMembers(kinds, hosts, certificates, options, body) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-certificates-"));
  const store = (sid, certificate) => pemStore(join(dir, `${sid}.pem`), certificate);
  const members = hosts.map((host, at) => ({
    version: kinds[at],
    host,
    settings: {
      sslQuorum: "true",
      "ssl.quorum.keyStore.location": store(at + 1, certificates[at]),
      "ssl.quorum.trustStore.location": pemTrust(join(dir, "ca.pem"), root),
    },
  }));
  const launch = {};
  const laid = await MixedEnsemble.lay(members, { dir, launch, ...options });
  await using(laid, (mixed) => body(mixed, store, launch));
}

function upgrade(kind, hosts, certificatesOf) {
  const kinds = hosts.map(() => kind);
  return withMembers(kinds, hosts, certificatesOf(hosts), {}, async (mixed, store, launch) => {
    launch.checkout = old;
    await mixed.startAll();
    for (const sid of mixed.sids) {
      const startAgain = async (other) => {
        launch.checkout = other > sid ? old : undefined;
        await mixed.start(other);
        await mixed.serving(mixed.sids, 60_000);
      };
      launch.checkout = undefined;
      await mixed.become(sid, OURS);
      await mixed.serving();
      await mixed.align(`/swapped-${sid}`);
      const leader = await mixed.leader();
      await mixed.stop(leader);
      await mixed.serving(mixed.sids.filter((other) => other !== leader));
      await startAgain(leader);
      await mixed.align(`/back-${sid}`);
      if (sid !== 2) continue;
      for (const [at, certificate] of certificatesOf(hosts).entries()) {
        await mixed.stop(at + 1);
        await mixed.serving(mixed.sids.filter((other) => other !== at + 1));
        store(at + 1, certificate);
        await startAgain(at + 1);
        await mixed.align(`/renewed-${at + 1}`);
      }
    }
  });
}

for (const kind of [OURS, JAVA]) {
  const from = kind === OURS ? LAST_RELEASE.version : `Java ${JAVA}`;
  const skip = kind === OURS ? false : javaUnavailable(JAVA) ?? false;
  describe(`an ensemble of ${from} keeps its quorum`, { skip }, () => {
    for (const [place, hostsOf] of Object.entries(PLACES)) {
      for (const [title, certificatesOf] of Object.entries(KINDS)) {
        it(`${place}, with ${title}`, async () => upgrade(kind, await hostsOf(), certificatesOf));
      }
    }
  });

  it(`an observer of ${from} with its own wildcard joins through NAT`, { skip }, async () => {
    const hosts = await PLACES["behind NAT"]();
    const certificates = hosts.map(() => wildcardFor(hosts));
    const options = { observers: [3] };
    await withMembers(
      [OURS, OURS, kind],
      hosts,
      certificates,
      options,
      async (mixed, _, launch) => {
        await mixed.start(1, 2);
        await mixed.serving([1, 2]);
        launch.checkout = old;
        await mixed.start(3);
        assert.deepEqual(await mixed.serving([3], 30_000), ["observer"]);
      },
    );
  });
}

it("members replace wildcards by their hosts without a restart, and elect meanwhile", async () => {
  const hosts = await PLACES["behind NAT"]();
  const certificates = hosts.map(() => wildcardFor(hosts));
  const options = { settings: { sslQuorumReloadCertFiles: "true" } };
  await withMembers([OURS, OURS, OURS], hosts, certificates, options, async (mixed, store) => {
    await mixed.startAll();
    const leader = await mixed.leader();
    const [renewed, other] = mixed.sids.filter((sid) => sid !== leader);
    store(renewed, issueFor([hosts[renewed - 1]]));
    const isLoaded = () =>
      Promise.resolve(/key stores have changed/.test(mixed.server(renewed).log()));
    await mixed.eventually("the new store", 30_000, isLoaded);
    await mixed.stop(leader);
    await mixed.persist([renewed, other], "/half-renewed");
  });
});
