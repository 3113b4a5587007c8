// The terminal and environment of a command. Commands receive it as an argument, so that tests can
// run them without a process. nodeIo returns the real one.

import { writeSync } from "node:fs";
import process from "node:process";
import type { Readable } from "node:stream";
import type { Level } from "../../base/trace.ts";
import { workingFolder } from "../../host/system/process.ts";
import { isJournal, withPriorities } from "./journal.ts";

const encoder = new TextEncoder();

export interface Writer {
  /** `level`: that of a log line. */
  write(data: string | Uint8Array, level?: Level): void;
  /** A command sets this to go on when its reader closes the pipe. By default, it exits with 0. */
  closed?: () => void;
}

export interface CliIo {
  /** A function, because opening standard input is not free of effects. */
  readonly stdin: () => Readable & { readonly isTTY?: boolean };
  readonly stdout: Writer;
  readonly stderr: Writer;
  readonly isTerminal: { readonly stdout: boolean; readonly stderr: boolean };
  /** The current width of the terminal; 80 when the output is not a terminal. */
  readonly columns: number;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /**
   * Aborted, with the signal as its reason, when the process should end. The command then stops.
   */
  readonly signal: AbortSignal;
}

let hasOpenedInput = false;

/** Deno cannot cancel a read of standard input, so a process would stay until its writer leaves. */
export function exitDespiteInput(): void {
  if (!hasOpenedInput) return;
  process.stdout.write("", () => process.stderr.write("", () => process.exit()));
}

/** The terminal of this process. */
export function nodeIo(signal: AbortSignal): CliIo {
  const stderr = lastingWriter(process.stderr, 2);
  return {
    stdin() {
      hasOpenedInput = true;
      return process.stdin;
    },
    stdout: writer(process.stdout),
    stderr: isJournal(2, process.env.JOURNAL_STREAM)
      ? { write: withPriorities(stderr.write) }
      : stderr,
    isTerminal: { stdout: process.stdout.isTTY === true, stderr: process.stderr.isTTY === true },
    get columns() {
      return process.stdout.columns ?? 80; // read each time, because windows are resized
    },
    env: process.env,
    cwd: workingFolder(),
    signal,
  };
}

function writer(stream: NodeJS.WriteStream): Writer {
  // A reader such as `| head` may close the pipe early. That is not an error.
  const failed = (error: NodeJS.ErrnoException): void => {
    if (error.code !== "EPIPE") {
      process.stderr.write(`zkpeer: cannot write the output: ${error.message}\n`);
      process.exit(1);
    }
    if (made.closed === undefined) process.exit(0);
    made.closed();
  };
  const made: Writer = {
    write(data) {
      try {
        stream.write(data);
      } catch (error) {
        failed(error as NodeJS.ErrnoException); // Deno throws where Node sends an event
      }
    },
  };
  stream.on("error", failed);
  return made;
}

/**
 * A writer for log lines. A server must not stop because its log cannot be written, so lines are
 * lost when the reader is gone or the disk is full. On Node, a stream keeps later writes after an
 * error, so they bypass the stream.
 */
function lastingWriter(stream: NodeJS.WriteStream, handle: number): Writer {
  let isBroken = false;
  stream.on("error", () => void (isBroken = true));
  return {
    write(data) {
      try {
        if (!isBroken) stream.write(data);
        else writeSync(handle, typeof data === "string" ? encoder.encode(data) : data);
      } catch {
        return; // the log cannot be written
      }
    },
  };
}
