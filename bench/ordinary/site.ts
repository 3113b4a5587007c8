// An ensemble as people run it for months: with its default snapshots, on a disk whose flushes take
// 1 ms, and perhaps with TLS for its clients and between its members.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { issue } from "../../tests/support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../tests/support/pki/key_stores.ts";
import { freePorts } from "../../tests/support/servers/java.ts";
import { compiled } from "../support/compiled.ts";
import type { Side } from "../support/contest.ts";
import { BenchEnsemble, type Kind } from "../support/ensembles.ts";
import type { Target } from "../support/load.ts";
import { refuse } from "../support/options.ts";
import { JAVA } from "../support/tuned_java.ts";

export interface Site extends Side {
  readonly tag?: string;
  /** Asks each member for `mntr`, as a monitor does. */
  monitor(): Promise<unknown>;
  stop(): Promise<void>;
}

const HOST = "127.0.0.1";
const SETTINGS = { snapCount: "100000" };

let cloudDisk: string | null = null;

export async function startSite(kind: Kind, dir: string, hasTls: boolean): Promise<Site> {
  cloudDisk ??= compiled("../ordinary/cloud_disk", ["-shared", "-fPIC"]) ??
    refuse("the ordinary day needs Linux and a C compiler named cc");
  mkdirSync(dir, { recursive: true });
  const tls = hasTls ? tlsOf(dir, await freePorts(3)) : null;
  process.env.LD_PRELOAD = cloudDisk;
  const ensemble = await BenchEnsemble
    .start(kind, dir, JAVA, (sid) => ({ ...SETTINGS, ...tls?.settingsOf(sid) }))
    .finally(() => delete process.env.LD_PRELOAD);
  const { mixed } = ensemble;
  return {
    ...kind,
    targets: tls?.targets ?? ensemble.targets,
    pids: () => ensemble.pids(),
    monitor: () => Promise.all(mixed.sids.map((sid) => mixed.word(sid, "mntr"))),
    stop: () => ensemble.stop(),
  };
}

interface Tls {
  readonly targets: readonly Target[];
  settingsOf(sid: number): Record<string, string>;
}

/** Members show each other their certificates. Clients need none. */
function tlsOf(dir: string, ports: readonly number[]): Tls {
  const root = issue({ name: "Root", isCa: true });
  const own = issue({ name: "member", issuer: root, hosts: [HOST] });
  const keyStore = pemStore(join(dir, "own.pem"), own);
  const trustStore = pemTrust(join(dir, "ca.pem"), root);
  return {
    targets: ports.map((port) => ({ host: HOST, port, authority: root.pem })),
    settingsOf: (sid) => ({
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      secureClientPort: `${ports[sid - 1]}`,
      secureClientPortAddress: HOST,
      "ssl.clientAuth": "none",
      "ssl.keyStore.location": keyStore,
      "ssl.trustStore.location": trustStore,
      sslQuorum: "true",
      "ssl.quorum.keyStore.location": keyStore,
      "ssl.quorum.trustStore.location": trustStore,
    }),
  };
}
