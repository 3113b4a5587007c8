// GENERATED from jute/data.jute by jute/compile.ts. Do not edit: deno task jute.
// Records that others are made of (client.md 1.4).

import type { Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";

/** An identity, such as world:anyone. */
export interface Id {
  /** The kind of identity, such as digest. Jute: `ustring`. */
  scheme: string | null;
  /** The name within the scheme. Jute: `ustring`. */
  id: string | null;
}
/** Appends one {@link Id}, with no length in front. */
export function writeId(out: Output, r: Id): void {
  out.ustring(r.scheme);
  out.ustring(r.id);
}
/** Reads one {@link Id}. Faults: SHORT, LENGTH. */
export function readId(input: Input): Id {
  return {
    scheme: input.ustring(),
    id: input.ustring(),
  };
}
/** The names and types of the fields of {@link Id}. */
export const IdShape: Shape = {
  name: "Id",
  fields: [
    ["scheme", "ustring"],
    ["id", "ustring"],
  ],
};
/** The shape, reader and writer of {@link Id}. */
export const IdCodec: Codec<Id> = { shape: IdShape, read: readId, write: writeId };

/** One entry of an access list. */
export interface ACL {
  /** The bits of `Perm`. Jute: `int`. */
  perms: number;
  /** Who has these permissions. Jute: `Id`. */
  id: Id;
}
/** Appends one {@link ACL}, with no length in front. */
export function writeACL(out: Output, r: ACL): void {
  out.int(r.perms);
  writeId(out, r.id);
}
/** Reads one {@link ACL}. Faults: SHORT, LENGTH. */
export function readACL(input: Input): ACL {
  return {
    perms: input.int(),
    id: readId(input),
  };
}
/** The names and types of the fields of {@link ACL}. */
export const ACLShape: Shape = {
  name: "ACL",
  fields: [
    ["perms", "int", "perms"],
    ["id", IdShape],
  ],
};
/** The shape, reader and writer of {@link ACL}. */
export const ACLCodec: Codec<ACL> = { shape: ACLShape, read: readACL, write: writeACL };

/** A znode's stat as clients see it: 68 bytes. */
export interface Stat {
  /** The zxid that created the znode. Jute: `long`. */
  czxid: Zxid;
  /** The zxid that last changed its data. Jute: `long`. */
  mzxid: Zxid;
  /** When it was created, in ms since 1970. Jute: `long`. */
  ctime: bigint;
  /** When its data last changed, in ms since 1970. Jute: `long`. */
  mtime: bigint;
  /** How often its data has changed. Jute: `int`. */
  version: number;
  /** How often a child was created or deleted. Jute: `int`. */
  cversion: number;
  /** How often its access list has changed. Jute: `int`. */
  aversion: number;
  /** The session of an ephemeral znode; 0 for a plain one. Jute: `long`. */
  ephemeralOwner: bigint;
  /** The bytes of its data. Jute: `int`. */
  dataLength: number;
  /** How many children it has. Jute: `int`. */
  numChildren: number;
  /** The zxid that last created or deleted a child. Jute: `long`. */
  pzxid: Zxid;
}
/** Appends one {@link Stat}, with no length in front. */
export function writeStat(out: Output, r: Stat): void {
  const at = out.run(68);
  const view = out.dataView;
  view.setBigInt64(at, r.czxid);
  view.setBigInt64(at + 8, r.mzxid);
  view.setBigInt64(at + 16, r.ctime);
  view.setBigInt64(at + 24, r.mtime);
  view.setInt32(at + 32, r.version);
  view.setInt32(at + 36, r.cversion);
  view.setInt32(at + 40, r.aversion);
  view.setBigInt64(at + 44, r.ephemeralOwner);
  view.setInt32(at + 52, r.dataLength);
  view.setInt32(at + 56, r.numChildren);
  view.setBigInt64(at + 60, r.pzxid);
}
/** Reads one {@link Stat}. Faults: SHORT, LENGTH. */
export function readStat(input: Input): Stat {
  const at = input.run(68);
  const view = input.dataView;
  return {
    czxid: view.getBigInt64(at),
    mzxid: view.getBigInt64(at + 8),
    ctime: view.getBigInt64(at + 16),
    mtime: view.getBigInt64(at + 24),
    version: view.getInt32(at + 32),
    cversion: view.getInt32(at + 36),
    aversion: view.getInt32(at + 40),
    ephemeralOwner: view.getBigInt64(at + 44),
    dataLength: view.getInt32(at + 52),
    numChildren: view.getInt32(at + 56),
    pzxid: view.getBigInt64(at + 60),
  };
}
/** The names and types of the fields of {@link Stat}. */
export const StatShape: Shape = {
  name: "Stat",
  fields: [
    ["czxid", "long", "zxid"],
    ["mzxid", "long", "zxid"],
    ["ctime", "long", "millis"],
    ["mtime", "long", "millis"],
    ["version", "int"],
    ["cversion", "int"],
    ["aversion", "int"],
    ["ephemeralOwner", "long", "owner"],
    ["dataLength", "int"],
    ["numChildren", "int"],
    ["pzxid", "long", "zxid"],
  ],
};
/** The shape, reader and writer of {@link Stat}. */
export const StatCodec: Codec<Stat> = { shape: StatShape, read: readStat, write: writeStat };

/** A znode's stat as it is stored and replicated: 60 bytes. cversion counts creations only. */
export interface StatPersisted {
  /** The zxid that created the znode. Jute: `long`. */
  czxid: Zxid;
  /** The zxid that last changed its data. Jute: `long`. */
  mzxid: Zxid;
  /** When it was created, in ms since 1970. Jute: `long`. */
  ctime: bigint;
  /** When its data last changed, in ms since 1970. Jute: `long`. */
  mtime: bigint;
  /** How often its data has changed. Jute: `int`. */
  version: number;
  /** How often a child was created. Jute: `int`. */
  cversion: number;
  /** How often its access list has changed. Jute: `int`. */
  aversion: number;
  /** The session of an ephemeral znode; 0 for a plain one. Jute: `long`. */
  ephemeralOwner: bigint;
  /** The zxid that last created or deleted a child. Jute: `long`. */
  pzxid: Zxid;
}
/** Appends one {@link StatPersisted}, with no length in front. */
export function writeStatPersisted(out: Output, r: StatPersisted): void {
  const at = out.run(60);
  const view = out.dataView;
  view.setBigInt64(at, r.czxid);
  view.setBigInt64(at + 8, r.mzxid);
  view.setBigInt64(at + 16, r.ctime);
  view.setBigInt64(at + 24, r.mtime);
  view.setInt32(at + 32, r.version);
  view.setInt32(at + 36, r.cversion);
  view.setInt32(at + 40, r.aversion);
  view.setBigInt64(at + 44, r.ephemeralOwner);
  view.setBigInt64(at + 52, r.pzxid);
}
/** Reads one {@link StatPersisted}. Faults: SHORT, LENGTH. */
export function readStatPersisted(input: Input): StatPersisted {
  const at = input.run(60);
  const view = input.dataView;
  return {
    czxid: view.getBigInt64(at),
    mzxid: view.getBigInt64(at + 8),
    ctime: view.getBigInt64(at + 16),
    mtime: view.getBigInt64(at + 24),
    version: view.getInt32(at + 32),
    cversion: view.getInt32(at + 36),
    aversion: view.getInt32(at + 40),
    ephemeralOwner: view.getBigInt64(at + 44),
    pzxid: view.getBigInt64(at + 52),
  };
}
/** The names and types of the fields of {@link StatPersisted}. */
export const StatPersistedShape: Shape = {
  name: "StatPersisted",
  fields: [
    ["czxid", "long", "zxid"],
    ["mzxid", "long", "zxid"],
    ["ctime", "long", "millis"],
    ["mtime", "long", "millis"],
    ["version", "int"],
    ["cversion", "int"],
    ["aversion", "int"],
    ["ephemeralOwner", "long", "owner"],
    ["pzxid", "long", "zxid"],
  ],
};
/** The shape, reader and writer of {@link StatPersisted}. */
export const StatPersistedCodec: Codec<StatPersisted> = { shape: StatPersistedShape, read: readStatPersisted, write: writeStatPersisted };

/** The codecs of all these records. */
export const dataCodecs: readonly Codec<unknown>[] = [
  IdCodec,
  ACLCodec,
  StatCodec,
  StatPersistedCodec,
];
