// The configuration of a standalone server that needs no file.

import {
  complaintText,
  type Config,
  loadConfig,
  WITHOUT_FILE,
} from "../../lib/server/config/config.ts";

export function defaultConfig(
  options: {
    readonly clientPort?: number;
    readonly dataDir?: string;
    readonly overrides?: readonly string[];
  } = {},
): Config {
  const result = loadConfig({
    path: null,
    readFile: () => null,
    defaults: WITHOUT_FILE,
    overrides: [
      ...(options.clientPort === undefined ? [] : [`clientPort=${options.clientPort}`]),
      ...(options.dataDir === undefined ? [] : [`dataDir=${options.dataDir}`]),
      ...options.overrides ?? [],
    ],
  });
  if (result.ok) return result.config;
  throw new TypeError(result.complaints.map(complaintText).join("; "));
}
