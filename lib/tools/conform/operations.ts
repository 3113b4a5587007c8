// The operations that a server can have or lack, as finely as a request shows them: its op, the kind
// of node that it creates, the watch that it sets, and the parts of a multi. Cases say which of them
// they are about, and recordings say which of them an application uses.

import { OpCode, opName } from "../../codec/txn/opcodes.ts";

export type Operation =
  | keyof typeof OpCode
  | `${keyof typeof OpCode} in a multi`
  | `watches of ${"exists" | "getData" | "getChildren"}`
  | "recursive watches"
  | "ephemeral nodes"
  | "ephemeral nodes in a multi"
  | "setData of a new ephemeral node in a multi"
  | "sequential nodes"
  | "access lists";

/** A request of a case, or one that was read from the wire. */
export interface Asked {
  readonly op: number;
  readonly record: unknown;
  readonly parts?: readonly Asked[];
}

interface Fields {
  readonly path?: unknown;
  readonly flags?: number;
  readonly watch?: boolean;
  readonly mode?: number;
  readonly acl?: unknown;
}

/** The flags of a create request, from Java's CreateMode (client.md 4.2). */
const [EPHEMERAL, SEQUENTIAL] = [[1, 3], [2, 3, 6]];
const RECURSIVE = 1;
const ALL_RIGHTS = 31;

/** The operations of a request, the coarsest first. */
export function operationsOf({ op, record, parts = [] }: Asked): Operation[] {
  const inMulti = op !== OpCode.multi ? [] : parts.flatMap((part) => [
    `${opName(part.op)} in a multi` as Operation,
    ...detailsOf(part.op, part.record ?? {}),
  ]).concat(ephemeralsIn(parts));
  return [...new Set([opName(op) as Operation, ...detailsOf(op, record ?? {}), ...inMulti])];
}

/** A Kafka broker registers with both. zetcd has the first, and refuses the second. */
function ephemeralsIn(parts: readonly Asked[]): Operation[] {
  const created = new Set<unknown>();
  for (const { op, record } of parts) {
    const { path, flags = 0 }: Fields = record ?? {};
    if (EPHEMERAL.includes(flags)) created.add(path);
    if (op === OpCode.setData && created.has(path)) {
      return ["ephemeral nodes in a multi", "setData of a new ephemeral node in a multi"];
    }
  }
  return created.size === 0 ? [] : ["ephemeral nodes in a multi"];
}

function detailsOf(op: number, { flags = 0, watch, mode, acl }: Fields): Operation[] {
  const read = op === OpCode.getChildren2 ? OpCode.getChildren : op;
  const details: [Operation, boolean][] = [
    ["ephemeral nodes", EPHEMERAL.includes(flags)],
    ["sequential nodes", SEQUENTIAL.includes(flags)],
    ["access lists", acl !== undefined && !isOpen(acl)],
    [`watches of ${opName(read)}` as Operation, watch === true],
    ["recursive watches", mode === RECURSIVE],
  ];
  return details.filter(([, isUsed]) => isUsed).map(([operation]) => operation);
}

const isOpen = (acl: unknown): boolean =>
  Array.isArray(acl) && acl.length === 1 && acl[0].perms === ALL_RIGHTS &&
  acl[0].id.scheme === "world" && acl[0].id.id === "anyone";
