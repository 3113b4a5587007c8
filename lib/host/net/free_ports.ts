// Chooses ports for the members of an ensemble, which must know them before they listen. Port 0 does
// not work for that: once a port is closed, the system may give it to any listener or outgoing
// connection. And a quorum port stays closed until its member leads.

import { randomInt } from "node:crypto";
import { Fault } from "../../base/errors.ts";
import { probePort } from "./network.ts";
import { systemCode } from "../system_errors.ts";

/** Below the ports that Linux, macOS and Windows assign, and below Kubernetes' node ports. */
export const FREE_PORTS = { first: 22_000, count: 8000 } as const;

/** Another process may take a port before its member listens. An ensemble starts this often. */
export const STARTS_MAX = 4;

/** The search begins at a random port. It repeats a port only after it has tried all others. */
let next = randomInt(FREE_PORTS.count);

/** Different ports on which nobody listens at `host`. Fault PORT_IN_USE: there are too few. */
export async function freePorts(count: number, host: string): Promise<number[]> {
  const ports: number[] = [];
  const end = next + FREE_PORTS.count;
  while (ports.length < count && next < end) {
    const port = FREE_PORTS.first + next++ % FREE_PORTS.count;
    const fault = await probePort({ host, port });
    if (fault === null) ports.push(port);
    // Windows reports a reserved port as EACCES.
    else if (fault.code !== "PORT_IN_USE" && systemCode(fault.cause) !== "EACCES") throw fault;
  }
  if (ports.length === count) return ports;
  throw new Fault("PORT_IN_USE", `${count} ports are needed, but ${ports.length} are free`, {
    where: `${host}, ports ${FREE_PORTS.first} to ${FREE_PORTS.first + FREE_PORTS.count - 1}`,
    hint: "start fewer members, or stop what listens there",
  });
}
