// What a member may have in its folder that no quorum had, and where. Everybody shares `/a`.

import type { Epoch } from "../../../lib/base/ids.ts";
import type { Folder } from "./folders.ts";

/** The epoch that the others know of: they promised it to the member that failed. */
const LOST: Epoch = 1n;

export interface Past {
  readonly title: string;
  readonly past: (folder: Folder) => Promise<Epoch | null>;
}

/** What all members have. */
export function shared(folder: Folder): Promise<Epoch> {
  folder.create("/a");
  return Promise.resolve(LOST);
}

/** The same, and the leadership of the next epoch, in which nothing was written. */
export async function founded(folder: Folder): Promise<Epoch> {
  return await shared(folder) + 1n;
}

/** A member that was far behind, and got a txn that no quorum had in a SNAP. It has no log. */
export async function unloggedSnapshot(folder: Folder): Promise<Epoch> {
  await shared(folder);
  folder.create("/ghost");
  await folder.snapshot();
  await folder.forgetOlder();
  return LOST;
}

export const LOGGED: Past = {
  title: "that led an epoch and logged it there",
  past: async (folder) => {
    await shared(folder);
    folder.create("/ghost", LOST);
    return LOST;
  },
};

export const PASTS: readonly Past[] = [
  LOGGED,
  {
    title: "that led an epoch, logged it and won a vote afterwards",
    past: async (folder) => {
      await shared(folder);
      folder.create("/ghost", LOST);
      await folder.snapshot();
      return LOST;
    },
  },
  {
    title: "that has it in a snapshot, in the epoch of the last common write",
    past: async (folder) => {
      await shared(folder);
      folder.create("/ghost");
      await folder.snapshot();
      return LOST;
    },
  },
  {
    title: "whose log begins with it, behind a snapshot",
    past: async (folder) => {
      await shared(folder);
      await folder.snapshot();
      await folder.forgetOlder();
      folder.create("/ghost");
      return LOST;
    },
  },
];
