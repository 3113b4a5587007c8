// Makes the audit log of one server: the user that it runs as, and where its lines go.

import type { Trace } from "../../../base/trace.ts";
import type { AuthOptions } from "../../auth/mod.ts";
import type { Config } from "../../config/config.ts";
import { Audit, type AuditSink } from "../../requests/audit.ts";
import { authOptions } from "../settings.ts";
import type { HostFacts } from "./operator.ts";

export interface AuditPorts {
  readonly note: Trace["note"];
  readonly facts?: HostFacts;
  /** Gets the lines; without it, they go to the log. */
  readonly audit?: AuditSink;
}

/** Null: the configuration asks for no audit log. */
export function auditOf(
  config: Config,
  { note, facts, audit }: AuditPorts,
  auth: AuthOptions = authOptions(config),
): Audit | null {
  if (!config.auditEnabled) return null;
  const user = config.saslService?.principal ??
    new Map(facts?.environment("")).get("user.name") ?? "";
  const toLog: AuditSink = (line, isFailure) => note(isFailure ? "error" : "info", "audit", line);
  return new Audit(user, auth, audit ?? toLog);
}
