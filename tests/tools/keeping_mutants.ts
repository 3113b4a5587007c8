// Deliberate bugs in keeping clients through an election (quorum.md 7.12), for mutants.ts. Most need
// a seed, because most scenarios behave as Java does.

import type { Mutant } from "./mutants.ts";

export const KEEPING_MUTANTS: readonly Mutant[] = [
  {
    name: "a member without a leader answers pings",
    file: "server/requests/intake.ts",
    changes: [[
      "    conn.frames.push(chunk);\n    if (conn.state",
      "    const pong = Uint8Array.of(0, 0, 0, 16, 255, 255, 255, 254, ...new Uint8Array(12));\n" +
      '    if (conn.state === "kept" && chunk.length === 12) return void conn.client.send(pong);\n' +
      "    conn.frames.push(chunk);\n" +
      "    if (conn.state",
    ]],
  },
  {
    name: "a member that is cut off keeps its clients",
    file: "server/requests/keeping.ts",
    changes: [[
      "Math.min(state.mono + maxMs, keptUntil(conn, heardAt, state.mono, ms))",
      "heardAt + 60_000",
    ]],
  },
  {
    name: "a member sends events and replies before the new epoch is established",
    file: "server/peer/replica.ts",
    changes: [
      [
        "    else clients.committed(txn, now);",
        "    else clients.committed(txn, now);\n" +
        "    if (server === null) this.hold?.server?.flushTurn();",
      ],
      ["assert(this.#overflow === null,", "assert(true,", "server/requests/outbox.ts"],
      ["if (node.peer.hold.server !== null) {", "if (false) {", "sim/checks.ts"],
    ],
  },
  {
    name: "a member keeps its clients although its tree is replaced",
    file: "server/peer/replica.ts",
    changes: [[
      '    this.hold?.closeAll("tree_replaced");\n    this.#leaveHistory',
      "    this.#leaveHistory",
    ]],
  },
  {
    name: "the txns of a sync fire no watches of kept clients",
    file: "server/requests/connection.ts",
    changes: [[
      "    if (!this.isOpen) return;\n    const out",
      '    if (this.state !== "open") return;\n    const out',
    ]],
  },
  {
    name: "a read between two open writes waits until both are applied",
    file: "server/requests/server.ts",
    changes: [
      [
        "      state.flow.answerWaiting(conn);",
        "      if (this.#keeping === null) state.flow.answerWaiting(conn);",
      ],
      ["    this.#state.flow.answerWaiting(conn);", "", "server/requests/keeping.ts"],
      [
        "if (!conn.hasAnswerable) return;",
        'if (!conn.hasAnswerable || conn.state === "kept") return;',
        "server/requests/flow.ts",
      ],
    ],
  },
  {
    name: "an open sync keeps a write of the history from its answer",
    file: "server/requests/keeping.ts",
    changes: [['if (request.waitsFor === "sync") this.#state.pending.release(request);', ""]],
  },
  {
    name: "a write of the history is forwarded again",
    file: "server/requests/server.ts",
    changes: [
      [
        "const write = state.pending.committed(txn);",
        "const write = this.#keeping ? null : state.pending.committed(txn);",
      ],
      ["else if (state.bySession.size > 0)", "else if (false)"],
    ],
  },
  {
    name: "a txn of a client that has moved is taken for its old request",
    file: "server/requests/pending.ts",
    changes: [[
      "cxid === request.xid && clientId === request.sessionId &&\n" +
      "    (type === request.op || (type === OpCode.error && !isMove(txn)))",
      "clientId === request.sessionId &&\n" +
      '    (request.conn.state === "kept" || cxid === request.xid && [request.op, -1].includes(type))',
    ]],
  },
  {
    name: "a member keeps a client that has written elsewhere",
    file: "server/requests/server.ts",
    changes: [["else if (state.bySession.size > 0)", "else if (false)"]],
  },
  {
    name: "open writes are forwarded again in another order",
    file: "server/requests/pending.ts",
    changes: [["    return again;", "    return again.reverse();"]],
  },
  {
    name: "an open sync is not sent again",
    file: "server/requests/keeping.ts",
    changes: [["backend.sync(forwarded(request));", "continue;"]],
  },
  {
    name: "a new leader does not track the sessions of its kept clients",
    file: "server/requests/keeping.ts",
    changes: [["tracker?.get(conn.sessionId) ?? null", "null"]],
  },
  {
    name: "a member that is removed keeps its clients",
    file: "server/peer/member.ts",
    changes: [["if (this.membership.members.has(this.#config.sid)) return;", "if (true) return;"]],
    isReconfig: true,
  },
  {
    name: "a member that stops keeps its clients",
    file: "server/peer/peer.ts",
    changes: [[
      '    this.hold.closeAll("not_serving");\n    this.#server?.stop();',
      "    this.#server?.stop();",
    ]],
  },
  {
    name: "a member without a leader accepts new clients",
    file: "server/peer/peer.ts",
    changes: [["takesClients ? server : null", "takesClients ? server ?? this.hold.server : null"]],
  },
  {
    name: "the writes of closed clients count for ever after an election",
    file: "server/requests/pending.ts",
    changes: [[
      "      this.#throttle.left(write.body.length);\n      if (write.unblocks",
      "      if (write.unblocks",
    ]],
  },
];
