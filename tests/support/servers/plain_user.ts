// Runs programs as an ordinary user. The process keeps root's id, so it can still read the checkout.
// Without capabilities, modes and owners count for it, and it cannot look into root's processes.

import { spawnSync } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { denoPath } from "./zkpeer.ts";

export const PLAIN_USER = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"];
/** The owner of what is not ours. */
export const STRANGER = 54321;
/** The shipped scripts. They start Deno with restricted permissions. */
export const BIN = fileURLToPath(new URL("../../../lib/deploy/bin", import.meta.url));
export const scriptEnv = () => ({ DENO: denoPath(), NO_COLOR: "1" });

/** Why such tests cannot run here, or false. */
export function plainUserProblem(): string | false {
  if (process.getuid?.() !== 0) return "giving files to another user needs root";
  const { status } = spawnSync(PLAIN_USER[0], [...PLAIN_USER.slice(1), "true"]);
  return status === 0 ? false : "setpriv cannot take capabilities away here";
}
