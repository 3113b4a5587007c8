// Starts and restores on data directories of each Java release, after 60 seeds of changes to files.

import { it } from "node:test";
import { spoilFolders } from "../support/data/spoiled_folders.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { newestAndSlice } from "../support/slice.ts";

for (
  const version of newestAndSlice([
    "3.4.14",
    "3.5.10",
    "3.6.4",
    "3.7.2",
    "3.8.7",
    "3.9.6",
    "3.9.7",
    "3.10.0",
  ])
) {
  it(
    `60 spoiled folders of Java ${version} give what Java gives or more, or name the file`,
    { skip: javaUnavailable(version) ?? false },
    async (t) => t.diagnostic(JSON.stringify(await spoilFolders(version, 60))),
  );
}
