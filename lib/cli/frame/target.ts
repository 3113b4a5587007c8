// The options of every command that is a client of a running ensemble. Passwords can also come from
// variables, because other users of a machine can see the arguments of a process.

import { isFault } from "../../base/errors.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import type { Remote } from "../../tools/remote/remote.ts";
import {
  findTarget,
  type Target,
  USUAL_PORTS,
  type UsualPorts,
} from "../../tools/remote/target.ts";
import { ANSWER_MS } from "../../tools/remote/words.ts";
import { readable } from "../../base/text/safe.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import { readLatin1 } from "./config_files.ts";
import type { CliIo } from "./io.ts";
import { isSecure, propertiesOf, type Property, saslOf, tlsOf } from "./java_client.ts";
import { LOGIN, PORT, timeUpTo } from "../../base/text/kinds.ts";
import { type Options, Refusal, type Values } from "../../base/text/options.ts";

/** TLS and logins. */
export const ACCESS_OPTIONS = {
  "trust-store": {
    value: "FILE",
    help: "speak TLS on client ports, and trust these certificates: .pem, .jks or .p12",
  },
  "trust-store-password": {
    value: "P",
    needs: "trust-store",
    env: "ZK_TRUST_STORE_PASSWORD",
    help: "its password",
  },
  "key-store": { value: "FILE", needs: "trust-store", help: "this client's key and certificate" },
  "key-store-password": {
    value: "P",
    needs: "key-store",
    env: "ZK_KEY_STORE_PASSWORD",
    help: "its password",
  },
  "no-host-check": { needs: "trust-store", help: "accept a certificate for another host name" },
  sasl: { kind: LOGIN, env: "ZK_SASL_LOGIN", help: "log in with SASL DIGEST-MD5" },
  auth: { kind: LOGIN, env: "ZK_DIGEST_LOGIN", help: "log in with the scheme digest" },
} as const satisfies Options;

export const TARGET_OPTIONS = {
  server: {
    short: "s",
    value: "SERVERS",
    fallback: `127.0.0.1:${USUAL_PORTS.client}`,
    help: "HOST:PORT,... or a zoo.cfg",
  },
  "admin-port": {
    kind: PORT,
    fallback: USUAL_PORTS.admin,
    help: "port of the AdminServers if no zoo.cfg names it; 0 for none",
  },
  ...ACCESS_OPTIONS,
} as const satisfies Options;

type Access = Values<typeof ACCESS_OPTIONS>;

/** Throws Fault "CONFIG" for a store that cannot be used. */
export const remoteOf = (options: Access, io: CliIo): Remote => ({
  ...transportOf(options, () => null, io),
  ...loginsOf(options, () => null, io),
});

/**
 * The options, and for the rest the flags of a Java client. On a server's machine those may be meant
 * for another program, so an unusable login only gets a warning. Unusable TLS throws Fault "CONFIG",
 * because going on without it would send data and passwords in plain text.
 */
export function remoteWithFlags(options: Access, io: CliIo): Remote {
  const property = propertiesOf(null, io);
  const transport = transportOf(options, property, io);
  try {
    return { ...transport, ...loginsOf(options, property, io) };
  } catch (error) {
    if (!isFault(error)) throw error;
    io.stderr.write(`warning: a Java client's flags are ignored: ${readable(error.message)}\n`);
    return { ...transport, ...loginsOf(options, () => null, io) };
  }
}

/** With TLS if the options or the properties ask for it. Throws Fault "CONFIG". */
export function transportOf(options: Access, property: Property, io: CliIo): Remote {
  const { "trust-store": trustStore, "key-store": keyStore } = options;
  if (trustStore === null) return hostRemote(isSecure(property) ? tlsOf(property, io) : undefined);
  return hostRemote({
    trustStore: wholePath(io.cwd, trustStore),
    trustStorePassword: options["trust-store-password"] ?? undefined,
    keyStore: keyStore === null ? undefined : wholePath(io.cwd, keyStore),
    keyStorePassword: options["key-store-password"] ?? undefined,
    checksHost: !options["no-host-check"],
  });
}

/** Throws Fault "CONFIG". */
export function loginsOf(
  options: Access,
  property: Property,
  io: CliIo,
): Pick<Remote, "sasl" | "digest"> {
  return { sasl: options.sasl ?? saslOf(property, io), digest: options.auth ?? undefined };
}

/** Java's client accepts a comma behind the last server, which scripts often leave there. */
export const withoutLastComma = (servers: string): string =>
  servers.replace(/^([^/]*[^/,]),+(?=\/|$)/, "$1");

/** Whether a word consists of addresses with a port, and perhaps a root path. */
export const namesServers = (word: string): boolean => /^[\w.,:[\]-]+:\d+,*(\/|$)/.test(word);

export const targetNamed = (text: string, remote: Remote, io: CliIo, usual?: UsualPorts): Target =>
  findTarget(withoutLastComma(text), remote, (path) => readLatin1(io, path), usual);

export function targetOf(options: Values<typeof TARGET_OPTIONS>, io: CliIo): Target {
  const usual = { ...USUAL_PORTS, admin: options["admin-port"] || null };
  return targetNamed(options.server, remoteOf(options, io), io, usual);
}

/** For commands that ask all members, and take the ensemble as their only word. */
export const ENSEMBLE_WORD = { words: "[zoo.cfg | HOST:PORT,...]", wordsMax: 1 } as const;

export const ENSEMBLE_OPTIONS = {
  timeout: {
    kind: timeUpTo(600),
    fallback: `${ANSWER_MS / 1000}s`,
    help: "how long a member may take to answer",
  },
  ...TARGET_OPTIONS,
} as const satisfies Options;

export function ensembleOf(
  options: Values<typeof TARGET_OPTIONS>,
  io: CliIo,
  [server]: readonly string[],
): Target {
  if (server !== undefined && options.server !== TARGET_OPTIONS.server.fallback) {
    throw new Refusal(`give either ${server} or --server, not both`);
  }
  return targetOf({ ...options, server: server ?? options.server }, io);
}
