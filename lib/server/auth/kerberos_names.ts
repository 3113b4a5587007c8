// Turns a Kerberos principal into an id of the scheme sasl. The rules of `security.auth_to_local`
// make a short name. Host and realm are added unless the configuration removes them.
//
// Must agree with Java's KerberosName and SaslServerCallbackHandler. One difference: if no rule
// fits, Java lets the client choose its name. Here the name must be the principal itself.

import { Fault } from "../../base/errors.ts";
import { fromJavaPattern, fromJavaReplacement } from "./java_pattern.ts";
import type { SaslRefusal } from "./sasl.ts";

interface Principal {
  readonly service: string;
  readonly host: string | null;
  readonly realm: string | null;
}

/** The rule names a part or a group that does not exist. Java then tries no further rule. */
const FAULTY = Symbol("faulty");

/** Makes a short name; null when the rule does not fit. */
type Rule = (principal: Principal, defaultRealm: string) => string | null | typeof FAULTY;

export interface PrincipalNames {
  readonly rules: readonly Rule[];
  readonly removesHost: boolean;
  readonly removesRealm: boolean;
}

const RULE = /\s*(?:DEFAULT|RULE:\[(\d*):([^\]]*)](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/y;

function rule(
  count: number,
  format: string,
  match: RegExp | null,
  from: RegExp | null,
  to: string,
): Rule {
  const lacksPart = format.match(/\$\d*/g)?.some((part) => !(parseInt(part.slice(1)) <= count));
  const replacement = from && fromJavaReplacement(to, from);
  return ({ service, host, realm }) => {
    const parts = host === null ? [realm ?? "", service] : [realm ?? "", service, host];
    if (parts.length - 1 !== count) return null;
    if (lacksPart) return FAULTY;
    const base = format.replace(/\$(\d+)/g, (_, number: string) => parts[Number(number)]);
    if (match !== null && !match.test(base)) return null;
    if (from === null || base.search(from) < 0) return base;
    return replacement === null ? FAULTY : base.replace(from, replacement);
  };
}

const byDefault: Rule = ({ service, realm }, defaultRealm) =>
  realm === defaultRealm ? service : null;

/** Reads `security.auth_to_local`. Throws Fault "CONFIG". */
export function parseNameRules(text: string): readonly Rule[] {
  const rules: Rule[] = [];
  const whole = text.trim();
  const bad = (hint: string): Fault =>
    new Fault("CONFIG", `the name rule '${whole}' cannot be read`, {
      where: "security.auth_to_local",
      hint,
    });
  for (let at = 0; at < whole.length;) {
    RULE.lastIndex = at;
    const found = RULE.exec(whole);
    if (found === null) throw bad("write DEFAULT, or RULE:[n:format](match)s/from/to/g");
    at = RULE.lastIndex;
    const [, count, format, match, from, to, isGlobal] = found;
    if (format === undefined) {
      rules.push(byDefault);
      continue;
    }
    try {
      rules.push(rule(
        Number(count),
        format,
        match === undefined ? null : new RegExp(`^(?:${fromJavaPattern(match)})$`),
        from === undefined ? null : new RegExp(fromJavaPattern(from), isGlobal ?? ""),
        to ?? "",
      ));
    } catch (error) {
      throw bad(`its pattern is wrong: ${error instanceof Error ? error.message : error}`);
    }
  }
  return rules;
}

/** `ann@REALM` or `service/host@REALM`; null for anything else. */
export function parsePrincipal(name: string): Principal | null {
  const [, service, host, realm] = /^([^/@]*)(?:\/([^/@]*))?(?:@([^/@]*))?$/.exec(name) ?? [];
  return service === undefined ? null : { service, host: host ?? null, realm: realm ?? null };
}

/** The id of a client; `asked` is the name that it asked for. */
export function clientName(
  name: string,
  asked: string,
  { rules, removesHost, removesRealm }: PrincipalNames,
  defaultRealm: string,
): string | SaslRefusal {
  const principal = parsePrincipal(name);
  if (principal === null) return { why: `the principal ${name} has more than two parts` };
  for (const rule of rules) {
    const short = rule(principal, defaultRealm);
    if (short === null) continue;
    if (short === FAULTY) break;
    if (/[/@]/.test(short)) return { why: `a name rule makes ${short} of ${name}` };
    const host = removesHost || principal.host === null ? "" : `/${principal.host}`;
    const realm = removesRealm || principal.realm === null ? "" : `@${principal.realm}`;
    const id = `${short}${host}${realm}`;
    // Java 3.9.7 accepts only the whole principal. The other two are no foreign identity either.
    const isOwn = [name, name.split("@")[0], id].includes(asked);
    return isOwn ? id : { why: `${name} asks to be ${JSON.stringify(asked)}` };
  }
  return asked === name ? name : { why: `no rule of security.auth_to_local fits ${name}` };
}

/** Whether a member may authenticate: its host must be that of a configured member. */
export function memberName(
  name: string,
  asked: string,
  hosts: ReadonlySet<string>,
): string | SaslRefusal {
  if (asked !== name) return { why: `${name} asks to be ${asked}` };
  const principal = parsePrincipal(name);
  if (principal?.host && hosts.has(principal.host)) return name;
  return { why: `${name} is not the principal of a member` };
}
