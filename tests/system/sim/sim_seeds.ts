// The simulator's lines of fixtures/seeds.txt: `sim SEED MINUTES # what it found`, `java` for a run
// with members that behave as Java does, or `reconfig` for one whose membership changes.
// `guests` adds unlisted observers, and `+` joins these words.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export interface KeptSeed {
  readonly seed: number;
  readonly minutes: number;
  readonly java: boolean;
  readonly reconfig: boolean;
  readonly guests: boolean;
  readonly what: string;
}

export function readSeeds(): KeptSeed[] {
  const root = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))));
  const text = readFileSync(join(root, "fixtures", "seeds.txt"), "utf8");
  const found: KeptSeed[] = [];
  for (const line of text.split("\n")) {
    const match = /^((?:sim|java|reconfig|guests|\+)+) (\d+) ([\d.]+) # (.*)$/.exec(line);
    if (match === null) continue;
    const [, kind, seed, minutes, what] = match;
    found.push({
      seed: Number(seed),
      minutes: Number(minutes),
      java: kind.includes("java"),
      reconfig: kind.includes("reconfig"),
      guests: kind.includes("guests"),
      what,
    });
  }
  return found;
}
