// What clients may ask, and how each op is handled: answered from the tree, sent to the server that
// orders writes, or a sync. Any other op costs the client its connection (client.md 3.3).
//
// Must agree with Request.isValid and with the `lop` names of FinalRequestProcessor.

import { OpCode } from "../../codec/txn/opcodes.ts";

export type OpKind = "read" | "write" | "sync";

/** Java's name for a request that was refused before its op was known. */
export const NO_OP = "NA";

/** Op codes that clients may send start at closeSession's −11. */
const LOWEST = -16;
const TABLE_SIZE = 128;

const READS: readonly (readonly [number, string])[] = [
  [OpCode.exists, "EXIS"],
  [OpCode.getData, "GETD"],
  [OpCode.getACL, "GETA"],
  [OpCode.getChildren, "GETC"],
  [OpCode.ping, "PING"],
  [OpCode.getChildren2, "GETC"],
  [OpCode.checkWatches, "CHKW"],
  [OpCode.removeWatches, "REMW"],
  [OpCode.multiRead, "MLTR"],
  [OpCode.setWatches, "SETW"],
  [OpCode.getEphemerals, "GETE"],
  [OpCode.getAllChildrenNumber, "GETACN"],
  [OpCode.setWatches2, "STW2"],
  [OpCode.addWatch, "ADDW"],
  [OpCode.whoAmI, "HOMI"],
];
// A check outside a multi and deleteContainer are missing: they are refused from clients
// (client.md 11).
const WRITES: readonly (readonly [number, string])[] = [
  [OpCode.create, "CREA"],
  [OpCode.delete, "DELE"],
  [OpCode.setData, "SETD"],
  [OpCode.setACL, "SETA"],
  [OpCode.multi, "MULT"],
  [OpCode.create2, "CREA"],
  [OpCode.reconfig, "RECO"],
  [OpCode.createContainer, "CREA"],
  [OpCode.createTTL, "CREA"],
  [OpCode.closeSession, "CLOS"],
];

const kinds: (OpKind | null)[] = new Array(TABLE_SIZE - LOWEST).fill(null);
const names: string[] = new Array(TABLE_SIZE - LOWEST).fill(NO_OP);
for (const [kind, rows] of [["read", READS], ["write", WRITES]] as const) {
  for (const [op, name] of rows) {
    kinds[op - LOWEST] = kind;
    names[op - LOWEST] = name;
  }
}
kinds[OpCode.sync - LOWEST] = "sync";
names[OpCode.sync - LOWEST] = "SYNC";
names[OpCode.createSession - LOWEST] = "SESS";

const isInTable = (op: number): boolean => op >= LOWEST && op < TABLE_SIZE;

/** Null: not an op that a client may send. */
export const kindOf = (op: number): OpKind | null => isInTable(op) ? kinds[op - LOWEST] : null;

/** The op's name in `cons`. */
export const shortName = (op: number): string => isInTable(op) ? names[op - LOWEST] : NO_OP;

/** Deletions are allowed, also in a multi: an operator can free space with them. */
export function addsData(op: number): boolean {
  switch (op) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
    case OpCode.setData:
    case OpCode.setACL:
    case OpCode.reconfig:
      return true;
    default:
      return false;
  }
}
