// Amounts of memory.

export const MIB: number = 2 ** 20;
export const GIB: number = 2 ** 30;
/** About what the runtime needs beside the heap and the buffers. */
export const RUNTIME_BYTES: number = 128 * MIB;
