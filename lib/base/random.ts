// A source of random values: the system's on a host, and a seeded one in the simulator.

export interface Random {
  /** Uniform in [0, n). `why` names the draw in traces. */
  below(n: number, why: string): number;
  bytes(n: number, why: string): Uint8Array;
}
