// The crash test in full: fifty kills, a Java server on the same folder in every fifth round.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { crashRounds } from "../support/crash/rounds.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";

const skip = javaUnavailable("3.9.6") ?? false;

it(
  "a folder goes from us to Java and back after each kill, and loses nothing",
  { skip },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-crash-"));
    const java = await prepare("3.9.6");
    const report = await crashRounds({ dir, rounds: 50, seed: 2, java });
    console.log(JSON.stringify(report));
    assert.ok(
      report.acknowledged > 5000,
      `${report.acknowledged} writes are too few for this test`,
    );
    assert.ok(report.cutSnapshots > 0, "no kill interrupted a snapshot");
    assert.ok(report.completed > 0, "no write was in progress at a kill");
    rmSync(dir, { recursive: true });
  },
);
