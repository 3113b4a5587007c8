// `restore --into` at full size, on Java servers.

import { it } from "node:test";
import { javaUnavailable } from "../support/servers/java.ts";
import { undoInJava } from "../undo/java_story.ts";

const skip = javaUnavailable("3.9.5") ?? false;
it(
  "a deleteall of 10,000 znodes is undone in spite of kills",
  { skip },
  () => undoInJava("3.9.5", 10_000, 3),
);
