// Lists what the running server has and zkpeer would not: from the running process, from the variables
// of the launchers and their scripts, and from the files beside zoo.cfg. It prints no value of a
// flag, because values may be secrets.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Config } from "../../server/config/config.ts";
import { utf8Text } from "../../server/config/encoding.ts";
import { fileEntries, howToSet, Report } from "../../server/config/entries.ts";
import { JDK_TLS } from "../../server/config/flag_settings.ts";
import { flagWords, readFlags, withFiles } from "../../server/config/jvm_flags.ts";
import { protectionOf } from "../../server/config/protections.ts";
import { isSecurity, keepsOut, letsIn } from "../../server/config/security_names.ts";
import { type Key, shown } from "../../server/config/values.ts";
import { procText } from "../../host/system/proc.ts";
import { wordsOf } from "../../host/system/processes.ts";
import { fileOfProcess } from "../../host/wiring/java_servers.ts";
import { readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";

const JMX = "zkpeer has no JMX; read mntr or the Prometheus endpoint";
const LOGS = "its rolling files and levels have no effect; use --log-file or ZOO_LOG_FILE";

/** How bad a loss is, the worst first. Apache's own scripts give every server the routine ones. */
const WEIGHTS = ["opens", "security", "setting", "tool", "routine"] as const;
export type Weight = (typeof WEIGHTS)[number];
export type Loss = readonly [what: string, consequence: string, weight: Weight];

/** The part of a flag that is shown, and what becomes of it. */
const FLAGS: readonly (readonly [RegExp, string, Weight])[] = [
  [
    /^-(javaagent|agentlib|agentpath):[^=]*/,
    "zkpeer loads no agent, and opens no port of one",
    "tool",
  ],
  [/^-Dcom\.sun\.management\.jmxremote(?=\.port=)/, JMX, "tool"],
  [/^-Dcom\.sun\.management\.jmxremote(?=$|=)/, JMX, "routine"],
  [/^-D(log4j2?\.configuration\w*|logback\.configurationFile)(?==)/, LOGS, "tool"],
  [/^-Dzookeeper\.root\.logger(?==.*FILE)/, LOGS, "tool"],
  [/^-(Xlog(?=:(?!disable))|Xloggc|verbose:gc)/, "zkpeer writes no log of its collections", "tool"],
  [/^-XX:\+?\w*OnOutOfMemoryError/, "zkpeer ends without a dump or a command", "routine"],
  [/^-Xmx\w+/, "it sets no limit; use ZK_SERVER_HEAP without -Xmx", "routine"],
  ...[...JDK_TLS].map(([property, [key]]): [RegExp, string, Weight] => [
    new RegExp(`^-D${property.replaceAll(".", "\\.")}(?==(?!false$))`),
    `only a JVM reads it; with TLS, set ssl.${key} and ssl.quorum.${key}`,
    "security",
  ]),
];
const VARIABLES: readonly (readonly [string, string])[] = [
  ["JMXPORT", JMX],
  ["JMX_PORT", JMX],
  ["ZOO_LOG4J_PROP", LOGS],
];
/** Keys that have no row in the tables. */
const NUMBERED = /^-Dzookeeper\.((?:authProvider|superUser)\.[^=]+)/;
const LOG_SETTINGS = ["logback.xml", "log4j.properties"];
const UNREAD = "they cannot be read, so their flags were not compared";

/** The worst comes first. `pid`: the running server, if it is known. */
export function lossesOf(
  config: Config,
  pid: number | null,
  readsScripts: boolean,
  io: CliIo,
  isJava = true,
): Loss[] {
  const { configPath, effective } = config;
  const read = (path: string): string | null => readLatin1(io, path);
  const flags = readFlags(io.env, readsScripts ? configPath : null, read, new Report());
  const losses: Loss[] = [];
  const lose = (...loss: Loss): void => void losses.push(loss);
  const unread = (what: string): void => lose(what, UNREAD, "security");
  const running = pid === null ? [] : (isJava ? argumentsOf : flagsOfZkpeer)(pid, unread);
  for (const word of [...running, ...flags.words]) {
    for (const [pattern, consequence, weight] of FLAGS) {
      const part = pattern.exec(word)?.[0];
      if (part !== undefined) lose(part, consequence, weight);
    }
  }
  for (const [name, consequence] of VARIABLES) {
    if (flags.variables.get(name)) lose(name, consequence, "tool");
  }
  for (const name of LOG_SETTINGS) {
    if (configPath === null || !existsSync(join(dirname(configPath), name))) continue;
    lose(name, LOGS, "routine");
  }
  for (const { key, isSet, value } of effective) {
    if (key.verdict === "ignored") {
      if (isSet) lose(key.name, key.remark ?? "it has no effect", "tool");
      continue;
    }
    const flag = `-D${key.property}`;
    const its = valueIn(running, key.property);
    if (its === undefined || its === value || key.property === "zookeeper.log.dir") continue;
    const ours = flags.given.findLast(({ property }) => property === key.property)?.value;
    const weight = weightOf(key, its);
    if (!isSet) lose(flag, `only the running server has it; ${howToSet(key.name)}`, weight);
    else if (ours !== undefined && ours !== its.trim()) {
      lose(flag, "the running server has another value", weight);
    }
  }
  const inFile = fileEntries(config.configFileText, "", new Report())
    .filter(({ unknownToJava }) => unknownToJava === undefined || config.mode !== "quorum");
  for (const word of running) {
    const [flag, key] = NUMBERED.exec(word) ?? [];
    if (flag === undefined || inFile.some((entry) => entry.key === key)) continue;
    if (flags.given.some(({ property }) => flag === `-D${property}`)) continue;
    lose(flag, `only the running server has it; ${howToSet(key)}`, "security");
  }
  // The other direction: an option, a variable or a flag of ours that the running server lacks.
  const knowsFlags = isJava && pid !== null && !losses.some(isUnread);
  for (const { key, isSet, value, source } of knowsFlags ? effective : []) {
    const line = inFile.find((entry) => entry.key === key.name);
    const isOfFile = line !== undefined && source.endsWith(line.where);
    if (!isSet || isOfFile || !letsIn(key, value)) continue;
    const its = line?.value ?? valueIn(running, key.property) ?? shown(key, key.fallback);
    const parsed = key.kind.schema.safeParse(its.trim());
    if (parsed.success && shown(key, parsed.data) === value) continue;
    lose(key.name, `the running server has another value; remove it from ${source}`, "opens");
  }
  // A running zkpeer has none of Java's tools to lose.
  return worstFirst(losses.filter(([, , weight]) => isJava || !/tool|routine/.test(weight)))
    .filter(([what], at, all) => all.findIndex(([other]) => other === what) === at);
}

export const isUnread = ([, consequence]: Loss): boolean => consequence === UNREAD;

export const worstFirst = (losses: readonly Loss[]): Loss[] =>
  losses.toSorted((a, b) => WEIGHTS.indexOf(a[2]) - WEIGHTS.indexOf(b[2]));

/** How bad it is to lose a value of a key. */
function weightOf(key: Key, value: string): Weight {
  if (keepsOut(key, value)) return "opens";
  return isSecurity(key.name) || protectionOf(key.name) !== null ? "security" : "setting";
}

/** The value that the arguments of a JVM give a system property. */
export function valueIn(words: readonly string[], property: string | null): string | undefined {
  const start = `-D${property}=`;
  return words.findLast((word) => word.startsWith(start))?.slice(start.length);
}

/** The flags in the variables of a running zkpeer, which include those that its scripts have set. */
function flagsOfZkpeer(pid: number, unread: (what: string) => void): readonly string[] {
  const lines = wordsOf(pid, "environ");
  if (lines.length === 0) unread("the variables of the running server");
  const env = Object.fromEntries(lines.map((line) => line.split(/=(.*)/s)));
  const read = (path: string): string | null => {
    const text = fileOfProcess(pid, path);
    if (text === null) unread(`the arguments in ${path}`);
    return text;
  };
  return readFlags(env, null, read, new Report()).words;
}

/** The arguments of a JVM, with those of its variables and files. The last one counts. */
export function argumentsOf(pid: number, unread = (_what: string): void => {}): string[] {
  const environ = procText(`${pid}/environ`)?.split("\0");
  if (environ === undefined) unread("the variables of the running server");
  const inVariable = (name: string): string[] =>
    flagWords(environ?.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1) ?? "");
  const words = [
    ...inVariable("JAVA_TOOL_OPTIONS"),
    ...inVariable("JDK_JAVA_OPTIONS"),
    ...wordsOf(pid, "cmdline"),
    ...inVariable("_JAVA_OPTIONS"),
  ];
  return withFiles(words, (path) => {
    const text = fileOfProcess(pid, path);
    if (text === null) unread(`the arguments in ${path}`);
    return text === null ? null : utf8Text(text);
  });
}
