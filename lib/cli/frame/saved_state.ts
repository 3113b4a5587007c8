// What the commands that read saved data share: the option for the logs, and the form of warnings.

import type { Trace } from "../../base/trace.ts";
import { readable } from "../../base/text/safe.ts";
import type { CliIo } from "./io.ts";
import type { Options } from "../../base/text/options.ts";

export const SOURCE_OPTIONS = {
  "data-log-dir": {
    value: "DIR",
    help: "read the logs of a data directory from this folder, the server's dataLogDir",
  },
} as const satisfies Options;

/** Prints each warning once, although a folder may be read several times. */
export function warningsTo({ stderr }: CliIo): Trace["note"] {
  const printed = new Set<string>();
  return (_level, _area, text, { hint, ...detail } = {}) => {
    const facts = Object.entries(detail).map(([key, value]) => `${key}: ${value}`).join(", ");
    const line = `warning: ${text}${facts && ` (${facts})`}${hint ? `; ${hint}` : ""}`;
    if (!printed.has(line)) stderr.write(`${readable(line)}\n`);
    printed.add(line);
  };
}
