// Mixes of two kinds of work in a small heap, beside Java. memory_mix_test.ts has the whole mixes.

import { mixOf } from "../support/memory/mixes.ts";

for (const seed of [1, 2, 3, 4]) mixOf(128, seed, { count: 2 });
