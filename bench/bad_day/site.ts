// The machines of one trial: a network namespace for each member, and one for a router between them,
// in which the clients run. All share one private set of mounts. Nothing here has a name or an
// address on the real machine, so nothing is left when the processes have ended.
//
// The router drops packets after they have left their sender. A packet that is dropped on output
// would be an error for the sender's TCP, which then would not back off as on a real network.

import { readFileSync } from "node:fs";
import type { Child } from "../../tests/support/servers/child.ts";
import type { Processes } from "./processes.ts";
import { output } from "./tools.ts";
import { type Sid, SIDS } from "./troubles.ts";

export const hostOf = (sid: Sid): string => `10.77.${sid}.2`;

/** Only packets between members are forwarded. The kernel itself ends an outage, on time. */
const RULES = `table ip site {
  set cut { type ipv4_addr; flags timeout; }
  set dead { type ipv4_addr; }
  counter dropped {}
  chain arriving { type filter hook prerouting priority 0; ip saddr @dead drop; }
  chain between {
    type filter hook forward priority 0;
    ip saddr @cut counter name dropped drop;
    ip daddr @cut counter name dropped drop;
  }
}`;

type Place = Sid | "router";

export class Site {
  readonly #processes: Processes;
  /** The process that keeps each namespace. */
  readonly #keepers = new Map<Place, number>();

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  async build(): Promise<void> {
    await Promise.all((["router", ...SIDS] as const).map((place) => this.#makeNamespace(place)));
    await this.#script("router", ["ip link set lo up", "echo 1 >/proc/sys/net/ipv4/ip_forward"]);
    await output(this.at("router", ["nft", RULES]));
    for (const sid of SIDS) {
      await this.#script("router", [
        `ip link add to${sid} type veth peer name eth0 netns ${this.#keeper(sid)}`,
        `ip address add 10.77.${sid}.1/24 dev to${sid}`,
        `ip link set to${sid} up`,
      ]);
      await this.#script(sid, [
        "ip link set lo up",
        `ip address add ${hostOf(sid)}/24 dev eth0`,
        "ip link set eth0 up",
        `ip route add 10.77.0.0/16 via 10.77.${sid}.1`,
      ]);
    }
  }

  /** A command line that runs `command` there, under the same pid. */
  at(place: Place, command: readonly string[]): string[] {
    const network = `--net=/proc/${this.#keeper(place)}/ns/net`;
    return ["nsenter", network, `--mount=/proc/${this.#keeper("router")}/ns/mnt`, ...command];
  }

  /** Returns when the outage has begun. */
  async cut(sids: readonly Sid[], ms: number): Promise<void> {
    const elements = sids.map((sid) => `${hostOf(sid)} timeout ${ms}ms`).join(", ");
    await output(this.at("router", ["nft", `add element ip site cut { ${elements} }`]));
  }

  async droppedPackets(): Promise<number> {
    const text = await output(this.at("router", ["nft", "list counter ip site dropped"]));
    return Number(/packets (\d+)/.exec(text)?.[1]);
  }

  async unplug(sid: Sid): Promise<void> {
    await output(this.at("router", ["nft", `add element ip site dead { ${hostOf(sid)} }`]));
  }

  /** Shows the folder `store` at `path`, through a process. While that is stopped, calls hang. */
  async mount(name: string, store: string, path: string): Promise<Child> {
    const child = this.#processes.start(name, this.at("router", ["bindfs", "-f", store, path]));
    const mounts = `/proc/${this.#keeper("router")}/mounts`;
    await this.#processes.need(name, () => readFileSync(mounts, "utf8").includes(` ${path} fuse`));
    return child;
  }

  /** The answer of a member to `srvr`; empty if there is none within a second. */
  srvr(sid: Sid): Promise<string> {
    const ask = `exec 3<>/dev/tcp/${hostOf(sid)}/2181 && printf srvr >&3 && exec cat <&3`;
    return output(this.at("router", ["sh", "-c", 'timeout 1 bash -c "$0" || true', ask]));
  }

  async #makeNamespace(place: Place): Promise<void> {
    const kinds = place === "router" ? ["--net", "--mount"] : ["--net"];
    const name = `network-${place}`;
    const { pid } = this.#processes.start(name, ["unshare", ...kinds, "sleep", "infinity"]);
    // Before `sleep` runs, the process may still be in the namespaces of the real machine.
    await this.#processes.sleep(50);
    await this.#processes.need(name, () => readFileSync(`/proc/${pid}/comm`, "utf8") === "sleep\n");
    this.#keepers.set(place, pid);
  }

  #keeper(place: Place): number {
    const pid = this.#keepers.get(place);
    if (pid === undefined) throw new Error(`the network of ${place} is not built`);
    return pid;
  }

  async #script(place: Place, lines: readonly string[]): Promise<void> {
    await output(this.at(place, ["sh", "-ec", lines.join("\n")]));
  }
}
