// The tree digest (storage.md 5), by which servers notice that their trees differ. A node's digest
// is the CRC-32 of path, data and stat; the digest of the tree is the wrapping 64-bit sum. A node
// stores its digest. A change of its stat alone updates that digest without reading the data.
//
// Must agree with Java's DigestCalculator and AdHash.

import { crc32, CRC32_START, crc32Change, crc32OfView } from "../../base/crc32.ts";
import { longOf } from "../../base/ids.ts";
import { encodeUnits } from "../../codec/bytes/output.ts";
import type { StatPersisted } from "../../codec/records/data.ts";

const STAT_SIZE = 60;
/** Where each field starts in the bytes that the digest covers. The wire has another order. */
export const InDigest = {
  czxid: 0,
  mzxid: 8,
  pzxid: 16,
  ctime: 24,
  mtime: 32,
  version: 40,
  cversion: 44,
  aversion: 48,
  owner: 52,
} as const;

const scratchView = new DataView(new ArrayBuffer(STAT_SIZE));
const pathScratch = new Uint8Array(4096);

/** CRC-32 of a path. The root counts as the empty path, whether written "" or "/". */
function pathSum(path: string): number {
  if (path === "/") return CRC32_START;
  const size = 3 * path.length;
  const bytes = size > pathScratch.length ? new Uint8Array(size) : pathScratch;
  return crc32(CRC32_START, bytes, 0, encodeUnits(path, bytes, 0));
}

/** The checksum over path and data; {@link finishDigest} continues it. */
export function contentSum(path: string, data: Uint8Array | null): number {
  const sum = pathSum(path);
  return data === null ? sum : crc32(sum, data);
}

/** The digest of a node from its {@link contentSum} and its stat; an unsigned 32-bit number. */
export function finishDigest(sum: number, stat: StatPersisted): number {
  const view = scratchView;
  view.setBigInt64(InDigest.czxid, stat.czxid);
  view.setBigInt64(InDigest.mzxid, stat.mzxid);
  view.setBigInt64(InDigest.pzxid, stat.pzxid);
  view.setBigInt64(InDigest.ctime, stat.ctime);
  view.setBigInt64(InDigest.mtime, stat.mtime);
  view.setInt32(InDigest.version, stat.version);
  view.setInt32(InDigest.cversion, stat.cversion);
  view.setInt32(InDigest.aversion, stat.aversion);
  view.setBigInt64(InDigest.owner, stat.ephemeralOwner);
  return crc32OfView(sum, view, 0, STAT_SIZE) >>> 0;
}

/** Which bits of a node's digest flip when the int at this place of {@link InDigest} changes. */
export const intChange = (place: number, before: number, after: number): number =>
  crc32Change(before ^ after, STAT_SIZE - 4 - place);

/** The same for a long. */
export function longChange(place: number, before: bigint, after: bigint): number {
  const view = scratchView;
  view.setBigInt64(0, before);
  view.setBigInt64(8, after);
  return intChange(place, view.getInt32(0), view.getInt32(8)) ^
    intChange(place + 4, view.getInt32(4), view.getInt32(12));
}

/** Whether a path is part of the tree digest: everything except what is below `/zookeeper`. */
export const isCounted = (path: string): boolean => !path.startsWith("/zookeeper/");

/** What one node adds to the tree digest; 0 for paths that are not part of it. */
export function nodeDigest(path: string, data: Uint8Array | null, stat: StatPersisted): bigint {
  return isCounted(path) ? BigInt(finishDigest(contentSum(path, data), stat)) : 0n;
}

/** A wrapping 64-bit sum of digests, which count as unsigned. An addition creates no bigint. */
export class DigestSum {
  #hi = 0; // signed
  #lo = 0; // unsigned

  add(digest: number): void {
    const lo = this.#lo + (digest >>> 0);
    if (lo < 0x100000000) {
      this.#lo = lo;
    } else {
      this.#lo = lo - 0x100000000;
      this.#hi = (this.#hi + 1) | 0;
    }
  }

  subtract(digest: number): void {
    const lo = this.#lo - (digest >>> 0);
    if (lo >= 0) {
      this.#lo = lo;
    } else {
      this.#lo = lo + 0x100000000;
      this.#hi = (this.#hi - 1) | 0;
    }
  }

  /** Whether the sum equals this signed 64-bit number. Creates no bigint. */
  is(value: bigint): boolean {
    scratchView.setBigInt64(0, value);
    return scratchView.getInt32(0) === this.#hi && scratchView.getUint32(4) === this.#lo;
  }

  get value(): bigint {
    return longOf(this.#hi, this.#lo | 0);
  }

  set value(value: bigint) {
    scratchView.setBigInt64(0, value);
    this.#hi = scratchView.getInt32(0);
    this.#lo = scratchView.getUint32(4);
  }
}
