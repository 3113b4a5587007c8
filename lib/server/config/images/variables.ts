// Reads the variables of three images: the official one, Confluent's and Bitnami's. Real
// deployments mix them, so all count. It refuses an unknown variable that concerns members, data or
// security. cli/image chooses the folders and writes the files.

import type { Report } from "../entries.ts";
import { Asked, type Env, type Image } from "./asked.ts";
import { bitnamiDefaults, readAnyKeys, readBitnami, readValueFiles } from "./bitnami.ts";
import { confluentDefaults, readConfluent } from "./confluent.ts";
import { officialDefaults, readLines, readOfficial } from "./official.ts";

export const DEFAULTS: Readonly<Record<Image, (asked: Asked) => Record<string, string>>> = {
  official: officialDefaults,
  Confluent: confluentDefaults,
  Bitnami: bitnamiDefaults,
};

/** Variables of scripts and clients, and those that cli/image reads. */
const NOT_SETTINGS = new RegExp(
  "^ZOO_(DATA_DIR|DATA_LOG_DIR|DATADIR_AUTOCREATE_DISABLE|CONF_DIR|LOG_DIR|LOG_FILE|LOG4J_PROP|" +
    "NOEXEC|USER|PORT|HC_TIMEOUT|CLIENT_USER|CLIENT_PASSWORD)$|" +
    "^ZOOKEEPER_(HOME|PREFIX|VERSION|NAME|HOSTS?|PORT|CONNECT|SERVER_CNXN_SOCKET)$",
);
const CONCERNS = new RegExp(
  "SERVERS|PEER|QUORUM|MEMBER|ENSEMBLE|OBSERVER|REPLICAS|CONF|(_|MY)ID$|DATA|VOLUME|" +
    "SSL|TLS|AUTH|SASL|ACL|JAAS|KERBEROS|KRB|SECUR|PASSWORD|STORE|ANONYMOUS|SUPER",
);

/** `readFile` returns null for a file that cannot be read. */
export function readVariables(
  env: Env,
  readFile: (path: string) => string | null,
  report: Report,
): Asked {
  const asked = new Asked(env, report);
  readValueFiles(asked, readFile);
  // A later line overrides an earlier one.
  readOfficial(asked);
  readBitnami(asked);
  readConfluent(asked);
  readLines(asked, "ZOO_CFG_EXTRA");
  readAnyKeys(asked);

  const [id] = asked.ids;
  for (const other of asked.ids.filter(({ value }) => value !== id.value)) {
    report.error(null, other.variable, `${id.variable} gives another id`, "unset one of them");
  }
  const rest = [...asked.rest("ZOO_"), ...asked.rest("ZOOKEEPER_")];
  asked.unknown.push(...rest.filter((variable) => !NOT_SETTINGS.test(variable)));
  judgeUnknown(asked, report);
  return asked;
}

export function judgeUnknown(asked: Asked, report: Report): void {
  for (const variable of asked.unknown) {
    const isOff = /^(no|false)$/i.test(asked.take(variable, null) ?? "");
    if (CONCERNS.test(variable) && !isOff) {
      const message = "zkpeer has no such variable, and it may concern members, data or security";
      report.error(null, variable, message, "unset it; ZOO_CFG_EXTRA sets any key of zoo.cfg");
    } else report.warn(null, variable, "this variable has no effect");
  }
}
