// Finds a member that would listen for the other members where they cannot reach it. Debian's
// /etc/hosts gives a machine's own name the address 127.0.1.1, and a member listens at the address
// of its name. As in Java, it then gets no quorum. This is a warning, because a tunnel or a proxy
// on this machine may pass the connections on.

import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { clearTimeout, setTimeout } from "node:timers";
import { isAnyHost, isLoopback, javaHost } from "../../base/address.ts";
import { ExitCode } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Complaint, Config, Member } from "../../server/config/config.ts";
import { orderAsJava } from "../net/address_order.ts";
import { SYSTEM_NAMES } from "../net/names.ts";

const ANSWER_MS: Millis = 3000;
const AGAIN_MS: Millis = 10_000;

/** What this check asks the machine. */
export interface Machine {
  /** The address that a listener would get; null if the name has none now. */
  addressOf(host: string): Promise<string | null>;
  /** The addresses of its interfaces. */
  addresses(): readonly string[];
}

const thisMachine = (config: Config): Machine => ({
  addressOf: (host) =>
    new Promise((done) => {
      if (isIP(host) !== 0) return done(host);
      const timer = setTimeout(() => done(null), ANSWER_MS);
      SYSTEM_NAMES.addressesOf(host, (found) => {
        clearTimeout(timer);
        done(found instanceof Error ? null : orderAsJava(config)(found)[0]);
      });
    }),
  addresses: () => Object.values(networkInterfaces()).flat().map((own) => own?.address ?? ""),
});

/** For a check of the configuration. A name without an address causes no complaint. */
export async function loopbackComplaints(
  config: Config,
  machine: Machine = thisMachine(config),
): Promise<Complaint[]> {
  const found = await judge(config, machine);
  return found === null || found === "unknown" ? [] : [found];
}

/** For a server. The names of the others may get their addresses only after its start. */
export async function logLoopback(config: Config, note: Trace["note"]): Promise<void> {
  const found = await judge(config, thisMachine(config));
  if (found === "unknown") setTimeout(() => logLoopback(config, note), AGAIN_MS).unref();
  else if (found !== null) note("warn", "config", found.message, { hint: found.hint });
}

async function judge(config: Config, machine: Machine): Promise<Complaint | "unknown" | null> {
  const { sid, membership: { members } } = config;
  const own = config.mode === "quorum" ? members.get(sid) : undefined;
  if (own === undefined || config.quorumListenOnAllIPs) return null;
  const resolved = ({ addresses }: Member): Promise<(string | null)[]> =>
    Promise.all(addresses.map(({ host }) => machine.addressOf(host)));
  const bound = await resolved(own);
  if (!bound.every((address) => address !== null && isLoopback(address))) return null;
  // Only a voter with a higher id opens an election link to an observer (quorum.md 1).
  const callers = [...members.values()].filter((other) =>
    other.sid !== sid && (!config.isObserver || (other.role === "participant" && other.sid > sid))
  );
  const theirs = await Promise.all(callers.map(resolved));
  const isHere = (address: string): boolean =>
    isLoopback(address) || isAnyHost(address) ||
    machine.addresses().some((each) => javaHost(each) === javaHost(address));
  const away = callers.filter((_, at) =>
    theirs[at].every((address) => address !== null && !isHere(address))
  );
  if (away.length === 0) return theirs.flat().includes(null) ? "unknown" : null;
  const [{ host }] = own.addresses;
  const isName = isIP(host) === 0;
  const what = isName
    ? `its name ${host} resolves to the loopback address ${bound[0]} on this machine`
    : `${host} is a loopback address`;
  const others = away.map((other) => `server.${other.sid}`).join(" and ");
  return {
    severity: "warning",
    exitCode: ExitCode.invocation,
    key: `server.${sid}`,
    where: null,
    message: `${others} cannot reach server.${sid}: ${what}, so it listens for members only there`,
    hint: (isName ? `give ${host} this machine's network address in /etc/hosts, or ` : "") +
      `write ${isName ? "that address" : "this machine's network address"} into server.${sid}, ` +
      "or set quorumListenOnAllIPs=true",
  };
}
