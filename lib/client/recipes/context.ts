// The parts of a client that recipes build on.

import type { Connection } from "../connection.ts";
import type { Creator } from "../create.ts";
import type { Watches } from "../watches.ts";

export interface Context {
  readonly connection: Connection;
  readonly creator: Creator;
  readonly watches: Watches;
}

/** Whether background work has ended because its user has closed the client. */
export const wasClosedByUser = ({ connection }: Context): boolean =>
  connection.isClosed && connection.failure === null;
