// The checks of histories: every violation is found, and a correct history is not reported.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SessionId } from "../../lib/base/ids.ts";
import type { Stat } from "../../lib/codec/records/data.ts";
import { judge } from "../../lib/sim/history.ts";
import {
  type EndNode,
  judgeLost,
  judgeNodes,
  judgeRefusals,
} from "../../lib/sim/history_effects.ts";
import { beginOperation, type Operation } from "../../lib/sim/operation.ts";
import { statWith } from "../support/data/stats.ts";

const SESSION = 7n as SessionId;
const ONE = { name: "a server" };
const OTHER = { name: "another" };

const statOf = (mzxid: bigint, version = 0): Stat =>
  statWith({ czxid: 1n, mzxid, version, pzxid: 1n });

/** Operations of one session, one after another, each a second long and answered at its zxid. */
function history(...parts: readonly Partial<Operation>[]): Operation[] {
  return parts.map((part, index) => {
    const asked = { client: 1, index, session: SESSION, kind: "set", path: "/r0" } as const;
    const begun = beginOperation({
      ...asked,
      value: null,
      began: index,
      afterSync: null,
      server: ONE,
    });
    return { ...begun, ended: index + 0.5, outcome: "ok", ...part };
  });
}

const set = (
  value: string,
  zxid: bigint,
  version: number,
  more: Partial<Operation> = {},
): Partial<Operation> => ({
  kind: "set",
  value,
  zxid,
  stat: statOf(zxid, version),
  ...more,
});

const get = (
  value: string,
  at: bigint,
  stat: Stat,
  more: Partial<Operation> = {},
): Partial<Operation> => ({
  kind: "get",
  value,
  zxid: at,
  stat,
  ...more,
});

const made = (
  path: string,
  value: string,
  zxid: bigint,
  more: Partial<Operation> = {},
): Partial<Operation> => ({
  kind: "create",
  path,
  made: path,
  value,
  zxid,
  ...more,
});

const lost = (op: Partial<Operation>): Partial<Operation> => ({
  ...op,
  outcome: "lost",
  zxid: -1n,
  made: null,
  stat: null,
});

const node = (path: string, value: string, mzxid: bigint): EndNode => ({
  path,
  value,
  stat: statOf(mzxid),
});

describe("histories of a register", () => {
  const end = (value: string, zxid: bigint, version: number) =>
    new Map([["/r0", { value, stat: statOf(zxid, version) }]]);
  const ROWS: readonly (readonly [string, Operation[], ReturnType<typeof end>, RegExp | null])[] = [
    ["in order", history(set("a", 2n, 1), set("b", 3n, 2)), end("b", 3n, 2), null],
    [
      "with a write whose reply was lost",
      history(set("a", 2n, 1), lost(set("b", 3n, 2))),
      end("b", 3n, 2),
      null,
    ],
    ["that lost a write", history(set("a", 2n, 1), set("b", 3n, 2)), end("a", 2n, 1), /it is lost/],
    [
      "with a duplicate version",
      history(set("a", 2n, 1), set("b", 3n, 1)),
      end("b", 3n, 1),
      /version 1 was given to/,
    ],
    ["with a write executed twice", history(set("a", 2n, 1)), end("a", 3n, 2), /nobody asked for/],
    [
      "that contains a rejected value",
      history(set("a", 2n, 1, { outcome: "error", stat: null }), lost(set("b", 3n, 1))),
      end("a", 2n, 1),
      /which nobody wrote/,
    ],
    [
      "where a rejected value is read",
      history(
        set("a", 2n, 1, { outcome: "error", stat: null }),
        get("a", 2n, statOf(2n, 1)),
        lost(set("b", 3n, 2)),
        lost(set("c", 4n, 3)),
      ),
      end("c", 4n, 2),
      /read a, which nobody wrote/,
    ],
    [
      "that contradicts real time",
      history(set("b", 3n, 2), set("a", 2n, 1)).map((op, client) => ({ ...op, client })),
      end("b", 3n, 2),
      /ended before .* began, but is after it/,
    ],
    [
      "with an old value read within a session",
      history(set("a", 2n, 1), get("", 2n, statOf(1n))),
      end("a", 2n, 1),
      /older than/,
    ],
    [
      "with an old value read after a sync",
      history(set("a", 2n, 1), get("", 1n, statOf(1n), { afterSync: 0.8, client: 2 })),
      end("a", 2n, 1),
      /behind a sync missed/,
    ],
    [
      "with decreasing zxids within a session",
      history(set("a", 2n, 1), { kind: "sync", zxid: 1n }),
      end("a", 2n, 1),
      /has zxid 1, below 2/,
    ],
    [
      "with a duplicate sequential name",
      history(
        made("/q/s-1", "x", 2n, { kind: "sequence", path: "/q/s-" }),
        made("/q/s-1", "y", 3n, { kind: "sequence", path: "/q/s-" }),
      ),
      new Map(),
      /was given to/,
    ],
  ];
  for (const [what, ops, final, wrong] of ROWS) {
    it(`${what}: ${wrong === null ? "accepted" : "found"}`, () => {
      const found = judge(ops, final).join("\n");
      if (wrong === null) assert.equal(found, "");
      else assert.match(found, wrong);
    });
  }
});

describe("the final nodes", () => {
  const gone = { kind: "delete", path: "/n/a", zxid: 3n } as const;
  const sequence = made("/q/s-1", "a", 2n, { kind: "sequence", path: "/q/s-" });
  const ephemeral = made("/n/e", "e", 2n, { kind: "ephemeral" });
  const ROWS: readonly (readonly [string, Operation[], EndNode[], RegExp | null])[] = [
    ["there", history(made("/n/a", "a", 2n)), [node("/n/a", "a", 2n)], null],
    ["unknown result, with or without the node", history(lost(made("/n/a", "a", 2n))), [], null],
    ["deleted", history(made("/n/a", "a", 2n), gone), [], null],
    ["an acknowledged node is missing", history(made("/n/a", "a", 2n)), [], /\/n\/a is lost/],
    ["with other data", history(made("/n/a", "a", 2n)), [node("/n/a", "b", 2n)], /is lost/],
    [
      "created twice",
      history(sequence),
      [node("/q/s-1", "a", 2n), node("/q/s-2", "a", 3n)],
      /hold the value of one write/,
    ],
    ["elsewhere", history(sequence), [node("/q/s-2", "a", 2n)], /made \/q\/s-1, but it is at/],
    [
      "rejected, but exists",
      history(made("/n/a", "a", 2n, { outcome: "error" })),
      [node("/n/a", "a", 2n)],
      /was refused/,
    ],
    [
      "deleted, but exists",
      history(made("/n/a", "a", 2n), gone),
      [node("/n/a", "a", 2n)],
      /was deleted and is there/,
    ],
    ["of nobody", [], [node("/n/a", "a", 2n)], /which? ?nobody wrote|what nobody wrote/],
    ["a living session's ephemeral is missing", history(ephemeral), [], /\/n\/e is lost/],
    [
      "an ended session's ephemeral exists",
      history({ ...ephemeral, session: 8n as SessionId }),
      [node("/n/e", "e", 2n)],
      /outlives its session/,
    ],
  ];
  for (const [what, ops, nodes, wrong] of ROWS) {
    it(`${what}: ${wrong === null ? "accepted" : "found"}`, () => {
      const found = judgeNodes(ops, nodes, new Set([SESSION])).join("\n");
      if (wrong === null) assert.equal(found, "");
      else assert.match(found, wrong);
    });
  }
});

describe("a refusal", () => {
  const gone = { kind: "delete", path: "/n/a", zxid: 3n } as const;
  const refused = (
    kind: Operation["kind"],
    err: number,
    more: Partial<Operation> = {},
  ): Partial<Operation> => ({
    kind,
    path: "/n/a",
    outcome: "error",
    err,
    ...more,
  });
  const multi = (isDoomed: boolean): Partial<Operation> => ({ kind: "multi", isDoomed });
  const ROWS: readonly (readonly [string, Operation[], RegExp | null])[] = [
    ["of a possible write", history(refused("set", -101)), /was refused: NONODE/],
    ["of a read", history(refused("get", -4)), /was refused/],
    ["of an existing node", history(refused("delete", -101)), /was refused/],
    ["of a deleted node", history(gone, refused("delete", -101)), null],
    [
      "of a node that may be deleted",
      history({ ...gone, outcome: "lost" }, refused("delete", -101)),
      null,
    ],
    ["for a wrong reason", history(gone, refused("delete", -110)), /was refused: NODEEXISTS/],
    ["of a session that has ended", history(refused("set", -112, { session: 8n })), null],
    [
      "with SESSIONEXPIRED, followed by a successful write",
      history(refused("set", -112, { session: 8n }), { kind: "set", session: 8n }),
      /was done after its session had expired/,
    ],
    [
      "with SESSIONEXPIRED while the session is alive",
      history(refused("set", -112, { session: 7n })),
      /was refused: SESSIONEXPIRED/,
    ],
    ["that is necessary", history({ ...multi(true), outcome: "error", err: -103 }), null],
    ["that is necessary but missing", history(multi(true)), /was done, and cannot be/],
    [
      "that is not justified",
      history({ ...multi(false), outcome: "error", err: -103 }),
      /was refused/,
    ],
    ["with an unknown result", history({ ...multi(true), outcome: "lost" }), null],
  ];
  for (const [what, ops, wrong] of ROWS) {
    it(`${what}: ${wrong === null ? "accepted" : "found"}`, () => {
      const found = judgeRefusals(ops, new Set([7n])).join("\n");
      if (wrong === null) assert.equal(found, "");
      else assert.match(found, wrong);
    });
  }
});

describe("a write whose reply was lost", () => {
  const a = lost(made("/n/a", "a", 0n));
  const nodes = [node("/n/a", "a", 5n)];
  const read = (zxid: bigint, more: Partial<Operation> = {}) => get("", zxid, statOf(1n), more);
  const ROWS: readonly (readonly [string, Operation[], RegExp | null])[] = [
    ["after earlier operations", history(read(4n), a, read(5n)), null],
    ["was executed before an earlier operation", history(set("b", 5n, 1), a), /is before .* of 5/],
    [
      "was executed after a later read of its server",
      history(a, read(4n)),
      /answered at 4, before/,
    ],
    [
      "was executed after a later read that found nothing",
      history(a, read(4n, { outcome: "error", stat: null })),
      /answered at 4, before/,
    ],
    [
      "was executed after a later read at another zkpeer",
      history(a, read(4n, { server: OTHER, isAtZkpeer: true })),
      /answered at 4, before/,
    ],
    [
      "was executed after a later read at another Java server",
      history(a, read(4n, { server: OTHER })),
      null,
    ],
    [
      "was executed after a later write elsewhere",
      history(a, set("b", 4n, 1, { server: OTHER })),
      /answered at 4, before/,
    ],
    [
      "was executed after another session's write",
      history(a, set("b", 4n, 1, { client: 2 })),
      null,
    ],
    [
      "was executed before an earlier lost one",
      history(a, lost(made("/n/b", "b", 0n))),
      /whose answer was lost, is before/,
    ],
    [
      "has a value that another op wrote too",
      history(a, lost(made("/n/b", "a", 0n)), read(4n)),
      null,
    ],
  ];
  for (const [what, ops, wrong] of ROWS) {
    it(`${what}: ${wrong === null ? "accepted" : "found"}`, () => {
      const found = judgeLost(ops, [...nodes, node("/n/b", "b", 4n)]).join("\n");
      if (wrong === null) assert.equal(found, "");
      else assert.match(found, wrong);
    });
  }
});
