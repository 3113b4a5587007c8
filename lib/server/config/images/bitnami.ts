// The variables of Bitnami's image `zookeeper`. official.ts reads those that both images have.

import type { Asked, Login } from "./asked.ts";

const KEYS = {
  ZOO_PORT_NUMBER: "clientPort",
  ZOO_ADMIN_SERVER_PORT_NUMBER: "admin.serverPort",
  ZOO_PEER_TYPE: "peerType",
  ZOO_MAX_CNXNS: "maxCnxns",
  ZOO_AUTOPURGE_INTERVAL: "autopurge.purgeInterval",
  ZOO_AUTOPURGE_RETAIN_COUNT: "autopurge.snapRetainCount",
  ZOO_MAX_SESSION_TIMEOUT: "maxSessionTimeout",
  ZOO_PRE_ALLOC_SIZE: "preAllocSize",
  ZOO_SNAPCOUNT: "snapCount",
};
/** These take `yes` for the key's `true`. */
const SWITCHES = {
  ZOO_ENABLE_ADMIN_SERVER: "admin.enableServer",
  ZOO_RECONFIG_ENABLED: "reconfigEnabled",
  ZOO_LISTEN_ALLIPS_ENABLED: "quorumListenOnAllIPs",
  ZOO_FIPS_MODE: "fips-mode",
};

const tlsKeys = (variable: string, key: string, clientAuth: string): Record<string, string> => ({
  [clientAuth]: `${key}.clientAuth`,
  ...Object.fromEntries(
    ["keyStore", "trustStore"].flatMap((store) =>
      [["FILE", "location"], ["PASSWORD", "password"], ["TYPE", "type"]].map(([end, field]) => [
        `${variable}_${store.toUpperCase()}_${end}`,
        `${key}.${store}.${field}`,
      ])
    ),
  ),
});

interface Feature {
  readonly lines: Readonly<Record<string, string>>;
  /** Variables that count only while the feature is on. */
  readonly keys?: Readonly<Record<string, string>>;
}

/** By the variable that switches each on. */
const FEATURES: Readonly<Record<string, Feature>> = {
  ZOO_TLS_CLIENT_ENABLE: {
    lines: { secureClientPort: "3181" },
    keys: {
      ZOO_TLS_PORT_NUMBER: "secureClientPort",
      ...tlsKeys("ZOO_TLS_CLIENT", "ssl", "ZOO_TLS_CLIENT_AUTH"),
    },
  },
  ZOO_TLS_QUORUM_ENABLE: {
    lines: { sslQuorum: "true" },
    keys: tlsKeys("ZOO_TLS_QUORUM", "ssl.quorum", "ZOO_TLS_QUORUM_CLIENT_AUTH"),
  },
  ZOO_ENABLE_AUTH: {
    lines: { "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider" },
  },
  ZOO_ENABLE_QUORUM_AUTH: {
    lines: {
      "quorum.auth.enableSasl": "true",
      "quorum.auth.learnerRequireSasl": "true",
      "quorum.auth.serverRequireSasl": "true",
    },
  },
  ZOO_ENABLE_PROMETHEUS_METRICS: {
    lines: {
      "metricsProvider.className":
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    },
    keys: { ZOO_PROMETHEUS_METRICS_PORT_NUMBER: "metricsProvider.httpPort" },
  },
};

/** Those that differ from the defaults of the keys. */
export const bitnamiDefaults = (): Record<string, string> => ({
  clientPort: "2181",
  tickTime: "2000",
  initLimit: "10",
  syncLimit: "5",
  maxSessionTimeout: "40000",
  "4lw.commands.whitelist": "srvr, mntr",
  electionPortBindRetry: "0",
});

/** Variables with this ending name a store. They are not the `_FILE` of another variable. */
const STORE = /STORE_FILE$/;

/** `NAME_FILE` names a file with the value of `NAME`, and overrides it. */
export function readValueFiles(asked: Asked, readFile: (path: string) => string | null): void {
  for (const variable of asked.rest("")) {
    const name = /^(ZOO_\w+|JVMFLAGS|ALLOW_ANONYMOUS_LOGIN)_FILE$/.exec(variable)?.[1];
    if (name === undefined || STORE.test(variable) || /^ZOO_(LOG|CONF|PID|CFG.*)$/.test(name)) {
      continue;
    }
    const path = asked.take(variable, "Bitnami") ?? "";
    const value = readFile(path)?.replace(/\n+$/, "");
    if (value === undefined) {
      asked.report.error(
        null,
        variable,
        `${path} cannot be read`,
        "mount it for the server's user",
      );
      continue;
    }
    asked.replace(name, value);
    if (name === "JVMFLAGS") asked.exports.set(name, value);
  }
}

export function readBitnami(asked: Asked): void {
  asked.copy(KEYS, "Bitnami");
  asked.takeId("ZOO_SERVER_ID", "Bitnami");
  asked.takeLogLevel("ZOO_LOG_LEVEL", "Bitnami");
  const heap = asked.take("ZOO_HEAP_SIZE", "Bitnami");
  if (heap !== null) asked.exportUnlessSet("ZK_SERVER_HEAP", heap);
  for (const [variable, key] of Object.entries(SWITCHES)) {
    const isOn = switchOf(asked, variable);
    if (isOn !== null) asked.set(key, String(isOn), variable);
  }
  const on = Object.keys(FEATURES).filter((variable) => switchOf(asked, variable));
  for (const [variable, { lines, keys = {} }] of Object.entries(FEATURES)) {
    for (const name of Object.keys(keys)) asked.take(name, "Bitnami");
    if (!on.includes(variable)) continue;
    for (const [key, value] of Object.entries(lines)) asked.set(key, value, variable);
    asked.copy(keys, "Bitnami");
  }
  readServers(asked);
  readClientLogins(asked, on.includes("ZOO_ENABLE_AUTH"));
  readMemberLogins(asked, on.includes("ZOO_ENABLE_QUORUM_AUTH"));
}

/** `ZOO_CFG_a_b` sets the key `a.b`. */
export function readAnyKeys(asked: Asked): void {
  for (const variable of asked.rest("ZOO_CFG_")) {
    asked.copy({ [variable]: variable.slice("ZOO_CFG_".length).replaceAll("_", ".") }, "Bitnami");
  }
}

function switchOf(asked: Asked, variable: string): boolean | null {
  const value = asked.take(variable, "Bitnami");
  if (value === null) return null;
  const isOn = /^(yes|true|1)$/i.test(value);
  if (!isOn && !/^(no|false|0)$/i.test(value)) {
    asked.report.error(null, variable, `${value} is neither yes nor no`, "write yes or no");
  }
  return isOn;
}

const wordsOf = (list: string | null): string[] => list?.match(/[^\s,;]+/g) ?? [];

function readServers(asked: Asked): void {
  const variable = "ZOO_SERVERS";
  if (asked.take(variable, null)?.includes("=")) return; // the official form
  const members = wordsOf(asked.take(variable, "Bitnami"))
    .map((word) => /^(.+:\d+:\d+(?::observer|:participant)?)(?:::(\d+))?$/.exec(word));
  const port = asked.lines.get("clientPort")?.value ?? "2181";
  const hasIds = members.some((member) => member?.[2] !== undefined);
  for (const [at, member] of members.entries()) {
    if (member === null || hasIds !== (member[2] !== undefined)) {
      const hint = "write host:2888:3888[:observer], with ::ID after every member or after none";
      return asked.report.error(null, variable, `member ${at + 1} has a wrong form`, hint);
    }
    // Bitnami's image runs a single member as a standalone server.
    if (members.length === 1) return;
    asked.set(`server.${member[2] ?? at + 1}`, `${member[1]};${port}`, variable);
  }
}

function readClientLogins(asked: Asked, isOn: boolean): void {
  const variable = "ZOO_ENABLE_AUTH";
  const users = loginsOf(asked, isOn, "ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS");
  const anonymous = "ALLOW_ANONYMOUS_LOGIN";
  const forbidsAnonymous = switchOf(asked, anonymous) === false;
  if (isOn) asked.jaas.push({ variable, value: section("Server", userOptions(users)) });
  if (forbidsAnonymous && !isOn) {
    const hint = `set ${variable}=yes, ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS`;
    asked.report.error(null, anonymous, "no login is switched on, so everybody gets in", hint);
  } else if (forbidsAnonymous) {
    const message = "as in Bitnami's image, only access lists restrict clients without a login";
    const hint = "ZOO_CFG_sessionRequireClientSASLAuth=true refuses them";
    asked.report.warn(null, anonymous, message, hint);
  }
}

function readMemberLogins(asked: Asked, isOn: boolean): void {
  const variable = "ZOO_ENABLE_QUORUM_AUTH";
  const users = loginsOf(asked, isOn, "ZOO_QUORUM_SERVER_USERS", "ZOO_QUORUM_SERVER_PASSWORDS");
  const names = ["ZOO_QUORUM_LEARNER_USER", "ZOO_QUORUM_LEARNER_PASSWORD"];
  const [user, password] = names.map((name) => asked.take(name, "Bitnami"));
  if (!isOn) return;
  if (user === null || password === null) {
    const hint = `set ${names.join(" and ")}`;
    return asked.report.error(null, variable, "this member has no login", hint);
  }
  const own = [`username="${user}"`, `password="${password}"`];
  const value = section("QuorumServer", userOptions(users)) + section("QuorumLearner", own);
  asked.jaas.push({ variable, value });
}

function loginsOf(asked: Asked, isOn: boolean, ofUsers: string, ofPasswords: string): Login[] {
  const users = wordsOf(asked.take(ofUsers, "Bitnami"));
  const passwords = wordsOf(asked.take(ofPasswords, "Bitnami"));
  if (isOn && (users.length === 0 || users.length !== passwords.length)) {
    const message = `there are ${users.length} users and ${passwords.length} passwords`;
    const hint = `name at least one user, and one password for each in ${ofPasswords}`;
    asked.report.error(null, ofUsers, message, hint);
  }
  return users.map((user, at) => ({ user, password: passwords[at] ?? "" }));
}

const userOptions = (logins: readonly Login[]): string[] =>
  logins.map(({ user, password }) => `"user_${user}"="${password}"`);

const section = (name: string, options: readonly string[]): string =>
  `${name} {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n` +
  `  ${options.join("\n  ")};\n};\n`;
