// Judges the losses that members tell of. A proven one is a finding. Any other is a note, which
// changes no verdict: a member with the right tree also keeps one when a wrong leader stops.

import { emptyStartText } from "../../server/admin/empty_member.ts";
import {
  foldersOf,
  type LostHistoryReport,
  restoreCommand,
} from "../../server/admin/lost_history.ts";
import { active, type EnsembleView, nameOf, type SeenMember } from "./ensemble_view.ts";

/** Something to know that is no fault. */
export interface Note {
  readonly what: string;
  readonly advice: string;
  /** The advice ends with this command, which must not be broken into lines. */
  readonly command?: string;
}

interface LossFinding {
  readonly code: "data-lost";
  readonly members: readonly SeenMember[];
  readonly reason: string;
  readonly advice: string;
  readonly command: string;
}

export function provenLosses(view: EnsembleView): LossFinding[] {
  return lostIn(view).filter(({ report }) => report.isProven).map((
    { member, report, command },
  ) => ({
    code: "data-lost",
    members: [member],
    reason: `data was lost: a leader without it has replaced the history of ${nameOf(member)}, ` +
      `which is kept in ${foldersOf(report)}`,
    advice: "remove or move that folder when the data is back or not needed. To copy the znodes " +
      `into the ensemble, run on the machine of ${nameOf(member)}: ${command}`,
    command,
  }));
}

export function doubtedLosses(view: EnsembleView): Note[] {
  return lostIn(view).filter(({ report }) => !report.isProven).map((
    { member, report, command },
  ) => ({
    what: `${nameOf(member)} keeps a replaced history in ${foldersOf(report)}, and ${
      report.isProven === null
        ? 'only its log tells whether "data was lost"'
        : "has no proof that data was lost"
    }`,
    advice: "remove that folder if nothing is missing. To see what a restore would bring back, " +
      `run on its machine: ${command} --dry-run`,
    command: `${command} --dry-run`,
  }));
}

/** No file proves such a loss, so it is a note. */
export function possibleLosses({ members }: EnsembleView): Note[] {
  return members.flatMap((member) => {
    const start = member.processReport?.emptyStart;
    if (start?.state !== "voted") return [];
    const { reason: what, advice } = emptyStartText(start, nameOf(member));
    return [{ what, advice }];
  });
}

function lostIn(
  { members }: EnsembleView,
): { member: SeenMember; report: LostHistoryReport; command: string }[] {
  return members.flatMap((member) => {
    const servers = active([member, ...members]).at(0)?.address ?? member.address;
    return (member.lost ?? []).map((report) => ({
      member,
      report,
      command: restoreCommand(report, servers),
    }));
  });
}
