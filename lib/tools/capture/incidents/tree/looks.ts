// Turns the picture of a capture into one look for the model of state (usage/state).

import { hex } from "../../../../base/ids.ts";
import { clientName } from "../../../../server/usage/names.ts";
import { isSharedNode, listBytes, sequenceOf } from "../../../../server/usage/state/definitions.ts";
import { Look, type SeenQueue, type Who } from "../../../../server/usage/state/look.ts";
import { largestShare } from "../../../../server/usage/state/shares.ts";
import { hostOf } from "../../members.ts";
import { type Actor, type Actors, keyOf } from "../applications/actors.ts";
import { isInLine, type Picture } from "./picture.ts";
import { type Below, nameOf, type Znode } from "./znode.ts";

/** Stands for a session that the capture does not name, with the number of its connection. */
export const UNNAMED = "connection ";
/** With each look, older creates count this much less as fresh. */
const FADING = 0.9;

/** `originMs`: the wall clock of the first packet, if it is known. */
export function lookAt(picture: Picture, actors: Actors, originMs: number | null): Look {
  const look = new Look();
  for (const [znode, below] of picture.parents) {
    const { path, childCount: children } = znode;
    const { found, persistent, empty, removed, isBatched, fresh } = below;
    below.fresh = fresh * FADING;
    if (children === 0) continue;
    if (!look.subtrees.skips(below.znodes + 1, fresh)) {
      const [znodes, bytes] = [below.znodes + 1, below.bytes + znode.bytes];
      const { session, client } = whoIs(below.creator, actors);
      look.subtrees.add({
        path,
        session,
        client,
        znodes,
        bytes,
        found,
        fresh,
        persistent,
        empty,
        removed,
        isBatched,
      });
    }
    const bytes = listBytes(children, nameBytesOf(below));
    if (!look.lists.skips(bytes, 0)) {
      const found = Math.round(bytes / children * below.foundChildren);
      look.lists.add({
        path,
        children,
        bytes,
        found,
        ...whoIs(below.lister ?? below.adder, actors),
      });
    }
    const queue = below.isQueue ? queueOf(path, below, actors, originMs) : null;
    if (queue !== null) look.queues.add(queue);
  }
  for (const owner of picture.owners.values()) {
    const { actor, path, found, fresh, znodes: { size: ephemerals } } = owner;
    owner.fresh = fresh * FADING;
    if (look.owners.skips(ephemerals, fresh)) continue;
    look.owners.add({ path, ephemerals, found, fresh, ...named(actor, actors) });
  }
  for (const { path, bytes, writer } of picture.large) {
    if (!look.data.skips(bytes, 0)) look.data.add({ path, bytes, ...whoIs(writer, actors) });
  }
  return look;
}

/** Names that no list has shown are taken to be as long as the known ones. */
function nameBytesOf({ children, nameBytes, unnamed, unnamedLength }: Below): number {
  const usual = children.size === 0 ? 1 : nameBytes / children.size;
  return nameBytes + Math.round(unnamed * (unnamedLength ?? usual));
}

function queueOf(
  path: string,
  below: Below,
  actors: Actors,
  originMs: number | null,
): SeenQueue | null {
  const line = [...below.children].filter(isInLine)
    .map((znode) => ({ znode, place: sequenceOf(znode.path) ?? 0 }))
    .sort((a, b) => a.place - b.place);
  if (line.length === 0) return null;
  const bornAt = ({ createdAt, ctime }: Znode): number | null => {
    if (createdAt !== null) return createdAt / 1e6;
    return ctime === null || originMs === null ? null : ctime - originMs;
  };
  const [firstAt, secondAt = null] = line.slice(0, 2).map(({ znode }) => bornAt(znode));
  const first = line[0].znode;
  const areAllShared = line.every(({ znode }) => isSharedNode(znode.path));
  const { session, client } = whoIs(first.owner?.actor ?? null, actors);
  const share = largestShare(line.map(({ znode }) => znode.owner));
  const most = share && { ...named(share.owner.actor, actors), znodes: share.znodes };
  return {
    path,
    session,
    client: client ?? first.address,
    first: nameOf(first.path),
    waiting: areAllShared ? 0 : line.length - 1,
    most: most?.session.startsWith(UNNAMED) ? { ...most, session: null } : most,
    found: areAllShared ? 0 : Math.max(0, below.foundInLine - 1),
    fresh: below.fresh,
    // The clock of a server may be ahead of that of the capture.
    firstAt: firstAt === null ? null : Math.min(firstAt, secondAt ?? Infinity),
    secondAt: areAllShared ? null : secondAt,
  };
}

const whoIs = (actor: Actor | null, actors: Actors): Who =>
  actor === null ? { session: null, client: null } : named(actor, actors);

function named(actor: Actor, actors: Actors): Who & { readonly session: string } {
  const [key, client] = [keyOf(actor), actors.clientOf(actor)];
  return {
    session: typeof key === "bigint" ? hex(key) : UNNAMED + key,
    client: client && clientName(hostOf(client.conn.client), client.tally.login),
  };
}
