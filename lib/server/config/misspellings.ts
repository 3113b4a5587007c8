// Refuses a misspelt setting that was meant to keep somebody out. Java ignores it as an unknown key,
// and the server is open. Other unknown keys only cause a warning: a newer Java may know them.

import { editDistance } from "../../base/text/nearest.ts";
import { type Entry, type Report, VARIABLE_PREFIX } from "./entries.ts";
import type { JvmFlags } from "./jvm_flags.ts";
import { KEYS } from "./keys_access.ts";
import { wouldProtect } from "./without_effect.ts";

/** Besides case and punctuation. With two, `observer` would count as a misspelt `server`. */
const SLIPS_MAX = 1;

const lettersOf = (name: string): string =>
  name.toLowerCase().replace(/^(-d)?(zookeeper\.|zkpeer_)|^-d|[^a-z\d]/g, "");

/** `entries`: the settings from all sources. */
export function refuseMisspelt(
  entries: ReadonlyMap<string, Entry>,
  flags: JvmFlags,
  env: Readonly<Record<string, string | undefined>>,
  report: Report,
): void {
  const valueOf = (name: string): string | undefined =>
    entries.get(name)?.value ?? flags.given.findLast(({ property }) => property === name)?.value ??
      (name.startsWith(VARIABLE_PREFIX) ? env[name] : undefined);
  for (const warning of report.complaints) {
    const name = warning.unknown;
    const value = name === undefined ? undefined : valueOf(name);
    if (name === undefined || !value) continue;
    const slips = KEYS.map((key) =>
      editDistance(lettersOf(name), lettersOf(key.name), SLIPS_MAX + 1)
    );
    const least = Math.min(...slips);
    const meant = KEYS[slips.indexOf(least)];
    if (least > SLIPS_MAX || entries.has(meant.name)) continue;
    if (!wouldProtect(meant.name, value, entries)) continue;
    const message = `${name} is unknown, and looks like a misspelt ${meant.name}`;
    report.withdraw(warning);
    report.error(meant.name, warning.where, message, "remove it, or correct it on every server");
  }
}
