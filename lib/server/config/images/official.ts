// The variables of the official image `zookeeper`.

import type { Asked } from "./asked.ts";

/** Variable, key and default. The Containerfile sets most of these defaults in every container. */
const ROWS = [
  ["ZOO_TICK_TIME", "tickTime", "2000"],
  ["ZOO_INIT_LIMIT", "initLimit", "5"],
  ["ZOO_SYNC_LIMIT", "syncLimit", "2"],
  ["ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", "3"],
  ["ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", "0"],
  ["ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60"],
  ["ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true"],
  ["ZOO_ADMINSERVER_ENABLED", "admin.enableServer", "true"],
  ["ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", null],
] as const;
/** Bitnami's image has these too. */
const SHARED = /TICK_TIME|_LIMIT|CNXNS|4LW/;

export function officialDefaults({ lines, memberVariables }: Asked): Record<string, string> {
  const port = lines.get("clientPort")?.value ?? "2181";
  return {
    ...Object.fromEntries(ROWS.flatMap(([, key, value]) => value === null ? [] : [[key, value]])),
    ...memberVariables.length === 0 ? { "server.1": `localhost:2888:3888;${port}` } : {},
    ...memberVariables.includes("ZOOKEEPER_SERVERS") ? { clientPort: port } : {},
  };
}

export function readOfficial(asked: Asked): void {
  for (const [variable, key, fallback] of ROWS) {
    const isDefault = asked.take(variable, null) === fallback && !variable.endsWith("_LIMIT");
    if (!isDefault) asked.copy({ [variable]: key }, SHARED.test(variable) ? null : "official");
  }
  asked.takeId("ZOO_MY_ID", "official");
  if (asked.take("ZOO_SERVERS", null)?.includes("=")) readLines(asked, "ZOO_SERVERS");
}

/** Takes a variable in which blanks separate lines of zoo.cfg. */
export function readLines(asked: Asked, variable: string): void {
  for (const line of asked.take(variable, "official")?.match(/[^ \t\n]+/g) ?? []) {
    const [key] = line.split(/[=:]/, 1);
    asked.set(key, line.slice(key.length + 1), variable);
  }
}
