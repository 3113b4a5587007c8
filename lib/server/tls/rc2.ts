// RC2 in CBC mode (RFC 2268), decryption only: Java 8 encrypts the certificates of PKCS12 stores with
// it, and current runtimes do not offer it any more.

import { Fault } from "../../base/errors.ts";

/** The permutation of RFC 2268, from the digits of pi. */
const PI_TABLE = Uint8Array.from(
  (
    "d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2" +
    "179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82" +
    "54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626" +
    "6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7" +
    "08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec" +
    "c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731" +
    "2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9" +
    "0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad"
  ).match(/../g) ?? [],
  (hex) => parseInt(hex, 16),
);
const BLOCK = 8;

export function decryptRc2(key: Uint8Array, iv: Uint8Array, sealed: Uint8Array): Uint8Array {
  const words = expand(key);
  const plain = new Uint8Array(sealed.length);
  let before = iv;
  if (sealed.length === 0 || sealed.length % BLOCK !== 0) throw damaged();
  for (let at = 0; at < sealed.length; at += BLOCK) {
    const block = sealed.subarray(at, at + BLOCK);
    decryptBlock(words, block).forEach((byte, i) => plain[at + i] = byte ^ before[i]);
    before = block;
  }
  const padding = plain[plain.length - 1];
  const end = plain.length - padding;
  const isPadded = padding >= 1 && padding <= BLOCK &&
    plain.subarray(end).every((byte) => byte === padding);
  if (!isPadded) throw damaged();
  return plain.subarray(0, end);
}

const damaged = (): Fault =>
  new Fault("CHECKSUM", "the password is wrong, or the store is damaged");

/** Makes 64 words from a key. The effective length is that of the key itself. */
function expand(key: Uint8Array): Uint16Array {
  const bytes = new Uint8Array(128);
  bytes.set(key);
  const { length } = key;
  for (let i = length; i < 128; i++) {
    bytes[i] = PI_TABLE[(bytes[i - 1] + bytes[i - length]) & 0xff];
  }
  bytes[128 - length] = PI_TABLE[bytes[128 - length]];
  for (let i = 127 - length; i >= 0; i--) bytes[i] = PI_TABLE[bytes[i + 1] ^ bytes[i + length]];
  return Uint16Array.from({ length: 64 }, (_, i) => bytes[2 * i] | (bytes[2 * i + 1] << 8));
}

function decryptBlock(key: Uint16Array, block: Uint8Array): Uint8Array {
  const r = [0, 1, 2, 3].map((i) => block[2 * i] | (block[2 * i + 1] << 8));
  let next = 63;
  const mix = (): void => {
    for (let i = 3; i >= 0; i--) {
      const turn = [1, 2, 3, 5][i];
      const turned = (r[i] >> turn) | ((r[i] << (16 - turn)) & 0xffff);
      const [a, b, c] = [r[(i + 3) % 4], r[(i + 2) % 4], r[(i + 1) % 4]];
      r[i] = (turned - key[next] - (a & b) - (~a & c)) & 0xffff;
      next -= 1;
    }
  };
  const mash = (): void => {
    for (let i = 3; i >= 0; i--) r[i] = (r[i] - key[r[(i + 3) % 4] & 63]) & 0xffff;
  };
  for (let round = 0; round < 5; round++) mix();
  mash();
  for (let round = 0; round < 6; round++) mix();
  mash();
  for (let round = 0; round < 5; round++) mix();
  return Uint8Array.from(r.flatMap((word) => [word & 0xff, word >> 8]));
}
