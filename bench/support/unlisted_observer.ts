// A process that joins an ensemble as an observer and leaves it. Its input commands it, a line each:
// `prepare` creates a server, which reads its key stores; `join` lets that one join and leave. It
// answers each line with one. Arguments: the members, then settings.

import { createInterface } from "node:readline";
import process from "node:process";
import { unlistedObserverConfig } from "../../lib/server/peer/unlisted_observer/config.ts";
import { memberLines } from "../../lib/tools/remote/target.ts";
import { observerFolder } from "../../lib/cli/observe/folder.ts";
import { hostPorts } from "../../lib/host/wiring/host_ports.ts";
import { HostRandom } from "../../lib/host/random.ts";
import { Peer } from "../../lib/server/peer/peer.ts";

const [list = "", ...settings] = process.argv.slice(2);
const lines = memberLines(list) ?? [];

/** Returns a visit: it resolves when the observer has joined and left. */
function prepare(): () => Promise<void> {
  const folder = observerFolder(null);
  const config = unlistedObserverConfig({
    members: lines,
    dataDir: folder.path,
    isKept: false,
    settings,
    random: new HostRandom(),
  });
  const ports = hostPorts(config, () => {});
  return () =>
    new Promise<void>((done, failed) => {
      const peer = new Peer(config, ports, {
        failed,
        established: () => void setTimeout(() => peer.stop(() => done()), 0),
      });
      peer.start();
    }).finally(folder.release);
}

let visit = prepare();
for await (const line of createInterface({ input: process.stdin })) {
  if (line === "prepare") visit = prepare();
  else await visit();
  process.stdout.write("done\n");
}
process.exit(0);
