// What a plain `deno test -A` runs: the quick tests, through run.ts. Options for that follow `--`.
//
// Deno would otherwise check the types of the tests, which have none, run all files in one process,
// and overlook their uncaught errors. This file is JavaScript, so that Deno checks nothing.

import { fileURLToPath } from "node:url";

Deno.test("the quick tests pass", async () => {
  const runner = fileURLToPath(new URL("./run.ts", import.meta.url));
  const { code, signal } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", runner, ...Deno.args],
  }).spawn().status;
  if (code !== 0) throw new Error(`tests/run.ts has ended with ${signal ?? code}; see above`);
});
