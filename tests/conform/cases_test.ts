// The list of cases in the protocol reference and the cases in the code are the same.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { CLIENT } from "../../lib/tools/conform/client/cases.ts";
import { GROUPS } from "../../lib/tools/conform/groups.ts";
import { PEER_GROUPS } from "../../lib/tools/conform/peer/groups.ts";

const pageOf = (name: string) => new URL(`../../docs/protocol/${name}`, import.meta.url);
const list = readFileSync(pageOf("conformance-cases.md"), "utf8");
const CASES = [...GROUPS, CLIENT, ...PEER_GROUPS].flatMap(({ cases }) => cases);

describe("the list of conformance cases", () => {
  it("has exactly the cases that the code has, with their levels and releases", () => {
    const rows = Array.from(
      list.matchAll(/^\| (\w+\/\d+)(?: ✓)? \| (must|should) \| ([^|]+) \|/gm),
      ([, id, level, since]) => `${id} ${level} ${since}`.replace(/ 3\.4$/, " all"),
    );
    const cases = CASES.map(({ id, level, since = "all" }) =>
      `${id} ${level} ${since}`.replace(/ 3\.4$/, " all")
    );
    assert.deepEqual(rows.sort(), cases.sort());
  });

  it("uses no number twice", () => {
    const ids = Array.from(list.matchAll(/^\| (\w+\/\d+)\b/gm), ([, id]) => id);
    assert.deepEqual(ids.filter((id, i) => ids.indexOf(id) !== i), []);
  });

  it("has its rules in sections that exist", () => {
    const lost = CASES.filter(({ see }) => {
      const [page, section] = see.split(" ");
      const text = existsSync(pageOf(page)) ? readFileSync(pageOf(page), "utf8") : "";
      return !new RegExp(`^#+ ${section.replace(".", "\\.")}\\.? `, "m").test(text);
    });
    assert.deepEqual(lost.map(({ id, see }) => `${id}: ${see}`), []);
  });
});
