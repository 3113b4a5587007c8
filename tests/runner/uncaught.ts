// Loaded before each test file on Deno, so that an error which nobody catches fails the file, as it
// does on Node. Deno's node:test swallows such errors: a file that throws while it loads would lose
// its later tests and still pass, and so would a server that throws in a timer.

import { appendFileSync } from "node:fs";
import process from "node:process";
import { inspect } from "node:util";

const list = process.env.ZKTEST_UNCAUGHT as string; // by file_run.ts, which reads the file

function record(error: unknown): void {
  console.error("uncaught:", error);
  appendFileSync(list, `${inspect(error)}\n`);
}

addEventListener("error", ({ error }) => record(error));
addEventListener("unhandledrejection", ({ reason }) => record(reason));
