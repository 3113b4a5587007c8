// Makes links of the encrypted connections at a quorum port, so that the rules about members can
// judge them by the times of their records.

import { grouped } from "../../../../base/grouped.ts";
import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import { AT_ONCE_NS } from "../failures/connection_failure.ts";
import { Link } from "./link.ts";

/** Whether a leader has used this encrypted connection for longer than a refusal takes. */
export const isEncryptedLink = ({ protocol, flow, heard, serverSide }: Connection): boolean =>
  protocol === "tls" &&
  heard[serverSide] - flow.firstTime >= (flow.opener === null ? 0 : AT_ONCE_NS);

/** Their epochs are hidden, so the terms that their times show are numbered. */
export function encryptedLinks(conns: Iterable<Connection>): Link[] {
  const sorted = [...conns].sort((a, b) => a.flow.firstTime - b.flow.firstTime);
  // An end that has missed a reset goes on sending. That looks like a link without a handshake.
  const firsts = new Set(
    [...grouped(sorted, ({ client, server }) => `${client} ${server}`).values()].map(([one]) =>
      one
    ),
  );
  let term: Link[] = [];
  let epoch = 0;
  return sorted.filter((conn) => conn.flow.opener !== null || firsts.has(conn)).map((conn) => {
    if (beginsTerm(conn, term)) [term, epoch] = [[], epoch + 1];
    const link = Link.encrypted(conn, epoch);
    term.push(link);
    return link;
  });
}

/** The same leader needs a new epoch once all its followers have gone. One follower may just return. */
function beginsTerm({ server, flow }: Connection, term: readonly Link[]): boolean {
  if (term.at(0)?.conn.server !== server) return true;
  return term.every(({ end }) => end.closed < flow.firstTime) &&
    term.some(({ conn }) => hostOf(conn.client) !== hostOf(term[0].conn.client));
}
