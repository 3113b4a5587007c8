// A simulated ensemble with a guest, and a client of that guest.

import { CLIENT_PORT, memberLine } from "../../lib/sim/cluster.ts";
import { GuestMachine } from "../../lib/sim/guest_machine.ts";
import { HeldClients } from "./held_clients.ts";

export const KEPT = { kept: 1, closed: 0 };
export const java = (release) => ({ kinds: [release, release, release] });

/**
 * The body of a test. `story` also gets a guest, and a client of it with a session of 10 s. Both have
 * loopback addresses, as on an application's machine.
 */
export const atGuest = (story, options) => () =>
  new HeldClients(options).run(async (sim) => {
    const guest = new GuestMachine(sim.cluster, 1, "127.0.0.1");
    const list = [1n, 2n, 3n].map((sid) => memberLine(sid, false));
    guest.start(list, { client: { host: guest.host, port: CLIENT_PORT } });
    await sim.until(() => guest.isJoined);
    const zk = await sim.at(guest, { host: "127.0.0.2" });
    await zk.create("/a");
    await sim.sleep(3000);
    await story(sim, guest, zk);
  });

/** Kills the leader, and starts it again when the guest has the next one. */
export async function replaceLeader(sim, guest) {
  const [leader, { epoch }] = [sim.cluster.leader(), guest.peer.guest];
  leader.crash();
  await sim.until(() => guest.peer.guest.epoch > epoch);
  leader.start();
  await sim.allServe();
}
