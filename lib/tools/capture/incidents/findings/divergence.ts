// Finds servers whose trees differ: at one zxid, one denies a znode that another has.

import { hex, zxidOf } from "../../../../base/ids.ts";
import type { Connection } from "../../connection.ts";
import type { Members } from "../../members.ts";
import type { PathTable } from "../../paths.ts";
import { added, counted, type Draft } from "./finding.ts";

/** One answer about a znode. The server had applied the txns up to this zxid. */
export interface Sighting {
  readonly conn: Connection;
  readonly path: number;
  readonly high: number;
  readonly low: number;
  readonly time: number;
}

export class Divergence {
  /** The counter of the zxid in the latest denial. Only reads with the same one are compared. */
  deniedAt = NaN;
  readonly #denials = new Map<number, Sighting>();
  /** By path. */
  readonly #conflicts = new Map<number, readonly [denied: Sighting, found: Sighting]>();

  denied(sighting: Sighting): void {
    // Standalone servers count their zxids each for itself. trees.ts reports those.
    if (sighting.high <= 0) return;
    if (sighting.low !== this.deniedAt) this.#denials.clear();
    this.deniedAt = sighting.low;
    added(this.#denials, sighting.path, sighting, () => 0);
  }

  found(conn: Connection, path: number, high: number, time: number): void {
    const denial = this.#denials.get(path);
    if (denial?.high !== high || this.#conflicts.has(path)) return;
    added(this.#conflicts, path, [denial, { ...denial, conn, time }], () => 0);
  }

  findings(members: Members, paths: PathTable): Draft[] {
    const [first] = this.#conflicts.values();
    if (first === undefined) return [];
    const [denied, found] = first;
    const [one, other] = first.map(({ conn }) => members.nameAt(conn.server));
    const path = paths.text(denied.path);
    const zxid = hex(zxidOf(BigInt(denied.high), BigInt(denied.low >>> 0)));
    const others = this.#conflicts.size - 1;
    const more = others > 0
      ? `; the same holds for at least ${counted(others, "other znode")}`
      : "";
    return [{
      ...{ what: "different trees", severity: "critical", path },
      from: denied.time,
      until: found.time,
      text: `at zxid ${zxid}, ${one} answered that ${path} does not exist, and ${other} that it ` +
        `does${more}`,
      guess: "a member has lost or skipped txns, or the servers are of different ensembles",
      check: "the counts of znodes in srvr, and the digests; let the wrong member sync anew",
    }];
  }
}
