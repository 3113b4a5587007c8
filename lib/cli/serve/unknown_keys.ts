// Makes a rehearsal fail for each unknown key or flag that may concern security, until the operator
// accepts it by name. A newer Java may keep strangers out by it. A start only warns, as Java
// ignores unknown keys, and a member that restarts unattended must come back. The exception is in
// config/misspellings.ts.

import { ExitCode } from "../../base/errors.ts";
import type { Complaint } from "../../server/config/config.ts";
import { isUnknownSecurityFlag } from "../../server/config/flag_settings.ts";
import { mayConcernSecurity } from "../../server/config/security_names.ts";
import { clientsUseTls, membersUseTls } from "../../host/wiring/tls_settings.ts";
import type { ServeOptions } from "./options.ts";

/** A key of zoo.cfg and the flag with `zookeeper.` before it are one setting. */
const plain = (name: string): string => name.replace(/^(-D)?(zookeeper\.)?/, "");

/** `javaFlags`: the arguments of the running Java server. */
export function judgeUnknown(
  { config, warnings: ofStart, accepted }: ServeOptions,
  javaFlags: readonly string[],
): { errors: Complaint[]; warnings: Complaint[] } {
  const usesTls = clientsUseTls(config) || membersUseTls(config);
  const told = new Set(ofStart.map(({ unknown }) => plain(unknown ?? "")));
  const ofRunning = [...new Set(javaFlags.flatMap((word) => /^-D([^=]+)/.exec(word)?.[1] ?? []))]
    .filter((property) => isUnknownSecurityFlag(property, usesTls) && !told.has(plain(property)))
    .map((property): Complaint => ({
      severity: "warning",
      exitCode: ExitCode.invocation,
      key: null,
      where: "the running server",
      message: `unknown flag -D${property}; it would have no effect`,
      hint: null,
      unknown: property,
    }));
  const [errors, warnings]: Complaint[][] = [[], []];
  for (const warning of [...ofStart, ...ofRunning]) {
    const name = plain(warning.unknown ?? "");
    if (name === "" || !mayConcernSecurity(name) || accepted.map(plain).includes(name)) {
      warnings.push(warning);
      continue;
    }
    const advice = `it may concern security; to go on without it, add --accept-unknown ${name}`;
    const guess = warning.hint?.endsWith("?") ? ` (${warning.hint})` : "";
    errors.push({ ...warning, severity: "error", message: warning.message + guess, hint: advice });
  }
  return { errors, warnings };
}
