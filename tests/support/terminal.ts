// Runs a command at a terminal, where Deno prints messages that it keeps from a pipe.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** All that a command shows, which must succeed. It needs the program `script` of util-linux. */
export function shownAtTerminal(command: readonly string[]): string {
  const words = ["--quiet", "--return", "--command", command.map(quoted).join(" "), "/dev/null"];
  const { status, stdout, stderr, error } = spawnSync("script", words, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, SHELL: "/bin/sh" },
  });
  assert.equal(status, 0, error?.message ?? stdout + stderr);
  return stdout.replaceAll("\r\n", "\n");
}
