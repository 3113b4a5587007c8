// `zkpeer serve --check-config`: prints the resulting configuration, the source of each value, and
// the keys that have no effect here. It only reads the configuration files and starts nothing.

import { listenerText } from "../../base/address.ts";
import { ExitCode } from "../../base/errors.ts";
import { type Config, configText, type Effective } from "../../server/config/config.ts";
import { isSecret } from "../../server/config/secrets.ts";
import { columns } from "../../base/text/table.ts";
import { isDoubt } from "../../host/wiring/start_check.ts";
import { coloursFor } from "../frame/colour.ts";
import { printComplaints } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import type { ServeOptions } from "./options.ts";

/** Prints the configuration of `options`. Errors have been reported before. */
export function checkConfig(options: ServeOptions, io: CliIo): number {
  if (options.isJson) io.stdout.write(jsonOf(options));
  else {
    io.stdout.write(textOf(options, io));
    printComplaints(io, options.warnings);
  }
  if (!options.warnings.some(isDoubt)) return 0;
  io.stderr.write("The server would start, but its key store has not passed the check.\n");
  return ExitCode.doubt;
}

function textOf(options: ServeOptions, io: CliIo): string {
  const { bold } = coloursFor(io, "stdout");
  const { config } = options;
  const listener = (at: { host: string | null; port: number } | null): string =>
    at === null ? "none" : listenerText({ host: at.host ?? "", port: at.port });
  const facts: [string, string][] = [
    ["file", config.configPath ?? "none"],
    ...(config.dynamicConfigPath === null
      ? []
      : [["members in", config.dynamicConfigPath] as [string, string]]),
    ["mode", config.mode],
    ["myid", String(config.sid)],
    ...(config.mode === "quorum"
      ? [["role", config.isObserver ? "observer" : "participant"] as [string, string]]
      : []),
    ["clients", listener(config.client)],
    ["TLS clients", listener(config.secureClient)],
    ["snapshots", `${config.dataDir}/version-2`],
    ["logs", `${config.dataLogDir}/version-2`],
  ];
  const sections = [columns(facts)];
  if (config.mode === "quorum") {
    sections.push(`${bold("Members")}\n${indented(configText(config.membership))}`);
    if (config.nextMembership !== null) {
      const next = indented(configText(config.nextMembership));
      sections.push(`${bold("Proposed members, not yet committed")}\n${next}`);
    }
  }
  const listed = config.effective.filter((row) => options.isAll || row.isSet);
  const used = listed.filter((row) => row.key.verdict === "honoured");
  const unused = listed.filter((row) => row.key.verdict !== "honoured");
  sections.push(
    `${bold(options.isAll ? "Settings" : "Settings that were set")}\n${table(used, options.isAll)}`,
  );
  if (unused.length > 0) {
    sections.push(`${bold("Accepted but without effect")}\n${reasons(unused)}`);
  }
  const others = unknown(config).map(([key, value]) => `  ${key}=${value}\n`).join("");
  if (others !== "") sections.push(`${bold("Unknown keys")}\n${others}`);
  return sections.join("\n");
}

/** Unknown keys. Their values may be secrets as well, for example those of Java plugins. */
const unknown = ({ passedThrough }: Config): [string, string][] =>
  [...passedThrough].map(([key, value]) => [key, isSecret(key) ? "***" : value]);

function table(rows: readonly Effective[], isAll: boolean): string {
  return columns(
    rows.map(({ key, value, source }): [string, string] => {
      const scope = isAll ? ` [${key.scope}] ${key.meaning}` : "";
      const remark = isAll && key.remark !== null ? ` (${key.remark})` : "";
      return [`${key.name}=${value}`, `${source}${scope}${remark}`];
    }),
    "  ",
  );
}

function reasons(rows: readonly Effective[]): string {
  return columns(
    rows.map(({ key, value, source }): [string, string] => {
      const verdict = key.verdict === "refused" ? "only the default is supported: " : "";
      return [`${key.name}=${value}`, `${source}: ${verdict}${key.remark}`];
    }),
    "  ",
  );
}

function indented(text: string): string {
  return text.split("\n").map((line) => `  ${line}\n`).join("");
}

function jsonOf({ config, warnings }: ServeOptions): string {
  const settings = config.effective.map(({ key, value, source, isSet }) => ({
    key: key.name,
    value,
    source,
    isSet,
    verdict: key.verdict,
    scope: key.scope,
    meaning: key.meaning,
    remark: key.remark,
  }));
  const result = {
    ok: !warnings.some(isDoubt),
    file: config.configPath,
    dynamicFile: config.dynamicConfigPath,
    mode: config.mode,
    myid: String(config.sid),
    isObserver: config.isObserver,
    client: config.client,
    secureClient: config.secureClient,
    dataDir: config.dataDir,
    dataLogDir: config.dataLogDir,
    membership: config.mode === "quorum" ? configText(config.membership).split("\n") : null,
    nextMembership: config.nextMembership === null
      ? null
      : configText(config.nextMembership).split("\n"),
    unknown: Object.fromEntries(unknown(config)),
    warnings,
    settings,
  };
  return JSON.stringify(result, null, 2) + "\n";
}
