// Finds clients that use several trees as if they were one: servers that stand alone, although they
// share a balancer or a connect string. Only a standalone server has zxids of epoch 0.

import { grouped } from "../../../../base/grouped.ts";
import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { added, type Draft, listed } from "./finding.ts";

/** The lower bits of a session id count. The others are of one run of one server (client.md 2.4). */
const COUNTER_BITS = 16n;

/** The sessions that one host has opened at one run of a server. */
interface Use {
  readonly host: string;
  readonly maker: bigint;
  readonly server: string;
  readonly isAlone: boolean;
  from: number;
  until: number;
}

export class Trees {
  readonly #uses = new Map<string, Use>();
  /** The highest epoch in a reply; -1 before the first. */
  #epoch = -1;

  get isStandalone(): boolean {
    return this.#epoch === 0;
  }

  left({ conn, session, tally }: ClientConnection): void {
    if (tally.zxidTime > -Infinity) this.#epoch = Math.max(this.#epoch, tally.zxidHigh);
    if (session === null || tally.asked !== 0n || tally.zxidTime === -Infinity) return;
    const [host, maker] = [hostOf(conn.client), session >> COUNTER_BITS];
    const [from, until] = [conn.flow.firstTime, tally.zxidTime];
    const key = `${host} ${maker}`;
    const fresh = { host, maker, server: conn.server, isAlone: tally.zxidHigh === 0, from, until };
    const use = this.#uses.get(key) ?? added(this.#uses, key, fresh, () => 0);
    use.from = Math.min(use.from, from);
    use.until = Math.max(use.until, until);
  }

  findings(): Draft[] {
    const mixed = [...grouped(this.#uses.values(), ({ host }) => host).values()].flatMap((uses) =>
      // After a restart, the sessions of the new run follow those of the old one.
      uses.filter((one) =>
        uses.some((other) =>
          other !== one && (one.isAlone || other.isAlone) && other.from < one.until &&
          other.until > one.from
        )
      )
    );
    if (mixed.length === 0) return [];
    const distinct = <T>(items: readonly T[]): T[] => [...new Set(items)].sort();
    const alone = mixed.filter(({ isAlone }) => isAlone);
    const count = distinct(mixed.map(({ maker }) => maker)).length;
    return [{
      what: "separate servers",
      severity: "warning",
      from: Math.min(...mixed.map(({ from }) => from)),
      until: Math.max(...mixed.map(({ until }) => until)),
      text: `${
        listed(distinct(mixed.map(({ host }) => host)))
      } had sessions at ${count} servers in ` +
        `the same time, but the zxids from ${
          listed(distinct(alone.map(({ server }) => server)))
        } ` +
        "are those of standalone servers, which each have a tree of their own",
      guess: "they were meant to be one ensemble, unless they serve different applications",
      check: "Mode in the answer to srvr, and the server.N lines",
    }];
  }
}
