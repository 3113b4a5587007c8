// How an undo explains each difference that remains, and its verdict (undo.md, "The result").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspect } from "node:util";
import { differencesOf, verdictOf } from "../../lib/tools/undo/outcome.ts";
import { differenceLines } from "../../lib/tools/undo/words.ts";
import { PRIVATE } from "./accident.ts";
import { ABOVE, CONTAINER, ITEM, sceneOf, TTL } from "./znodes.ts";

function check(paths, expected) {
  const { znodes, tree, past } = sceneOf(paths);
  const found = differencesOf(znodes, tree, { paths: [] }, past).map(({ why }) => why);
  assert.deepEqual(found, expected.match(/\w+/g) ?? [], `${inspect(paths)}: ${found}`);
}

/** The keys are states of the znode /a, and the values are its differences. */
function checkEach(saved, rows, others = {}) {
  for (const [live, whys] of Object.entries(rows)) check({ "/a": [live, saved], ...others }, whys);
}

describe("the outcome", () => {
  it("names how a znode differs", () => {
    for (const why of ["missing", "held", "ephemeral", "data", "acl", "unreadable"]) {
      check({ "/a": [why] }, why);
    }
    checkEach({}, { same: "", replaced: "", masked: "unknown", "data acl": "data" });
    checkEach({ czxid: null }, { unreadable: "unreadable" });
  });

  it("tells what others have done to a znode that was back", () => {
    for (const how of ["data", "acl", "ephemeral"]) check({ "/a": [`${how} settled`] }, "changed");
    for (const how of ["same", "unreadable"]) check({ "/a": [`${how} settled`] }, "");
    const gone = "missing settled";
    checkEach({}, { [gone]: "deleted", "replaced settled": "deleted", "held settled": "held" });
    for (const kind of [CONTAINER, TTL]) check({ "/a": [gone, kind] }, "expired");
    check({ "/a": ["same"], [ITEM]: [gone], [`${ITEM}/part`]: [gone] }, "consumed consumed");
  });

  it("names a parent that has another list, or was made anew with other data", () => {
    checkEach(ABOVE, { acl: "parent", "anew data": "parent", unreadable: "parent" });
    checkEach(ABOVE, { data: "", anew: "", "replaced settled": "" });
    checkEach({ ...ABOVE, ...PRIVATE }, { unreadable: "unreadable" });
    for (const live of ["acl", "unreadable"]) {
      check({ "/": [live, ABOVE], "/a": [live, { ...ABOVE, czxid: null }] }, "");
    }
  });

  it("names a low counter, but above the subtree only that of a queue", () => {
    checkEach({ counter: 1 }, { same: "counter", used: "", ephemeral: "ephemeral" });
    checkEach({ ...ABOVE, counter: 1 }, { same: "" });
    checkEach({ ...ABOVE, counter: 1 }, { same: "counter" }, { [ITEM]: ["same"] });
  });

  it("doubts a znode that a recipe may have made as a container", () => {
    const lock = "anew bare used";
    checkEach({}, { [lock]: "container", "anew used set": "container", doubtful: "container" });
    checkEach({}, { "anew bare data": "container data", "anew bare acl": "container acl" });
    checkEach({}, { "anew bare": "", "bare used": "", "anew used": "", "anew set": "" });
    checkEach({}, { "anew used set data": "data" });
    checkEach(PRIVATE, { "anew bare": "container" });
    checkEach(CONTAINER, { [lock]: "" });
    check({ "/": [lock] }, "");
    checkEach({}, { "anew used set": "container", [lock]: "" }, { "/a/b": ["same", TTL] });
    checkEach({}, { "anew used set": "" }, { "/a/b": ["same"], "/a/c": ["same", TTL] });
  });

  it("has the verdict of its worst difference, and cuts only harmless lists", () => {
    const verdicts = {
      "restored": "parent consumed expired changed extra",
      "not confirmed": "container unreadable unknown",
      "not restored": "missing deleted held ephemeral data acl counter",
    };
    const milder = [];
    for (const [verdict, text] of Object.entries(verdicts)) {
      const differences = text.split(" ").map((why) => ({ why, path: "/a" }));
      for (const one of differences) {
        assert.equal(verdictOf([...milder, one]), verdict);
        const shown = (count, all) => differenceLines(Array(count).fill(one), all).slice(20);
        const last = verdict === "restored" ? "  and 1 more (--verbose names them)" : "  /a";
        assert.deepEqual(shown(20, false), ["  /a"]);
        assert.deepEqual(shown(21, false), ["  /a", last]);
        assert.deepEqual(shown(21, true), ["  /a", "  /a"]);
      }
      milder.push(...differences);
    }
  });
});
