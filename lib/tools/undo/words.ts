// The plan and the outcome of a restore as lines for people.

import { hex, type SessionId } from "../../base/ids.ts";
import { countText, numberText, znodesText } from "../../base/text/amounts.ts";
import { type Difference, WEIGHTS, type Why } from "./outcome.ts";
import { type Plan, raisesOf, stepsOf } from "./plan.ts";
import type { Saved } from "./saved.ts";

const PLANNED_MAX = 5;
const HARMLESS_MAX = 20;

const CONTAINER = "that a client has created again, perhaps as a container that the server will " +
  "delete; to be sure, delete it while it is not in use, and run the restore again";
const ITEM = "that a client has created under the name of a saved item; " +
  "to get the saved one too, restore below another root";
const PARENT = "above the subtree, with another access list or other data than was saved; " +
  "a restore changes no existing parent";

/** In the order in which they are shown. */
const REASONS: Readonly<Record<Why, string>> = {
  missing: "missing; run the restore again",
  deleted: "deleted again during the restore; stop the program that deletes",
  held: "still with the temporary access list of a restore; run the restore again",
  data: "with other data; --overwrite replaces it",
  acl: "with another access list; --overwrite replaces it",
  item: ITEM,
  unanswered: "whose creation got no answer, and that a client may have taken since; " +
    "a second run would create them",
  ephemeral: "now ephemeral, and owned by a live session",
  counter: "with a sequence counter below the saved one",
  container: CONTAINER,
  unreadable: "that this login cannot compare",
  unknown: "whose password hashes this login may not see",
  parent: PARENT,
  consumed: "restored, and deleted since, as the items of a queue are by its consumers",
  expired: "restored, and deleted since, as an empty container or at the end of a TTL",
  changed: "that others have changed in the meantime",
  extra: "that the saved state lacks; a restore deletes none",
};

function group(title: string, items: readonly string[], most: number): string[] {
  if (items.length === 0) return [];
  const rest = items.length - most;
  const more = rest > 0 ? [`and ${numberText(rest)} more (--verbose names them)`] : [];
  return [title, ...[...items.slice(0, most), ...more].map((item) => `  ${item}`)];
}

/** `real` gives a path as the servers know it, with the root of the connect string. */
export function planLines(
  plan: Plan,
  ephemerals: number,
  isVerbose: boolean,
  real: (path: string) => string = (path) => path,
): string[] {
  const { unfinished, overwritten, kept, items, unknown, doubtful, parents, same } = plan.existing;
  const most = isVerbose ? Infinity : PLANNED_MAX;
  const some = (verb: string, znodes: readonly Saved[], rest = ""): string[] =>
    group(
      `${verb} ${znodesText(znodes.length)}${rest}`,
      znodes.map(({ path }) => real(path)),
      most,
    );
  const replaced = new Set(overwritten);
  const isOverwritten = (saved: Saved): boolean => replaced.has(saved);
  const raises = raisesOf(plan).sort((a, b) => b.by - a.by);
  const writes = [
    ...some("create", plan.creates),
    ...some("finish", unfinished, " of an interrupted restore"),
    ...some("overwrite", overwritten),
    ...group(
      `raise ${countText(raises.length, "sequence counter")} by ${numberText(stepsOf(raises))}`,
      raises.map(({ saved, by }) => `${real(saved.path)} by ${numberText(by)}`),
      most,
    ),
    ...plan.lists.length > 0 ? [`set ${countText(plan.lists.length, "access list")}`] : [],
  ];
  return [
    ...writes.length > 0 ? writes : ["write nothing"],
    ...some("keep", kept, " with other content (see --overwrite)"),
    ...some("keep", items, ` ${ITEM}`),
    ...some("keep", unknown.filter((saved) => !isOverwritten(saved)), ` ${REASONS.unreadable}`),
    ...some("keep the access list of", unknown.filter(isOverwritten), ` ${REASONS.unknown}`),
    ...some("keep", doubtful, ` ${CONTAINER}`),
    ...some("keep", parents, ` ${PARENT}`),
    ...same.length > 0 ? [`keep ${znodesText(same.length)} with the saved content`] : [],
    ...ephemerals > 0 ? [`leave out ${countText(ephemerals, "ephemeral")}`] : [],
  ];
}

/** Each reason with its paths. Only a list of harmless differences is ever cut. */
export function differenceLines(differences: readonly Difference[], isVerbose: boolean): string[] {
  return (Object.keys(REASONS) as Why[]).flatMap((reason) => {
    const paths = differences.filter(({ why }) => why === reason).map(({ path }) => path);
    const most = isVerbose || WEIGHTS[reason] !== "restored" ? Infinity : HARMLESS_MAX;
    return group(`${znodesText(paths.length)} ${REASONS[reason]}`, paths, most);
  });
}

/** What no restore can bring back: `lines` name the znodes, and `sums` are for the last line. */
export function leftOut(
  orphans: readonly (readonly [string, SessionId])[],
  restarted: readonly string[],
  isVerbose: boolean,
): { lines: string[]; sums: string[] } {
  const sessions = countText(new Set(orphans.map(([, id]) => id)).size, "live session");
  const groups = [
    [
      `${countText(orphans.length, "ephemeral")} of ${sessions}, whose clients need a restart`,
      orphans.map(([path, id]) => `${path} of session ${hex(id)}`),
    ],
    [`the versions of ${znodesText(restarted.length)}, which begin again at 0`, restarted],
  ] as const;
  return {
    lines: groups.flatMap(([title, items]) =>
      group(title, items, isVerbose ? Infinity : HARMLESS_MAX)
    ),
    sums: groups.filter(([, items]) => items.length > 0).map(([title]) => `not back: ${title}`),
  };
}
