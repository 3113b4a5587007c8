// Finds znodes whose children only grow: clients create persistent ones steadily until the capture
// ends, and nobody deletes any. In the end they fill the servers' memory, and nobody can list them.

import { added, type Draft, listed, span } from "../findings/finding.ts";
import { type Actor, type ActorKey, type Actors, keyOf } from "./actors.ts";
import { Growth } from "./growth.ts";
import { parentPath } from "./patterns.ts";

const CHILDREN_MIN = 50;
/** Most parents get only a few children. Their growth is not followed, which saves time. */
const FEW = 4;
/** A load has ended if no child has come for this long, and for this many of its usual gaps. */
const ENDED = { ns: 1e9, gaps: 5 };
const CREATORS_MAX = 16;

interface Parent {
  readonly from: number;
  until: number;
  count: number;
  hasDeletes: boolean;
  readonly growth: Growth;
  readonly creators: Map<ActorKey, Actor>;
}

export class Leftovers {
  readonly #actors: Actors;
  readonly #parents = new Map<string, Parent>();

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  /** A persistent znode was created. */
  created(actor: Actor, path: string, time: number): void {
    const name = parentPath(path);
    const parent = this.#parents.get(name) ??
      added(this.#parents, name, newParent(time), ({ count }) => count);
    parent.until = time;
    if (++parent.count <= FEW || parent.hasDeletes) return;
    parent.growth.add(time, 1);
    if (parent.creators.size < CREATORS_MAX) parent.creators.set(keyOf(actor), actor);
  }

  deleted(path: string): void {
    const parent = this.#parents.get(parentPath(path));
    if (parent !== undefined) parent.hasDeletes = true;
  }

  findings(): Draft[] {
    const actors = this.#actors;
    return [...this.#parents].flatMap(([name, parent]): Draft[] => {
      const { from, until, count, hasDeletes, growth, creators } = parent;
      const hasEnded = actors.end - until > Math.max(ENDED.ns, ENDED.gaps * (until - from) / count);
      if (hasDeletes || hasEnded || !growth.rise(CHILDREN_MIN - FEW, actors.end, false)) return [];
      const names = [...new Set([...creators.values()].map((one) => actors.shortName(one)))];
      return [{
        ...{ what: "growing znode", severity: "notice", from, until },
        path: `${name === "/" ? "" : name}/*`,
        hosts: [...creators.values()].flatMap((one) => actors.hostOf(one) ?? []),
        text: `the children of ${name} only grow: ${listed(names)} created ${count} persistent ` +
          `ones in ${span(until - from)}, and nobody deleted any`,
        guess: "the application leaves them behind, as a lock with a new name leaves its parent; " +
          "or a queue's consumer has stopped, or a load is still running",
        check: "numChildren of that znode, and who should delete them; a lock's parent can be a " +
          "container",
      }];
    });
  }
}

const newParent = (time: number): Parent => ({
  ...{ from: time, until: time, count: 0, hasDeletes: false },
  ...{ growth: new Growth(), creators: new Map() },
});
