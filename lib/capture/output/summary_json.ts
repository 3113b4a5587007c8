// `--format summary-json`: the findings, the state and the account of usage as one object.

import { readableJson } from "../../text/safe.ts";
import { headlines, lossOf } from "./findings.ts";
import { isoTime, toJsonl } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { Summary } from "./summary.ts";

export function summaryJsonOutput(context: OutputContext): Output {
  const summary = new Summary(context.wanted);
  return {
    counter: summary,
    hasLosses: true,
    show: () => "",
    begin: ({ paths }) => summary.usePaths(paths),
    end(facts) {
      const { origin, end, findings } = facts;
      return readableJson({
        from: isoTime(origin),
        seconds: Math.round(end) / 1e9,
        loss: lossOf(facts) || null,
        findings: findings.map((finding) => toJsonl(finding, origin)),
        ...findings.length === 0 ? { verdict: headlines(facts)[1] } : {},
        state: facts.state ?? null,
        usage: summary.usage(end),
      }) + "\n";
    },
  };
}
