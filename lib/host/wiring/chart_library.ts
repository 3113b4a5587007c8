// Reads uPlot for the page of the console. A clone has it from npm, and the package has a copy.

import { readFileSync } from "node:fs";
import type { SiteOptions } from "../../tools/console/site.ts";
import { withSpare } from "../disk/handles.ts";
import { dependencyPath } from "../paths.ts";

/** Empty if uPlot is not installed. The page then says so, and works without charts. */
export function chartLibrary(): SiteOptions["charts"] {
  const read = (name: string): string =>
    withSpare(() => readFileSync(dependencyPath(`uplot/dist/${name}`), "utf8"));
  try {
    return { script: read("uPlot.iife.min.js"), style: read("uPlot.min.css") };
  } catch {
    return { script: "", style: "" };
  }
}
