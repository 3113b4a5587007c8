// The reports in conformance.md and conformance_clients.md are real output.
// Runs alone: the short timeouts of the client library fire on a busy machine.

import process from "node:process";
import { it } from "node:test";
import { ErrorCode, startServer } from "../../mod.ts";
import { runConform } from "../support/conform.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";
import { confuses } from "../support/planted_faults/known_differences.ts";
import { Samples } from "../support/samples.ts";

it("conformance.md shows the report of a server with a wrong error code", async () => {
  await using server = await startServer();
  const fault = confuses(ErrorCode.NODEEXISTS, ErrorCode.SYSTEMERROR);
  const faulty = await startFaulty(server.port, fault);
  const { out } = await runConform(["server", `127.0.0.1:${faulty.port}`])
    .finally(() => faulty.stop());
  new Samples("docs/test/conformance.md").sample("SYSTEMERROR").assertShows(out, {
    varying: [/(?<=zkpeer-conform-)\w+/g, /(?<=000008 )( \w\w){8}/g],
  });
});

it("conformance_clients.md shows the report of node-zookeeper-client", async () => {
  // Four cases wait in vain, twice each. A case that is only late passes at its second try.
  const args = ["client", "--program", "node-zookeeper-client", "--wait", "5"];
  const { out } = await runConform(args, fakeIo(process.env, process.cwd()));
  new Samples("docs/test/conformance_clients.md").sample("crashes in").assertShows(out, {
    varying: [/\d+ left out: ping ×\d+/g],
  });
});
