// Ensembles with TLS between their members, and with disks that a test can make hang.

import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ownPath } from "../../../lib/host/paths.ts";
import { type CertificateSpec, issue } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import type { MixedEnsemble } from "./mixed_ensemble.ts";

const root = issue({ name: "Root", isCa: true, days: [-1, 900] });

/** Sets `sslQuorum` for all members. `renew` replaces their certificate. */
export function secure(mixed: MixedEnsemble, first: CertificateSpec = {}) {
  const keyStore = join(mixed.dir, "own.pem");
  const trustStore = pemTrust(join(mixed.dir, "ca.pem"), root);
  const hosts = [mixed.seat(1).host, "127.0.0.1"];
  const renew = (spec: CertificateSpec = {}, path = keyStore) =>
    pemStore(path, issue({ name: "member", issuer: root, hosts, days: [-1, 400], ...spec }));
  renew(first);
  mixed.configure({
    sslQuorum: "true",
    "ssl.quorum.keyStore.location": keyStore,
    "ssl.quorum.trustStore.location": trustStore,
  });
  return { keyStore, trustStore, renew };
}

/** The days of a certificate that ends so soon. */
export const lasting = (seconds: number): CertificateSpec => ({ days: [-1, seconds / 86_400] });

/** Builds slow_disk.c, for LD_PRELOAD. */
export function slowDiskLibrary(dir: string): string {
  const library = join(dir, "slow_disk.so");
  const source = ownPath("tests/support/servers/slow_disk.c");
  execFileSync("gcc", ["-shared", "-fPIC", "-o", library, source]);
  return library;
}

/** All flushes of a member with that library hang until the returned function is called. */
export function hangDisk(mixed: MixedEnsemble, sid: number): () => void {
  const mark = join(mixed.seat(sid).dataDir, "hung");
  writeFileSync(mark, "");
  return () => rmSync(mark);
}

/** Closes the ensemble after `use`, and removes its folder unless that has failed. */
export async function using(mixed: MixedEnsemble, use: (mixed: MixedEnsemble) => Promise<void>) {
  try {
    await use(mixed);
  } catch (error) {
    console.log(`the logs are in ${mixed.dir}`);
    throw error;
  } finally {
    await mixed.close();
  }
  rmSync(mixed.dir, { recursive: true });
}
