// Data directories that the newest Java release and our store use in turn. interop/data_dir_test.ts
// tests all releases.

import { test } from "node:test";
import { javaUnavailable } from "../support/servers/java.ts";
import { javaToUs, usToJava } from "../support/data/data_dir_stories.ts";

const VERSION = "3.9.5";
const skip = javaUnavailable(VERSION) ?? false;

test(
  `our store reads what Java ${VERSION} wrote, with equal digests`,
  { skip },
  () => javaToUs(VERSION),
);
test(
  `Java ${VERSION} serves what we wrote, and its tools read it`,
  { skip },
  () => usToJava(VERSION),
);
