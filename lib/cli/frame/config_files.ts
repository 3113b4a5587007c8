// What commands that read a zoo.cfg share: reading its files, and printing complaints.

import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import process from "node:process";
import { Fault } from "../../base/errors.ts";
import {
  type Complaint,
  complaintText,
  type ConfigInput,
  loadConfig,
} from "../../config/config.ts";
import { diskFault, systemCode } from "../../host/system_errors.ts";
import { coloursFor } from "./colour.ts";
import type { CliIo } from "./io.ts";

export const SCRIPT_OPTIONS = {
  "no-scripts": { help: "do not read java.env and other scripts: the launcher has run them" },
} as const;

/** The configuration of a server on this machine. */
export function localConfig(
  io: CliIo,
  input: Omit<ConfigInput, "readFile">,
): ReturnType<typeof loadConfig> {
  return loadConfig({
    readFile: (file) => readLatin1(io, file),
    env: io.env,
    hostname: hostname(),
    existing: (path) => existsSync(resolve(io.cwd, path)) ? resolve(io.cwd, path) : null,
    platform: process.platform,
    ...input,
  });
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
    return readFileSync(resolve(io.cwd, path), "latin1");
  } catch (error) {
    // The caller reports the missing file and what it is needed for.
    if (["ENOENT", "ENOTDIR", "EISDIR", "ENAMETOOLONG"].includes(systemCode(error) ?? "")) {
      return null;
    }
    const { message } = diskFault(error, "reading", path);
    throw new Fault("CONFIG", `Error processing the configuration: ${message}`, { cause: error });
  }
}
