// What `zkpeer top` shows of an ensemble in which some members have no account.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { gapsOf, summaryOf, tablesOf, titleOf } from "../../lib/server/usage/ensemble.ts";
import { sumOfReports } from "../../lib/server/usage/report.ts";
import { usageSummary } from "../../lib/server/usage/tables.ts";

const MEMBERS = {
  Z: { source: "account", isJava: false, trouble: null, dataWatches: null },
  J: { source: "connections", isJava: true, trouble: null, dataWatches: 7 },
  d: { source: null, isJava: false, trouble: "it is down", dataWatches: null },
};

/** A letter for each member: a Zkpeer, a Java server, or d if it is down. */
const usageOf = (letters) => ({
  ...sumOfReports([]),
  members: [...letters].map((letter, at) => ({ member: `${at + 1}`, ...MEMBERS[letter] })),
  state: null,
  unlistedObservers: 0,
  connections: [],
});
const titlesOf = (letters) => tablesOf(usageOf(letters)).map(({ title }) => title);

describe("the usage of an ensemble", () => {
  it("has no totals without an account, because zeros would look like an idle ensemble", () => {
    assert.deepEqual(summaryOf(usageOf("ddd")), []);
    assert.deepEqual(summaryOf(usageOf("JdJ")), ["data watches: 7 on member 1, 7 on member 3"]);
  });

  it("has the totals of the accounts that there are, and says how many those are", () => {
    const usage = usageOf("ZJd");
    assert.equal(titleOf(usage), "accounts of 1 of 3 members");
    assert.deepEqual(summaryOf(usage), [
      ...usageSummary(usage),
      "data watches: 7 on member 2",
    ]);
  });

  it("has the table of connections only for members without an account", () => {
    assert.deepEqual(titlesOf("JJJ"), ["connections"]);
    assert.ok(!titlesOf("ZZd").includes("connections"));
    assert.deepEqual(titlesOf("ZZJ"), [...titlesOf("ZZZ"), "connections"]);
  });

  it("says what it could not look at, if members tell no state", () => {
    const members = [{ ...MEMBERS.Z, member: "2", lacksState: "first look" }];
    const usage = { ...usageOf(""), members };
    assert.doesNotMatch(summaryOf(usage).join(), /no findings/);
    assert.match(
      gapsOf(usage).join("\n"),
      /^member 2: the first look .*\nnot looked at: queues/,
    );
    assert.match(gapsOf({ ...usage, state: {} })[0], /so its sessions may lack a host$/);
  });

  it("names the members that are missing, and those that run Java", () => {
    const gaps = (letters) =>
      gapsOf({ ...usageOf(letters), state: {} }).map((gap) => gap.split(", which")[0]);
    assert.deepEqual(gaps("ZZZ"), []);
    assert.deepEqual(gaps("ZJd"), ["member 3: it is down", "member 2 runs Java"]);
    assert.deepEqual(gaps("JZJ"), ["members 1, 3 run Java"]);
  });
});
