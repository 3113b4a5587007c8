// Compares a configuration with the variables of the images. Only the entry point uses them, so a
// container that skips it, or that has its own zoo.cfg, would run alone, or open and in the clear.

import { ExitCode } from "../../base/errors.ts";
import type { Complaint, Config } from "../../server/config/config.ts";
import { howToSet, Report } from "../../server/config/entries.ts";
import { type Asked, memberCount } from "../../server/config/images/asked.ts";
import { readVariables } from "../../server/config/images/variables.ts";
import { textOrNull } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";

const exitCode = ExitCode.invocation;

/** Keys that switch a protection on, and whether a configuration has it. */
const PROTECTIONS: Readonly<Record<string, (config: Config) => boolean>> = {
  secureClientPort: ({ secureClient }) => secureClient !== null,
  sslQuorum: ({ sslQuorum }) => sslQuorum,
  "quorum.auth.serverRequireSasl": ({ quorumServerRequireSasl }) => quorumServerRequireSasl,
  sessionRequireClientSASLAuth: ({ requireClientSasl }) => requireClientSasl,
  "enforce.auth.enabled": ({ enforceAuthEnabled }) => enforceAuthEnabled,
};

export function* imageComplaints(config: Config, env: CliIo["env"]): Iterable<Complaint> {
  // The entry point has reported what is wrong with the variables themselves.
  const asked = readVariables(env, textOrNull, new Report());
  // A reconfig may have removed the other members.
  const isAlone = config.mode !== "quorum" ||
    (config.membership.members.size === 1 && config.dynamicConfigPath === null);
  for (const where of isAlone ? ["ZOO_SERVERS", "ZOOKEEPER_SERVERS"] : []) {
    const named = memberCount(asked.take(where, null) ?? "");
    if (named <= 1) continue;
    const message = `this variable names ${named} members, but the server would run alone`;
    yield refusal(where, message, "the server.N lines");
  }
  for (const [where, settings] of lostProtections(config, asked)) {
    yield refusal(where, "this variable asks for a protection that would be off", settings);
  }
  for (const { value, variable } of isAlone ? [] : asked.ids) {
    if (value === String(config.sid)) continue;
    const message =
      `this variable has no effect, because the server already has the id ${config.sid}`;
    yield warning(
      "myid",
      variable,
      message,
      "check that the data directory belongs to this member",
    );
  }
  for (const { key: { name }, isSet } of config.effective) {
    const variable = isSet ? "" : asked.lines.get(name)?.variable ?? "";
    if ((asked.marks.get(variable) ?? "official") === "official") continue;
    const message = "this variable has no effect, because the entry point has not written zoo.cfg";
    yield warning(name, variable, message, howToSet(name));
  }
}

/** Each variable, with the settings that it stands for. */
function* lostProtections(config: Config, asked: Asked): Iterable<[string, string]> {
  for (const [key, isOn] of Object.entries(PROTECTIONS)) {
    const line = asked.lines.get(key);
    if (line === undefined || asked.marks.get(line.variable) === "official") continue;
    if (/^(true|\d+)$/i.test(line.value) && !isOn(config)) yield [line.variable, key];
  }
  const hasLogins = config.saslUsers !== null || config.saslService !== null;
  const logins = "authProvider.1, with a JAAS file,";
  const isAsked = asked.jaas.some(({ variable }) => variable === "ZOO_ENABLE_AUTH");
  if (isAsked && !hasLogins) yield ["ZOO_ENABLE_AUTH", logins];
  const anonymous = "ALLOW_ANONYMOUS_LOGIN";
  const isForbidden = /^(no|false|0)$/i.test(asked.take(anonymous, null) ?? "");
  if (isForbidden && !hasLogins && !config.enforceAuthEnabled) yield [anonymous, logins];
}

function refusal(where: string, message: string, settings: string): Complaint {
  const hint =
    `write ${settings} into zoo.cfg, let the image write that file, or unset the variable`;
  return { severity: "error", exitCode, key: null, where, message, hint };
}

const warning = (key: string, where: string, message: string, hint: string): Complaint => (
  { severity: "warning", exitCode, key, where, message, hint }
);
