// The variables of Confluent's image `cp-zookeeper`. Most are `ZOOKEEPER_` and the name of a key,
// with `_` between its words. jvm_flags.ts reads KAFKA_OPTS and its relatives.

import { KEYS } from "../keys_access.ts";
import { type Asked, memberCount } from "./asked.ts";

const PREFIX = "ZOOKEEPER_";
const SERVERS = "ZOOKEEPER_SERVERS";
const WORDS = "4lw.commands.whitelist";

/** The variables that are not named after a row of the key table. */
const IRREGULAR = {
  ZOOKEEPER_SSL_OCPS: "ssl.ocsp",
  ZOOKEEPER_SSL_QUORUM_OCPS: "ssl.quorum.ocsp",
};
/** Each part between semicolons becomes a line, numbered from 1. */
const LISTS = { [SERVERS]: "server", ZOOKEEPER_GROUPS: "group", ZOOKEEPER_WEIGHTS: "weight" };

const letters = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, "");

export function confluentDefaults({ lines, memberVariables }: Asked): Record<string, string> {
  return {
    ...lines.has("secureClientPort") ? {} : { clientPort: "2181" },
    ...memberVariables.length === 0 ? {} : { initLimit: "10", syncLimit: "5" },
  };
}

export function readConfluent(asked: Asked): void {
  asked.takeId("ZOOKEEPER_SERVER_ID", "Confluent");
  asked.takeLogLevel("ZOOKEEPER_LOG4J_ROOT_LOGLEVEL", "Confluent");
  asked.copy(IRREGULAR, "Confluent");
  readLists(asked);
  const keys = new Map(KEYS.map(({ name }) => [letters(name), name]));
  // Confluent's image drops the variable for this key, so its users have added the flag.
  if (asked.take("KAFKA_OPTS", null)?.includes(`${WORDS}=`)) keys.delete(letters(WORDS));
  for (const variable of asked.rest(PREFIX)) {
    const name = variable.slice(PREFIX.length);
    const provider = /^AUTH_PROVIDER_(\w+)$/.exec(name)?.[1].toLowerCase();
    const key = provider === undefined ? keys.get(letters(name)) : `authProvider.${provider}`;
    if (key !== undefined) asked.copy({ [variable]: key }, "Confluent");
  }
}

function readLists(asked: Asked): void {
  const servers = asked.take(SERVERS, null);
  if (servers !== null && memberCount(servers) === 0) {
    // Programs often get their connect string under this name.
    const message = "this variable has no effect, because it names no members";
    return asked.report.warn(null, SERVERS, message, "write host:2888:3888;host:2888:3888");
  }
  const [other] = asked.memberVariables;
  if (servers !== null && other !== undefined) {
    asked.report.error(null, SERVERS, `${other} also names members`, "unset one of them");
  }
  for (const [variable, key] of Object.entries(LISTS)) {
    const parts = asked.take(variable, "Confluent")?.split(";") ?? [];
    parts.forEach((part, at) => asked.set(`${key}.${at + 1}`, part.trim(), variable));
  }
}
