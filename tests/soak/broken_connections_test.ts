// Connections that break off leave the memory of the process flat. system/host/endings_test.ts
// weighs the live heap, which lacks what the runtime keeps outside it. BROKEN_MINUTES=60 gives the
// long run.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { breakOff, ENDINGS, STAGES } from "../support/clients/endings.ts";
import { weigh, WEIGHED, withAllPorts } from "../support/servers/all_ports.ts";
import { using } from "../support/servers/secured.ts";

const MINUTES = Number(process.env.BROKEN_MINUTES ?? 10);
const PER_MINUTE = 840;
const GROWTH_MIB_MAX = 12;

const residentMib = ({ pid }) =>
  /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1] >> 10;

it(`${MINUTES * PER_MINUTE} broken connections leave the memory of a TLS member flat`, async () => {
  const { mixed, ports } = await withAllPorts({ script: WEIGHED }, { maxSessionTimeout: "5000" });
  const ways = Object.values(STAGES).flatMap((stage) =>
    Object.values(ENDINGS).map((ending) => [stage, ending])
  );
  await using(mixed, async () => {
    await mixed.startFirst(2, 1);
    await mixed.serving();
    const [server, port] = [mixed.server(1), ports["secure client port"]];
    const sizes = [];
    for (let minute = 0; minute < MINUTES; minute++) {
      const closes = [];
      for (let n = 0; n < PER_MINUTE; n++) {
        closes.push(breakOff(port, ...ways[n % ways.length]));
        if (n % (PER_MINUTE / 60) === 0) await wait(1000);
      }
      await Promise.all(closes);
      const { bytes } = await weigh(server); // which also collects the garbage
      sizes.push(residentMib(server));
      console.log(`# minute ${minute + 1}: ${sizes.at(-1)} MiB, of which ${bytes >> 20} are alive`);
    }
    // The first half warms up. V8 goes on compiling rare paths, which adds some MiB in the first hour.
    const warm = Math.max(...sizes.slice(0, MINUTES / 2));
    assert.ok(sizes.at(-1) <= warm + GROWTH_MIB_MAX, `MiB after each minute: ${sizes.join(" ")}`);
  });
});
