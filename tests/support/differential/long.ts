// Long trials of the differential test, one test for each seed.

import { strict as assert } from "node:assert";
import { describe, it } from "node:test";
import { JAVA_VERSION } from "./servers.ts";
import { trial } from "./trial.ts";
import { javaUnavailable } from "../servers/java.ts";

const REQUESTS = 50_000;
/** A standalone server answers this many different ops; every long seed must use all of them. */
const OPS_MIN = 25;

/** Every fourth seed enforces quotas, and sends one request at a time. */
export function describeLongTrials(seeds: readonly number[], requests = REQUESTS): void {
  const skip = javaUnavailable(JAVA_VERSION) ?? false;
  describe("our server compared with Java's", () => {
    for (const seed of seeds) {
      const title =
        `gives the same replies, tree, digest and log: seed ${seed}, ${requests} requests`;
      it(title, { skip }, async () => {
        const report = await trial(seed, requests);
        console.error(
          `seed ${seed}: ${report.requests} requests, ${report.txns} transactions, ` +
            `${report.nodes} nodes at the end, ${(report.millis / 1000).toFixed(1)} s; left out: ` +
            [...report.excluded].map(([name, count]) => `${count} x ${name}`).join(", "),
        );
        assert.ok(report.requests >= requests * 0.9);
        assert.ok(report.ops.size >= OPS_MIN || requests < REQUESTS, `${report.ops.size} ops`);
      });
    }
  });
}
