// The formats of `--format`.

import { jsonlOutput } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { reportOutput } from "./report.ts";
import { summaryJsonOutput } from "./summary_json.ts";
import { summaryOutput } from "./summary_text.ts";
import { textOutput } from "./text.ts";

export const FORMATS: ReadonlyMap<string, (context: OutputContext) => Output> = new Map([
  ["text", textOutput],
  ["jsonl", jsonlOutput],
  ["summary", summaryOutput],
  ["summary-json", summaryJsonOutput],
  ["html", reportOutput],
]);
