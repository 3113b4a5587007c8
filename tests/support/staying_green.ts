// What a team does with `zkpeer conform` in its CI: it writes the known failures once, and tests
// with that file again and again, until somebody adds a bug.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startServer } from "../../mod.ts";
import { runConform } from "./conform.ts";
import { startFaulty } from "./planted_faults/faulty_server.ts";
import { knownDifferences, NEW_BUG, together } from "./planted_faults/known_differences.ts";

/**
 * `run(options, hasNewBug)` runs the kit. Returns the written file, and the report of the run with
 * the new bug.
 */
export async function staysGreen(run, runs, atOnce = 1) {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-expect-"));
  const file = join(folder, "known.txt");
  try {
    const written = await run(["--write-expect", file], false);
    assert.equal(written.code, 0, written.out + written.err);
    const known = readFileSync(file, "utf8");
    for (let done = 0; done < runs; done += atOnce) {
      const some = Array.from({ length: atOnce }, () => run(["--expect", file], false));
      for (const { code, out, err } of await Promise.all(some)) {
        assert.equal(code, 0, known + out + err);
        assert.match(out, /^no change since known\.txt\n/);
      }
    }
    const { code, out } = await run(["--expect", file], true);
    assert.equal(code, 1, out);
    return { known, out };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Ten runs against a server with planted differences, of which one shows only now and then. */
export async function plantedServerStaysGreen(isDue, ...options) {
  await using server = await startServer();
  const differences = knownDifferences(isDue);
  const { known, out } = await staysGreen(async (more, hasNewBug) => {
    const faulty = await startFaulty(
      server.port,
      hasNewBug ? together(differences, NEW_BUG) : differences,
    );
    try {
      return await runConform(["server", `127.0.0.1:${faulty.port}`, ...options, ...more]);
    } finally {
      await faulty.stop();
    }
  }, 10);
  assert.match(known, /^create\/3 {2}\[fails\] `create #2: header\.err is -1 /m);
  assert.match(known, /^write\/1 {2}\[fails\] `setData #1: stat\.version is \*; /m);
  assert.match(known, /^delete\/\d+ {2}\[flaky\] .*APIERROR/m);
  assert.match(out, /^\d changes? since known\.txt\ncreate\/5 fails now: .*BADARGUMENTS/);
  return known;
}
