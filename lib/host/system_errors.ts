// Errors of the operating system as Faults: a stable code, what the error is about, and what a
// person can do next.

import { constants } from "node:os";
import { type DiskObstacle, Fault, type FaultCode } from "../base/errors.ts";
import { sandboxHint } from "./system/sandbox.ts";

interface SystemError {
  readonly code?: string;
  readonly message?: string;
}

interface Meaning {
  readonly code: FaultCode;
  readonly text: string;
  readonly hint?: string;
}

const FILES: Readonly<Record<string, Meaning>> = {
  ENOSPC: { code: "DISK_FULL", text: "no space left", hint: "free space on this file system" },
  EDQUOT: { code: "DISK_FULL", text: "the quota is used up", hint: "raise the quota" },
  EFBIG: { code: "DISK_FULL", text: "the file would be too large", hint: "raise the size limit" },
  EROFS: { code: "DISK", text: "the file system is read-only", hint: "mount it for writing" },
  EACCES: { code: "DISK", text: "permission denied", hint: "check the owner and the permissions" },
  EPERM: { code: "DISK", text: "not permitted", hint: "check the owner and the permissions" },
  EMFILE: { code: "DISK", text: "too many open files", hint: "raise the limit (ulimit -n)" },
  ENOENT: { code: "DISK", text: "no such file or folder" },
  EIO: { code: "DISK", text: "input/output error", hint: "check the disk and the system log" },
};

const LINKS: Readonly<Record<string, Meaning>> = {
  EADDRINUSE: {
    code: "PORT_IN_USE",
    text: "the port is in use",
    hint: "find out who listens there",
  },
  EACCES: { code: "LINK", text: "permission denied", hint: "ports below 1024 need a privilege" },
  EADDRNOTAVAIL: {
    code: "LINK",
    text: "this machine has no address or port from which to reach it",
  },
  ECONNREFUSED: { code: "LINK", text: "connection refused" },
  ECONNRESET: { code: "LINK", text: "connection reset by the other side" },
  EPIPE: { code: "LINK", text: "connection closed by the other side" },
  EHOSTUNREACH: { code: "LINK", text: "no route to the host" },
  ENETUNREACH: { code: "LINK", text: "no route to the network" },
  ETIMEDOUT: { code: "TIMEOUT", text: "the other side does not answer" },
  ENOTFOUND: { code: "RESOLVE", text: "unknown host name" },
  EAI_AGAIN: { code: "RESOLVE", text: "the name server does not answer" },
  EMFILE: { code: "LINK", text: "too many open files", hint: "raise the limit (ulimit -n)" },
};

const LISTENERS: Readonly<Record<string, Meaning>> = {
  ...LINKS,
  EADDRNOTAVAIL: {
    code: "LINK",
    text: "this machine does not have the address",
    hint: "correct it; quorumListenOnAllIPs=true lets a member listen on all addresses",
  },
};

/** A fault of the disk; `doing` completes the sentence "… failed". */
export function diskFault(error: unknown, doing: string, path: string): Fault {
  const name = systemCode(error);
  const hint = name === "EROFS" || name === "EACCES" ? sandboxHint(path) : null;
  const meanings = hint === null ? FILES : { [`${name}`]: { ...FILES[`${name}`], hint } };
  return fault(error, meanings, "DISK", doing, path);
}

/** EACCES is absent, because another user than the server's may ask. */
const OBSTACLES = new Map<unknown, DiskObstacle>([
  ["ENOSPC", "full"],
  ["EDQUOT", "full"],
  ["EROFS", "read-only"],
  ["EIO", "failing"],
]);

/** What an error at the creation of a file says about its file system. */
export const obstacleOf = (error: unknown): DiskObstacle | null =>
  OBSTACLES.get(systemCode(error)) ?? null;

/** A fault of the network; `where` names the link or the listener. */
export const linkFault = (error: unknown, doing: string, where: string): Fault =>
  fault(error, LINKS, "LINK", doing, where);

/** Why nobody can listen at an address. */
export function listenFault(error: unknown, where: string): Fault {
  // For an address that this machine does not have, Deno reports an invalid argument.
  const isForeign = systemCode(error) === "EINVAL";
  return fault(
    isForeign ? { code: "EADDRNOTAVAIL" } : error,
    LISTENERS,
    "LINK",
    "listening",
    where,
  );
}

const ERRNO_NAMES = new Map(
  // Of two names for one number, the first counts: EAGAIN, not EWOULDBLOCK.
  Object.entries(constants.errno).reverse().map(([name, number]) => [number, name]),
);

/** The error that the runtime would give for a native call that returned minus an errno. */
export function errorOf(result: number): Error {
  const code = ERRNO_NAMES.get(-result);
  return Object.assign(new Error(code ?? `error ${-result} of the system`), { code });
}

/** Linux errors that Deno reports only by number, in the message. */
const NUMBERS: Readonly<Record<string, string>> = { 5: "EIO", 27: "EFBIG", 122: "EDQUOT" };

export function systemCode(error: unknown): string | undefined {
  const { code, message } = (error as SystemError | null) ?? {};
  if (code !== undefined) return code;
  return NUMBERS[/\(os error (\d+)\)/.exec(message ?? "")?.[1] ?? ""];
}

function fault(
  error: unknown,
  meanings: Readonly<Record<string, Meaning>>,
  otherwise: FaultCode,
  doing: string,
  where: string,
): Fault {
  const name = systemCode(error);
  const meaning = name === undefined ? undefined : meanings[name];
  const text = meaning?.text ?? (error as SystemError | null)?.message ?? String(error);
  return new Fault(meaning?.code ?? otherwise, `${doing} failed: ${text}`, {
    where,
    cause: error,
    ...(meaning?.hint === undefined ? {} : { hint: meaning.hint }),
    ...(name === undefined ? {} : { system: name }),
  });
}
