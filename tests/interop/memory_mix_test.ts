// A short mix of work in a small heap, beside Java. tests/soak/memory_mix_test.ts has the long ones.
// Runs only with --slice all: it needs the machine for two minutes.

import { mixOf } from "../support/memory/mixes.ts";
import { sliceOf } from "../support/slice.ts";

for (const seed of sliceOf([1, 2, 3, 4])) mixOf(128, seed, { count: 2 });
