// What commands that read a zoo.cfg share: reading its files, and printing complaints.

import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import process from "node:process";
import { Fault, isFault } from "../../base/errors.ts";
import {
  type Complaint,
  complaintText,
  type ConfigInput,
  type HostPort,
  loadConfig,
} from "../../server/config/config.ts";
import { diskFault, systemCode } from "../../host/system_errors.ts";
import { bothReadings, wholePath } from "../../host/system/whole_path.ts";
import { coloursFor } from "./colour.ts";
import type { CliIo } from "./io.ts";

export const SCRIPT_OPTIONS = {
  "no-scripts": { help: "do not read java.env and other scripts: the launcher has run them" },
} as const;

/** The configuration of a server on this machine. */
export function localConfig(
  io: CliIo,
  input: Omit<ConfigInput, "readFile"> & Partial<ConfigInput>,
): ReturnType<typeof loadConfig> {
  return loadConfig({
    readFile: (file) => readLatin1(io, file),
    env: io.env,
    hostname: hostname(),
    existing: (path) => existingPath(io, path),
    bothReadings: (path) => bothReadings(io.cwd, path),
    platform: process.platform,
    ...input,
  });
}

export const existingPath = ({ cwd }: CliIo, path: string): string | null =>
  existsSync(wholePath(cwd, path)) ? wholePath(cwd, path) : null;

/** The client port that a zoo.cfg alone gives a server; null if it has none or is invalid. */
export function clientOfFile(io: CliIo, path: string): HostPort | null {
  try {
    const result = localConfig(io, { path, env: {}, readsScripts: false });
    return result.ok ? result.config.client : null;
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    return null; // it names a file that this user may not read, and the caller does not need
  }
}

export function printComplaints(io: CliIo, complaints: readonly Complaint[]): void {
  const { red, yellow } = coloursFor(io, "stderr");
  for (const complaint of complaints) {
    const paint = complaint.severity === "error" ? red : yellow;
    const text = complaintText(complaint);
    io.stderr.write(paint(complaint.severity) + text.slice(complaint.severity.length) + "\n");
  }
}

/**
 * Reads a file like Java's Properties; null when it does not exist. Fault CONFIG when unreadable.
 */
export function readLatin1(io: CliIo, path: string): string | null {
  try {
    return readFileSync(wholePath(io.cwd, path), "latin1");
  } catch (error) {
    const fault = missingOrFault(error, path);
    if (fault !== null) throw fault;
    return null;
  }
}

/** Null: the file is missing. The caller reports that, and what it is needed for. */
export function missingOrFault(error: unknown, path: string): Fault | null {
  if (["ENOENT", "ENOTDIR", "EISDIR", "ENAMETOOLONG"].includes(systemCode(error) ?? "")) {
    return null;
  }
  const { message } = diskFault(error, "reading", path);
  return new Fault("CONFIG", `Error processing the configuration: ${message}`, { cause: error });
}

/** A whole file as UTF-8; null when it cannot be read. */
export function textOrNull(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null; // The caller names the file and what it is needed for.
  }
}
