// Asks the server at a client port of this machine for its folders, with the word `conf`. This finds
// a server whose process cannot be seen, as in another container, if it allows that word.

import { isAbsolute } from "node:path";
import { Fault } from "../../base/errors.ts";
import type { HostPort } from "../../server/config/config.ts";
import { HostClock } from "../clock.ts";
import { ownAddress } from "../net/listeners.ts";
import { HostNetwork } from "../net/network.ts";
import { isSameFile, wholePath } from "../system/whole_path.ts";
import { ANSWER_MS, exchange } from "../../tools/remote/words.ts";
import type { DataDirs } from "../../server/store/data_dirs.ts";

/** Fault DATA_DIR if the server at this port names one of the folders, else null. */
export async function inUseAt(at: HostPort | null, dirs: DataDirs): Promise<Fault | null> {
  if (at === null || at.port === 0) return null;
  // On another machine, the same path is another folder.
  const host = await ownAddress(at.host ?? "127.0.0.1");
  if (host instanceof Fault) return null;
  const ports = { network: new HostNetwork(), newClock: () => new HostClock() };
  const { bytes } = await exchange(ports, { host, port: at.port }, "conf", ANSWER_MS);
  const named = [...new TextDecoder().decode(bytes).matchAll(/^data(?:Log)?Dir=(.+)$/gm)]
    .flatMap(([, path]) => isAbsolute(path) ? wholePath("/", path) : []);
  const dir = [dirs.snapshots, dirs.logs].find((dir) => named.some((its) => isSameFile(its, dir)));
  if (dir === undefined) return null;
  return new Fault("DATA_DIR", `the server on port ${at.port} uses this data directory`, {
    where: dir,
    hint: "stop it first, or work on a copy",
  });
}
