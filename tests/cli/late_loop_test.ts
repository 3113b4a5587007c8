// A real server that was stopped for a while says so. soak/late_loop_test.ts has the other causes.

import assert from "node:assert/strict";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { runHere } from "../support/fakes/io.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";
import { WITHOUT_FLUSHES } from "../support/status.ts";
import { until } from "../support/until.ts";

it("a pause of the process is in the log and in status", () =>
  inPlace(WITHOUT_FLUSHES, async (place) => {
    const server = place.start();
    await server.waitServing();
    await pause(700); // the first sample belongs to the start
    process.kill(server.pid, "SIGSTOP");
    await pause(1700);
    process.kill(server.pid, "SIGCONT");
    await until(() => /WARN .* this server ran late .*stood still/.test(server.log()));
    const { out } = await runHere(["status", `127.0.0.1:${place.port}`, "--timeout", "30"]);
    assert.match(out, /^(note|degraded): member \S+ (ran|runs) late/m);
  }));
