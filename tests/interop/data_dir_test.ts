// Data directories that our store and each Java release use in turn, in both directions, with every
// snapshot compression of the release.

import { describe, it } from "node:test";
import { rows } from "../support/rows.ts";
import { compareVersions, javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";
import { javaToUs, usToJava } from "../support/data/data_dir_stories.ts";

for (const version of rows(SUPPORTED_RELEASES, ["3.4.14", "3.10.0"])) {
  const skip = javaUnavailable(version) ?? false;
  const packings = compareVersions(version, "3.6.0") < 0
    ? [""] as const
    : ["", "gz", "snappy"] as const;
  describe(`data directory and Java ${version}`, () => {
    for (const packing of packings) {
      const how = packing === "" ? "" : `, snapshots as ${packing}`;
      it(
        `is read by our store with equal digests${how}`,
        { skip },
        () => javaToUs(version, packing),
      );
      it(
        `is served by Java and read by its tools${how}`,
        { skip },
        () => usToJava(version, packing),
      );
    }
  });
}
