// Which rows of a process table belong to a command.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Descendants } from "../../lib/host/launch/descendants.ts";

const row = (pid, parent, session, startedAt = 100, hasEnded = false) => ({
  pid,
  parent,
  group: session,
  session,
  startedAt,
  hasEnded,
});
/** init, a service, a login shell, and the starter of the command. */
const MACHINE = [row(1, 0, 1, 1), row(5, 1, 5, 2), row(10, 1, 10, 3), row(20, 10, 10, 50)];
const COMMAND = row(30, 20, 30);
const tableOf = (rows) => new Map([...MACHINE, ...rows].map((one) => [one.pid, one]));

/** The pids that count in the last of these tables. */
function follow(tables, marked = []) {
  const pids = { starter: 20, command: 30 };
  const descendants = new Descendants(tableOf([COMMAND]), pids, (pid) => marked.includes(pid));
  return tables.map((rows) => descendants.follow(tableOf(rows))).at(-1).map(({ pid }) => pid)
    .sort();
}

describe("the descendants of a command", () => {
  for (
    const [title, tables, marked, expected] of [
      ["include children in any order", [[row(31, 32, 31), row(32, 30, 30), COMMAND]], [], [
        30,
        31,
        32,
      ]],
      ["include an orphan in its session", [[row(31, 1, 30)]], [], [31]],
      [
        "include an orphan that was seen as a child",
        [[COMMAND, row(31, 30, 31)], [row(31, 1, 31)]],
        [],
        [31],
      ],
      [
        "include the session that a child has opened",
        [[COMMAND, row(31, 30, 31)], [row(32, 1, 31)]],
        [],
        [32],
      ],
      ["include a marked orphan and its child", [[row(32, 10, 31), row(33, 32, 31)]], [32], [
        32,
        33,
      ]],
      ["exclude a process that has ended", [[row(31, 1, 30, 100, true)]], [], []],
      ["exclude another child of the starter", [[row(31, 20, 31)]], [], []],
      ["exclude a service's child with the mark", [[row(31, 5, 5)]], [31], []],
      [
        "exclude a new process with the command's pid",
        [[row(30, 1, 30, 200), row(31, 30, 30, 201)]],
        [],
        [],
      ],
      [
        "exclude a new session with the number of an empty one",
        [[], [row(31, 1, 30, 200)]],
        [],
        [],
      ],
    ]
  ) {
    it(title, () => assert.deepEqual(follow(tables, marked), expected));
  }
});
