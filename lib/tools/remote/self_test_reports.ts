// Asks zkpeer members what their self-tests have found, and waits for the tests that are under way.

import type { Millis } from "../../base/time.ts";
import { lostHistoriesIn } from "../../server/admin/lost_history.ts";
import { type SelfTestReport, selfTestReportIn } from "../../server/admin/self_test_report.ts";
import { selfTestRequest } from "../../server/admin/self_test_request.ts";
import { processReportIn } from "../../server/admin/process_report.ts";
import { active, doubtsOf, type SeenMember } from "../status/ensemble_view.ts";
import { treeReportIn } from "../../server/admin/tree_report.ts";
import type { Probe } from "./probe.ts";
import { pause, type Remote } from "./remote.ts";

const POLL_MS: Millis = 100;

const UNTOLD: SelfTestReport = {
  failures: [],
  doubts: [{ code: "disk-fails", other: null, why: "it has not told the results of its tests" }],
  mute: [],
};

/** Adds the self-test reports. While `left` has time, it asks again until no doubt remains. */
export async function withSelfTestReports<Row extends SeenMember & { readonly probe: Probe }>(
  remote: Remote,
  rows: readonly Row[],
  ageMs: Millis | null,
  left: () => Millis,
): Promise<Row[]> {
  const ask = async (row: Row, age: Millis | null) => ({
    ...row,
    ...await selfTestReportOf(row.probe, age),
  });
  let found = await Promise.all(rows.map(async (row) => {
    if (row.facts.state === "looking") return { ...row, ...await askOutsider(row.probe) };
    return active([row]).at(0)?.facts.isZkpeer === true ? await ask(row, ageMs) : row;
  }));
  const isOpen = (row: Row): boolean => doubtsOf(row, found).length > 0;
  while (found.some(isOpen) && left() > 0) {
    await pause(remote, POLL_MS);
    found = await Promise.all(
      found.map((row) =>
        isOpen(row) ? ask(row, row.selfTestReport === UNTOLD ? ageMs : null) : row
      ),
    );
  }
  return found;
}

/** The self-test report is null if the server keeps answering without one. */
export async function selfTestReportOf(
  probe: Probe,
  ageMs: Millis | null,
): Promise<Partial<SeenMember>> {
  const answer = await askFor(probe, ageMs);
  if (!/^Mode: /m.test(answer)) return { selfTestReport: UNTOLD };
  const selfTestReport = selfTestReportIn(answer);
  if (selfTestReport === null) return { selfTestReport };
  return {
    selfTestReport,
    tree: treeReportIn(answer),
    processReport: processReportIn(answer),
    lost: lostHistoriesIn(answer),
  };
}

/** This may explain why a member does not serve. It does not say whether it is a zkpeer. */
async function askOutsider(probe: Probe): Promise<Partial<SeenMember>> {
  const text = await askFor(probe, null);
  const selfTestReport = selfTestReportIn(text);
  return {
    selfTestReport: selfTestReport && { ...selfTestReport, doubts: [] },
    processReport: processReportIn(text),
    lost: lostHistoriesIn(text),
  };
}

/** The text is empty if no answer came. */
async function askFor(probe: Probe, ageMs: Millis | null): Promise<string> {
  for (let tries = 1;; tries++) {
    const place = { ...probe.place, admin: null };
    const answer = await probe.ask(selfTestRequest(ageMs), undefined, place);
    if (typeof answer !== "string" && answer.state !== "looking") return "";
    const text = typeof answer === "string" ? answer : "";
    // A server also answers without its self-test report if the word has arrived before the rest.
    if (tries === 3 || selfTestReportIn(text) !== null) return text;
  }
}
