// How the kit speaks with the program that drives a client: lines of text in, lines of JSON out.
// docs/test/conformance_clients.md describes both for people who write such a program.

import { isJsonObject, type Json } from "../../../codec/bytes/json.ts";
import { ANY } from "./case.ts";

export interface ProgramHandler {
  /** A line of the program's standard output. */
  line(text: string): void;
  /** The program has ended. `why` says how, with its last words. */
  ended(code: number | null, why: string): void;
}

export interface Program {
  /** A line for its standard input, without the newline. */
  tell(line: string): void;
  stop(): void;
}

/** Starts a program whose client uses these servers: `host:port,host:port/root`. */
export type StartProgram = (servers: string, timeoutMs: number, handler: ProgramHandler) => Program;

/** The exit code of a program that cannot do what its arguments ask for, such as a root path. */
export const UNABLE = 127;

export type Line = { readonly [field: string]: Json };

/** A line of a program; null for lines that other code has printed. */
export function readLine(line: string): Line | null {
  if (!line.startsWith("{")) return null;
  try {
    const json: Json = JSON.parse(line);
    return isJsonObject(json) ? json : null;
  } catch {
    return null;
  }
}

const isText = (json: Json | undefined): json is string => typeof json === "string" && json !== "";

/** Whether a line is like `wanted`. A library that has no code for an error may give a text. */
export function isLike(line: Line, wanted: Json): boolean {
  if (!isJsonObject(wanted)) return false;
  const coded = { ...line };
  if (isText(line.error) && typeof wanted.error === "number") coded.error = wanted.error;
  if (Array.isArray(line.errors) && Array.isArray(wanted.errors)) {
    const codes: readonly Json[] = wanted.errors;
    // A text that the part before has too does not show which part has failed.
    coded.errors = line.errors.map((error, at, all) =>
      isText(error) && error !== all[at - 1] && typeof codes[at] === "number" ? codes[at] : error
    );
  }
  return fits(coded, wanted);
}

/** Whether two errors are the same but for the paths and numbers in their texts. */
export function isSameError(left: Json, right: Json): boolean {
  const shapeOf = (error: Json): Json =>
    isText(error) ? error.replace(/\/\w+|0x[\da-f]+|\d+/gi, "*") : error;
  return shapeOf(left) === shapeOf(right);
}

/** Whether `json` has everything that `wanted` has; {@link ANY} stands for any value. */
function fits(json: Json | undefined, wanted: Json): boolean {
  if (json === undefined) return false;
  if (wanted === ANY) return true;
  if (wanted === null || typeof wanted !== "object") return json === wanted;
  if (Array.isArray(wanted)) {
    return Array.isArray(json) && json.length === wanted.length &&
      wanted.every((item, i) => fits(json[i], item));
  }
  return isJsonObject(json) &&
    Object.entries(wanted).every(([name, item]) => fits(json[name], item));
}
