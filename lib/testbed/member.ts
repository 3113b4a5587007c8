// One server of a testbed. It can be stopped and started again at the same address, with its data.
// Its ports are those of this machine, wrapped so that a test can change time, disk and
// connections.

import { addressText } from "../base/address.ts";
import type { Trace } from "../base/trace.ts";
import type { Config } from "../server/config/config.ts";
import type { Peer, PeerPorts } from "../server/peer/peer.ts";
import type { RoleName } from "../server/requests/request.ts";
import { hostPorts } from "../host/wiring/host_ports.ts";
import type { ChosenPorts } from "./chosen_ports.ts";
import { ClientLinks } from "./client_links.ts";
import type { Folder } from "./folder.ts";
import { FillableDisk } from "./full_disk.ts";
import type { MemberLinks } from "./member_links.ts";
import type { MovedTime } from "./moved_time.ts";
import { type BoundPorts, ServerRun } from "./server_run.ts";

/** A server that runs in this process. */
export interface EmbeddedServer {
  /** The address that it listens on. */
  readonly host: string;
  /** Its client port. */
  readonly port: number;
  /**
   * Port of the AdminServer; null when it is off (the default) or a member found its port in use.
   */
  readonly adminPort: number | null;
  /** `host:port`, with brackets around an IPv6 address, for any client library. */
  readonly connectString: string;
  /** For tests that examine the server's state. A server that was started again has another. */
  readonly peer: Peer;
  /**
   * Shuts the server down. Rejects with a `Fault` if your `dataDir` lacks something that the server
   * accepted. May be called again.
   */
  stop(): Promise<void>;
  /** {@link stop}, for `await using server = await startServer()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** What all servers of a testbed share. */
export interface Surroundings {
  readonly host: string;
  readonly time: MovedTime;
  readonly links: MemberLinks;
  readonly chosen: ChosenPorts;
  readonly folder: Folder;
  readonly note: Trace["note"];
}

export class TestMember implements EmbeddedServer {
  /** Its `myid`; 1 for a standalone server. */
  readonly number: number;
  readonly clients = new ClientLinks();
  isDiskFull = false;
  readonly #around: Surroundings;
  readonly #config: Config;
  readonly #disk = new FillableDisk(() => this.isDiskFull);
  #run: ServerRun;
  #bound: BoundPorts;

  /** Begins to start the server. Throws Fault "CONFIG" when TLS cannot be set up. */
  constructor(number: number, config: Config, around: Surroundings) {
    this.number = number;
    this.#around = around;
    this.#config = config;
    this.#bound = { port: config.client?.port ?? 0, adminPort: null };
    this.#run = this.#begin(config);
  }

  /** Resolves when the first run serves all clients. */
  async serves(): Promise<void> {
    this.#bound = await this.#run.serves;
  }

  get host(): string {
    return this.#around.host;
  }

  get port(): number {
    return this.#bound.port;
  }

  get adminPort(): number | null {
    return this.#bound.adminPort;
  }

  get connectString(): string {
    return addressText(this);
  }

  get peer(): Peer {
    return this.#run.peer;
  }

  get isStopped(): boolean {
    return this.#run.isOver;
  }

  get isListening(): boolean {
    return this.#run.isListening;
  }

  fillDisk(): void {
    this.isDiskFull = true;
    this.peer.store.distrustSpace(); // or the test would wait up to 10 s
    this.peer.busy(); // the end of a turn sets the alarm
  }

  /** Why the server has ended by itself; null when it has not. */
  get failure(): string | null {
    return this.#run.failure;
  }

  /** "looking": no clients are served. */
  get role(): RoleName | "looking" | "stopped" {
    return this.isStopped ? "stopped" : this.peer.server?.role ?? "looking";
  }

  async stop(): Promise<void> {
    this.clients.finish(); // or the stop would wait for the replies that are delayed
    const fault = await this.#run.stop();
    this.clients.finish();
    if (fault !== null && this.#hasCallersFolder) throw fault;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Starts the server again after {@link stop}, perhaps with other settings than before. */
  startAgain(settings: Partial<Config> = {}): void {
    const { port, adminPort } = this.#bound;
    this.#run = this.#begin({
      ...this.#config,
      ...settings,
      client: { host: this.#config.client?.host ?? null, port },
      ...(adminPort === null ? {} : { adminPort }),
    });
    // The testbed looks at the roles. A server that cannot start has the role "stopped".
    this.#run.serves.catch(() => {});
  }

  #begin(config: Config): ServerRun {
    const run = new ServerRun(config, this.#ports(config));
    run.start(this.#hasCallersFolder);
    return run;
  }

  get #hasCallersFolder(): boolean {
    const { path, isKept } = this.#around.folder;
    const { dataDir, dataLogDir } = this.#config;
    return isKept || [dataDir, dataLogDir].some((dir) => !dir.startsWith(path));
  }

  #ports(config: Config): PeerPorts {
    const { time, links, chosen, note } = this.#around;
    const named: Trace["note"] = (level, area, text, detail) =>
      note(level, area, text, { member: String(config.sid), ...detail });
    const ports = hostPorts(config, config.mode === "standalone" ? note : named);
    const { network, clientNetwork = network, secureNetwork } = ports;
    return {
      ...ports,
      newClock: () => time.clock(ports.newClock()),
      newRealClock: ports.newClock,
      network: links.of(this.number, chosen.over(network)),
      clientNetwork: this.clients.over(chosen.over(clientNetwork)),
      ...(secureNetwork === undefined ? {} : { secureNetwork: this.clients.over(secureNetwork) }),
      disk: this.#disk,
    };
  }
}
