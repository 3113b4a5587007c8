// Releases of Apache ZooKeeper: which of them have a behaviour. A change may come with several
// releases, one for each line that was maintained at the time: "3.8.4, 3.9.2" is in 3.8.4 and later
// and in 3.9.2 and later, but not in 3.9.0 and 3.9.1.

/** What a line such as `3.4` stands for: its newest release. */
const NEWEST = 999;

/** Major, minor and patch number; null when `text` is not a release. */
function partsOf(text: string): readonly [number, number, number] | null {
  const match = /^(\d{1,3})\.(\d{1,3})(?:\.(\d{1,3}))?$/.exec(text.trim());
  return match === null ? null : [Number(match[1]), Number(match[2]), Number(match[3] ?? NEWEST)];
}

/** True for `3.4` and `3.4.14`. */
export const isRelease = (text: string): boolean => partsOf(text) !== null;

/**
 * Whether `release` has a behaviour that came with `releases`. An entry `3.5` there means 3.5.0.
 */
export function isSince(release: string, releases: string): boolean {
  const [major, minor, patch] = partsOf(release) ?? [0, 0, 0];
  const line = major * 1000 + minor;
  let isLater = false;
  for (const text of releases.split(",")) {
    const [firstMajor, firstMinor, first] = partsOf(text) ?? [0, 0, 0];
    const firstLine = firstMajor * 1000 + firstMinor;
    if (line === firstLine) return first === NEWEST || patch >= first;
    if (line > firstLine) isLater = true;
  }
  return isLater;
}
