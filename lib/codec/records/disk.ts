// GENERATED from jute/disk.jute by jute/compile.ts. Do not edit: deno task jute.
// Files of the data directory (storage.md 2 and 4), and the snapshot stream of the learner port.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";
import type { ACL, StatPersisted } from "./data.ts";
import { readACL, writeACL, ACLShape, readStatPersisted, writeStatPersisted, StatPersistedShape } from "./data.ts";

/** Begins a log file and a snapshot file. */
export interface FileHeader {
  /** ZKLG or ZKSN in ASCII. Jute: `int`. */
  magic: number;
  /** The version of the format, which is 2. Jute: `int`. */
  version: number;
  /** Not used by any reader. Jute: `long`. */
  dbid: bigint;
}
/** Appends one {@link FileHeader}, with no length in front. */
export function writeFileHeader(out: Output, r: FileHeader): void {
  const at = out.run(16);
  const view = out.dataView;
  view.setInt32(at, r.magic);
  view.setInt32(at + 4, r.version);
  view.setBigInt64(at + 8, r.dbid);
}
/** Reads one {@link FileHeader}. Faults: SHORT, LENGTH. */
export function readFileHeader(input: Input): FileHeader {
  const at = input.run(16);
  const view = input.dataView;
  return {
    magic: view.getInt32(at),
    version: view.getInt32(at + 4),
    dbid: view.getBigInt64(at + 8),
  };
}
/** The names and types of the fields of {@link FileHeader}. */
export const FileHeaderShape: Shape = {
  name: "FileHeader",
  fields: [
    ["magic", "int", "magic"],
    ["version", "int"],
    ["dbid", "long"],
  ],
};
/** The shape, reader and writer of {@link FileHeader}. */
export const FileHeaderCodec: Codec<FileHeader> = { shape: FileHeaderShape, read: readFileHeader, write: writeFileHeader };

/** A log record: this, `length` bytes of entry, and the byte 'B'. */
export interface LogRecordHead {
  /** The Adler-32 of the entry. Jute: `long`. */
  checksum: bigint;
  /** The bytes of the entry. Jute: `int`. */
  length: number;
}
/** Appends one {@link LogRecordHead}, with no length in front. */
export function writeLogRecordHead(out: Output, r: LogRecordHead): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setBigInt64(at, r.checksum);
  view.setInt32(at + 8, r.length);
}
/** Reads one {@link LogRecordHead}. Faults: SHORT, LENGTH. */
export function readLogRecordHead(input: Input): LogRecordHead {
  const at = input.run(12);
  const view = input.dataView;
  return {
    checksum: view.getBigInt64(at),
    length: view.getInt32(at + 8),
  };
}
/** The names and types of the fields of {@link LogRecordHead}. */
export const LogRecordHeadShape: Shape = {
  name: "LogRecordHead",
  fields: [
    ["checksum", "long", "checksum"],
    ["length", "int"],
  ],
};
/** The shape, reader and writer of {@link LogRecordHead}. */
export const LogRecordHeadCodec: Codec<LogRecordHead> = { shape: LogRecordHeadShape, read: readLogRecordHead, write: writeLogRecordHead };

/** An open session in a snapshot. */
export interface SnapshotSession {
  /** The id of the session. Jute: `long`. */
  id: SessionId;
  /** The session timeout, in ms. Jute: `int`. */
  timeout: number;
}
/** Appends one {@link SnapshotSession}, with no length in front. */
export function writeSnapshotSession(out: Output, r: SnapshotSession): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setBigInt64(at, r.id);
  view.setInt32(at + 8, r.timeout);
}
/** Reads one {@link SnapshotSession}. Faults: SHORT, LENGTH. */
export function readSnapshotSession(input: Input): SnapshotSession {
  const at = input.run(12);
  const view = input.dataView;
  return {
    id: view.getBigInt64(at),
    timeout: view.getInt32(at + 8),
  };
}
/** The names and types of the fields of {@link SnapshotSession}. */
export const SnapshotSessionShape: Shape = {
  name: "SnapshotSession",
  fields: [
    ["id", "long", "session"],
    ["timeout", "int", "duration"],
  ],
};
/** The shape, reader and writer of {@link SnapshotSession}. */
export const SnapshotSessionCodec: Codec<SnapshotSession> = { shape: SnapshotSessionShape, read: readSnapshotSession, write: writeSnapshotSession };

/** An access list in a snapshot, which znodes name by its id. */
export interface AclEntry {
  /** The number by which znodes name this list. Jute: `long`. */
  id: bigint;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
}
/** Appends one {@link AclEntry}, with no length in front. */
export function writeAclEntry(out: Output, r: AclEntry): void {
  out.long(r.id);
  out.vector(r.acl, writeACL);
}
/** Reads one {@link AclEntry}. Faults: SHORT, LENGTH. */
export function readAclEntry(input: Input): AclEntry {
  return {
    id: input.long(),
    acl: input.vector(readACL),
  };
}
/** The names and types of the fields of {@link AclEntry}. */
export const AclEntryShape: Shape = {
  name: "AclEntry",
  fields: [
    ["id", "long"],
    ["acl", { vector: ACLShape }],
  ],
};
/** The shape, reader and writer of {@link AclEntry}. */
export const AclEntryCodec: Codec<AclEntry> = { shape: AclEntryShape, read: readAclEntry, write: writeAclEntry };

/** A znode in a snapshot. The root has the empty path. */
export interface SnapshotNode {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The id of its access list; -1 is open to all. Jute: `long`. */
  acl: bigint;
  /** The stat of the znode. Jute: `StatPersisted`. */
  stat: StatPersisted;
}
/** Appends one {@link SnapshotNode}, with no length in front. */
export function writeSnapshotNode(out: Output, r: SnapshotNode): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.long(r.acl);
  writeStatPersisted(out, r.stat);
}
/** Reads one {@link SnapshotNode}. Faults: SHORT, LENGTH. */
export function readSnapshotNode(input: Input): SnapshotNode {
  return {
    path: input.ustring(),
    data: input.buffer(),
    acl: input.long(),
    stat: readStatPersisted(input),
  };
}
/** The names and types of the fields of {@link SnapshotNode}. */
export const SnapshotNodeShape: Shape = {
  name: "SnapshotNode",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", "long"],
    ["stat", StatPersistedShape],
  ],
};
/** The shape, reader and writer of {@link SnapshotNode}. */
export const SnapshotNodeCodec: Codec<SnapshotNode> = { shape: SnapshotNodeShape, read: readSnapshotNode, write: writeSnapshotNode };

/** Ends a section of a snapshot file. */
export interface Seal {
  /** The Adler-32 of the bytes before it. Jute: `long`. */
  checksum: bigint;
  /** Always a slash. Jute: `ustring`. */
  mark: string | null;
}
/** Appends one {@link Seal}, with no length in front. */
export function writeSeal(out: Output, r: Seal): void {
  out.long(r.checksum);
  out.ustring(r.mark);
}
/** Reads one {@link Seal}. Faults: SHORT, LENGTH. */
export function readSeal(input: Input): Seal {
  return {
    checksum: input.long(),
    mark: input.ustring(),
  };
}
/** The names and types of the fields of {@link Seal}. */
export const SealShape: Shape = {
  name: "Seal",
  fields: [
    ["checksum", "long", "checksum"],
    ["mark", "ustring"],
  ],
};
/** The shape, reader and writer of {@link Seal}. */
export const SealCodec: Codec<Seal> = { shape: SealShape, read: readSeal, write: writeSeal };

/** The digest of the tree, after the znodes of a snapshot file. */
export interface SnapshotDigest {
  /** The zxid at which the tree had this digest. Jute: `long`. */
  zxid: Zxid;
  /** The version of the digest's algorithm. Jute: `int`. */
  digestVersion: number;
  /** The digest of the whole tree. Jute: `long`. */
  digest: bigint;
}
/** Appends one {@link SnapshotDigest}, with no length in front. */
export function writeSnapshotDigest(out: Output, r: SnapshotDigest): void {
  const at = out.run(20);
  const view = out.dataView;
  view.setBigInt64(at, r.zxid);
  view.setInt32(at + 8, r.digestVersion);
  view.setBigInt64(at + 12, r.digest);
}
/** Reads one {@link SnapshotDigest}. Faults: SHORT, LENGTH. */
export function readSnapshotDigest(input: Input): SnapshotDigest {
  const at = input.run(20);
  const view = input.dataView;
  return {
    zxid: view.getBigInt64(at),
    digestVersion: view.getInt32(at + 8),
    digest: view.getBigInt64(at + 12),
  };
}
/** The names and types of the fields of {@link SnapshotDigest}. */
export const SnapshotDigestShape: Shape = {
  name: "SnapshotDigest",
  fields: [
    ["zxid", "long", "zxid"],
    ["digestVersion", "int"],
    ["digest", "long", "digest"],
  ],
};
/** The shape, reader and writer of {@link SnapshotDigest}. */
export const SnapshotDigestCodec: Codec<SnapshotDigest> = { shape: SnapshotDigestShape, read: readSnapshotDigest, write: writeSnapshotDigest };

/** The last section of a snapshot file, in newer releases. */
export interface SnapshotLastZxid {
  /** The last zxid that the tree had applied. Jute: `long`. */
  zxid: Zxid;
}
/** Appends one {@link SnapshotLastZxid}, with no length in front. */
export function writeSnapshotLastZxid(out: Output, r: SnapshotLastZxid): void {
  out.long(r.zxid);
}
/** Reads one {@link SnapshotLastZxid}. Faults: SHORT, LENGTH. */
export function readSnapshotLastZxid(input: Input): SnapshotLastZxid {
  return {
    zxid: input.long(),
  };
}
/** The names and types of the fields of {@link SnapshotLastZxid}. */
export const SnapshotLastZxidShape: Shape = {
  name: "SnapshotLastZxid",
  fields: [
    ["zxid", "long", "zxid"],
  ],
};
/** The shape, reader and writer of {@link SnapshotLastZxid}. */
export const SnapshotLastZxidCodec: Codec<SnapshotLastZxid> = { shape: SnapshotLastZxidShape, read: readSnapshotLastZxid, write: writeSnapshotLastZxid };

/** The codecs of all these records. */
export const diskCodecs: readonly Codec<unknown>[] = [
  FileHeaderCodec,
  LogRecordHeadCodec,
  SnapshotSessionCodec,
  AclEntryCodec,
  SnapshotNodeCodec,
  SealCodec,
  SnapshotDigestCodec,
  SnapshotLastZxidCodec,
];
