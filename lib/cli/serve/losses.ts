// Lists what a Java server has and zkpeer would not: from the running process, from the variables
// of the launchers and their scripts, and from the files beside zoo.cfg. It prints no value of a
// flag, because values may be secrets.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Config } from "../../config/config.ts";
import { Report } from "../../config/entries.ts";
import { flagWords, readFlags } from "../../config/jvm_flags.ts";
import { wordsOf } from "../../host/processes.ts";
import { readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";

const JMX = "zkpeer has no JMX; read mntr or the Prometheus endpoint";
const LOGS = "its rolling files and levels have no effect; use --log-file or ZOO_LOG_FILE";

/** The part of a flag that is shown, and what becomes of it. */
const FLAGS: readonly (readonly [RegExp, string])[] = [
  [/^-(javaagent|agentlib|agentpath):[^=]*/, "zkpeer loads no agent, and opens no port of one"],
  [/^-Dcom\.sun\.management\.jmxremote(?=$|=|\.port=)/, JMX],
  [/^-D(log4j2?\.configuration\w*|logback\.configurationFile)(?==)/, LOGS],
  [/^-Dzookeeper\.root\.logger(?==.*FILE)/, LOGS],
  [/^-(Xlog(?=:(?!disable))|Xloggc|verbose:gc)/, "zkpeer writes no log of its collections"],
  [/^-XX:\+?\w*OnOutOfMemoryError/, "zkpeer ends without a dump or a command"],
  [/^-Xmx\w+/, "it sets no limit; use ZK_SERVER_HEAP without -Xmx"],
];
const VARIABLES: readonly (readonly [string, string])[] = [
  ["JMXPORT", JMX],
  ["JMX_PORT", JMX],
  ["ZOO_LOG4J_PROP", LOGS],
];
/** Keys that have no row in the tables. */
const NUMBERED = /^-Dzookeeper\.((?:authProvider|superUser)\.[^=]+)/;
const LOG_SETTINGS = ["logback.xml", "log4j.properties"];
/** The JVM adds these to its command line. */
const OWN_VARIABLES = /^(?:JAVA_TOOL_OPTIONS|JDK_JAVA_OPTIONS|_JAVA_OPTIONS)=(.*)/s;

/** Pairs of a thing and its fate. `pid`: the running server, if it is known. */
export function lossesOf(
  config: Config,
  pid: number | null,
  readsScripts: boolean,
  io: CliIo,
): [string, string][] {
  const { configPath, effective } = config;
  const read = (path: string): string | null => readLatin1(io, path);
  const flags = readFlags(io.env, readsScripts ? configPath : null, read, new Report());
  const running = pid === null ? [] : [
    ...wordsOf(pid, "environ").flatMap((line) => flagWords(OWN_VARIABLES.exec(line)?.[1] ?? "")),
    ...wordsOf(pid, "cmdline"),
  ];
  const losses = new Map<string, string>();
  for (const word of [...running, ...flags.words]) {
    for (const [pattern, fate] of FLAGS) {
      const shown = pattern.exec(word)?.[0];
      if (shown !== undefined) losses.set(shown, fate);
    }
  }
  for (const [name, fate] of VARIABLES) if (flags.variables.get(name)) losses.set(name, fate);
  for (const name of LOG_SETTINGS) {
    if (configPath !== null && existsSync(join(dirname(configPath), name))) losses.set(name, LOGS);
  }
  for (const { key, isSet, value } of effective) {
    if (key.verdict === "ignored") {
      if (isSet) losses.set(key.name, key.remark ?? "it has no effect");
      continue;
    }
    const flag = `-D${key.property}`;
    const its = running.findLast((word) => word.startsWith(`${flag}=`))?.slice(flag.length + 1);
    if (its === undefined || its === value || key.property === "zookeeper.log.dir") continue;
    const ours = flags.given.findLast(({ property }) => property === key.property)?.value;
    if (!isSet) losses.set(flag, `only the running server has it; set ${key.name}`);
    else if (ours !== undefined && ours !== its.trim()) {
      losses.set(flag, "the running server has another value");
    }
  }
  for (const word of running) {
    const [flag, key] = NUMBERED.exec(word) ?? [];
    if (flag === undefined || [config.configFileText, ...flags.words].join().includes(key)) {
      continue;
    }
    losses.set(flag, `only the running server has it; set ${key}`);
  }
  return [...losses];
}
