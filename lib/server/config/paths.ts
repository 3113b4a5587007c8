// Finds paths that are written wrongly. Java uses every value as it is: with a comment after it, in
// quotes, or with a variable in it, the server starts without data in a folder of that odd name.
// It also replaces a path that leaves a link by `..`, so that all later code finds the same folder.

import type { Entry, Report } from "./entries.ts";

const KEYS = ["dataDir", "dataLogDir", "dynamicConfigFile"];

const ODD: readonly (readonly [RegExp, string, string])[] = [
  [/\s[#!]/, "has a comment after the value", "put the comment on a line of its own"],
  [
    /^~/,
    "begins with ~, which is not replaced here",
    "write the whole path; if a server ran with this line before, its data is in a folder named ~ " +
    "inside the folder in which it was started",
  ],
  [
    /\$\{|\$\(|\$[A-Za-z_]|%[A-Za-z_]+%/,
    "has a variable, which is not replaced here",
    "write the whole path",
  ],
  // deno-lint-ignore no-control-regex -- escapes such as \n and \t become these
  [/[\0-\x1f\x7f]/, "has a control character", "write \\\\ or / for each backslash of a path"],
  [
    /^[A-Za-z]:(?![\\/])/,
    "has lost its backslashes",
    "write \\\\ or / for each backslash of a path",
  ],
  [/^file:/i, "is a URL", "write the path alone"],
];
const WINDOWS = /^[A-Za-z]:[\\/]/;

export interface PathInput {
  readonly readFile: (path: string) => string | null;
  /** The whole path of a file or folder that exists, else null. */
  readonly existing?: (path: string) => string | null;
  /** Where the system finds a path, and where its text alone leads; null if these are the same. */
  readonly bothReadings?: (path: string) => { real: string; byText: string } | null;
  /** `process.platform`; without it, paths of every system are accepted. */
  readonly platform?: string;
}

/**
 * Returns the entries with quotes around paths removed, and reports invalid paths. A path in which
 * a server has already stored data is used unchanged, however odd it looks.
 */
export function judgePaths(
  input: PathInput,
  entries: ReadonlyMap<string, Entry>,
  report: Report,
): ReadonlyMap<string, Entry> {
  const judged = new Map(entries);
  for (const key of KEYS) {
    const entry = entries.get(key);
    if (entry === undefined) continue;
    const { value, where } = entry;
    if (key !== "dynamicConfigFile" && input.readFile(`${value}/myid`) !== null) continue;
    const bare = /^(["'])(.+)\1$/.exec(value)?.[2];
    const isOdd = bare !== undefined || ODD.some(([pattern]) => pattern.test(value));
    const data = isOdd ? input.existing?.(`${value}/version-2`) ?? null : null;
    if (data !== null) {
      warnOfOddFolder(key, entry, data.replace(/[\\/]version-2$/, ""), report);
      continue;
    }
    if (bare !== undefined) {
      report.warn(key, where, `${key} has quotes around it; ${bare} is used`, "remove them");
      judged.set(key, { ...entry, value: bare });
    }
    const path = bare ?? value;
    const isForeign = WINDOWS.test(path) && input.platform !== undefined &&
      input.platform !== "win32";
    const [, what, hint] = isForeign
      ? [null, "is a Windows path", "write a path of this system"]
      : ODD.find(([pattern]) => pattern.test(path)) ?? [];
    if (what !== undefined) report.error(key, where, `${key} ${what} (${key}=${value})`, hint);
  }
  for (const key of [...KEYS, "oraclePath"]) {
    const entry = judged.get(key);
    if (entry !== undefined) judged.set(key, { ...entry, value: realOf(input, entry, report) });
  }
  return judged;
}

/** Earlier releases went by the text of `link/../data`. The data that they stored is not lost. */
function realOf(input: PathInput, { key, value, where }: Entry, report: Report): string {
  const readings = input.bothReadings?.(value) ?? null;
  if (readings === null) return value;
  const { real, byText } = readings;
  const exists = (path: string): boolean => (input.existing?.(path) ?? null) !== null;
  if (!exists(`${byText}/version-2/zkpeer.lock`)) return real;
  const [used, other] = exists(`${real}/version-2`) ? [real, byText] : [byText, real];
  const why = used === real
    ? `as for Java; an earlier zkpeer may have stored its writes in ${other}`
    : `because an earlier zkpeer stored its data there; Java would use ${other}`;
  const hint = "write the whole path of the folder with your data";
  report.warn(key, where, `${key}=${value} counts as ${used}, ${why}`, hint);
  return used;
}

function warnOfOddFolder(
  key: string,
  { value, where }: Entry,
  folder: string,
  report: Report,
): void {
  const isPlain = !ODD.some(([pattern]) => pattern.test(folder));
  report.warn(
    key,
    where,
    `${key}=${value} counts as the folder ${folder}, because the data of an earlier start is there`,
    isPlain ? `write ${key}=${folder}` : "rename the folder, and write its whole path",
  );
}
