// The identifiers of the protocol. A wire `long` is a bigint, a wire `int` is a number. Only
// epochOf and counterOf know how a zxid is split (quorum.md 0.2; 7.7 describes a split that may
// come later).

declare const unit: unique symbol;
/** @internal */
type Unit<T, U extends string> = T & { readonly [unit]?: U };

/** Transaction id: epoch in the high 32 bits, counter in the low 32. Signed on the wire. */
export type Zxid = Unit<bigint, "zxid">;
/** Server id (`myid`). */
export type Sid = Unit<bigint, "sid">;
/** The id of a client's session. Signed on the wire. */
export type SessionId = Unit<bigint, "session">;
/** The number of a leader's term, or of a round of an election. */
export type Epoch = Unit<bigint, "epoch">;

const COUNTER_BITS = 32n;
const COUNTER_MASK = 0xffffffffn;

/** The highest counter a proposal may carry; the next one forces a new epoch (quorum.md 7.7). */
export const COUNTER_MAX = 0xfffffffen;

/** Epoch of a zxid, by arithmetic shift, so that marker zxids keep their sign. */
export const epochOf = (zxid: Zxid): Epoch => zxid >> COUNTER_BITS;
/** The low 32 bits of a zxid, which count the txns of its epoch. */
export const counterOf = (zxid: Zxid): bigint => zxid & COUNTER_MASK;
export const zxidOf = (epoch: Epoch, counter: bigint): Zxid =>
  BigInt.asIntN(64, (epoch << COUNTER_BITS) | (counter & COUNTER_MASK));

/** The lowest byte of the id of the server that made this session. */
export const makerOf = (session: SessionId): Sid => BigInt.asUintN(8, session >> 56n);

/** An id as people write it: `0x` and lower-case hex of the 64 bits, without padding. */
export const hex = (id: bigint): string => `0x${BigInt.asUintN(64, id).toString(16)}`;

/** The reverse of {@link hex}; also takes plain decimal. Null when it is neither. */
export function parseId(text: string): bigint | null {
  if (!/^(0[xX][0-9a-fA-F]{1,16}|-?[0-9]{1,20})$/.test(text)) return null;
  return BigInt.asIntN(64, BigInt(text));
}

/** Zxids and sids compare as signed 64-bit numbers. */
export const maxOf = (a: bigint, b: bigint): bigint => (a > b ? a : b);
export const minOf = (a: bigint, b: bigint): bigint => (a < b ? a : b);

const words = new DataView(new ArrayBuffer(8));

/** The long with these two signed words. */
export function longOf(hi: number, lo: number): bigint {
  words.setInt32(0, hi);
  words.setInt32(4, lo);
  return words.getBigInt64(0);
}

/** Converts a signed 64-bit number. `Number(long)` is slower: it calls into the runtime. */
export function numberOf(long: bigint): number {
  words.setBigInt64(0, long);
  return words.getInt32(0) * 0x100000000 + words.getUint32(4);
}
