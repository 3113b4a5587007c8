// Finds herds: one change of a znode that wakes many sessions.

import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import type { PathTable } from "../../paths.ts";
import { added, type Draft, listed, span } from "./finding.ts";

const HERD_MIN = 50;
const HOSTS_NAMED = 3;
const WOKEN_MAX = 100_000;
/** Events of one change follow each other more closely. */
const GAP_NS = 1e9;

interface Burst {
  readonly from: number;
  until: number;
  count: number;
  /** Of a herd: its first hosts, with one more than a finding names. */
  readonly hosts: string[];
}

export class Herds {
  readonly #paths = new Map<number, { now: Burst; largest: Burst; herds: number }>();
  /** For each path that is changing, the connections that were woken, with their clients. */
  readonly #woken = new Map<number, Map<number, string>>();
  #size = 0;

  fired({ id: connection, client }: Connection, path: number, time: number): void {
    if (this.#size >= WOKEN_MAX) {
      this.#woken.clear();
      this.#size = 0;
    }
    let row = this.#paths.get(path);
    let woken = this.#woken.get(path);
    if (
      row === undefined || woken === undefined || woken.has(connection) ||
      time - row.now.until > GAP_NS
    ) {
      const now = { from: time, until: time, count: 0, hosts: [] };
      row ??= added(this.#paths, path, { now, largest: now, herds: 0 }, (one) => one.largest.count);
      row.now = now;
      this.#size -= woken?.size ?? 0;
      this.#woken.set(path, woken = new Map());
    }
    woken.set(connection, client);
    this.#size += 1;
    row.now.until = Math.max(row.now.until, time);
    row.now.count += 1;
    if (row.now.count === HERD_MIN) {
      row.herds += 1;
      for (const one of woken.values()) addHost(row.now, one);
    } else if (row.now.count > HERD_MIN) addHost(row.now, client);
    if (row.now.count > row.largest.count) row.largest = row.now;
  }

  findings(paths: PathTable): Draft[] {
    return [...this.#paths].filter(([, { herds }]) => herds > 0).map(([number, row]) => {
      const { from, until, count, hosts } = row.largest;
      const named = hosts.map((host, i) => i < HOSTS_NAMED ? host : "others");
      const path = paths.text(number);
      const text = `a herd of ${count} sessions watches ${path}: one change woke them all within ` +
        `${span(until - from)}; they are of ${listed(named)}` +
        `${row.herds > 1 ? `; a herd woke ${row.herds} times` : ""}`;
      const check =
        "whether all of them need each change; a lock should watch only its predecessor";
      return { what: "herd", severity: "notice", from, until, text, check, path };
    });
  }
}

function addHost({ hosts }: Burst, client: string): void {
  if (hosts.length > HOSTS_NAMED) return;
  const host = hostOf(client);
  if (!hosts.includes(host)) hosts.push(host);
}
