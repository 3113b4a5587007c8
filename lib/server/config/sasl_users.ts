// Whom clients and members can authenticate as with SASL: the users in sections of the JAAS file
// (tls-sasl.md 13). A configuration that asks for SASL and cannot have it is an error, because the
// server would serve strangers, or nobody.
//
// Must agree with Java's ServerCnxnFactory.configureSaslLogin and SaslServerCallbackHandler.

import type { Report } from "./entries.ts";
import {
  jaasPath,
  type JaasSections,
  type KerberosLogin,
  kerberosLogin,
  loginOf,
  parseJaas,
  saslUsers,
  sectionProblem,
} from "./jaas.ts";
import type { Plain, SettingReader } from "./settings.ts";

const FILE_KEY = "java.security.auth.login.config";

type Asked = Plain & { readonly authSchemes: ReadonlySet<string> };

/** How members authenticate to each other. */
export type MemberLogins = MemberPasswords | MemberPrincipals;

export interface MemberPrincipals {
  /** The section to which other members authenticate. */
  readonly accepting: KerberosLogin;
  /** The section with which this member authenticates. */
  readonly dialling: KerberosLogin;
}

export interface MemberPasswords {
  /** Passwords of the users whom members may authenticate as. */
  readonly users: ReadonlyMap<string, string>;
  /** As whom this member authenticates. */
  readonly own: { readonly user: string; readonly password: string };
}

export interface SaslSettings {
  /** Passwords of the users whom clients may authenticate as; null: SASL is off for them. */
  readonly saslUsers: ReadonlyMap<string, string> | null;
  /** The default realm for users whose name has an @; empty when there is none. */
  readonly saslUsersRealm: string;
  /** The principal to which clients authenticate; null: they do not use Kerberos. */
  readonly saslService: KerberosLogin | null;
  /** Null: members do not use SASL. */
  readonly memberLogins: MemberLogins | null;
}

export interface JaasInput {
  /** A whole file, decoded as UTF-8; null when it is missing. */
  readonly readFile: (path: string) => string | null;
  /** The value of a system property, for `${name}`. */
  readonly property: (name: string) => string | null;
}

export function readSasl(
  asked: Asked,
  values: SettingReader,
  input: JaasInput,
  report: Report,
): SaslSettings {
  const { jaasConfigPath, quorumSaslEnabled } = asked;
  const path = jaasConfigPath === null ? null : jaasPath(jaasConfigPath, input.property);
  const sections = path === null ? null : readSections(path, asked, values, input, report);
  if (path !== null && sections === null) {
    return { saslUsers: null, saslUsersRealm: "", saslService: null, memberLogins: null };
  }
  const file = path === null || sections === null ? null : { path, sections };
  const clients = clientLogins(asked, file, values, report);
  const members = quorumSaslEnabled ? memberLogins(asked, file, values, report) : null;
  const usesPasswords = clients.saslUsers !== null || (members !== null && "users" in members);
  // Java 3.9.6 also refuses passwords by default. That would shut out the clients of an older Java.
  if (usesPasswords && asked.fipsMode && values.where("fips-mode") !== null) {
    const message = `fips-mode=true forbids DIGEST-MD5, which the passwords in ${path} need`;
    report.error(
      "fips-mode",
      values.where("fips-mode"),
      message,
      "use Kerberos, or remove fips-mode",
    );
  } else if (usesPasswords && asked.fipsMode) {
    const message = "DIGEST-MD5 passwords are accepted, which Java 3.9.6 refuses by default";
    const hint = "to keep them, set fips-mode=false; members with TLS then check host names too";
    report.warn("fips-mode", path, message, hint);
  }
  const hasRealms = [...clients.saslUsers?.keys() ?? []].some((user) => user.includes("@"));
  const krb5 = hasRealms ? input.readFile(asked.kerberosConfigPath ?? "/etc/krb5.conf") : null;
  const saslUsersRealm = /^[ \t]*default_realm[ \t]*=[ \t]*(\S+)/m.exec(krb5 ?? "")?.[1] ?? "";
  return { ...clients, saslUsersRealm, memberLogins: members };
}

interface JaasFile {
  readonly path: string;
  readonly sections: JaasSections;
}

function clientLogins(
  asked: Asked,
  file: JaasFile | null,
  values: SettingReader,
  report: Report,
): Pick<SaslSettings, "saslUsers" | "saslService"> {
  const none = { saslUsers: null, saslService: null };
  const { saslServerContext: name, saslSuperPassword } = asked;
  const modules = file?.sections.get(name);
  if (file === null || modules === undefined) {
    refuseIfRequired(asked, file?.path ?? null, values, report);
    return none;
  }
  const service = kerberosLogin(modules, true);
  const problem = service === null
    ? sectionProblem(modules, "clients")
    : "problem" in service
    ? service.problem
    : null;
  if (problem !== null || (service !== null && "problem" in service)) {
    report.error(FILE_KEY, file.path, `section ${name} ${problem?.[0]}`, problem?.[1]);
    return none;
  }
  if (!asked.authSchemes.has("sasl")) {
    report.warn(
      FILE_KEY,
      values.where(FILE_KEY),
      "access lists cannot have ids of the scheme sasl",
      "set authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    );
  }
  if (service !== null) return { saslUsers: null, saslService: service };
  const users = new Map(saslUsers(modules));
  if (saslSuperPassword !== null && users.has("super")) users.set("super", saslSuperPassword);
  return { saslUsers: users, saslService: null };
}

/** Java needs both sections, too, whatever the members must do. */
function memberLogins(
  { quorumServerLoginContext, quorumLearnerLoginContext }: Asked,
  file: JaasFile | null,
  values: SettingReader,
  report: Report,
): MemberLogins | null {
  const key = "quorum.auth.enableSasl";
  const refuse = (what: string, hint: string): null => {
    report.error(key, file?.path ?? values.where(key), what, hint);
    return null;
  };
  if (file === null) {
    const hint = `set -D${FILE_KEY}=FILE in SERVER_JVMFLAGS`;
    return refuse("SASL between members needs a JAAS file", hint);
  }
  const accepting = file.sections.get(quorumServerLoginContext);
  const dialling = file.sections.get(quorumLearnerLoginContext);
  if (accepting === undefined || dialling === undefined) {
    const missing = accepting === undefined ? quorumServerLoginContext : quorumLearnerLoginContext;
    return refuse(`there is no section ${missing}`, "SASL between members needs it");
  }
  const principals = [
    { name: quorumServerLoginContext, login: kerberosLogin(accepting, true) },
    { name: quorumLearnerLoginContext, login: kerberosLogin(dialling, false) },
  ];
  for (const { name, login } of principals) {
    if (login === null || !("problem" in login)) continue;
    return refuse(`section ${name} ${login.problem[0]}`, login.problem[1]);
  }
  const [accepts, dials] = principals.map(({ login }) => login);
  if (accepts !== null && dials !== null) {
    if ("problem" in accepts || "problem" in dials) return null;
    return { accepting: accepts, dialling: dials };
  }
  if (accepts !== null || dials !== null) {
    const names = `${quorumServerLoginContext} and ${quorumLearnerLoginContext}`;
    return refuse(`only one of the sections ${names} uses Kerberos`, "use it in both, or in none");
  }
  const problem = sectionProblem(accepting, "members");
  if (problem !== null) {
    return refuse(`section ${quorumServerLoginContext} ${problem[0]}`, problem[1]);
  }
  const login = loginOf(dialling);
  if ("problem" in login) {
    return refuse(`section ${quorumLearnerLoginContext} ${login.problem}`, login.hint);
  }
  return { users: saslUsers(accepting), own: login };
}

function readSections(
  path: string,
  asked: Asked,
  values: SettingReader,
  input: JaasInput,
  report: Report,
): JaasSections | null {
  const content = input.readFile(path);
  if (content === null) {
    report.error(FILE_KEY, values.where(FILE_KEY), `the JAAS file ${path} is missing`);
    return null;
  }
  const ofMembers = [asked.quorumServerLoginContext, asked.quorumLearnerLoginContext];
  const used = [asked.saslServerContext, ...(asked.quorumSaslEnabled ? ofMembers : [])];
  try {
    return parseJaas(content, input.property, (section) => used.includes(section));
  } catch (error) {
    report.fault(error, (_key, line) => `${path}:${line}`);
    return null;
  }
}

/** There are no users. Java starts even then, and closes the connection of every client. */
function refuseIfRequired(
  asked: Asked,
  path: string | null,
  values: SettingReader,
  report: Report,
): void {
  const { requireClientSasl, enforceAuthEnabled, enforceAuthSchemes } = asked;
  const { quorumSaslEnabled, saslServerContext } = asked;
  const section = `a section ${saslServerContext} with user_NAME="password"`;
  const isOnlyWay = enforceAuthEnabled && enforceAuthSchemes.includes("sasl") &&
    !enforceAuthSchemes.some((scheme) => ["digest", "ip", "x509"].includes(scheme));
  if (requireClientSasl || isOnlyWay) {
    const key = requireClientSasl ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes";
    report.error(
      key,
      values.where(key),
      "clients must authenticate with SASL, but there are no users",
      path === null
        ? `set ${FILE_KEY} to a JAAS file that has ${section}`
        : `${path} needs ${section}`,
    );
  } else if (path !== null && !quorumSaslEnabled) {
    const message =
      `no section ${saslServerContext} in ${path}: clients cannot authenticate with SASL`;
    report.warn(FILE_KEY, values.where(FILE_KEY), message);
  }
}
