// Finds the `-DNAME=VALUE` flags that a Java server would get in our place: from variables, from
// scripts beside zoo.cfg, and from argument files. flag_settings.ts decides what they mean.
//
// Must agree with the `java` command, and with the launchers of Apache ZooKeeper, Kafka and Debian.

import { isFault } from "../../base/errors.ts";
import type { Report } from "./entries.ts";
import { COMPUTED, folderOf, isKnown, Shell } from "./shell_script.ts";

type Env = Readonly<Record<string, string | undefined>>;
type ReadFile = (path: string) => string | null;
/** Null: the JVM itself reads the variable, with any launcher. */
type Launcher = "Apache" | "Kafka" | "Debian" | null;

export interface Flag {
  readonly property: string;
  readonly value: string;
  /** The value with the blanks around it, which Java keeps. */
  readonly untrimmed: string;
  /** A variable, or a line of a script. */
  readonly where: string;
  readonly isInScript: boolean;
  readonly launcher: Launcher;
  /** Whether a script takes this flag of the environment out of its variable. */
  readonly isRemoved?: boolean;
}

export interface JvmFlags {
  /** The flags that the JVM would get. The last one for a property counts. */
  readonly given: readonly Flag[];
  /** Flags that scripts and other variables name, whether or not a JVM would get them. */
  readonly named: readonly Flag[];
  /** An `-Xmx` would override ZK_SERVER_HEAP, so that variable may be far too small. */
  readonly hasXmx: boolean;
  /** All arguments in the variables, also those that are not `-D` flags. */
  readonly words: readonly string[];
  /** The environment after the scripts. */
  readonly variables: ReadonlyMap<string, string>;
}

/** In the order in which the JVM gets them. */
const VARIABLES: ReadonlyMap<string, Launcher> = new Map([
  ["JAVA_TOOL_OPTIONS", null],
  ["JDK_JAVA_OPTIONS", null],
  ["JAVA_OPTS", "Debian"],
  ["KAFKA_HEAP_OPTS", "Kafka"],
  ["KAFKA_JVM_PERFORMANCE_OPTS", "Kafka"],
  ["KAFKA_JMX_OPTS", "Kafka"],
  ["KAFKA_LOG4J_OPTS", "Kafka"],
  ["KAFKA_OPTS", "Kafka"],
  ["EXTRA_ARGS", "Kafka"],
  ["SERVER_JVMFLAGS", "Apache"],
  ["JVMFLAGS", "Apache"],
  ["_JAVA_OPTIONS", null],
]);
const AFTER_HEAP_VARIABLE = [...VARIABLES.keys()].slice(2);
/** In the order in which launchers run them. The first is Debian's. */
const SCRIPTS = ["environment", "zookeeper-env.sh", "java.env"];
/** Variables such as CLIENT_JVMFLAGS. */
const FOR_CLIENTS = /CLIENT_(JVM|JAVA)?_?(FLAGS|OPTS)$/;

/** `configPath`: the file beside which the scripts are; null: no script is read. */
export function readFlags(
  env: Env,
  configPath: string | null,
  readFile: ReadFile,
  report: Report,
): JvmFlags {
  const read = tolerant(readFile, report);
  const shell = readScripts(env, configPath, read, report);
  const inScripts = shell.texts.filter(({ variable }) => !FOR_CLIENTS.test(variable ?? ""))
    .flatMap(({ text, where }) => namedIn(argumentsIn(text, read), where, true));
  const given = [...VARIABLES].flatMap(([variable, launcher]) => {
    const readArguments: ReadFile = (path) => {
      const text = read(path);
      const message = `the argument file ${isKnown(path) ? path : "of a script"} cannot be read`;
      if (text === null) {
        report.error(null, variable, message, "write its whole path, or remove it");
      }
      return text;
    };
    const flagsOf = (text = ""): Flag[] =>
      flagsIn(argumentsIn(text, readArguments).filter(isKnown), variable, false);
    const own = flagsOf(env[variable]);
    const final = shell.variables.get(variable);
    const scripted = final === env[variable]
      ? []
      : flagsOf(final).map((flag) =>
        [...own, ...inScripts].find((one) => idOf(one) === idOf(flag)) ?? flag
      );
    const kept = final === env[variable] ? own : scripted;
    return [...own, ...scripted].map((flag) => ({
      ...flag,
      launcher,
      isRemoved: !kept.some(({ property }) => property === flag.property),
    }));
  });
  // A flag is repeated in each later assignment to its variable. Its first place counts.
  const seen = new Set<string>();
  const named = [...inScripts, ...inOtherVariables(env)]
    .filter((flag) => !seen.has(idOf(flag)) && seen.add(idOf(flag)));
  const hasXmx = AFTER_HEAP_VARIABLE.some((name) =>
    argumentsIn(shell.variables.get(name) ?? "", read).some((word) => word.startsWith("-Xmx"))
  );
  const { variables } = shell;
  const words = [...VARIABLES.keys()].flatMap((name) =>
    argumentsIn(variables.get(name) ?? "", read)
  );
  return { given, named, hasXmx, words, variables };
}

const idOf = ({ property, value }: Flag): string => `${property}=${value}`;

/** The value of a system property, from a flag or as every JVM has it; null when it has none. */
export function systemProperty({ given }: JvmFlags, env: Env, name: string): string | null {
  const standard = new Map([
    ["user.home", env.HOME ?? env.USERPROFILE],
    ["user.name", env.USER ?? env.LOGNAME ?? env.USERNAME],
    ["user.dir", "."],
    ["java.home", env.JAVA_HOME],
    ["java.io.tmpdir", "/tmp"],
    ["file.separator", "/"],
  ]);
  return given.findLast(({ property }) => property === name)?.value ?? standard.get(name) ?? null;
}

/** A launcher also goes on without a script that it may not read. */
const tolerant = (readFile: ReadFile, report: Report): ReadFile => (path) => {
  try {
    return readFile(path);
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    const why = "this file for Java's launcher cannot be read";
    report.warn(null, path, why, "see whether it sets flags that this server needs");
    return null;
  }
};

function readScripts(env: Env, configPath: string | null, read: ReadFile, report: Report): Shell {
  const shell = new Shell(new Map(), read);
  for (const [name, value] of Object.entries(env)) {
    if (value !== undefined) shell.variables.set(name, value);
  }
  if (configPath === null) return shell;
  const folder = folderOf(configPath);
  shell.variables.set("ZOOCFGDIR", env.ZOOCFGDIR ?? (folder === "" ? "." : folder.slice(0, -1)));
  for (const name of SCRIPTS) shell.source(folder + name);
  const computed = shell.texts.find(({ variable, text }) =>
    variable !== null && VARIABLES.has(variable) && flagWords(text).some(isUnknownFlag)
  );
  for (const where of [...shell.lostSources, ...(computed === undefined ? [] : [computed.where])]) {
    const hint = "run the script first and export its variables";
    report.warn(null, where, "this line may add flags that zkpeer cannot read", hint);
  }
  return shell;
}

const isUnknownFlag = (word: string): boolean =>
  word === COMPUTED || (word.startsWith("-D") && !isKnown(word.split("=", 1)[0]));

/** A site's own launcher may pass any variable on. The JDK's flags in MAVEN_OPTS are not ours. */
const inOtherVariables = (env: Env): Flag[] =>
  Object.entries(env).flatMap(([name, text = ""]) => {
    if (VARIABLES.has(name) || FOR_CLIENTS.test(name) || !text.includes("-D")) return [];
    return namedIn(flagWords(text), name, false)
      .filter(({ property }) => property.startsWith("zookeeper.") || /ZK|ZOO|KAFKA/.test(name));
  });

const flagsIn = (words: readonly string[], where: string, isInScript: boolean): Flag[] =>
  words.flatMap((word) => {
    const [, property, value = ""] = /^-D([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (property === undefined) return [];
    return [{ property, value: value.trim(), untrimmed: value, where, isInScript, launcher: null }];
  });

/** Also finds flags in the middle of a word. */
const namedIn = (words: readonly string[], where: string, isInScript: boolean): Flag[] =>
  flagsIn(words.flatMap((word) => word.split(/(?=-D(?:zookeeper|java)\.)/)), where, isInScript);

/** The arguments in a variable, with the content of each `@file` in its place. */
const argumentsIn = (text: string, read: ReadFile): string[] => withFiles(flagWords(text), read);

/** The launcher reads argument files first, so one of them may name the JVM's file of options. */
export const withFiles = (words: readonly string[], read: ReadFile): string[] =>
  [/^@(?!@)(.+)/, /^-XX:VMOptionsFile=(.+)/].reduce((words, pattern) =>
    words.flatMap((word) => {
      const path = pattern.exec(word)?.[1];
      return path === undefined ? [word] : fileWords(read(path) ?? "");
    }), [...words]);

/** In an argument file, a quote ends with its line, and a backslash counts only within quotes. */
const QUOTED = /(["'])((?:\\\r?\n|\\.|(?!\1).)*)\1?/g;
const FILE_WORD = new RegExp(`#.*|(?:[^\\s"'#]|${QUOTED.source})+`, "g");
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", f: "\f" };

function fileWords(text: string): string[] {
  const unescaped = (inner: string): string =>
    inner.replace(/\\\r?\n\s*|\\(.)/g, (_, char = "") => ESCAPES[char] ?? char);
  return (text.match(FILE_WORD) ?? []).filter((word) => !word.startsWith("#"))
    .map((word) => word.replace(QUOTED, (_, _quote, inner: string) => unescaped(inner)));
}

/** Splits a variable into arguments, and removes quotes around arguments or their parts. */
export function flagWords(text: string): string[] {
  const words: string[] = [];
  let word: string | null = null;
  let quote = "";
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === quote) quote = "";
    else if (char === "\\" && quote !== "'" && at + 1 < text.length) {
      word = (word ?? "") + text[++at];
    } else if (quote === "" && /["']/.test(char) && text.includes(char, at + 1)) quote = char;
    else if (quote === "" && /\s/.test(char)) {
      if (word !== null) words.push(word);
      word = null;
    } else word = (word ?? "") + char;
  }
  if (word !== null) words.push(word);
  // docker-compose's lists put quotes around the whole value, which then contains several
  // arguments.
  return words.flatMap((word) => /^-\S+\s+-/.test(word) ? word.split(/\s+/) : [word]);
}
