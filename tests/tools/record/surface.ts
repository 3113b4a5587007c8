// Prints what users of a release rely on. tests/cli/released_test.ts holds later versions to it.
//
//   deno run -A tests/tools/record/surface.ts CHECKOUT > fixtures/released.txt

import { resolve } from "node:path";
import process from "node:process";
import { wrapped } from "../../../lib/text/table.ts";
import { surfaceOf } from "../../support/surface.ts";

for (const [group, names] of Object.entries(await surfaceOf(resolve(process.argv[2])))) {
  console.log(`# ${group}\n${wrapped([...new Set(names)].sort().join(" "), 100).join("\n")}`);
}
