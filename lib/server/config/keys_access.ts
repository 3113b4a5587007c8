// The rows of the property keys for the AdminServer, authentication and TLS (operations.md 1.8),
// and the index of all rows. Keys that we do not support are refused, not ignored, if that would
// weaken security.

import { nearest } from "../../base/text/nearest.ts";
import type { AccessFields, Table, TlsFields } from "./fields.ts";
import { NAMED, NAMED_REST } from "./keys.ts";
import { CLIENTS, SYSTEM_REST } from "./keys_clients.ts";
import { SYSTEM } from "./keys_system.ts";
import { tlsKeys } from "./keys_tls.ts";
import {
  bool,
  certificateNames,
  honoured,
  ignored,
  int,
  type Key,
  list,
  long,
  name,
  oneOf,
  port,
  refused,
  text,
  yesNo,
} from "./values.ts";

const SUPER = { secret: true, isLive: true };
/** The names in the JDK. */
const HASHES = [
  ...["SHA1", "SHA-1", "MD5", "SHA-512/224", "SHA-512/256"],
  ...["SHA", "SHA-", "SHA3-"].flatMap((family) => [224, 256, 384, 512].map((n) => family + n)),
];

/** Supported keys for administration and access, by the field of Config. */
export const ACCESS: Table<AccessFields> = {
  adminEnabled: honoured("admin.enableServer", bool, true, "S", "the AdminServer over HTTP"),
  adminAddress: honoured("admin.serverAddress", text, "0.0.0.0", "S", "its bind address"),
  adminPort: honoured("admin.serverPort", port, 8080, "S", "its port"),
  listensOnIpv4Only: honoured(
    "java.net.preferIPv4Stack",
    bool,
    false,
    "S",
    "a port for all addresses listens on IPv4 only",
    { property: "java.net.preferIPv4Stack", remark: "zkpeer still dials IPv6 addresses" },
  ),
  prefersIpv6: honoured(
    "java.net.preferIPv6Addresses",
    text,
    "false",
    "S",
    "true: a name with addresses of IPv4 and IPv6 means the latter; system: the system decides",
    { property: "java.net.preferIPv6Addresses" },
  ),
  adminIdleTimeoutMs: honoured(
    "admin.idleTimeout",
    int(0, 2147483647, "ms"),
    30000,
    "S",
    "close idle connections",
  ),
  adminCommandUrl: honoured("admin.commandURL", text, "/commands", "S", "path of the commands"),
  adminConsoleTree: honoured(
    "admin.console.tree",
    bool,
    false,
    "S",
    "visitors of the console may read the tree",
    { own: "Java has no console" },
  ),
  quorumAllowedNames: honoured(
    "ssl.quorum.allowedNames",
    certificateNames,
    [],
    "S",
    "names in certificates that the members' ports admit, besides the listed hosts",
    { own: "Java admits every trusted certificate, or each that names its caller", isLive: true },
  ),
  adminConsoleHosts: honoured(
    "admin.console.hosts",
    text,
    "",
    "S",
    "more host names under which the console answers",
    { own: "Java has no console" },
  ),
  adminPortUnification: honoured(
    "admin.portUnification",
    bool,
    false,
    "S",
    "HTTP and HTTPS on one port, with the quorum key stores",
  ),
  adminForceHttps: honoured("admin.forceHttps", bool, false, "S", "HTTPS only"),
  adminNeedClientAuth: honoured(
    "admin.needClientAuth",
    bool,
    false,
    "S",
    "clients must show a certificate",
  ),
  adminSnapshotEnabled: honoured("admin.snapshot.enabled", bool, true, "S", "command snapshot"),
  adminRestoreEnabled: honoured("admin.restore.enabled", bool, true, "S", "command restore"),
  adminRateLimitIntervalMs: honoured(
    "admin.rateLimiterIntervalInMS",
    int(0, 2147483647, "ms"),
    300000,
    "S",
    "time between two snapshots or restores",
    { remark: "for snapshots Java takes the number for microseconds, and so do we" },
  ),
  skipAcl: honoured("skipACL", yesNo, false, "A", "no permission checks at all"),
  superUser: honoured("superUser", name, null, "A", "SASL name with super rights", {
    remark: "superUser.X lines add more",
    isLive: true,
  }),
  letAnySaslUserDoX: honoured(
    "letAnySaslUserDoX",
    name,
    null,
    "A",
    "a name that matches any SASL id",
  ),
  digestAuthEnabled: honoured(
    "DigestAuthenticationProvider.enabled",
    bool,
    true,
    "A",
    "offer the scheme digest",
  ),
  superDigest: honoured(
    "DigestAuthenticationProvider.superDigest",
    name,
    null,
    "A",
    "super user by digest: user:base64",
    SUPER,
  ),
  digestAlgorithm: honoured(
    "DigestAuthenticationProvider.digestAlg",
    oneOf(...HASHES),
    "SHA1",
    "A",
    "hash of digest ids; changes the ids stored in ACLs",
  ),
  x509SuperUser: honoured(
    "X509AuthenticationProvider.superUser",
    name,
    null,
    "A",
    "certificate subject with super rights",
    { isLive: true },
  ),
  saslSuperPassword: honoured(
    "SASLAuthenticationProvider.superPassword",
    name,
    null,
    "S",
    "password of the DIGEST-MD5 user super",
    SUPER,
  ),
  ensembleNames: honoured(
    "ensembleAuthName",
    list,
    [],
    "A",
    "ensemble names that the scheme ensemble accepts",
  ),
  requireClientSasl: honoured(
    "sessionRequireClientSASLAuth",
    bool,
    false,
    "A",
    "= enforce.auth with the scheme sasl",
  ),
  enforceAuthEnabled: honoured(
    "enforce.auth.enabled",
    bool,
    false,
    "A",
    "close sessions that are not authenticated (-124)",
  ),
  enforceAuthSchemes: honoured("enforce.auth.schemes", list, [], "A", "any one of them suffices"),
  allowSaslFailedClients: honoured(
    "allowSaslFailedClients",
    bool,
    false,
    "A",
    "keep sessions whose SASL failed",
  ),
  saslServerContext: honoured("sasl.serverconfig", text, "Server", "S", "JAAS section"),
  jaasConfigPath: honoured(
    "java.security.auth.login.config",
    name,
    null,
    "S",
    "JAAS file with SASL users or principals; turns SASL on",
    { property: "java.security.auth.login.config" },
  ),
  removeHostFromPrincipal: honoured(
    "kerberos.removeHostFromPrincipal",
    bool,
    false,
    "A",
    "drop the host part of SASL ids",
  ),
  removeRealmFromPrincipal: honoured(
    "kerberos.removeRealmFromPrincipal",
    bool,
    false,
    "A",
    "drop the realm part of SASL ids",
  ),
  nameRules: honoured(
    "security.auth_to_local",
    text,
    "DEFAULT",
    "A",
    "rules that map Kerberos principals to short names",
  ),
  kerberosConfigPath: honoured(
    "java.security.krb5.conf",
    name,
    null,
    "S",
    "Kerberos configuration file (krb5.conf)",
    { property: "java.security.krb5.conf", shown: "/etc/krb5.conf" },
  ),
  kerberosServerRealm: honoured(
    "server.realm",
    name,
    null,
    "S",
    "realm of the other members' principals",
    { shown: "this member's realm" },
  ),
  fipsMode: honoured(
    "fips-mode",
    bool,
    true,
    "S",
    "false: each member's certificate must name its host, as with hostnameVerification=true",
    { remark: "the default of Java 3.9; in 3.8 it is false" },
  ),
};

export const TLS: Table<TlsFields> = tlsKeys("ssl");
export const QUORUM_TLS = tlsKeys("ssl.quorum");

const OWN_TICKETS = "the Kerberos library renews tickets";

function tlsRest(prefix: string): Key[] {
  return [
    refused(
      `${prefix}.context.supplier.class`,
      text,
      "",
      "S",
      "a Java class cannot make the TLS context here",
    ),
  ];
}

/** Other keys for administration and access: no effect here, or some values are refused. */
export const ACCESS_REST: readonly Key[] = [
  ignored("admin.httpVersion", int(), 11, "S", "the AdminServer speaks HTTP/1.1"),
  ignored(
    "IPAuthenticationProvider.usexforwardedfor",
    bool,
    false,
    "S",
    "no address makes a caller of the AdminServer an administrator",
  ),
  refused(
    "kerberos.canonicalizeHostNames",
    bool,
    false,
    "A",
    "principals contain the members' host names as configured",
  ),
  ignored("kerberos.minReLoginTimeMs", long(), 60000, "S", OWN_TICKETS),
  ignored("kerberos.shutdownTimeoutMs", long(), 5000, "S", OWN_TICKETS),
  ignored(
    "requireKerberosConfig",
    bool,
    false,
    "S",
    "a server with a Kerberos login always needs a Kerberos configuration",
  ),
  ignored("kinit", text, "/usr/bin/kinit", "S", OWN_TICKETS),
  refused("ssl.authProvider", text, "x509", "S", "a certificate gives an id of the scheme x509"),
  ignored("ssl.sslProvider", text, "JDK", "S", "TLS is the runtime's own"),
  ...tlsRest("ssl"),
  ...tlsRest("ssl.quorum"),
  ...[
    "request.timeout",
    "clientCnxnSocket",
    "client.secure",
    "disableAutoWatchReset",
    "sasl.client",
    "sasl.client.username",
    "sasl.client.allowReverseDnsLookup",
    "sasl.client.canonicalize.hostname",
    "sasl.clientconfig",
    "server.principal",
    "hostProvider.dnsSrvRefreshIntervalSeconds",
    "shuffleDnsResponse",
  ].map((key) => ignored(key, text, "", "S", "a setting of clients")),
];

/** The known classes of `authProvider.N`, with their schemes. */
export const AUTH_PROVIDERS: ReadonlyMap<string, string> = new Map([
  ["org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "sasl"],
  ["org.apache.zookeeper.server.auth.X509AuthenticationProvider", "x509"],
  ["org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider", "ensemble"],
  ["org.apache.zookeeper.server.auth.DigestAuthenticationProvider", "digest"],
  ["org.apache.zookeeper.server.auth.IPAuthenticationProvider", "ip"],
]);

/** Supported rows whose values are plain fields of Config. */
export const PLAIN: typeof NAMED & typeof SYSTEM & typeof CLIENTS & typeof ACCESS = {
  ...NAMED,
  ...SYSTEM,
  ...CLIENTS,
  ...ACCESS,
};

type Rows = Readonly<Record<string, unknown>>;

/** The fields for a set of rows, with their types. */
export type Values<R extends Rows> = {
  readonly [F in keyof R]: R[F] extends Key<infer T> ? T : never;
};

const widen = (rows: Rows): Key[] => Object.values(rows) as Key[];

/** Every row, in the order of the documentation. */
export const KEYS: readonly Key[] = [
  ...widen(NAMED),
  ...NAMED_REST,
  ...widen(SYSTEM),
  ...widen(CLIENTS),
  ...SYSTEM_REST,
  ...widen(ACCESS),
  ...ACCESS_REST,
  ...widen(TLS),
  ...widen(QUORUM_TLS),
];

const BY_NAME: ReadonlyMap<string, Key> = new Map(KEYS.map((key) => [key.name, key]));

/** The row of a key as written in a file or an option, with or without `zookeeper.`. */
export function keyNamed(written: string): Key | null {
  const plain = BY_NAME.get(written);
  if (plain !== undefined) return plain;
  if (!written.startsWith("zookeeper.")) return null;
  return BY_NAME.get(written.slice("zookeeper.".length)) ?? null;
}

/** The most similar known key, or null when none is similar. */
export const nearestKey = (written: string): string | null => nearest(written, BY_NAME.keys());
