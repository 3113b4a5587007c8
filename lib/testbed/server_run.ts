// One run of a server, from its start to its end. It may begin to serve, fail, or be stopped before
// that.

import type { Fault } from "../base/errors.ts";
import type { Config } from "../server/config/config.ts";
import { Peer, type PeerPorts } from "../server/peer/peer.ts";
import { dirsOfConfig } from "../host/wiring/folder_check.ts";
import { refuseJavaServer } from "../host/wiring/java_servers.ts";

export interface BoundPorts {
  readonly port: number;
  /** Port of the AdminServer; null when it is off or its port was in use. */
  readonly adminPort: number | null;
}

export class ServerRun {
  readonly peer: Peer;
  /** Resolves when the server serves all clients. Rejects if it cannot start. */
  readonly serves: Promise<BoundPorts>;
  /** Why the server could not start or continue; null while there is no such reason. */
  failure: string | null = null;
  #served: (bound: BoundPorts) => void = () => {};
  #failed: (why: unknown) => void = () => {};
  #port = 0; // known after binding
  #adminPort: number | null;
  #isServing = false;
  #ended: Promise<Fault | null> | null = null;

  constructor(config: Config, ports: PeerPorts) {
    this.serves = new Promise((resolve, reject) => {
      this.#served = resolve;
      this.#failed = reject;
    });
    this.#adminPort = config.adminEnabled ? 0 : null;
    this.peer = new Peer(config, ports, {
      failed: (fault: Fault) => this.#fails(fault),
      role: (role) => {
        this.#isServing = role !== null && role !== "read-only";
        this.#look();
      },
      bound: (port) => {
        this.#port = port;
        this.#look();
      },
      adminBound: (port) => {
        this.#adminPort = port;
        this.#look();
      },
    });
  }

  /** The server was stopped, or it could not continue. */
  get isOver(): boolean {
    return this.#ended !== null;
  }

  /** Clients can connect. */
  get isListening(): boolean {
    return this.#port !== 0 && !this.isOver;
  }

  /** `isShared`: the folder is the caller's, so a Java server may run there. */
  start(isShared: boolean): void {
    try {
      if (isShared) refuseJavaServer(dirsOfConfig(this.peer.config, "."));
      this.peer.start();
    } catch (error) {
      this.#fails(error);
    }
  }

  /** Resolves to a Fault if the files lack something that the server accepted. May be called again. */
  stop(): Promise<Fault | null> {
    return this.#ended ??= new Promise((stopped) => this.peer.stop(stopped));
  }

  /** If the start fails halfway, some listeners exist already. */
  #fails(why: unknown): void {
    this.failure = why instanceof Error ? why.message : String(why);
    const report = (): void => this.#failed(why);
    this.stop().then(report, report);
  }

  #look(): void {
    if (!this.#isServing || this.#port === 0 || this.#adminPort === 0) return;
    this.#served({ port: this.#port, adminPort: this.#adminPort });
  }
}
