// Counts the answered requests of this server's own clients by their op, as the metrics `op_count_*`.
// A write that has failed has no short name, so it is not counted. A failed read or multi is.
//
// Must agree with Java's FinalRequestProcessor of 3.10.

import type { Meters, Tally } from "./stats.ts";

/** Each counter, by the short name of its ops (op_kinds.ts). */
const countersOf = (meters: Meters): Record<string, Tally> => ({
  ADDW: meters.tally("op_count_add_watch"),
  CHKW: meters.tally("op_count_check_watches"),
  CLOS: meters.tally("op_count_close_session"),
  CREA: meters.tally("op_count_create"),
  DELE: meters.tally("op_count_delete"),
  EXIS: meters.tally("op_count_exists"),
  GETA: meters.tally("op_count_get_acl"),
  GETACN: meters.tally("op_count_get_all_children_number"),
  GETC: meters.tally("op_count_get_children"),
  GETD: meters.tally("op_count_get_data"),
  GETE: meters.tally("op_count_get_ephemerals"),
  HOMI: meters.tally("op_count_who_am_i"),
  MLTR: meters.tally("op_count_multi_read"),
  MULT: meters.tally("op_count_multi"),
  PING: meters.tally("op_count_ping"),
  RECO: meters.tally("op_count_reconfig"),
  REMW: meters.tally("op_count_remove_watches"),
  SESS: meters.tally("op_count_create_session"),
  SETA: meters.tally("op_count_set_acl"),
  SETD: meters.tally("op_count_set_data"),
  SETW: meters.tally("op_count_set_watches"),
  STW2: meters.tally("op_count_set_watches"),
  SYNC: meters.tally("op_count_sync"),
});

export class OpCounts {
  readonly #total: Tally;
  readonly #byName: ReadonlyMap<string, Tally>;

  constructor(meters: Meters) {
    this.#total = meters.tally("op_count_total");
    this.#byName = new Map(Object.entries(countersOf(meters)));
  }

  add(shortName: string): void {
    const tally = this.#byName.get(shortName);
    if (tally === undefined) return;
    tally.add(1);
    this.#total.add(1);
  }
}
