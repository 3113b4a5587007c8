// The releases of Apache ZooKeeper that the project is compared with. lib/host/launch/java.ts downloads
// their jars, because the command line also runs Java members.

export {
  cacheRoot,
  compareVersions,
  type Ended,
  insist,
  type JavaDist,
  JavaUnavailable,
  javaUnavailable,
  prepare,
} from "../../../lib/host/launch/java.ts";

/** The release that `srvr` names on our server, and those after it. */
export const RECENT_RELEASES: readonly string[] = ["3.9.6", "3.9.7", "3.10.0"];

/** The last release of each older line, and the recent ones. Oldest first. */
export const SUPPORTED_RELEASES: readonly string[] = [
  ...["3.4.14", "3.5.10", "3.6.4", "3.7.2", "3.8.7"],
  ...RECENT_RELEASES,
];

/** The releases whose traffic is recorded in fixtures/captures. Oldest first. */
export const javaVersions: readonly string[] = [
  "3.3.6",
  "3.4.5",
  "3.4.14",
  "3.5.10",
  "3.6.4",
  "3.7.2",
  "3.8.6",
  "3.8.7",
  "3.9.5",
  "3.9.6",
  "3.10.0",
];
