// Says whether this process could listen at an address, and opens no port to find that out. Only
// Linux shows the listeners of other processes.

import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import process from "node:process";
import { addressText, isAnyHost, javaHost } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import type { Address } from "../ports.ts";
import { procText } from "./proc.ts";
import { procTexts } from "./processes.ts";
import { listenFault } from "./system_errors.ts";

const LISTENING = "0A";
const CAP_NET_BIND_SERVICE = 1n << 10n;

/** `host` is an IP address, or empty for all addresses. */
export interface Listener extends Address {
  /** As in the open files of its process. */
  readonly socket: string;
}

export function listeners(): Listener[] {
  return procTexts(["net/tcp", "net/tcp6"]).join("\n").split("\n").flatMap((line) => {
    const [, local, , state, , , , , , inode] = line.trim().split(/\s+/);
    if (state !== LISTENING) return [];
    const [host, port] = local.split(":");
    return { host: hostOf(host), port: parseInt(port, 16), socket: `socket:[${inode}]` };
  });
}

/** The kernel prints an address as words of four bytes, with the lowest byte first. */
function hostOf(digits: string): string {
  const bytes = (digits.match(/.{8}/g) ?? []).flatMap((word) => word.match(/../g)?.reverse() ?? []);
  if (/^(0{20}FFFF)?0*$/.test(bytes.join(""))) return "";
  if (bytes.length === 4) return bytes.map((byte) => parseInt(byte, 16)).join(".");
  return javaHost(bytes.join("").replace(/.{4}(?!$)/g, "$&:"));
}

/** The IP address of a name of this machine, or why nobody can listen there. */
export async function ownAddress(host: string, where: string = host): Promise<string | Fault> {
  let address: string;
  try {
    address = javaHost((await lookup(host)).address.split("%")[0]);
  } catch (error) {
    return listenFault(error, where);
  }
  const isOwn = address.startsWith("127.") ||
    Object.values(networkInterfaces()).flat().some((own) =>
      javaHost(own?.address ?? "") === address
    );
  return isOwn ? address : listenFault({ code: "EADDRNOTAVAIL" }, where);
}

/** The address that a listener would have beside the `taken` ones, or why it would fail. */
export async function wouldListen(
  at: Address,
  taken: readonly Address[],
): Promise<Address | Fault> {
  const where = addressText(at);
  const host = at.host === "" || isAnyHost(at.host) ? "" : await ownAddress(at.host, where);
  if (host instanceof Fault) return host;
  if (at.port === 0) return at;
  if (!mayUse(at.port)) return listenFault({ code: "EACCES" }, where);
  const isTaken = taken.some((other) =>
    other.port === at.port && (host === "" || other.host === "" || other.host === host)
  );
  return isTaken ? listenFault({ code: "EADDRINUSE" }, where) : { host, port: at.port };
}

function mayUse(port: number): boolean {
  if (port >= 1024 || process.platform !== "linux") return true;
  const capabilities = /^CapEff:\s*(\w+)$/m.exec(procText("self/status") ?? "")?.[1] ?? "0";
  return (BigInt(`0x${capabilities}`) & CAP_NET_BIND_SERVICE) !== 0n ||
    port >= Number(procText("sys/net/ipv4/ip_unprivileged_port_start") ?? 1024);
}
