// More seeds for interop/differential_test.ts.

import { describeLongTrials } from "../support/differential/long.ts";

describeLongTrials([1004, 1005, 1006]);
