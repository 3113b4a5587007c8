// Log lines on standard error, made from the records of the port Trace. The text form resembles
// Java's sample configuration, so that alerts on text fragments and `[myid:N]` keep working
// (operations.md 6.2). The JSON form has one object per line.

import { toHex } from "../../base/hex_bytes.ts";
import type { Level, Trace } from "../../base/trace.ts";
import { LEVELS, type LogLevels, parseLevels } from "../../server/config/log_levels.ts";
import { kind } from "../../base/text/kinds.ts";
import type { Palette } from "../../base/text/palette.ts";
import { javaTime } from "../../host/wiring/log_time.ts";
import { coloursFor } from "./colour.ts";
import type { CliIo, Writer } from "./io.ts";

export const LOG_LEVELS = kind("LEVELS", "LEVEL or LEVEL,AREA=LEVEL", parseLevels);
import { readable, readableJson } from "../../base/text/safe.ts";

export type LogFormat = "text" | "json";

export interface LogOptions {
  readonly levels: LogLevels;
  readonly format: LogFormat;
  /** For `[myid:N]`; null while it is unknown. */
  readonly myid: string | null;
  /** Wall clock in milliseconds. */
  readonly now: () => number;
}

type Detail = Readonly<Record<string, unknown>>;

export class Log implements Trace {
  readonly #out: Writer;
  readonly #colours: Palette;
  readonly #options: LogOptions;
  #levels: LogLevels;
  /** The level of each area seen so far, so that it is computed once. */
  readonly #limits = new Map<string, number>();

  constructor(io: CliIo, options: LogOptions) {
    this.#out = io.stderr;
    this.#colours = coloursFor(io, "stderr");
    this.#options = options;
    this.#levels = options.levels;
  }

  setLevels(levels: LogLevels): void {
    this.#levels = levels;
    this.#limits.clear();
  }

  isOn(level: Level, area: string): boolean {
    let limit = this.#limits.get(area);
    if (limit === undefined) {
      limit = LEVELS.indexOf(this.#levelOf(area));
      this.#limits.set(area, limit);
    }
    return LEVELS.indexOf(level) <= limit;
  }

  note(level: Level, area: string, text: string, detail: Detail = {}): void {
    if (this.isOn(level, area)) this.always(level, area, text, detail);
  }

  /** For a line that an operator has asked for, which no log level hides. */
  always(level: Level, area: string, text: string, detail: Detail = {}): void {
    const line = this.#options.format === "json"
      ? this.#json(level, area, text, detail)
      : this.#text(level, area, text, detail);
    this.#out.write(line + "\n", level);
  }

  #levelOf(area: string): Level {
    const steps = area.split(".");
    for (let length = steps.length; length > 0; length--) {
      const level = this.#levels.areas.get(steps.slice(0, length).join("."));
      if (level !== undefined) return level;
    }
    return this.#levels.base;
  }

  #text(level: Level, area: string, text: string, detail: Detail): string {
    const paint = this.#paintOf(level);
    const facts = Object.entries(detail)
      .filter(([, value]) => value !== undefined)
      .map(([key, value]) => ` ${key}=${worded(key, value)}`)
      .join("");
    const head = `${javaTime(this.#options.now())} [myid:${this.#options.myid ?? ""}]`;
    const name = paint(level.toUpperCase().padEnd(5));
    return `${head} - ${name} [${area}] - ${oneLine(text)}${this.#colours.dim(facts)}`;
  }

  #json(level: Level, area: string, text: string, detail: Detail): string {
    const time = new Date(this.#options.now()).toISOString();
    const { myid } = this.#options;
    const facts = Object.fromEntries(
      Object.entries(detail).map(([key, value]) => [key, plain(key, value)]),
    );
    return readableJson({
      time,
      level,
      ...(myid === null ? {} : { myid }),
      area,
      text,
      ...facts,
    });
  }

  #paintOf(level: Level): (text: string) => string {
    const { red, yellow, dim } = this.#colours;
    return level === "error" ? red : level === "warn" ? yellow : level === "debug" ? dim : String;
  }
}

/**
 * Makes control characters visible, so that a client's text cannot forge a log line. Tabs stay: they
 * separate the fields of audit lines.
 */
function oneLine(text: string): string {
  return text.replaceAll("\n", "\\n").split("\t").map(readable).join("\t");
}

/** A value after `key=`. It is quoted if it contains spaces or quotes. */
function worded(key: string, value: unknown): string {
  const simple = plain(key, value);
  if (typeof simple === "string") {
    return simple !== "" && !/[\s"=]/.test(simple) ? oneLine(simple) : oneLine(quoted(simple));
  }
  return oneLine(typeof simple === "object" ? JSON.stringify(simple) : String(simple));
}

const quoted = (text: string): string => `"${text.replaceAll('"', '\\"')}"`;

/** Values with these names are printed in hexadecimal, as in Java's log. */
const HEX_NAMES = /(zxid|session|sessionid|digest|owner)$/i;
const BYTES_SHOWN = 64;

/** Converts a value to one that JSON can represent. */
function plain(key: string, value: unknown): unknown {
  if (typeof value === "bigint") {
    return HEX_NAMES.test(key) ? `0x${BigInt.asUintN(64, value).toString(16)}` : String(value);
  }
  if (value instanceof Uint8Array) {
    const shown = toHex(value.subarray(0, BYTES_SHOWN));
    return shown + (value.length > BYTES_SHOWN ? `...(${value.length} bytes)` : "");
  }
  if (value instanceof Error) return value.message;
  if (value instanceof Map) return plain(key, Object.fromEntries(value));
  if (value instanceof Set) return plain(key, [...value]);
  if (Array.isArray(value)) return value.map((item) => plain(key, item));
  if (typeof value === "object" && value !== null) {
    return Object.fromEntries(
      Object.entries(value).map(([name, inner]) => [name, plain(name, inner)]),
    );
  }
  return value;
}
