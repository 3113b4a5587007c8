// Whole mixes of work in three heaps, beside Java.

import { mixOf, replayOfTwoPeaks } from "../support/memory/mixes.ts";

const SEEDS = { 128: [1, 2, 3, 4], 256: [5, 6], 1024: [7] };

replayOfTwoPeaks(256);

for (const [heapMib, seeds] of Object.entries(SEEDS)) {
  for (const seed of seeds) mixOf(Number(heapMib), seed);
}
