// The programs that `zkpeer conform client` tests, as processes: builds the ready ones, starts a
// process for each case, and passes lines in both directions.

import { execFile, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { Fault } from "../../base/errors.ts";
import { LastWords } from "../../tools/conform/client/last_words.ts";
import type { StartProgram } from "../../tools/conform/client/program.ts";
import type { ReadyProgram } from "../../tools/conform/client/programs.ts";
import { adopt } from "../../host/launch/child.ts";
import { ownPath } from "../../host/paths.ts";
import type { CliIo } from "../frame/io.ts";

/** The rest of a longer line is lost. */
const LINE_MAX = 1_000_000;

/** Builds a ready program in an empty folder. Throws Fault CONFIG when that fails. */
export async function built(
  ready: ReadyProgram,
  folder: string,
  io: CliIo,
): Promise<readonly string[]> {
  const programs = ownPath("lib/tools/conform/client/programs");
  if (!existsSync(programs)) {
    throw new Fault("CONFIG", "there is no such folder", { where: programs });
  }
  const filled = (text: string): string =>
    text.replaceAll("{programs}", () => programs).replaceAll("{build}", () => folder);
  for (const step of ready.build) {
    const { cwd, env, signal } = io;
    const wrong = await new Promise<string | null>((done) => {
      execFile("sh", ["-c", filled(step)], { cwd, env, signal }, (error, _, said) => {
        done(error === null ? null : said.trim() || error.message);
      });
    });
    if (wrong === null) continue;
    throw new Fault("CONFIG", `the program for ${ready.name} cannot be built: ${wrong}`, {
      hint: `it needs ${ready.needs}`,
    });
  }
  return ready.command.map(filled);
}

/** Cuts a stream into lines. `end` passes on a last line that has no newline. */
function linesTo(take: (line: string) => void): { push(chunk: Uint8Array): void; end(): void } {
  const decoder = new TextDecoder();
  let begun = "";
  return {
    push(chunk) {
      const lines = (begun + decoder.decode(chunk, { stream: true })).split(/\r?\n/);
      begun = (lines.pop() ?? "").slice(0, LINE_MAX);
      for (const line of lines) take(line);
    },
    end: () => take(begun),
  };
}

/**
 * Starts a command once for each case, with the servers and the timeout as its last arguments and
 * in its environment.
 */
export const processOf =
  (command: readonly string[], io: CliIo): StartProgram => (servers, timeoutMs, handler) => {
    const [name, ...args] = command;
    const child = spawn(name, [...args, servers, String(timeoutMs)], {
      cwd: io.cwd,
      env: { ...io.env, ZOOKEEPER_SERVERS: servers, ZOOKEEPER_TIMEOUT_MS: String(timeoutMs) },
      stdio: ["pipe", "pipe", "pipe"],
    });
    const kill = adopt(child);
    const killNow = (): void => kill("SIGKILL");
    io.signal.addEventListener("abort", killNow);
    const lastWords = new LastWords();
    const errors = linesTo((line) => lastWords.add(line));
    child.stdout.on("data", linesTo((line) => handler.line(line)).push);
    child.stderr.on("data", errors.push);
    child.stdin.on("error", () => {
      // It has ended; "close" says how.
    });
    child.on("error", (error) => handler.ended(null, `it cannot run: ${error.message}`));
    child.on("close", (code, signal) => {
      io.signal.removeEventListener("abort", killNow);
      if (code === null && signal === null) return; // Deno says only afterwards that it cannot run
      const how = code === null ? `by ${signal}` : `with exit code ${code}`;
      errors.end();
      const { reason } = lastWords;
      handler.ended(code, reason === "" ? how : `${how}: ${reason}`);
    });
    return {
      tell: (line) => void child.stdin.write(`${line}\n`),
      stop() {
        child.stdin.end(); // also ends what the command has started
        killNow();
      },
    };
  };
