// HAZARDS.md names every hazard of the protocol that a member could cause, and existing tests.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";

const here = fileURLToPath(new URL("./", import.meta.url));
const lines = readFileSync(`${here}HAZARDS.md`, "utf8").split("\n");
const rows = lines.filter((line) => line.startsWith("| ") && !/^\| (id|what|---) /.test(line))
  .map((line) => line.slice(2, -2).split(" | ").map((cell) => cell.trim()));

/** How many hazards of each kind there are (quorum.md 12.2 to 12.5). */
const COUNTS = { E: 17, L: 30, F: 22, R: 13 };

/** Whether a string in the file begins with this text, as the title of a test does. */
function hasTitle(file: string, told: string): boolean {
  const path = `${here}${file}_test.ts`;
  assert.ok(existsSync(path), `${file}_test.ts does not exist`);
  const source = readFileSync(path, "utf8");
  return told !== "" && ['"', "`"].some((quote) => source.includes(quote + told));
}

describe("the list of hazards", () => {
  it("contains each hazard once, in order", () => {
    const ids = rows.map(([id]) => id).filter((id) => /^H-/.test(id));
    const all = Object.entries(COUNTS).flatMap(([kind, count]) =>
      Array.from({ length: count }, (_, i) => `H-${kind}${i + 1}`)
    );
    assert.deepEqual(ids, all);
  });

  for (const row of rows) {
    const [id] = row;
    const cell = row.at(-1) ?? "";
    if (row.includes("—") || cell.startsWith("— ")) {
      it(`says why ${id} has no test`, () => assert.ok(cell.length > 20, cell));
      continue;
    }
    for (const named of cell.split("; ")) {
      it(`${id}: ${named}`, () => {
        const [file = "", told = ""] = named.split(/: ?(.*)/s);
        assert.match(file, /^[a-z_/]+$/);
        assert.ok(hasTitle(file, told), `no title in ${file}_test.ts begins with "${told}"`);
      });
    }
  }
});

describe("the list of features", () => {
  it("names test files that exist", () => {
    const text = readFileSync(`${here}FEATURES.md`, "utf8");
    const cells = text.split("\n").filter((line) => line.startsWith("| ")).map((line) =>
      line.slice(2, -2).split(" | ").at(-1) ?? ""
    );
    const named = cells.flatMap((cell) => cell.split(/[:;,] /))
      .filter((name) => /^(system\/)?[a-z]+\/[a-z_]+$/.test(name));
    assert.ok(named.length > 100, `${named.length} tests are named`);
    assert.deepEqual(named.filter((name) => !existsSync(`${here}${name}_test.ts`)), []);
  });
});
