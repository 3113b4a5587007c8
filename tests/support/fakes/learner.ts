// A learner's server with a leader that consists only of its Prepare. Tests see what clients of a
// follower see, and decide when the leader receives requests and when its commits arrive.

import { type FakeOptions, FakeServer } from "./server.ts";
import { DEFAULT_AUTH } from "../../../lib/server/auth/mod.ts";
import { defaultServerOptions } from "./options.ts";
import type { Limits } from "../../../lib/server/requests/limits.ts";
import { SessionIds } from "../../../lib/server/requests/passwords.ts";
import {
  type Backend,
  moveRequest,
  type Request,
  type RoleName,
} from "../../../lib/server/requests/request.ts";
import { Server } from "../../../lib/server/requests/server.ts";
import { SessionTracker } from "../../../lib/server/requests/sessions.ts";
import { NO_METERS } from "../../../lib/server/requests/stats.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import { decodeTxn } from "../../../lib/codec/txn/txn.ts";
import { endTurn, FakeClient, TICK } from "./server.ts";
import { ManualTurns } from "./turns.ts";

export class FakeLearner {
  /** The leader. Its own clients act as clients of other members. */
  readonly leader: FakeServer;
  readonly tree: Tree;
  readonly server: Server;
  /** The server's own. A test may change them. */
  readonly limits: Limits;
  readonly turns = new ManualTurns(() => this.mono, () => this.server.flushTurn());
  readonly owner = { name: "learner 2" };
  /** Requests, syncs and revalidations that the leader has not received yet. */
  readonly sent: {
    kind: "request" | "sync" | "revalidate";
    request: Request | null;
    id: bigint;
  }[] = [];
  /** How many txns of the leader's log have arrived here. */
  delivered = 0;
  readonly notes: string[] = [];
  /** A test may change it. */
  readonly backend: { -readonly [Key in keyof Backend]: Backend[Key] };
  /** How often the server has asked for a proof at once. */
  urgentProbes = 0;
  mono = 1_000_000;
  wall = 1_700_000_000_000;

  constructor(
    role: RoleName = "follower",
    options: FakeOptions = {},
    localSessions = false,
    upgrading = false,
  ) {
    this.leader = new FakeServer(options);
    this.limits = { ...this.leader.limits };
    const note = (_level: string, _area: string, text: string) => void this.notes.push(text);
    this.tree = new Tree({ digest: true, extendedTypes: false, emulate353Ttl: false, note });
    this.backend = {
      role,
      renewLeases: () => void (this.urgentProbes += 1),
      submit: (request) => void this.sent.push({ kind: "request", request, id: request.sessionId }),
      sync: (request) => void this.sent.push({ kind: "sync", request, id: request.sessionId }),
      revalidate: (id) => void this.sent.push({ kind: "revalidate", request: null, id }),
    };
    const now = () => ({ mono: this.mono, wall: this.wall });
    this.server = new Server({
      turns: this.turns,
      tree: this.tree,
      backend: this.backend,
      options: {
        ...defaultServerOptions(DEFAULT_AUTH, TICK),
        ...options.server,
        localSessions,
        localSessionsUpgrading: upgrading,
      },
      tracker: null,
      limits: this.limits,
      local: localSessions ? new SessionTracker(TICK, this.mono) : null,
      ids: new SessionIds(this.wall, 2),
      random: { below: () => 0, bytes: (n) => new Uint8Array(n) },
      meters: NO_METERS,
      now,
      note,
      word: (word) => word,
    });
  }

  /** A probe of this time is answered. Clients that connect after the first call need leases. */
  prove(at = this.mono): void {
    this.backend.provedAt = () => at;
    endTurn(this);
  }

  /** The leader receives everything sent so far, or the next `count`. */
  hear(count = Infinity): void {
    for (const { kind, request, id } of this.sent.splice(0, count)) {
      if (kind === "request" && request !== null) {
        this.leader.standalone.submit({ ...request, owner: this.owner });
      } else if (kind === "sync") {
        this.deliver();
        this.server.synced();
      } else {
        const { tracker } = this.leader;
        const valid = tracker.touch(id, 10_000, this.leader.mono);
        if (valid && this.backend.forgetsMoves === true) tracker.setOwner(id, this.owner);
        else if (valid) this.leader.standalone.submit(moveRequest(id, this.owner));
        this.server.revalidated(id, valid);
      }
    }
    endTurn(this);
  }

  /** Commits arrive: all of them, or the next `count`. */
  deliver(count = Infinity): void {
    const { log } = this.leader;
    for (let i = 0; i < count && this.delivered < log.length; i++) {
      this.server.committed(decodeTxn(log[this.delivered++].bytes.slice()));
    }
    endTurn(this);
  }

  dial(host = "10.0.0.1"): FakeClient {
    return new FakeClient(this, host);
  }

  connect(timeoutMs = 10_000, host?: string): FakeClient {
    const client = this.dial(host);
    client.connect(timeoutMs);
    this.hear();
    this.deliver();
    client.welcome();
    return client;
  }
}
