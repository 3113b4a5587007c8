// Finds settings of a starting server that would harm the data that it has loaded. A Java server
// starts on such data without a word.

import { Fault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../config/config.ts";
import type { Disk } from "../../ports.ts";
import { hasMembersFiles } from "../store/lone_start.ts";
import type { Tree } from "../tree/tree.ts";

/** Fault CONFIG: the server would take znodes with a TTL for ephemerals. */
export function judgeMisfits(config: Config, tree: Tree, disk: Disk, note: Trace["note"]): void {
  // Java may have stood alone here for years. store/lone_start.ts refuses where it is sure.
  if (config.mode === "standalone" && hasMembersFiles(disk, config.dataDir)) {
    const text = "this server stands alone on the data of an ensemble's member, so its writes " +
      "would split the ensemble; unless you mean that, start it with the member's zoo.cfg";
    note("warn", "config", text, { file: config.configPath ?? "none", dataDir: config.dataDir });
  }
  const znodes = config.isUnlisted ? 0 : tree.unexpiringCount;
  if (znodes === 0) return;
  const claim = `this server cannot expire the znodes with a TTL in its data, ${znodes} of them`;
  throw new Fault("CONFIG", claim, {
    where: config.dataDir,
    hint: "set extendedTypesEnabled=true in zoo.cfg; the server that wrote them had it, " +
      "perhaps as -Dzookeeper.extendedTypesEnabled",
  });
}
