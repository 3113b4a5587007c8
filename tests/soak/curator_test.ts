// Curator and our client share locks and an election through many changes of the leader.

import { testContention } from "../support/clients/curator.ts";

testContention(15);
