// Voters 1 to 3 and observer 4, with one interface for real and for simulated servers. So the same
// story of a reconfig can run on both.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { memberLine } from "../../../lib/sim/cluster.ts";
import { SimDisk } from "../../../lib/sim/disk.ts";
import { SimClients } from "../../client/sim_clients.ts";
import { MixedEnsemble } from "../servers/mixed_ensemble.ts";
import { eventually } from "../until.ts";

const SETTINGS = {
  reconfigEnabled: "true",
  standaloneEnabled: "false",
  skipACL: "yes",
  initLimit: "30",
  syncLimit: "24",
  preAllocSize: "8",
  maxSessionTimeout: "600000",
};
/** A killed process loses nothing that it has written. */
const KEEP_ALL = { below: (n) => n - 1, oneIn: () => false };
/** No session expires, so both stages have the same txns. */
const CLIENT = { timeoutMs: 600_000 };

export async function onRealServers(kinds, story) {
  const made = await MixedEnsemble.lay(kinds, {
    settings: SETTINGS,
    observers: [4],
    keepsCfg: true,
  });
  try {
    return await story({
      start: (...sids) => made.start(...sids),
      kill: (...sids) => made.kill(...sids),
      pause: (sid) => made.pause(sid),
      roles: () => made.roles(),
      client: (sid) => made.client([sid], CLIENT),
      until: (claim, everyMs = 50) => eventually(claim, String(claim), { everyMs }),
      line(sid, role) {
        const { host, quorumPort, electionPort, clientPort } = made.seat(sid);
        return `server.${sid}=${host}:${quorumPort}:${electionPort}:${role};${host}:${clientPort}`;
      },
      files: (sid) => ({
        disk: new HostDisk(),
        data: made.versionDir(sid),
        cfg: join(made.seat(sid).dir, "zoo.cfg"),
      }),
    });
  } finally {
    await made.close();
    rmSync(made.dir, { recursive: true, force: true });
  }
}

export function inSimulator(kinds, story, more = {}) {
  const settings = { ...SETTINGS, ...more };
  const sim = new SimClients({ kinds, observers: 1, spares: 0, settings, isStarted: false });
  const { nodes } = sim.cluster;
  for (const sid of [2, 3]) nodes[sid - 1].storage.put("/data/initialize", ""); // they begin alone
  return sim.run(() =>
    story({
      start: (...sids) => sids.forEach((sid) => nodes[sid - 1].start()),
      kill: (...sids) => sids.forEach((sid) => nodes[sid - 1].crash(KEEP_ALL)),
      pause: (sid) => nodes[sid - 1].pause(),
      roles: () =>
        new Map(nodes.flatMap(({ peer }, at) => peer?.server ? [[at + 1, peer.server.role]] : [])),
      client: (sid) => sim.client(CLIENT, [nodes[sid - 1]]),
      async until(claim, everyMs = 50) {
        while (!await claim()) await sim.sleep(everyMs);
      },
      line: (sid, role) => memberLine(BigInt(sid), role === "observer"),
      files: (sid) => ({
        disk: new SimDisk(nodes[sid - 1].storage, sim.own),
        data: "/data/version-2",
        cfg: "/conf/zoo.cfg",
      }),
    })
  );
}
