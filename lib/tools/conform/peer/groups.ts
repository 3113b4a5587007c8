// All cases for members of an ensemble. To add a case, add it to the file of its group.

import type { PeerGroup } from "./case.ts";
import { ELECTION } from "./cases/election.ts";
import { BROADCAST } from "./cases/broadcast.ts";
import { DISCOVERY } from "./cases/discovery.ts";
import { SYNC } from "./cases/sync.ts";

export const PEER_GROUPS: readonly PeerGroup[] = [ELECTION, DISCOVERY, SYNC, BROADCAST];
