// The shell's session with an ensemble. It keeps the logins, names events as Java's client does, and
// decides when a command stops waiting for a server.

import type { Zxid } from "../../base/ids.ts";
import type { ClientOptions, ZkClient } from "../../client/client.ts";
import { PathRoot } from "../../client/root.ts";
import type { SessionState } from "../../client/session.ts";
import { lossText } from "../../client/session_link.ts";
import { clientOf } from "../../tools/remote/remote.ts";
import type { Target } from "../../tools/remote/target.ts";

export interface SessionSettings {
  readonly timeoutMs: number;
  readonly readOnly: boolean;
  /** The first connection may take a whole session timeout, as later ones may. */
  readonly isPatient: boolean;
}

export interface WatchedEvent {
  readonly state: string;
  readonly type: string;
  readonly path: string | null;
  readonly zxid: Zxid;
}

const TYPES = ["None", "NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"];
/** A wrong address is reported after this time, if every server was tried. */
const FIRST_CONNECTION_MS = 1000;

export class Session {
  readonly zk: ZkClient;
  /** The servers as the user has named them. */
  readonly name: string;
  readonly root: PathRoot;
  /** Whether `/` is the servers' own root, which has `/zookeeper`. */
  readonly seesWholeTree: boolean;
  /** False also if the session has ended by itself. */
  wasClosed = false;
  readonly #target: Target;
  readonly #settings: SessionSettings;
  readonly #tell: (event: WatchedEvent) => void;
  readonly #logins: (readonly [scheme: string, login: string])[] = [];
  #state = "Disconnected";
  #wait: { since: number; tries: number; giveUp: (why: string) => void } | null = null;

  constructor(
    name: string,
    target: Target,
    settings: SessionSettings,
    tell: (event: WatchedEvent) => void,
  ) {
    this.name = name;
    this.root = new PathRoot(target.root);
    this.seesWholeTree = this.root.outer("/") === "/";
    this.#target = target;
    this.#settings = settings;
    this.#tell = tell;
    const { digest } = target;
    if (digest) this.#logins.push(["digest", `${digest.user}:${digest.password}`]);
    this.zk = this.newClient({
      connectWithinMs: Infinity,
      onEvent: ({ type, path }, zxid) => this.announce(TYPES[type] ?? "None", path, zxid),
      onState: (state) => this.#changed(state),
      onLost: (why, fault) => this.#lost(lossText(why, fault)),
    });
  }

  /** A client with its own session and the same logins. */
  newClient(options: Partial<ClientOptions> = {}): ZkClient {
    const { members, root } = this.#target;
    const { timeoutMs, readOnly } = this.#settings;
    const servers = members.map(({ client }) => client);
    const zk = clientOf(this.#target, { servers, root, timeoutMs, readOnly, ...options });
    for (const [scheme, login] of this.#logins) zk.auth(scheme, login).catch(() => zk.abandon());
    return zk;
  }

  /** A failed login ends the session, so that no later command runs without it. */
  async logIn(scheme: string, login: string, signal: AbortSignal): Promise<void> {
    await this.zk.auth(scheme, login, { signal }).catch((error) => {
      this.zk.abandon();
      throw error;
    });
    this.#logins.push([scheme, login]);
  }

  /** The state in the prompt. */
  get label(): string {
    const { state, session } = this.zk;
    if (state === "connected") return session.isReadOnly ? "CONNECTEDREADONLY" : "CONNECTED";
    return state === "closed" ? "CLOSED" : "CONNECTING";
  }

  /** Calls `giveUp` when servers have been out of reach for too long from now on. Null: never. */
  limitWait(giveUp: ((why: string) => void) | null): void {
    this.#wait = giveUp && { since: performance.now(), tries: 0, giveUp };
  }

  announce(type: string, path: string | null, zxid: Zxid = -1n): void {
    this.#tell({ state: this.#state, type, path, zxid });
  }

  async close(): Promise<void> {
    if (this.zk.state === "closed") return;
    this.wasClosed = true;
    await this.zk.close();
    this.#become("Closed");
  }

  #changed(state: SessionState): void {
    if (state === "connecting" || this.zk.state === "closed") return;
    if (state === "connected") {
      this.#become(this.zk.session.isReadOnly ? "ConnectedReadOnly" : "SyncConnected");
    } else if (state === "disconnected") {
      if (this.#state !== "Disconnected") this.limitWait(this.#wait?.giveUp ?? null);
      this.#become("Disconnected");
    } else this.#become(state === "expired" ? "Expired" : "AuthFailed");
  }

  #become(state: string): void {
    if (state === this.#state) return;
    this.#state = state;
    this.announce("None", null);
  }

  #lost(why: string): void {
    const wait = this.#wait;
    if (wait === null || ++wait.tries < this.#target.members.length) return;
    const { isPatient, timeoutMs } = this.#settings;
    const limitMs = isPatient || this.zk.state !== "connecting" ? timeoutMs : FIRST_CONNECTION_MS;
    if (performance.now() - wait.since < limitMs) return;
    this.#wait = null;
    wait.giveUp(`cannot reach ${this.name}: ${why}`);
  }
}
