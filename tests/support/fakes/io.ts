// Runs commands in this process, without a terminal, and keeps what they write.

import { Readable } from "node:stream";
import type { CliIo } from "../../../lib/cli/frame/io.ts";
import { main } from "../../../lib/cli/main.ts";

export interface FakeIo extends CliIo {
  readonly out: () => string;
  readonly err: () => string;
}

export function fakeIo(
  env: CliIo["env"] = {},
  cwd = "/",
  isTerminal = false,
  signal = new AbortController().signal,
): FakeIo {
  const written = { out: "", err: "" };
  return {
    stdin: () => Readable.from([]),
    stdout: { write: (data) => void (written.out += String(data)) },
    stderr: { write: (data) => void (written.err += String(data)) },
    isTerminal: { stdout: isTerminal, stderr: isTerminal },
    columns: 80,
    env,
    cwd,
    signal,
    out: () => written.out,
    err: () => written.err,
  };
}

export interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs `zkpeer` with these arguments. */
export async function runHere(args: readonly string[], io: FakeIo = fakeIo()): Promise<Ended> {
  const code = await main([...args], io);
  return { code, out: io.out(), err: io.err() };
}

/** Gives `io` a standard input. */
export const withInput = (input: string | Uint8Array, io: FakeIo = fakeIo()): FakeIo => ({
  ...io,
  stdin: () => Readable.from([typeof input === "string" ? new TextEncoder().encode(input) : input]),
});
