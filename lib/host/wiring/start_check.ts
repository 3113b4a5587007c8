// Checks whether a server can start with a valid configuration. `serve` and `serve --check-config`
// report the same.

import { parseNameRules } from "../../server/auth/kerberos_names.ts";
import { checkAuthOptions } from "../../server/auth/mod.ts";
import { ExitCode, isFault } from "../../base/errors.ts";
import type { Complaint, Config } from "../../server/config/config.ts";
import { whyNotWritable } from "../disk/rolling_file.ts";
import { REFUSALS } from "../tls/credentials.ts";
import { authOptions } from "../../server/peer/settings.ts";
import { auditPath } from "./audit_log.ts";
import { kerberosOf } from "./kerberos.ts";
import { adminUsesTls, clientsUseTls, membersUseTls, serverSecurity } from "./tls_settings.ts";

const complaint = (
  severity: Complaint["severity"],
  message: string,
  hint: string | null,
  key: string | null = null,
): Complaint => ({ severity, exitCode: 2, key, where: null, message, hint });

/** A server starts in spite of such a warning, but a check does not pass. */
const doubt = (warning: Complaint): Complaint => ({ ...warning, exitCode: ExitCode.doubt });
export const isDoubt = ({ exitCode }: Complaint): boolean => exitCode === ExitCode.doubt;

/** Reads the key stores, as the start will. */
function tlsComplaints(config: Config): Complaint[] {
  const complaints: Complaint[] = [];
  try {
    serverSecurity(config, (level, _area, text, detail) => {
      if (level !== "warn") return;
      const found = complaint(
        "warning",
        `${text} (${Object.values(detail ?? {}).join(", ")})`,
        null,
      );
      complaints.push(REFUSALS.includes(text) ? doubt(found) : found);
    });
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    complaints.push(complaint("error", error.message, null));
  }
  return complaints;
}

/** Operators check a new key store with `--set`. Under the wrong key, any file would seem to pass. */
function unreadStores(config: Config): Complaint[] {
  const isUsed = new Map([
    ["ssl.keyStore.location", clientsUseTls(config)],
    ["ssl.quorum.keyStore.location", membersUseTls(config) || adminUsesTls(config)],
  ]);
  const hint =
    "ssl.keyStore is for client ports, ssl.quorum.keyStore for members and the AdminServer";
  return config.effective
    .filter(({ key, source }) => source === "--set" && isUsed.get(key.name) === false)
    .map(({ key: { name } }) =>
      doubt(complaint("warning", `${name} is not read, because no port uses it`, hint, name))
    );
}

/**
 * What prevents the start, as errors, and what will not work, as warnings. The server
 * itself logs complaints without a key.
 */
export function startComplaints(config: Config): Complaint[] {
  const complaints: Complaint[] = [];
  try {
    checkAuthOptions(authOptions(config));
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    complaints.push(complaint("error", error.message, null));
  }
  complaints.push(...tlsComplaints(config), ...unreadStores(config));
  try {
    parseNameRules(config.nameRules);
    kerberosOf(config);
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    complaints.push(complaint("error", error.message, null));
  }
  const auditFile = auditPath(config);
  const why = auditFile === null ? null : whyNotWritable(auditFile);
  if (why !== null) {
    complaints.push(complaint("error", `the audit log cannot be written: ${why}`, null));
  }
  if (config.readOnlyModeEnabled && config.mode === "quorum" && !config.localSessionsEnabled) {
    const message = "read-only mode lets no client in without local sessions";
    const hint = "set localSessionsEnabled=true, as for a Java server from 3.7 on";
    complaints.push(complaint("warning", message, hint, "readonlymode.enabled"));
  }
  if (config.client === null && config.secureClient === null) {
    const message = "clientPort is not set: no client can connect to this server";
    complaints.push(complaint("warning", message, null, "clientPort"));
  }
  return complaints;
}
