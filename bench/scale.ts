// Measures zkpeer beside tuned Java at the sizes of the largest installations. The entrants run one
// after another, because each may need most of the machine. A part is printed as soon as it is done.

import process from "node:process";
import { columns } from "../lib/base/text/table.ts";
import { CATCH_UP } from "./scale/catch_up.ts";
import { reportOf } from "./scale/report.ts";
import { SESSIONS } from "./scale/sessions.ts";
import { EPHEMERALS, EVENT, LISTING } from "./scale/stalls.ts";
import { STEP_DOWN } from "./scale/step_down.ts";
import { type Outcome, Trial } from "./scale/trial.ts";
import { LONE_WATCHES, SHARED_WATCHES } from "./scale/watches.ts";
import { ZNODES } from "./scale/znodes.ts";
import { ENTRANT_OPTIONS, entrantsOf } from "./support/entrants.ts";
import { countOf, namesOf, optionsOf, refuse } from "./support/options.ts";

const PARTS = [
  SHARED_WATCHES,
  LONE_WATCHES,
  EPHEMERALS,
  EVENT,
  LISTING,
  CATCH_UP,
  SESSIONS,
  STEP_DOWN,
  ZNODES,
];
const GROUPS = new Map([
  ["watches", [SHARED_WATCHES, LONE_WATCHES]],
  ["stalls", [SHARED_WATCHES, LONE_WATCHES, EPHEMERALS, EVENT, LISTING]],
]);
const SHRINK_MAX = 1000;

const NAMES = [
  ...PARTS.map(({ name, title }) => [name, title] as const),
  ...[...GROUPS].map(([name, parts]) => [name, parts.map((one) => one.name).join(", ")] as const),
];
const { limit: _, ...entrantOptions } = ENTRANT_OPTIONS;
const { options } = optionsOf({
  name: "scale",
  summary: "Compares zkpeer with tuned Java at the sizes of the largest installations",
  options: {
    only: { value: "NAME,...", help: "measure only these parts" },
    shrink: { value: "N", help: `divide the sizes by N, at most ${SHRINK_MAX}` },
    ...entrantOptions,
    json: { help: "print a line of JSON for each part" },
  },
  more: `The parts:
${columns(NAMES, "  ")}
The full sizes need 24 GiB of memory, 25 GB of disk and 20,000 handles for a
process. The exit code is 1 if zkpeer fails in a part. See bench/README.md.`,
});
const only = namesOf(options.only, NAMES.map(([name]) => name));
const shrink = countOf("--shrink", options.shrink, 1);
if (shrink > SHRINK_MAX) refuse(`--shrink must be at most ${SHRINK_MAX}, not ${shrink}`);
const hasJava = !options["no-java"];
const entrants = [...entrantsOf({ ...options, limit: false }), ...hasJava ? ["java" as const] : []];

// The handlers of "exit" end the servers and delete their data.
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));

let hasFailed = false;
for (const part of PARTS) {
  if (!only.some((name) => name === part.name || GROUPS.get(name)?.includes(part))) continue;
  const outcomes: Outcome[] = [];
  for (const entrant of entrants) {
    outcomes.push(await Trial.run(part, entrant, { shrink, hasJava }));
  }
  console.log(
    options.json ? JSON.stringify({ part: part.name, outcomes }) : reportOf(part, outcomes),
  );
  hasFailed ||= outcomes.some(({ isJava, failure }) => !isJava && failure !== null);
}
// The load of a failed trial may still have timers.
process.stdout.write("", () => process.exit(hasFailed ? 1 : 0));
