// Says what the answer to a read will take, without making it: time, and memory until it is sent.
// It looks at each znode that the read names, and at none below them.

import { isFault } from "../../base/errors.ts";
import type { Input } from "../../codec/bytes/input.ts";
import { ROOT } from "../tree/nodes.ts";
import type { Tree, Znode } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Connection, Waiting } from "./connection.ts";
import { costOfBytes, costOfRequest, costOfVisits, type Micros } from "./costs.ts";
import { type MultiReadOp, readMultiReads } from "./multi_ops.ts";
import type { SharedLists } from "./shared_lists.ts";
import type { Unsent } from "./unsent.ts";

/** Building the text of a path costs as much as visiting this number of znodes. */
const PATH_VISIT = 8;
/** The length that is assumed for the path of an ephemeral. */
const PATH_BYTES = 64;
/** The size of a subtree is unknown. It counts as the whole tree, up to this many znodes. */
const SUBTREE_MAX = 20_000;

export interface Need {
  readonly cost: Micros;
  readonly bytes: number;
}

const NOTHING: Need = { cost: 0, bytes: 0 };

export interface ReadEstimateDeps {
  readonly tree: Tree;
  readonly limits: { readonly sharedFromBytes: number };
  readonly memory: { readonly unsent: Unsent };
  readonly sharedLists: SharedLists;
  readonly input: Input;
}

export class ReadEstimate {
  readonly #state: ReadEstimateDeps;

  constructor(state: ReadEstimateDeps) {
    this.#state = state;
  }

  /** For a request that waits in line, with the tree as it is now. */
  costOf({ conn, op, body }: Waiting): Micros {
    try {
      return costOfRequest(op, body.length) + this.#ofRequest(conn, op, body).cost;
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      return 0; // its answer will tell of the fault
    }
  }

  /** `op`: getData, getAllChildrenNumber, or one that lists children. */
  ofNode(conn: Connection, op: number, node: Znode): Need {
    const { tree, limits, sharedLists, memory: { unsent } } = this.#state;
    if (op === OpCode.getData) {
      const bytes = tree.dataLength(node);
      const isLent = bytes > limits.sharedFromBytes;
      return { cost: costOfBytes(bytes), bytes: isLent ? unsent.neededFor(null, conn) : bytes };
    }
    const children = tree.childCount(node);
    if (op === OpCode.getAllChildrenNumber) {
      if (children === 0 || node === ROOT) return NOTHING;
      return { cost: costOfVisits(Math.min(tree.nodeCount, SUBTREE_MAX)), bytes: 0 };
    }
    const list = sharedLists.find(node);
    if (list !== undefined) {
      return { cost: costOfBytes(list.length), bytes: unsent.neededFor(list, conn) };
    }
    const bytes = tree.guessListBytes(node);
    return { cost: costOfVisits(children) + costOfBytes(bytes), bytes };
  }

  ofParts(conn: Connection, parts: readonly MultiReadOp[]): Need {
    let [cost, bytes] = [0, 0];
    for (const { type, path } of parts) {
      const need = this.#ofPath(conn, type, path);
      cost += need.cost;
      bytes += need.bytes;
    }
    return { cost, bytes };
  }

  ofEphemerals(conn: Connection): Need {
    const count = this.#state.tree.ephemeralCountOf(conn.sessionId);
    return { cost: costOfVisits(PATH_VISIT * count), bytes: PATH_BYTES * count };
  }

  #ofRequest(conn: Connection, op: number, body: Uint8Array): Need {
    const { input } = this.#state;
    switch (op) {
      case OpCode.getData:
      case OpCode.getChildren:
      case OpCode.getChildren2:
      case OpCode.getAllChildrenNumber:
        return this.#ofPath(conn, op, input.reset(body).ustring());
      case OpCode.multiRead:
        return this.ofParts(conn, readMultiReads(input.reset(body)) ?? []);
      case OpCode.getEphemerals:
        return this.ofEphemerals(conn);
      default:
        return NOTHING;
    }
  }

  #ofPath(conn: Connection, op: number, path: string | null): Need {
    const node = path === null ? undefined : this.#state.tree.get(path);
    return node === undefined ? NOTHING : this.ofNode(conn, op, node);
  }
}
