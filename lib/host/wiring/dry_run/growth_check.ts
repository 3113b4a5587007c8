// Warns in a rehearsal if a server that has run alone is about to become one of several members.
// New members without its data can elect a leader before it votes, if they are Java servers or have
// `db.autocreate=true`. Their empty history then replaces its own (peer/loss_watch.ts).

import type { Address } from "../../../base/address.ts";
import { ExitCode } from "../../../base/errors.ts";
import { epochOf, hex } from "../../../base/ids.ts";
import type { Complaint, Config } from "../../../server/config/config.ts";
import { HostDisk } from "../../disk/disk.ts";
import { listeners, socketsIn } from "../../net/listeners.ts";
import { electorateOf } from "../../../server/peer/settings.ts";
import { versionDirs } from "../../../server/store/data_dirs.ts";
import { readEpoch } from "../../../server/store/epochs.ts";
import { join } from "../../../server/store/names.ts";
import { znodesText } from "../../../base/text/amounts.ts";
import type { Tree } from "../../../server/tree/tree.ts";
import { srvrAt } from "./running_server.ts";

/** `tree`: what the start would load. */
export async function growthComplaints(
  config: Config,
  tree: Tree | undefined,
): Promise<Complaint[]> {
  if (config.mode !== "quorum" || tree === undefined || tree.lastZxid <= 0n) return [];
  const { voters, isQuorum } = electorateOf(config, config.membership, null);
  if (!isQuorum(new Set([...voters].filter((sid) => sid !== config.sid)))) return [];
  const why = isOfStandalone(config, tree)
    ? "a standalone server has written this data"
    : await whyAlone(config);
  if (why === null) return [];
  return [{
    severity: "warning",
    exitCode: ExitCode.dataDir,
    key: "dataDir",
    where: null,
    message: `${why}, and the other members are a quorum without it: if they start empty and ` +
      `elect a leader first, its ${znodesText(tree.nodeCount)} up to ${
        hex(tree.lastZxid)
      } are lost`,
    hint: "new zkpeers wait for it, but give new Java servers a copy of its data; " +
      "docs/operate/ensembles.md has the steps",
  }];
}

/** A member keeps txns of epoch 0 until its ensemble's first write, but it has joined an epoch. */
function isOfStandalone({ dataDir, dataLogDir }: Config, { lastZxid }: Tree): boolean {
  const file = join(versionDirs(dataDir, dataLogDir).snapshots, "currentEpoch");
  return epochOf(lastZxid) === 0n && (readEpoch(new HostDisk(), file) ?? 0n) === 0n;
}

/** No file says how many members an ensemble had. But its leader serves without a follower. */
async function whyAlone({ client, membership, sid }: Config): Promise<string | null> {
  const ports = membership.members.get(sid)?.addresses.map(({ quorumPort }) => quorumPort) ?? [];
  const isOurs = ({ port }: Address): boolean => ports.includes(port);
  if (!listeners().some(isOurs) || socketsIn("established").some(isOurs)) return null;
  const answer = await srvrAt(client);
  if (/^Mode: leader$/m.test(answer)) {
    return "the running server is the only member of its ensemble";
  }
  if (/^Mode: |not currently serving/m.test(answer)) return null;
  return "the running server does not answer srvr, so it may be the only member of its ensemble";
}
