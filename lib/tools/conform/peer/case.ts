// What a case for a member of an ensemble is: a small script in which the kit plays the other
// members. It has the same id, level, release and reference as the cases for a client port, so that
// both kinds are selected and reported by the same code.

import type { CaseFacts, GroupOf } from "../case.ts";
import type { Stage } from "./stage.ts";

export interface PeerCase extends CaseFacts {
  /** Throws Failure (wrong.ts) when the server does not behave as Java does. */
  readonly play: (stage: Stage) => Promise<void>;
  /** The case waits until a limit of the configuration is over. */
  readonly isSlow?: true;
  /** The releases of Java that this input stops or makes deaf; absent: it is harmless. */
  readonly harms?: string;
}

export type PeerGroup = GroupOf<PeerCase>;
