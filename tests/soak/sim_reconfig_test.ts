// The reconfig of the simulated Java member against real Java servers: the same story must give the
// same answers, roles, epochs, files and znodes.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inSimulator, onRealServers } from "../support/reconfig/stages.ts";
import { promoteLaggingObserver, STORIES } from "../support/reconfig/stories.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { OURS } from "../support/servers/mixed_ensemble.ts";

const skip = javaUnavailable() ?? false;
const ROWS = ["3.6.4", "3.9.5"].flatMap((java) =>
  [java, OURS].flatMap((leader) => Object.keys(STORIES).map((name) => [java, leader, name]))
);

describe("the simulated Java member changes its membership as a real one", { skip }, () => {
  for (const [java, leader, name] of ROWS) {
    it(`${name} (${java}, led by ${leader})`, async () => {
      const kinds = [java, java, leader, java];
      const lines = kinds.map((kind) => kind.replace(/\.\d+$/, ""));
      const simulated = await inSimulator(lines, STORIES[name]);
      assert.deepEqual(simulated, await onRealServers(kinds, STORIES[name]));
    });
  }
});

describe("an open reconfig that promotes a lagging Java observer", { skip }, () => {
  for (const java of ["3.5.10", "3.6.4", "3.9.5"]) {
    it(`loses no acknowledged write (${java})`, async () => {
      const children = await onRealServers([OURS, OURS, OURS, java], promoteLaggingObserver);
      assert.deepEqual(children, Array(2).fill("first,last,zookeeper"));
    });
  }
});
