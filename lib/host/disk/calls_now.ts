// Makes calls on files at once, while the event loop waits.

import * as fs from "node:fs";
import type { Calls } from "./file_calls.ts";
import { waitingCalls } from "./thread_program.ts";

export const callsNow: Calls = waitingCalls(fs);
