// Says whether this process could listen at an address, and opens no port to find that out. Only
// Linux shows the listeners of other processes.

import { networkInterfaces } from "node:os";
import process from "node:process";
import { type Address, addressText, javaHost } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { type IpFlags, listenerAddress, USUAL_IP_FLAGS } from "./address_order.ts";
import { ALL_IPV4, boundHost } from "./any_host.ts";
import { procText } from "../system/proc.ts";
import { procTexts } from "../system/processes.ts";
import { listenFault } from "../system_errors.ts";

const STATES = { listening: "0A", established: "01" } as const;
const CAP_NET_BIND_SERVICE = 1n << 10n;

/** `host` is an IP address, `0.0.0.0` for all addresses of IPv4, or empty for those of IPv6 too. */
export interface Listener extends Address {
  /** As in the open files of its process. */
  readonly socket: string;
}

/** All listeners in our network, or in that of another process, which may be in a container. */
export const listeners = (pid: number | null = null): Listener[] => socketsIn("listening", pid);

/** The local ends of all TCP sockets in that state. */
export function socketsIn(wanted: keyof typeof STATES, pid: number | null = null): Listener[] {
  const files = ["net/tcp", "net/tcp6"].map((file) => pid === null ? file : `${pid}/${file}`);
  return procTexts(files).join("\n").split("\n").flatMap((line) => {
    const [, local, , state, , , , , , inode] = line.trim().split(/\s+/);
    if (state !== STATES[wanted]) return [];
    const [host, port] = local.split(":");
    return { host: hostOf(host), port: parseInt(port, 16), socket: `socket:[${inode}]` };
  });
}

/** The kernel prints an address as words of four bytes, with the lowest byte first. */
function hostOf(digits: string): string {
  const bytes = (digits.match(/.{8}/g) ?? []).flatMap((word) => word.match(/../g)?.reverse() ?? []);
  if (bytes.length === 4) return bytes.map((byte) => parseInt(byte, 16)).join(".");
  if (/^0*$/.test(digits)) return "";
  return javaHost(bytes.join("").replace(/.{4}(?!$)/g, "$&:"));
}

/** Whether a listener at `host` gets every connection that one at `other` gets. */
export const covers = (host: string, other: string): boolean =>
  host === "" || host === other || (host === ALL_IPV4 && other.includes("."));

/** Without an address of IPv6, all addresses are those of IPv4. Java then opens no IPv6 socket. */
export const hasIpv6 = (): boolean => Boolean(procText("net/if_inet6"));

/** The IP address of a name of this machine, or why nobody can listen there. */
export async function ownAddress(
  host: string,
  where: string = host,
  flags: IpFlags = USUAL_IP_FLAGS,
): Promise<string | Fault> {
  const found = await new Promise<string | Error>((done) => listenerAddress(host, flags, done));
  if (found instanceof Error) return listenFault(found, where);
  const address = javaHost(found.split("%")[0]);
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
  flags: IpFlags,
): Promise<Address | Fault> {
  const where = addressText(at);
  const asked = boundHost(at.host, flags.listensOnIpv4Only);
  const host = asked === "" || asked === ALL_IPV4 ? asked : await ownAddress(asked, where, flags);
  if (host instanceof Fault) return host;
  if (at.port === 0) return { host, port: 0 };
  if (!mayUse(at.port)) return listenFault({ code: "EACCES" }, where);
  const isTaken = taken.some((other) =>
    other.port === at.port && (covers(host, other.host) || covers(other.host, host))
  );
  return isTaken ? listenFault({ code: "EADDRINUSE" }, where) : { host, port: at.port };
}

function mayUse(port: number): boolean {
  if (port >= 1024 || process.platform !== "linux") return true;
  const capabilities = /^CapEff:\s*(\w+)$/m.exec(procText("self/status") ?? "")?.[1] ?? "0";
  return (BigInt(`0x${capabilities}`) & CAP_NET_BIND_SERVICE) !== 0n ||
    port >= Number(procText("sys/net/ipv4/ip_unprivileged_port_start") ?? 1024);
}
