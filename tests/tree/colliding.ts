// Names of znodes below the root that collide in a hash table of CRC-32 checksums, as a hostile
// client could choose them. CRC-32 is linear, so the letters follow from equations over bits.

import { crc32, CRC32_START } from "../../lib/base/crc32.ts";

/** Two letters that differ in one bit. Each position of a name has one of them. */
const ZERO = 0x60; // `
const ONE = 0x61; // a
const PLACES = 60;
const WORD = 32;

const sumOf = (name: Uint8Array): number => crc32(CRC32_START, name);

/** `/` and a name that has the letter ONE where `bits` is true. */
function nameOf(bits: readonly boolean[]): Uint8Array {
  return Uint8Array.from([0x2f, ...bits.map((bit) => bit ? ONE : ZERO)]);
}

/**
 * `count` different names whose paths have the same checksum (`sum`), or checksums that have the
 * same home in the same shard of the path index (`bucket`).
 */
export function collidingNames(count: number, how: "sum" | "bucket"): string[] {
  const base = sumOf(nameOf(new Array(PLACES).fill(false)));
  // What each position adds to the checksum.
  const adds = Array.from({ length: PLACES }, (_, at) => {
    const bits = new Array(PLACES).fill(false);
    bits[at] = true;
    return (sumOf(nameOf(bits)) ^ base) >>> 0;
  });
  const solve = solver(adds);
  const free = PLACES - WORD;
  const names: string[] = [];
  for (let n = 0; names.length < count; n++) {
    const wanted = how === "sum" ? 0 : sumFor(n);
    const choice = Array.from({ length: free }, (_, i) => ((n >>> i) & 1) === 1);
    const bits = solve(wanted ^ base, choice);
    names.push(new TextDecoder().decode(nameOf(bits)).slice(1));
  }
  return names;
}

/** The n-th checksum that the path index mixes into a small number that ends in a zero byte. */
export function sumFor(n: number): number {
  let mixed = (n << 8) >>> 0;
  mixed = (mixed ^ (mixed >>> 15) ^ (mixed >>> 30)) >>> 0; // reverses x ^ (x >>> 15)
  return Math.imul(mixed, INVERSE) >>> 0;
}

/** The inverse of the odd factor that the index uses, modulo 2^32. */
const INVERSE = ((): number => {
  let inverse = 1;
  for (let i = 0; i < 5; i++) {
    inverse = Math.imul(inverse, 2 - Math.imul(0x9e3779b1, inverse));
  }
  return inverse;
})();

/** Solves for the first 32 positions; the others are free. */
function solver(adds: readonly number[]): (wanted: number, free: readonly boolean[]) => boolean[] {
  // Gaussian elimination: rows[b] is a checksum with bit b as its pivot, and the positions that
  // give it.
  const rows: { sum: number; places: bigint }[] = [];
  for (let at = 0; at < WORD; at++) {
    let sum = adds[at];
    let places = 1n << BigInt(at);
    for (let bit = 0; bit < WORD; bit++) {
      if (((sum >>> bit) & 1) === 0) continue;
      if (rows[bit] === undefined) {
        rows[bit] = { sum, places };
        break;
      }
      sum = (sum ^ rows[bit].sum) >>> 0;
      places ^= rows[bit].places;
    }
  }
  return (wanted, free) => {
    let rest = wanted >>> 0;
    free.forEach((bit, i) => {
      if (bit) rest = (rest ^ adds[WORD + i]) >>> 0;
    });
    let places = 0n;
    for (let bit = 0; bit < WORD; bit++) {
      if (((rest >>> bit) & 1) === 0) continue;
      const row = rows[bit];
      if (row === undefined) throw new Error("the positions do not reach all checksums");
      rest = (rest ^ row.sum) >>> 0;
      places ^= row.places;
    }
    const solved = Array.from({ length: WORD }, (_, at) => ((places >> BigInt(at)) & 1n) === 1n);
    return [...solved, ...free];
  };
}
