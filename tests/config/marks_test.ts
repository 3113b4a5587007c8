// The marks `own` and `isLive` in the rows of keys, against the manual and the parser.
// tests/interop/properties_test.ts compares the mark `own` with Java's jars.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { loadConfig } from "../../lib/server/config/config.ts";
import { KEYS } from "../../lib/server/config/keys_access.ts";
import { certificateNames } from "../../lib/server/config/values.ts";

const PAGE = readFileSync(new URL("../../docs/operate/settings.md", import.meta.url), "utf8");

const namesOf = (isMarked) => KEYS.filter(isMarked).map(({ name }) => name).sort();
const quotedIn = (text) => [...text.matchAll(/`([^`]+)`/g)].map(([, name]) => name).sort();

describe("settings.md", () => {
  it("lists the keys that need no restart", () => {
    const [, list] = /These keys need no restart: (.*?)\. /.exec(PAGE);
    assert.deepEqual(quotedIn(list), namesOf(({ isLive }) => isLive));
  });

  it("lists the keys that Java lacks, except those for tests", () => {
    const [, table] = /Java lacks these keys:\n\n(.*?)\n\n/s.exec(PAGE);
    const firstColumn = table.split("\n").map((row) => row.split("|")[1]).join();
    const wanted = namesOf(({ name, isOwn }) => isOwn && !name.startsWith("testingonly."));
    assert.deepEqual(quotedIn(firstColumn), wanted);
  });
});

describe("a key that Java lacks", () => {
  for (const { name, kind } of KEYS.filter(({ isOwn }) => isOwn)) {
    if (kind.allowed === "text") continue;
    it(`refuses a value that Java would take for the default: ${name}`, () => {
      const value = kind === certificateNames ? "CN=backup" : "4m";
      const text = `dataDir=/data\nclientPort=2181\nsslQuorum=true\n${name}=${value}`;
      const readFile = (path) => path === "zoo.cfg" ? text : null;
      const { exitCode, complaints } = loadConfig({ path: "zoo.cfg", readFile });
      assert.deepEqual([exitCode, complaints?.map(({ key }) => key)], [2, [name]]);
    });
  }
});
