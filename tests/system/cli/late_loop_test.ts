// A real server that was stopped for a while says so. soak/late_loop_test.ts has the other causes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { runHere } from "../../support/fakes/io.ts";
import { makeLate } from "../../support/servers/frozen.ts";
import { fourLetter } from "../../support/servers/java.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { WITHOUT_FLUSHES } from "../../support/status.ts";
import { until } from "../../support/until.ts";

it("a pause of the process is in the log and in status", () =>
  inPlace(WITHOUT_FLUSHES, async (place) => {
    const server = place.start();
    await server.waitServing();
    await makeLate(server, () => fourLetter(place.port, "ruok"));
    await until(() => /WARN .* this server ran late .*stood still/.test(server.log()));
    const { out } = await runHere(["status", `127.0.0.1:${place.port}`, "--timeout", "30"]);
    assert.match(out, /^(note|degraded): member \S+ (ran|runs) late/m);
  }));
