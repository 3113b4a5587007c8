// Programs that fail some cases stay green with the file that `--write-expect` wrote for them, ten
// times with all cases. One new bug turns each red.

import assert from "node:assert/strict";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { FORGETS_ZXID, installed as kazoo } from "../support/clients/kazoo.ts";
import { runConform } from "../support/conform.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { Seeded } from "../support/generate.ts";
import { plantedServerStaysGreen, staysGreen } from "../support/staying_green.ts";

/** Runs the program that its first argument names, with the bug. */
const FORGETFUL = `${FORGETS_ZXID}import runpy, sys
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0])
`;

it("a server with planted differences stays green until it gets a new bug", async () => {
  const random = new Seeded(1);
  console.log(await plantedServerStaysGreen(() => random.below(2) === 0, "--wait", "60"));
});

it("kazoo stays green until it gets a new bug", { skip: kazoo.why ?? false }, async () => {
  const python = join(kazoo.dir, "env", "bin", "python");
  const program = ownPath("lib/tools/conform/client/programs/kazoo_program.py");
  const run = (options, hasNewBug) => {
    const command = [python, ...hasNewBug ? ["-c", FORGETFUL] : [], program];
    const args = ["client", "--strict", "--wait", "5", ...options, "--", ...command];
    return runConform(args, fakeIo(process.env, process.cwd()));
  };
  const { known, out } = await staysGreen(run, 10, 2);
  console.log(known, out.split("\n\n")[0]);
  assert.match(known, /^client\/9 {2}\[fails\] /m);
  assert.match(out, /^client\/\d+ fails now: lastZxidSeen is 0x0; /m);
});
