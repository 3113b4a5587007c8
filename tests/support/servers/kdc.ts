// A Kerberos key centre for tests, on loopback, with a database in a folder of its own. It needs
// krb5kdc, kdb5_util and kadmin.local (Debian: krb5-kdc, krb5-admin-server).

import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startChild } from "./child.ts";
import { freePorts } from "./java.ts";
import { until } from "../until.ts";

const REALM = "ZK.TEST";
const FOLDER = "/usr/sbin";

/** Why there can be no key centre; null when there can. */
export const kdcUnavailable = (): string | null =>
  ["krb5kdc", "kdb5_util", "kadmin.local"].every((name) => existsSync(join(FOLDER, name)))
    ? null
    : "no key centre: install krb5-kdc and krb5-admin-server";

export interface Kdc {
  readonly realm: string;
  /** The file that clients call krb5.conf. */
  readonly config: string;
  /** Makes principals and writes their keys into one file, whose path it returns. */
  keys(...principals: string[]): string;
  stop(): Promise<unknown>;
}

export async function startKdc(dir: string): Promise<Kdc> {
  const [port] = await freePorts(1);
  const at = `127.0.0.1:${port}`;
  const config = join(dir, "krb5.conf");
  const profile = join(dir, "kdc.conf");
  writeFileSync(
    config,
    `[libdefaults]
  default_realm = ${REALM}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  ${REALM} = {
    kdc = ${at}
  }
`,
  );
  writeFileSync(
    profile,
    `[kdcdefaults]
  kdc_listen = ${at}
  kdc_tcp_listen = ${at}
[realms]
  ${REALM} = {
    database_name = ${join(dir, "principals")}
    key_stash_file = ${join(dir, "stash")}
    supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal
  }
`,
  );
  const env = { ...process.env, KRB5_CONFIG: config, KRB5_KDC_PROFILE: profile };
  const run = (name: string, ...args: string[]): void => {
    const { status, stderr } = spawnSync(join(FOLDER, name), args, { env, encoding: "utf8" });
    if (status !== 0) throw new Error(`${name} ${args.join(" ")}: ${stderr}`);
  };
  run("kdb5_util", "create", "-s", "-r", REALM, "-P", "master");
  const child = startChild([join(FOLDER, "krb5kdc"), "-n"], { logFile: join(dir, "kdc.log"), env });
  await until(() => child.log().includes("starting"), "the key centre listens");
  let files = 0;
  return {
    realm: REALM,
    config,
    keys: (...principals) => {
      const file = join(dir, `${++files}.keytab`);
      for (const name of principals) {
        run("kadmin.local", "-q", `addprinc -randkey ${name}`);
        run("kadmin.local", "-q", `ktadd -k ${file} ${name}`);
      }
      return file;
    },
    stop: () => child.stop(),
  };
}
