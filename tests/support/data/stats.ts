// Stats, for tests that create nodes themselves or need only some fields.

import type { Stat, StatPersisted } from "../../../lib/codec/records/data.ts";

export const ZERO_STAT: Readonly<StatPersisted> = {
  czxid: 0n,
  mzxid: 0n,
  ctime: 0n,
  mtime: 0n,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: 0n,
  pzxid: 0n,
};

/** A stat of zeros, except for these fields. */
export const statWith = (fields: Partial<Stat>): Stat => ({
  ...ZERO_STAT,
  dataLength: 0,
  numChildren: 0,
  ...fields,
});
