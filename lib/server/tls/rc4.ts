// RC4, only to read private keys that old tools have encrypted with it. Neither runtime offers it.

export function decryptRc4(key: Uint8Array, sealed: Uint8Array): Uint8Array {
  const state = Uint8Array.from({ length: 256 }, (_, i) => i);
  let j = 0;
  const swap = (i: number, offset: number): void => {
    j = (j + state[i] + offset) & 0xff;
    [state[i], state[j]] = [state[j], state[i]];
  };
  for (let i = 0; i < 256; i++) swap(i, key[i % key.length]);
  j = 0;
  return sealed.map((byte, at) => {
    const i = (at + 1) & 0xff;
    swap(i, 0);
    return byte ^ state[(state[i] + state[j]) & 0xff];
  });
}
