// A simulated ensemble with an unlisted observer, and a client of that observer.

import { CLIENT_PORT, memberLine } from "../../lib/sim/cluster.ts";
import { UnlistedObserverMachine } from "../../lib/sim/unlisted_observer_machine.ts";
import { HeldClients } from "./held_clients.ts";

export const KEPT = { kept: 1, closed: 0 };
export const java = (release) => ({ kinds: [release, release, release] });

/**
 * The body of a test. `story` also gets an unlisted observer, and a client of it with a session of
 * 10 s. Both have loopback addresses, as on an application's machine.
 */
export const atUnlisted = (story, options) => () =>
  new HeldClients(options).run(async (sim) => {
    const observer = new UnlistedObserverMachine(sim.cluster, 1, "127.0.0.1");
    const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
    observer.start(list, { client: { host: observer.host, port: CLIENT_PORT } });
    await sim.until(() => observer.isJoined);
    const zk = await sim.at(observer, { host: "127.0.0.2" });
    await zk.create("/a");
    await sim.sleep(3000);
    await story(sim, observer, zk);
  });

/** Kills the leader, and starts it again when the observer has the next one. */
export async function replaceLeader(sim, observer) {
  const [leader, { epoch }] = [sim.cluster.leader(), observer.peer.unlistedObserver];
  leader.crash();
  await sim.until(() => observer.peer.unlistedObserver.epoch > epoch);
  leader.start();
  await sim.allServe();
}
