// JAAS files, in which Java's servers have the users of SASL (tls-sasl.md 13):
//
//   Server {
//     org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret" user_bob="other";
//   };
//
// Must agree with the JDK's ConfigFile, which reads a file with a StreamTokenizer. One difference: a
// quote that is not closed on its line is an error here, and ends with the line there.

import { Buffer } from "node:buffer";
import { Fault } from "../../base/errors.ts";

export interface LoginModule {
  readonly className: string;
  readonly options: ReadonlyMap<string, string>;
}

/** The sections of a file by name. */
export type JaasSections = ReadonlyMap<string, readonly LoginModule[]>;

const DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule";
/** For clients, Java takes the users of any module. These check nothing when it logs in. */
const PASSWORD_MODULES = [
  DIGEST_MODULE,
  "org.apache.kafka.common.security.plain.PlainLoginModule",
  "org.apache.kafka.common.security.scram.ScramLoginModule",
];
const FLAGS = ["required", "requisite", "sufficient", "optional"];
const USER_PREFIX = "user_";

interface Token {
  readonly kind: "text" | "sign" | "end";
  readonly text: string;
  readonly line: number;
}

/** Returns the value of a Java system property, for `${name}`. */
type Property = (name: string) => string | null;

/** The path in `java.security.auth.login.config`, which may be a URL and may have properties. */
export function jaasPath(setting: string, property: Property): string {
  const path = setting.replace(/^=/, "") // Java's sign for "this file alone"
    .replace(/\$\{([^}]*)\}/g, (whole, name) => name === "/" ? "/" : property(name) ?? whole);
  const inUrl = /^file:(?:\/\/(?:localhost)?(?=\/))?(.*)/i.exec(path)?.[1];
  const decoded = (run: string): string => Buffer.from(run.replaceAll("%", ""), "hex").toString();
  return inUrl?.replace(/(?:%[0-9a-f]{2})+/gi, decoded) ?? path;
}

/**
 * Reads a file. Properties are replaced only in the sections that are used, because a JVM has more
 * of them than we know. Throws Fault "CONFIG" with the line.
 */
export function parseJaas(
  text: string,
  property: Property,
  isUsed: (section: string) => boolean = () => true,
): JaasSections {
  const tokens = tokensOf(text);
  let at = 0;
  const isNext = (sign: string): boolean => tokens[at].kind === "sign" && tokens[at].text === sign;
  const textFor = (what: string): Token => {
    if (tokens[at].kind !== "text") throw unexpected(tokens[at], what);
    return tokens[at++];
  };
  const sign = (wanted: string): void => {
    if (!isNext(wanted)) throw unexpected(tokens[at], `'${wanted}'`);
    at += 1;
  };
  const module = (section: string): LoginModule => {
    const className = textFor("the class of a login module, or '}'").text;
    const flag = textFor(`one of ${FLAGS.join(", ")}`);
    if (!FLAGS.includes(flag.text.toLowerCase())) {
      throw unexpected(flag, `one of ${FLAGS.join(", ")}`);
    }
    const options = new Map<string, string>();
    while (!isNext(";")) {
      const name = textFor("an option, or ';' after the last one").text;
      sign("=");
      const value = textFor(`the value of ${name}`);
      options.set(name, isUsed(section) ? expanded(value, property) : value.text);
    }
    sign(";");
    return { className, options };
  };
  const sections = new Map<string, readonly LoginModule[]>();
  while (tokens[at].kind !== "end") {
    const name = textFor("the name of a section");
    const modules: LoginModule[] = [];
    sign("{");
    while (!isNext("}")) modules.push(module(name.text));
    sign("}");
    sign(";");
    if (sections.has(name.text)) throw wrong(name.line, `section ${name.text} comes twice`);
    if (modules.length > 0) sections.set(name.text, modules); // Java finds no empty section
  }
  return sections;
}

/** The users and passwords of a server's section. */
export function saslUsers(modules: readonly LoginModule[]): ReadonlyMap<string, string> {
  const users = new Map<string, string>();
  for (const { options } of modules) {
    for (const [name, value] of options) {
      if (name.startsWith(USER_PREFIX)) users.set(name.slice(USER_PREFIX.length), value);
    }
  }
  return users;
}

/** Where the keys or the ticket of a principal are. */
export interface KerberosLogin {
  readonly principal: string;
  /** Null: the default key table. */
  readonly keyTab: string | null;
  /** The ticket cache that replaces the keys: "" is the default cache, null means no cache. */
  readonly ticketCache: string | null;
}

const isKerberos = ({ className }: LoginModule): boolean => /\.Krb5LoginModule$/.test(className);

/**
 * The Kerberos login of a section, null if it has none, or why it cannot be used. The accepting
 * side, to which others authenticate, needs the keys of a service.
 */
export function kerberosLogin(
  modules: readonly LoginModule[],
  isAccepting: boolean,
): KerberosLogin | { readonly problem: Problem } | null {
  const module = modules.find(isKerberos);
  if (module === undefined) return null;
  const option = (name: string): string | null => module.options.get(name) ?? null;
  const isOn = (name: string): boolean => option(name)?.toLowerCase() === "true";
  const principal = option("principal");
  const hint = 'write useKeyTab=true keyTab="FILE" storeKey=true principal="SERVICE/HOST@REALM"';
  if (principal === null) return { problem: ["has no principal", hint] };
  if (isAccepting && !/^[^/@]+\/[^/@]+(@[^/@]+)?$/.test(principal)) {
    return { problem: [`has the principal ${principal}, which is not that of a service`, hint] };
  }
  const usesTicket = !isAccepting && isOn("useTicketCache");
  if (!isOn("useKeyTab") && !usesTicket) return { problem: ["has no key table", hint] };
  return {
    principal,
    keyTab: option("keyTab")?.replace(/^(file|FILE):/, "") ?? null,
    ticketCache: usesTicket ? option("ticketCache") ?? "" : null,
  };
}

/** What is wrong with a section, and a hint. */
type Problem = readonly [what: string, hint: string];

/** Why a server's section cannot be used; null when it can. */
export function sectionProblem(
  modules: readonly LoginModule[],
  whom: "clients" | "members",
): Problem | null {
  // Java lets no member in with the users of another module.
  const allowed = whom === "members" ? [DIGEST_MODULE] : PASSWORD_MODULES;
  const problem = moduleProblem(modules, allowed, 'user_NAME="password"');
  if (problem !== null || saslUsers(modules).size > 0) return problem;
  return ["has no users", 'add user_NAME="password" to its login module'];
}

/** The user of a section for the side that authenticates. */
export function loginOf(
  modules: readonly LoginModule[],
): { readonly user: string; readonly password: string } | { problem: string; hint: string } {
  const wanted = 'username="NAME" password="..."';
  const [what, hint] = moduleProblem(modules, PASSWORD_MODULES, wanted) ?? [];
  if (what !== undefined && hint !== undefined) return { problem: what, hint };
  const options = new Map(modules.flatMap((module) => [...module.options]));
  const [user, password] = [options.get("username"), options.get("password")];
  if (user !== undefined && password !== undefined) return { user, password };
  return { problem: "has no username or no password", hint: `write ${wanted}` };
}

function moduleProblem(
  modules: readonly LoginModule[],
  allowed: readonly string[],
  wanted: string,
): Problem | null {
  const other = modules.find(({ className }) => !allowed.includes(className))?.className;
  if (other === undefined) return null;
  const what = `has the login module ${other}, which is not available`;
  return [what, `use ${DIGEST_MODULE} with ${wanted}, or Krb5LoginModule`];
}

const wrong = (line: number, message: string): Fault => new Fault("CONFIG", message, { line });

function unexpected({ kind, text, line }: Token, wanted: string): Fault {
  // What stands where a name should be may be a part of a password.
  const found = kind === "end" ? "the file ends" : kind === "sign" ? `there is '${text}'` : "";
  return wrong(line, `expected ${wanted}${found === "" ? "" : `, but ${found}`}`);
}

/** Replaces `${name}` as Java does. */
function expanded({ text, line }: Token, property: Property): string {
  return text.replace(/\$\{\{.*?\}\}|\$\{([^}]*)\}/g, (whole, name: string | undefined) => {
    if (name === undefined) return whole; // Java leaves ${{...}} as it is
    const value = name === "/" ? "/" : property(name);
    if (value !== null) return value;
    throw wrong(line, `\${${name}} has no value: set -D${name}=... in SERVER_JVMFLAGS`);
  });
}

/** Spaces and comments: a single slash begins a comment, too. */
const SKIPPED = /(?:[\0- ]+|\/\*[^]*?\*\/|\/(?!\*)[^\r\n]*)*/y;
const WORD = /[A-Za-z$_*\u00a0-\uffff][\w$.*\u00a0-\uffff-]*/y;
const STRING = /"((?:[^"\\\r\n]|\\[^])*)"/y;
/** It does not show the text, which may be a password. */
const UNQUOTED = "text needs double quotes if it begins with a digit, or has more than letters, " +
  "digits and _ - . $ * in it (and comments begin with //)";
const ESCAPES: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  let line = 1;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match === null) return null;
    at += match[0].length;
    return match;
  };
  for (;;) {
    line += linesIn(take(SKIPPED)?.[0] ?? "");
    if (at >= text.length) break;
    const word = take(WORD);
    if (word !== null) {
      tokens.push({ kind: "text", text: word[0], line });
      continue;
    }
    const string = take(STRING);
    if (string !== null) {
      tokens.push({ kind: "text", text: unescaped(string[1]), line });
      line += linesIn(string[1]);
      continue;
    }
    const char = text[at++];
    if ("{};=".includes(char)) tokens.push({ kind: "sign", text: char, line });
    else if (char === '"') throw wrong(line, "a quote is not closed on its line");
    else if (char === "/") throw wrong(line, "a comment is not closed");
    else throw wrong(line, UNQUOTED);
  }
  tokens.push({ kind: "end", text: "", line });
  return tokens;
}

const linesIn = (text: string): number => text.match(/\r\n|\r|\n/g)?.length ?? 0;

const unescaped = (text: string): string =>
  text.replace(
    /\\([0-3][0-7]{0,2}|[4-7][0-7]?|[^])/g,
    (_, code: string) =>
      /^[0-7]/.test(code) ? String.fromCharCode(parseInt(code, 8)) : ESCAPES[code] ?? code,
  );
