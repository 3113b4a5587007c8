// Decides where the audit lines of a server go: to its log, or to a separate file. That file has
// the line format and size limit of Java's sample logging configuration.

import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import { callsOffTheLoop } from "../disk/file_thread.ts";
import { RollingFile } from "../disk/rolling_file.ts";
import { wholePath } from "../system/whole_path.ts";
import type { AuditSink } from "../../server/requests/audit.ts";
import { javaTime } from "./log_time.ts";

const BYTES_MAX = 10 << 20;
const KEPT = 10;

/** The file of the audit lines; null: they go to the log, or there are none. */
export function auditPath({ auditEnabled, auditFile, logDir }: Config): string | null {
  return auditEnabled && auditFile !== null ? wholePath(logDir || ".", auditFile) : null;
}

/** Undefined: the lines go to the log. */
export function auditSink(
  config: Config,
  note: Trace["note"],
): AuditSink | undefined {
  const path = auditPath(config);
  if (path === null) return undefined;
  const file = new RollingFile(path, {
    bytesMax: BYTES_MAX,
    kept: KEPT,
    calls: callsOffTheLoop("audit log"),
    lost: (why, times) => note("error", "audit", "audit lines are lost", { why, times }),
  });
  return (line, isFailure) => {
    const level = isFailure ? "ERROR" : "INFO";
    file.add(`${javaTime(Date.now())} ${level} o.a.z.a.Slf4jAuditLogger: ${line}`);
  };
}
