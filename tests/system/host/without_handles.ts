// tools_test.ts runs this with few file handles. It takes them all, and then starts a tool.

import { openSync } from "node:fs";
import { hasHandles } from "../../../lib/host/disk/handles.ts";
import { runTool } from "../../../lib/host/system/tools.ts";

while (hasHandles(1)) openSync("/dev/null", "r");
const { status, error } = runTool("true", []);
console.log(`${status} ${error instanceof Error}`);
