// Reads TLS and SASL from the settings of a Java client: its configuration file, its -D flags and
// its JAAS file.

import { Buffer } from "node:buffer";
import { Fault } from "../../base/errors.ts";
import { jaasPath, loginOf, parseJaas } from "../../server/config/jaas.ts";
import { flagWords } from "../../server/config/jvm_flags.ts";
import { parseProperties } from "../../server/config/properties.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import type { Login } from "../../tools/remote/remote.ts";
import type { ClientTls } from "../../host/wiring/connect.ts";
import { readLatin1 } from "./config_files.ts";
import type { CliIo } from "./io.ts";
import { oneOf } from "../../base/text/kinds.ts";
import { read } from "../../base/text/options.ts";

/** In the order in which zkCli.sh gives them to Java. The last flag counts. */
const VARIABLES = ["JAVA_TOOL_OPTIONS", "CLIENT_JVMFLAGS", "JVMFLAGS"];
const STORE_TYPE = oneOf(["PEM", "JKS", "PKCS12"]);
const SWITCH = oneOf(["true", "false"]);

export type Property = (name: string) => string | null;

/** Java takes `yes` for false, and would then send the password without TLS. We refuse it. */
function isOn(property: Property, name: string, fallback = false): boolean {
  const value = property(name)?.trim().toLowerCase();
  return value ? read(name, SWITCH, value) === "true" : fallback;
}

function textOf(path: string, io: CliIo, encoding: "latin1" | "utf8"): string {
  const text = readLatin1(io, path);
  if (text === null) throw new Fault("CONFIG", "there is no such file", { where: path });
  return Buffer.from(text, "latin1").toString(encoding);
}

/** The file overrides `flags`, which override the flags in variables. */
export function propertiesOf(
  file: string | null,
  io: CliIo,
  flags: readonly string[] = [],
): Property {
  const values = new Map([["user.home", io.env.HOME]]);
  for (const word of VARIABLES.flatMap((name) => flagWords(io.env[name] ?? "")).concat(flags)) {
    const [, key, value] = /^-D([^=]+)=(.*)$/s.exec(word) ?? [];
    if (key !== undefined) values.set(key, value);
  }
  for (const { key, value } of parseProperties(file === null ? "" : textOf(file, io, "latin1"))) {
    values.set(key, value.trim());
  }
  return (name) => values.get(name) || null;
}

export const isSecure = (property: Property): boolean => isOn(property, "zookeeper.client.secure");

export function tlsOf(property: Property, io: CliIo): ClientTls {
  const ssl: Property = (name) => property(`zookeeper.ssl.${name}`);
  const unknown = ["crl", "ocsp"].find((name) => isOn(property, `zookeeper.ssl.${name}`));
  if (unknown !== undefined) {
    throw new Fault("CONFIG", `zookeeper.ssl.${unknown}: this client cannot check revocations`, {
      hint: "to use TLS without that check, remove the setting or give --trust-store",
    });
  }
  for (const name of ["protocol", "enabledProtocols", "ciphersuites"].filter(ssl)) {
    io.stderr.write(`warning: zookeeper.ssl.${name} is ignored; TLS 1.2 or 1.3 is used\n`);
  }
  const own = ssl("client.keyStore.location") === null ? "keyStore" : "client.keyStore";
  const [trust, key] = ["trustStore", own].map((store) => {
    const [path, type, password, passwordPath] = ["location", "type", "password", "passwordPath"]
      .map((name) => ssl(`${store}.${name}`) ?? undefined);
    return {
      path: path && wholePath(io.cwd, path),
      type: type ? read(`zookeeper.ssl.${store}.type`, STORE_TYPE, type.toUpperCase()) : undefined,
      password: passwordPath ? textOf(passwordPath, io, "utf8").replace(/\r?\n$/, "") : password,
    };
  });
  if (trust.path === undefined) {
    throw new Fault("CONFIG", "zookeeper.client.secure needs zookeeper.ssl.trustStore.location");
  }
  return {
    trustStore: trust.path,
    trustStoreType: trust.type,
    trustStorePassword: trust.password,
    keyStore: key.path,
    keyStoreType: key.type,
    keyStorePassword: key.password,
    checksHost: isOn(property, "zookeeper.ssl.hostnameVerification", true),
  };
}

export function saslOf(property: Property, io: CliIo): Login | undefined {
  const setting = property("java.security.auth.login.config");
  if (setting === null || !isOn(property, "zookeeper.sasl.client", true)) return undefined;
  const where = jaasPath(setting, property);
  const named = property("zookeeper.sasl.clientconfig");
  const section = named ?? "Client";
  const sections = parseJaas(textOf(where, io, "utf8"), property, (name) => name === section);
  const modules = sections.get(section);
  if (modules === undefined) {
    if (named === null) return undefined; // JVMFLAGS often names the file of a server
    throw new Fault("CONFIG", `there is no section ${section}`, { where });
  }
  const login = loginOf(modules);
  if ("user" in login) return login;
  const hint = "this client logs in with a username and a password, not with Kerberos";
  throw new Fault("CONFIG", `the section ${section} ${login.problem}`, { where, hint });
}
