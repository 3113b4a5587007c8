// Decides what "all addresses" means for a server's listener. Java takes 0.0.0.0 for all addresses
// of IPv4 and IPv6, unless java.net.preferIPv4Stack is set. Our runtimes take it for IPv4 alone.

import process from "node:process";
import { type Address, addressText, isAnyHost } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { BoundAddress, Closable } from "../../ports.ts";
import { procText } from "../system/proc.ts";
import { listenFault } from "../system_errors.ts";
import { type IpFlags, listenerAddress } from "./address_order.ts";

export const ALL_IPV4 = "0.0.0.0";

type Ready = (bound: BoundAddress | Fault) => void;

/** Empty: IPv4 and IPv6. On a machine without IPv6, the runtimes then listen on IPv4. */
export function boundHost(host: string, isIpv4Only: boolean): string {
  if (host !== "" && !isAnyHost(host)) return host;
  return isIpv4Only ? ALL_IPV4 : "";
}

/** The hosts of the sockets that together listen on all addresses. */
export function anyHostsOf(isIpv4Only: boolean): readonly string[] {
  if (isIpv4Only) return [ALL_IPV4];
  // With this switch of Linux, an IPv6 socket of Deno 2.9 gets no IPv4 connections.
  const isSplit = process.versions.deno !== undefined &&
    procText("sys/net/ipv6/bindv6only") === "1";
  return isSplit ? [ALL_IPV4, "::"] : [""];
}

/** Calls `listen` for each socket that `at` needs. `ready` hears of the host as it was asked for. */
export function listenAsJava(
  anyHosts: readonly string[],
  flags: IpFlags,
  at: Address,
  ready: Ready,
  listen: (at: Address, ready: Ready) => Closable,
): Closable {
  const opened: Closable[] = [];
  const isForAll = boundHost(at.host, false) === "";
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
    for (const listener of opened.splice(0)) listener.close();
  };
  const open = ([host, ...others]: readonly string[], port: number): void => {
    opened.push(listen({ host, port }, (bound) => {
      if (bound instanceof Fault) {
        close();
        ready(bound);
      } else if (others.length > 0) open(others, bound.port);
      else if (isForAll || host === at.host) ready({ host: at.host, port: bound.port });
      else ready({ host: at.host, port: bound.port, ip: host });
    }));
  };
  if (isForAll) open(anyHosts, at.port);
  else {
    listenerAddress(at.host, flags, (address) => {
      if (isClosed) return;
      if (address instanceof Error) ready(listenFault(address, addressText(at)));
      else open([address], at.port);
    });
  }
  return { close };
}
