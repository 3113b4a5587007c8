// `--format summary-json`: the findings, the hosts, the state and the account of usage as one object.

import { readableJson } from "../../../base/text/safe.ts";
import { headlines, judgedLine, lossOf } from "./findings.ts";
import { hasTls, UNDER_TLS } from "./host_table.ts";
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
      const { origin, end, findings, hosts } = facts;
      const verdict = `${headlines(facts)[1]}\n${judgedLine(facts)}`.trimEnd();
      return readableJson({
        from: isoTime(origin),
        seconds: Math.round(end) / 1e9,
        loss: lossOf(facts) || null,
        findings: findings.map((finding) => toJsonl(finding, origin)),
        ...findings.length === 0 ? { verdict } : {},
        hosts: hosts ?? null,
        ...hasTls(hosts) ? { advice: UNDER_TLS } : {},
        state: facts.state ?? null,
        usage: summary.usage(end),
      }) + "\n";
    },
  };
}
