// The packed table of watches, held against a plain one.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SimRandom } from "../../lib/sim/world.ts";
import { PathWatches, SLOTS_MAX } from "../../lib/tree/path_watches.ts";
import { EventType, WatchMode, WatchTable } from "../../lib/tree/watch_table.ts";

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
  const watches = new PathWatches("/a");
  watches.set(SLOTS_MAX - 1, 5);
  for (let slot = 199; slot >= 0; slot--) watches.set(slot, 1);
  assert.equal(watches.length, 51);
  watches.update((slot, modes) => slot === SLOTS_MAX - 1 ? modes : 0);
  assert.deepEqual([watches.length, watches.modesOf(SLOTS_MAX - 1), watches.modesOf(3)], [1, 5, 0]);
});
