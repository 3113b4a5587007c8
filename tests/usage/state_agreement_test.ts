// Seeded applications go to a server. `top`, `observe --top` and the summary of their capture must
// show the state of a plain model, and name exactly the troubles.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fieldsOf, jsonText } from "../../lib/server/admin/json.ts";
import { readUsagePage } from "../../lib/server/admin/usage_page.ts";
import { hex } from "../../lib/base/ids.ts";
import { Activity } from "../../lib/tools/observe/activity.ts";
import { frameOf } from "../../lib/tools/observe/top_screen.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { linesOf, summaryOf } from "../../lib/server/usage/ensemble.ts";
import { stateFindings } from "../../lib/server/usage/state/findings.ts";
import { withClients } from "../../lib/server/usage/state/report.ts";
import { TreeState } from "../../lib/server/usage/state/tree_state.ts";
import { treeOptions } from "../support/data/store_kit.ts";
import { seeded } from "../support/data/tree_txns.ts";
import { runHere } from "../support/fakes/io.ts";
import { APPLICATIONS, playApplications, SHARED_NAMES } from "../support/state_mix.ts";

const NAMES = Object.keys(APPLICATIONS);
const parentOf = (path) => path.slice(0, path.lastIndexOf("/"));
const isShared = ({ path }) => SHARED_NAMES.some((name) => path.includes(`/${name}`));
const sum = (items, of) => items.reduce((all, one) => all + of(one), 0);

/** A server keeps no more rows. */
const largest = (rows) => rows.sort((a, b) => b[1] - a[1]).slice(0, 50);

function modelOf(znodes, now) {
  const all = [...znodes].map(([path, znode]) => ({ path, parent: parentOf(path), ...znode }));
  const groups = (items, key) =>
    [...new Set(items.map((one) => one[key]))].filter(Boolean)
      .map((name) => [name, items.filter((one) => one[key] === name)]);
  const age = (one) => one === undefined ? null : Math.round((now - one.at) / 1000);
  return {
    queues: groups(all.filter(({ isQueued }) => isQueued), "parent").map((
      [path, [first, ...rest]],
    ) => {
      const waiters = [first, ...rest].every(isShared) ? [] : rest;
      const [host, own] = groups([first, ...rest], "owner")
        .reduce((a, b) => b[1].length > a[1].length ? b : a);
      const line = [path, first.path, first.owner, waiters.length, age(first), age(waiters[0])];
      return [...line, host, own.length];
    }).sort(),
    owners: groups(all, "owner").map(([host, own]) => [own.at(-1).parent, host, own.length]).sort(),
    subtrees: groups(all, "parent").map(([top]) => {
      const inside = all.filter(({ path }) => `${path}/`.startsWith(`${top}/`));
      return [top, inside.length, sum(inside, ({ bytes }) => bytes), inside.length - 1];
    }).sort(),
    data: largest(
      all.filter(({ bytes }) => bytes >= 1024).map(({ path, bytes }) => [path, bytes]).sort(),
    ),
    lists: groups(all, "parent").map((
      [top, children],
    ) => [
      top,
      children.length,
      4 + sum(children, ({ path }) => 4 + path.slice(top.length + 1).length),
    ]).sort(),
  };
}

function shownBy(state) {
  const rows = (table, cells) =>
    state[table].filter(({ path }) => path.startsWith("/app")).map((
      row,
    ) => [row.path, ...cells(row)]).sort();
  return {
    queues: rows(
      "queues",
      (
        row,
      ) => [
        `${row.path}/${row.first}`,
        row.client,
        row.waiting,
        row.ageSeconds,
        row.waitSeconds,
        row.most.client,
        row.most.znodes,
      ],
    ),
    owners: rows("owners", (row) => [row.client, row.ephemerals]),
    subtrees: rows("subtrees", (row) => [row.znodes, row.bytes, row.growth]),
    data: largest(rows("data", (row) => [row.bytes])),
    lists: rows("lists", (row) => [row.children, row.bytes]),
  };
}

/** As `observe` does: a tree of its own from the txns, which name no host. */
function observer() {
  const tree = new Tree(treeOptions());
  let [state, applied] = [null, 0];
  return {
    follow({ log, mono, wall }) {
      state ??= new TreeState(tree, 1000, { mono, wall });
      for (; applied < log.length; applied++) {
        tree.apply(log[applied], false);
        state.committed(log[applied], null, null, mono);
      }
      if (mono >= (state.deadline ?? Infinity)) state.step({ mono, wall });
    },
    report: ({ mono, wall }) => state.report({ mono, wall }),
  };
}

const topOf = ({ server }) => ({
  ...readUsagePage(jsonText(fieldsOf(server.inspection.usage(10_000)))),
  members: [{ member: "1", source: "account", dataWatches: null }],
  unlistedObservers: 0,
  connections: [],
});

async function decoded(capture) {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-state-"));
  const file = join(folder, "state.pcap");
  writeFileSync(file, capture);
  const { out } = await runHere(["decode", "-f", "summary-json", file]);
  rmSync(folder, { recursive: true });
  return JSON.parse(out);
}

describe("top, observe and a capture agree with a plain model", () => {
  for (let seed = 0; seed < 2 * NAMES.length; seed++) {
    const below = seeded(seed + 1);
    const others = Array.from(
      { length: seed < NAMES.length ? 0 : 3 },
      () => NAMES[below(NAMES.length)],
    );
    const names = [NAMES[seed % NAMES.length], ...others];
    it(`of ${names.join(", ")}`, async () => {
      const observing = observer();
      const { server, capture, znodes, troubles, hosts } = playApplications(
        seed + 1,
        names,
        observing.follow,
      );
      const hostOf = (session) => hosts.find(({ id }) => hex(id) === session)?.host;
      const [top, observed] = [topOf(server), observing.report(server)];
      const states = {
        top: top.state,
        observe: withClients(observed, hostOf),
        capture: (await decoded(capture)).state,
      };
      const model = modelOf(znodes, server.wall);
      for (const [source, state] of Object.entries(states)) {
        const named = stateFindings(state).map(({ table, row }) => [table, row.path, row.client]);
        assert.deepEqual({ source, ...shownBy(state), named: named.sort() }, {
          source,
          ...model,
          named: troubles.sort(),
        });
      }
      const facts = { leader: null, zxid: 0n, bytes: 0, seconds: 1 };
      for (
        const lines of [summaryOf(top), frameOf(facts, new Activity(), observed, hostOf).summary]
      ) {
        assert.equal(
          lines.some((line) => line.startsWith("no findings in ")),
          troubles.length === 0,
        );
        for (const [, path, host] of troubles) {
          assert.ok(
            lines.some((line) => line.includes(path) && line.includes(host)),
            lines.join("\n"),
          );
        }
      }
    });
  }
});

it("top prints the state as the manual shows it", () => {
  const { server } = playApplications(1, [0, 1, 3, 7].map((i) => NAMES[i]));
  const text = linesOf(topOf(server), 2).slice(3).join("\n").replace(
    /clients:[^]*(?=queues:)/,
    "…\n\n",
  );
  const manual = readFileSync(new URL("../../docs/operate/top.md", import.meta.url), "utf8");
  assert.ok(manual.includes(text), `\n${text}\n`);
});
