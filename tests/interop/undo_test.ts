// `restore --into` on ensembles of Java servers. tests/soak has the same story with more znodes.

import { it } from "node:test";
import { javaUnavailable } from "../support/servers/java.ts";
import { sliceOf } from "../support/slice.ts";
import { undoInJava } from "../undo/java_story.ts";

for (const version of sliceOf(["3.4.14", "3.6.4", "3.9.5"])) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `a deleteall on Java ${version} is undone in spite of kills`,
    { skip },
    () => undoInJava(version, 2500, 1),
  );
}
