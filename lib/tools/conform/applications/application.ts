// A row of the table of applications: what one recipe of a program asks of a server.

import type { Operation } from "../operations.ts";

export interface Application {
  /** With the version that was recorded: `Curator 5.7.1`. */
  readonly program: string;
  readonly recipe: string;
  /** It failed when any one of these was refused. */
  readonly needs: readonly Operation[];
  /** It sends these too, but did its job when any one of them was refused. */
  readonly alsoUses: readonly Operation[];
}
