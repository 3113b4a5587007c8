// Prints the trace hashes of the given seeds. Both runtimes run it, and a test compares the
// results.

import process from "node:process";
import { runSeed } from "../../lib/sim/run.ts";

for (const word of process.argv.slice(2)) {
  const { hash } = runSeed({ seed: Number(word), members: null, minutes: 0.5, profile: null });
  console.log(`${word} ${hash}`);
}
