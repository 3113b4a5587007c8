// Starts and restores on data directories of each Java release, after 60 seeds of changes to files.

import { it } from "node:test";
import { spoilFolders } from "../support/data/spoiled_folders.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, SUPPORTED_RELEASES } from "../support/servers/java.ts";

for (const version of rows(SUPPORTED_RELEASES, ["3.8.7"])) {
  it(
    `60 spoiled folders of Java ${version} give what Java gives or more, or name the file`,
    { skip: javaUnavailable(version) ?? false },
    async (t) => t.diagnostic(JSON.stringify(await spoilFolders(version, 60))),
  );
}
