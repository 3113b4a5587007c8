// All cases, and how they are chosen by name. To add a case, add it to the file of its group.

import { Fault } from "../../base/errors.ts";
import type { Case, CaseFacts, Group, GroupOf } from "./case.ts";
import { ACL } from "./cases/acl.ts";
import { AUTH } from "./cases/auth.ts";
import { CONNECT } from "./cases/connect.ts";
import { CREATE } from "./cases/create.ts";
import { DELETE } from "./cases/delete.ts";
import { ERRORS } from "./cases/errors.ts";
import { FRAMING } from "./cases/framing.ts";
import { LIMITS } from "./cases/limits.ts";
import { MULTI } from "./cases/multi.ts";
import { ORDER } from "./cases/order.ts";
import { READ } from "./cases/read.ts";
import { RECONFIG } from "./cases/reconfig.ts";
import { SESSION } from "./cases/session.ts";
import { WATCH } from "./cases/watch.ts";
import { WORDS } from "./cases/words.ts";
import { WRITE } from "./cases/write.ts";

export const GROUPS: readonly Group[] = [
  CONNECT,
  FRAMING,
  SESSION,
  CREATE,
  DELETE,
  READ,
  WRITE,
  ERRORS,
  MULTI,
  WATCH,
  ACL,
  AUTH,
  ORDER,
  LIMITS,
  WORDS,
  RECONFIG,
];

/** {@link chooseFrom} the cases about a client port. */
export const choose = (names: readonly string[]): Case[] => chooseFrom(GROUPS, names);

/**
 * The cases of these groups (`watch`) and ids (`watch/7`); all when the list is empty. Throws Fault
 * "CONFIG" for a name that is neither.
 */
export function chooseFrom<C extends CaseFacts>(
  groups: readonly GroupOf<C>[],
  names: readonly string[],
): C[] {
  const all = groups.flatMap((group) => group.cases);
  const chosen = new Set<C>();
  for (const name of names) {
    const found = all.filter(({ id }) => id === name || id.startsWith(`${name}/`));
    if (found.length === 0) {
      throw new Fault("CONFIG", `there is no group or case ${name}`, {
        hint: "zkpeer conform list shows all",
      });
    }
    for (const one of found) chosen.add(one);
  }
  return names.length === 0 ? all : all.filter((one) => chosen.has(one));
}
