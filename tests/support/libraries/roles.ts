// What a program does with its session on a bad day. program.ts acts these roles. Times are shares
// of the session's timeout, and count from the start of the day. Just before that, every session has
// had an answer, so each library is at the start of its ping cycle.

export interface Role {
  readonly name: string;
  /**
   * When it creates its ephemeral: well before the day, as its last request before the day, or as
   * its first one on the day.
   */
  readonly takes?: "early" | "last" | "first";
  /** The request that it repeats, a moment after each answer. */
  readonly repeats?: "read" | "write";
  /** It repeats its request without waiting for the answer. */
  readonly isBusy?: boolean;
  /** When the znodes that it watches change. */
  readonly changes?: readonly number[];
  /** It does not read a znode after its event. */
  readonly isPassive?: boolean;
}

export const READER: Role = { name: "reader", repeats: "read" };
export const WRITER: Role = { name: "writer", repeats: "write" };
export const WATCHER: Role = { name: "watcher", changes: [0.1, 0.55, 1.1] };
export const HOLDER: Role = { name: "idle holder", takes: "early" };
export const BUSY_HOLDER: Role = { ...holding(READER), name: "busy holder", isBusy: true };
export const NEW_HOLDER: Role = { name: "new holder", takes: "last" };
export const TAKER: Role = { name: "taker", takes: "first" };

/** The same role with an ephemeral. */
export function holding(role: Role): Role {
  return { ...role, name: `holding ${role.name}`, takes: "early" };
}

/** A watcher that sends nothing but its library's pings. */
export function listener(...changes: number[]): Role {
  return { name: `listener at ${changes.join(", ")}`, changes, isPassive: true };
}

/** Each role without an ephemeral and with one. */
export const bothWays = (...roles: Role[]): Role[] => [...roles, ...roles.map(holding)];

export const changesMsOf = ({ changes = [] }: Role, timeoutMs: number): number[] =>
  changes.map((share) => Math.round(share * timeoutMs));
