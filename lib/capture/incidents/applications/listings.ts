// Finds lists of children that near the largest reply that a Java client accepts. The trouble comes
// all at once: with one more child, no client can list that znode, not even to clean it up.

import { hostOf } from "../../members.ts";
import type { PathTable } from "../../paths.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { MAX_BUFFER } from "../../protocols/tally.ts";
import type { Exchange } from "../../state.ts";
import { added, counted, type Draft, listed } from "../findings/finding.ts";

export const LISTING_NEAR = MAX_BUFFER * 0.7;
const HOSTS_MAX = 16;

interface Listing {
  readonly from: number;
  until: number;
  count: number;
  /** Of the longest reply. */
  bytes: number;
  children: number;
  readonly hosts: Set<string>;
}

export class Listings {
  readonly #listings = new Map<number, Listing>();

  /** The reply has at least {@link LISTING_NEAR} bytes. */
  listed({ conn }: ClientConnection, exchange: Exchange, children: number): void {
    const { path, time, replyBytes } = exchange;
    const fresh = {
      from: time,
      until: time,
      count: 0,
      bytes: 0,
      children,
      hosts: new Set<string>(),
    };
    const row = this.#listings.get(path) ?? added(this.#listings, path, fresh, (one) => one.bytes);
    row.until = time;
    row.count += 1;
    if (replyBytes > row.bytes) [row.bytes, row.children] = [replyBytes, children];
    if (row.hosts.size < HOSTS_MAX) row.hosts.add(hostOf(conn.client));
  }

  findings(paths: PathTable): Draft[] {
    return [...this.#listings].map(([number, { from, until, count, bytes, children, ...row }]) => {
      const [path, hosts] = [paths.text(number), [...row.hosts]];
      const isOver = bytes > MAX_BUFFER;
      const share = isOver ? "over" : `${Math.floor(100 * bytes / MAX_BUFFER)}% of`;
      return {
        ...{ what: "large listing", severity: "warning", from, until, hosts, path },
        cause: isOver ? "over the limit" : "near the limit",
        address: hosts.length === 1 ? hosts[0] : null,
        text: `${listed(hosts)} listed ${path} ${counted(count, "time")}: its ${children} ` +
          `children take ${bytes} bytes, ${share} a Java client's default limit of ${MAX_BUFFER}`,
        guess: "something adds children and nothing removes them; over the limit, a client loses " +
          'its connection with "Packet len … is out of range"',
        check:
          "who creates and who should delete those children, and jute.maxbuffer on the clients",
      };
    });
  }
}
