// Keeps the password of the login with which `restore --into` and `import` hold unfinished znodes.
// A run after a crash needs the same one, so it is in a file that only this user can read.

import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { Fault } from "../../base/errors.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import type { CliIo } from "./io.ts";

/** A dry run creates no file. Fault CONFIG. */
export function ownPassword({ env }: CliIo, isDry: boolean): string {
  try {
    const state = env.XDG_STATE_HOME || join(env.HOME || homedir(), ".local", "state");
    const file = join(state, "zkpeer", "restore-password");
    if (!fs.existsSync(file)) {
      if (isDry) return randomUUID();
      create(file);
    }
    const password = fs.readFileSync(file, "utf8").trim();
    if (password === "") throw new Error(`${file} is empty`);
    return password;
  } catch (cause) {
    throw new Fault("CONFIG", `the restore cannot keep its password: ${(cause as Error).message}`, {
      cause,
      hint: "set ZK_RESTORE_PASSWORD to a secret, and use the same one if you run it again",
    });
  }
}

/** The link gives the file its name when it is complete, and never replaces that of another run. */
function create(file: string): void {
  const disk = new HostDisk();
  const [draft, text] = [`${file}.${randomUUID()}`, `${randomUUID()}\n`];
  disk.makeDir(dirname(file));
  fs.writeFileSync(draft, text, { mode: 0o600 });
  try {
    disk.rewrite(draft, 0, text.length);
    fs.linkSync(draft, file);
  } catch (error) {
    if (!fs.existsSync(file)) throw error;
  } finally {
    disk.remove(draft);
  }
}
