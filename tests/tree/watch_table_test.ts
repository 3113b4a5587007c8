// The packed table of watches, held against a plain one.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SimRandom } from "../../lib/sim/world.ts";
import { PathWatches, SLOTS_MAX } from "../../lib/server/tree/path_watches.ts";
import { EventType, WatchMode, WatchTable } from "../../lib/server/tree/watch_table.ts";
import { collidingNames } from "./colliding.ts";

const newWatcher = (heard = []) => {
  const watcher = { modes: new Map(), notify: () => heard.push(watcher), canRead: () => true };
  return watcher;
};

it("a table fires what a plain one fires, while the sweep lags behind", () => {
  const [table, random, heard, idle] = [
    new WatchTable(),
    new SimRandom(1, "watches"),
    [],
    newWatcher(),
  ];
  const BALLAST = 5000;
  for (let i = 0; i < BALLAST; i++) table.add(`/idle${i}`, idle, WatchMode.standard);
  const watchers = Array.from({ length: 60 }, () => newWatcher(heard));
  const paths = ["/a", "/a/b", "/a/b/c", "/d", `/${"x".repeat(9000)}`];
  const take = (watcher, path, modes) => watcher.modes.set(path, watcher.modes.get(path) & ~modes);
  for (let step = 0; step < 10_000; step++) {
    const [at, path, mode, dice] = [
      random.below(60),
      random.pick(paths),
      random.pick([1, 1, 2, 4]),
      random.below(20),
    ];
    const watcher = watchers[at];
    const had = watcher.modes.get(path) ?? 0;
    assert.equal(table.modes(path, watcher), had);
    if (dice < 12) {
      table.add(path, watcher, mode);
      watcher.modes.set(path, had | mode);
    } else if (dice < 16) {
      assert.equal(table.remove(path, watcher, mode), (had & mode) !== 0);
      take(watcher, path, mode);
    } else if (dice < 19) {
      table.drop(watcher);
      watchers[at] = newWatcher(heard);
    } else {
      const hears = ({ modes }) =>
        [...modes].some(([on, set]) => on === path ? set : path.startsWith(`${on}/`) && set & 4);
      const places = (some) => some.map((one) => watchers.indexOf(one)).sort();
      table.trigger(EventType.NodeDataChanged, path, 1n, null, null, null);
      assert.deepEqual(places(heard.splice(0)), places(watchers.filter(hears)));
      for (const one of watchers) take(one, path, WatchMode.standard);
      assert.equal(
        table.size - BALLAST,
        watchers.flatMap(({ modes }) => [...modes.values()].filter(Boolean)).length,
      );
    }
  }
});

it("the watches of an ended connection are freed in slices", () => {
  const [table, leaving] = [new WatchTable(), newWatcher()];
  table.add("/stays", newWatcher(), WatchMode.standard);
  for (let i = 0; i < 10_000; i++) table.add(`/${i}`, leaving, WatchMode.standard);
  table.drop(leaving);
  assert.equal(table.size, 1);
  assert.ok(table.pathCount > 9000);
  table.sweep(10_000);
  assert.equal(table.pathCount, 1);
});

it("connections that come and go leave a bounded number of paths", () => {
  const table = new WatchTable();
  table.add("/stays", newWatcher(), WatchMode.standard);
  for (let turn = 0; turn < 30; turn++) {
    const watcher = newWatcher();
    for (let i = 0; i < 2000; i++) table.add(`/${turn}/${i}`, watcher, WatchMode.standard);
    table.drop(watcher);
    assert.ok(table.pathCount < 4000);
  }
});

it("a path packs four neighbours into a word, and keeps the highest slot apart", () => {
  const watches = new PathWatches();
  const a = watches.findOrAdd("/a");
  watches.set(a, SLOTS_MAX - 1, 5);
  for (let slot = 199; slot >= 0; slot--) watches.set(a, slot, 1);
  assert.equal(watches.wordCount(a), 51);
  watches.update(a, (slot, modes) => slot === SLOTS_MAX - 1 ? modes : 0);
  const left = [watches.wordCount(a), watches.modesOf(a, SLOTS_MAX - 1), watches.modesOf(a, 3)];
  assert.deepEqual(left, [1, 5, 0]);
});

it("a shared watch needs less than two bytes, and a fired one none", () => {
  const [table, heard] = [new WatchTable(), []];
  const paths = Array.from({ length: 500 }, (_, i) => `/service/instance-${i}`);
  for (let i = 0; i < 200; i++) {
    const watcher = newWatcher(heard);
    for (const path of paths) table.add(path, watcher, WatchMode.standard);
  }
  assert.ok(table.usedBytes < 2 * table.size, `${table.usedBytes}`);
  for (const path of paths) table.trigger(EventType.NodeDeleted, path, 1n, null, null, null);
  assert.deepEqual([heard.length, table.usedBytes], [100_000, 0]);
});

it("a fired watch no longer counts against its connection", () => {
  const [table, watcher] = [new WatchTable(), newWatcher()];
  table.add("/stays", watcher, WatchMode.standard);
  const before = table.bytesOf(watcher);
  table.add("/fires", watcher, WatchMode.standard);
  assert.equal(table.bytesOf(watcher), 2 * before);
  table.trigger(EventType.NodeDeleted, "/fires", 1n, null, null, null);
  assert.equal(table.bytesOf(watcher), before);
});

it("a path keeps more watchers than fit into a page", () => {
  const [table, heard] = [new WatchTable(), []];
  for (let i = 0; i < 40_000; i++) table.add("/a", newWatcher(heard), WatchMode.standard);
  table.trigger(EventType.NodeDeleted, "/a", 1n, null, null, null);
  assert.deepEqual([new Set(heard).size, table.usedBytes], [40_000, 0]);
});

it("paths with equal checksums, without text and beyond ASCII stay apart", () => {
  const [table, heard] = [new WatchTable(), []];
  const paths = [...collidingNames(100, "sum").map((name) => `/${name}`), "", "/é😀", "\ud800"];
  const watchers = paths.map(() => newWatcher(heard));
  paths.forEach((path, i) => table.add(path, watchers[i], WatchMode.standard));
  assert.deepEqual([...table.entries()].map(([path]) => path), paths);
  for (const path of paths) table.trigger(EventType.NodeDeleted, path, 1n, null, null, null);
  assert.deepEqual(heard.map((one) => watchers.indexOf(one)), [...paths.keys()]);
  assert.equal(table.usedBytes, 0);
});
