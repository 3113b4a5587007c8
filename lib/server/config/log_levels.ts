// Reads the levels of the log, as `log.level` and `--log-level` have them.

import { assert } from "../../base/assert.ts";

export const LEVELS = ["error", "warn", "info", "debug"] as const;
type Level = (typeof LEVELS)[number];

export interface LogLevels {
  readonly base: Level;
  /** The level of an area and of the areas below it: `zab` also applies to `zab.election`. */
  readonly areas: ReadonlyMap<string, Level>;
}

/** Parses `info` or `warn,zab=debug,client=error`. Null when the text is not of this form. */
export function parseLevels(text: string): LogLevels | null {
  let base: Level = "info";
  const areas = new Map<string, Level>();
  for (const part of text.split(",")) {
    const [, area, name] = /^\s*(?:([\w.-]+)=)?(\w+)\s*$/.exec(part) ?? [];
    const level = LEVELS.find((known) => known === name?.toLowerCase());
    if (level === undefined) return null;
    if (area === undefined) base = level;
    else areas.set(area, level);
  }
  return { base, areas };
}

/** For a text that the configuration has checked. */
export function levelsOf(text: string): LogLevels {
  const levels = parseLevels(text);
  assert(levels !== null, "a configuration has valid log levels");
  return levels;
}
