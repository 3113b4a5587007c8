// SHA-1 applied again and again to its own result. Old PKCS12 stores ask for a hundred thousand
// rounds; calling the runtime for each of them would take seconds.

/** SHA-1 of `digest`, then of the result, `rounds` times in all. */
export function sha1Again(digest: Uint8Array, rounds: number): Uint8Array {
  const view = new DataView(digest.buffer, digest.byteOffset, 20);
  const state = Int32Array.from({ length: 5 }, (_, i) => view.getInt32(4 * i));
  const words = new Int32Array(80);
  for (let round = 0; round < rounds; round++) {
    // One block: the digest, the bit that ends a message, and its length of 160 bits.
    words.fill(0, 0, 16);
    words.set(state);
    words[5] = -0x80000000;
    words[15] = 160;
    compress(words, state);
  }
  const result = new Uint8Array(20);
  state.forEach((word, i) => new DataView(result.buffer).setInt32(4 * i, word));
  return result;
}

function compress(words: Int32Array, state: Int32Array): void {
  for (let i = 16; i < 80; i++) {
    const word = words[i - 3] ^ words[i - 8] ^ words[i - 14] ^ words[i - 16];
    words[i] = (word << 1) | (word >>> 31);
  }
  let a = 0x67452301, b = 0xefcdab89 | 0, c = 0x98badcfe | 0, d = 0x10325476, e = 0xc3d2e1f0 | 0;
  for (let i = 0; i < 80; i++) {
    const mixed = i < 20
      ? ((b & c) | (~b & d)) + 0x5a827999
      : i < 40
      ? (b ^ c ^ d) + 0x6ed9eba1
      : i < 60
      ? ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc
      : (b ^ c ^ d) + 0xca62c1d6;
    const next = (((a << 5) | (a >>> 27)) + mixed + e + words[i]) | 0;
    e = d;
    d = c;
    c = (b << 30) | (b >>> 2);
    b = a;
    a = next;
  }
  state[0] = (a + 0x67452301) | 0;
  state[1] = (b + 0xefcdab89) | 0;
  state[2] = (c + 0x98badcfe) | 0;
  state[3] = (d + 0x10325476) | 0;
  state[4] = (e + 0xc3d2e1f0) | 0;
}
