// Runs a program to its end while the test goes on with its own work.

import { spawn } from "node:child_process";
import process from "node:process";
import { adopt } from "./child.ts";

/** `said` has both output streams. A program that still runs after `limitMs` is killed. */
export function runCommand(
  [program, ...words]: readonly string[],
  { cwd = undefined, env = {}, limitMs = 180_000 } = {},
): Promise<{ code: number | null; said: string }> {
  const child = spawn(program, words, {
    cwd,
    env: { ...process.env, NO_COLOR: "1", ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const kill = adopt(child);
  const alarm = setTimeout(() => kill("SIGKILL"), limitMs);
  let said = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => said += data);
  return new Promise((done, failed) => {
    child.on("error", failed);
    child.on("close", (code) => done({ code, said }));
  }).finally(() => clearTimeout(alarm));
}
