// The samples of docs/debug/decoding.md, and its claim that three pages list all findings.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { Samples } from "../support/samples.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (path: string) => readFileSync(root + path, "utf8");

it("recorded captures are decoded as the page shows", async () => {
  const page = new Samples("docs/debug/decoding.md");
  for (const words of ["findings, worst first", "client hosts", "PROPOSAL"]) {
    const sample = page.sample(words);
    const { code, out, err } = await runHere(sample.args(), fakeIo({}, root));
    assert.equal(code, 0, err);
    sample.assertShows(out);
  }
  page.assertAllCompared();
});

it("each finding is in the page's table, or in one that it links", () => {
  const [, union] = /interface Finding [^]*?what:([^;]*)/.exec(
    read("lib/tools/capture/message.ts"),
  );
  const names = union.match(/(?<=\| ")[^"]+/g);
  assert.ok(names.length > 30, union);
  const pages = ["debug/decoding", "debug/applications", "protocol/failures"];
  const text = pages.map((name) => read(`docs/${name}.md`)).join();
  assert.deepEqual(names.filter((name) => !text.includes(`\`${name}\``)), []);
});
