// The folder of an observer's data: a temporary one, or a named one that only observers use. What a
// leader sends replaces the data there, so the folder of a server is refused.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClaimedFolder, claimedFolder } from "../../host/disk/claimed_folder.ts";
import { refuseJavaServerIn } from "../../host/wiring/java_servers.ts";

/** Marks the folder of an observer, and contains the id of the process that uses it now. */
const OWNER = "observer.pid";
const REMOVE = { recursive: true, force: true, maxRetries: 10, retryDelay: 50 };

/** `release` removes a temporary folder. Faults: DATA_DIR. */
export function observerFolder(named: string | null): ClaimedFolder {
  if (named !== null) {
    refuseJavaServerIn(named);
    return claimedFolder(named, { owner: OWNER, whose: "an observer" });
  }
  const path = mkdtempSync(join(tmpdir(), "zkpeer-observe-"));
  return { path, release: () => rmSync(path, REMOVE) };
}
