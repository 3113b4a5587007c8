// Finds the server that runs on a data directory now, for a rehearsal: its process, its release
// and its sockets. It will stop before the real start.

import { basename } from "node:path";
import { ExitCode, Fault } from "../../../base/errors.ts";
import type { Complaint, Config, HostPort } from "../../../server/config/config.ts";
import { HostClock } from "../../clock.ts";
import { lockHolder } from "../../disk/folder_lock.ts";
import type { IpFlags } from "../../net/address_order.ts";
import { type Listener, listeners, ownAddress } from "../../net/listeners.ts";
import { HostNetwork } from "../../net/network.ts";
import { openFilesOf, wordsOf } from "../../system/processes.ts";
import { ANSWER_MS, exchange } from "../../../tools/remote/words.ts";
import { versionDirs } from "../../../server/store/data_dirs.ts";
import { inUseAt } from "../folder_user.ts";
import { javaServerOn } from "../java_servers.ts";

export interface Running {
  readonly name: string;
  /** Null: only its client port answers. */
  readonly pid: number | null;
  readonly isJava: boolean;
  /** Java's release, such as 3.9.5. Null: unknown, or not Java. */
  readonly release: string | null;
}

/** A vendor may add its own numbers, as in zookeeper-3.8.1.7.1.9.0-387.jar. */
const JAR = /^zookeeper-(\d+\.\d+\.\d+).*\.jar$/;
const REMOVED_LOG = /\/version-2\/log\.[0-9a-f]+ \(deleted\)$/;

/** `replacedClient`: the client port of the running server, if it is not that of `config`. */
export async function runningOn(
  config: Config,
  replacedClient: HostPort | null,
): Promise<Running | null> {
  const dirs = versionDirs(config.dataDir, config.dataLogDir);
  const at = replacedClient ?? config.client;
  const pid = javaServerOn(dirs)?.pid;
  if (pid !== undefined) {
    const release = releaseOfJar(pid) ?? (await versionAt(at))?.release ?? null;
    return { name: `Java, process ${pid}`, pid, isJava: true, release };
  }
  const own = lockHolder(dirs.snapshots) ?? lockHolder(dirs.logs);
  if (own !== null) {
    return { name: `zkpeer, process ${own}`, pid: own, isJava: false, release: null };
  }
  if (await inUseAt(at, dirs) === null) return null;
  const { isJava, release } = await versionAt(at) ?? { isJava: true, release: null };
  return { name: `the server on port ${at?.port}`, pid: null, isJava, release };
}

/**
 * An error if the running server writes a log that was removed. A copy under the old name has all
 * txns so far, and gets no later one.
 */
export function removedLogComplaints(pid: number | null): Complaint[] {
  const files = pid === null ? [] : openFilesOf(pid);
  return files.filter(({ target, isWritten }) => isWritten && REMOVED_LOG.test(target)).map((
    { target },
  ) => ({
    severity: "error",
    exitCode: ExitCode.unexpected,
    key: "dataDir",
    where: null,
    message: `the running server writes to ${target}, so a start would lack its next writes`,
    hint: "do not stop it yet; see docs/start/swapping.md#if-the-files-have-less",
  }));
}

/** The jar also tells the release of a server that has only TLS, or no quorum. */
function releaseOfJar(pid: number): string | null {
  const open = openFilesOf(pid).map(({ target }) => target.replace(/ \(deleted\)$/, ""));
  const named = wordsOf(pid, "cmdline").flatMap((word) => word.split(":"));
  return [...open, ...named].flatMap((path) => JAR.exec(basename(path))?.[1] ?? [])[0] ?? null;
}

/** The answer to `srvr` at a port of this machine, which every server allows; empty without one. */
export async function srvrAt(
  at: HostPort | null,
  request = "srvr",
  flags?: IpFlags,
): Promise<string> {
  if (at === null || at.port === 0) return "";
  const name = at.host ?? "127.0.0.1";
  const host = await ownAddress(name, name, flags);
  if (host instanceof Fault) return "";
  const ports = { network: new HostNetwork(), newClock: () => new HostClock() };
  const { bytes } = await exchange(ports, { host, port: at.port }, request, ANSWER_MS);
  return new TextDecoder().decode(bytes);
}

async function versionAt(at: HostPort | null): Promise<Pick<Running, "isJava" | "release"> | null> {
  const found = /^Zookeeper version: (\d+\.\d+\.\d+)(-zkpeer)?/.exec(await srvrAt(at));
  if (found === null) return null;
  return found[2] ? { isJava: false, release: null } : { isJava: true, release: found[1] };
}

/**
 * The listeners of the running server, and those of other programs. If its sockets cannot be seen,
 * `own` is null, and `others` is empty because any listener may be one of them.
 */
export function listenersBeside(
  running: Running | null,
): { own: Listener[] | null; others: Listener[] } {
  if (running === null) return { own: null, others: listeners() };
  const { pid } = running;
  if (pid === null) return { own: null, others: [] };
  const openNow = (): string[] => openFilesOf(pid).map(({ target }) => target);
  // A member opens and closes its quorum port while it runs.
  const [before, here, there, after] = [openNow(), listeners(), listeners(pid), openNow()];
  const open = new Set([...before, ...after]);
  if (open.size === 0) return { own: null, others: [] };
  return {
    own: there.filter(({ socket }) => open.has(socket)),
    others: here.filter(({ socket }) => !open.has(socket)),
  };
}
