// The findings about applications, from captures of a simulated ensemble that begin in mid-stream.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { runHere } from "../../support/fakes/io.ts";
import { capturesOf, ORDINARY, TROUBLES } from "./application_stories.ts";
import { decodeAll } from "../../capture/capture_damage.ts";

const findingsOf = (capture) =>
  decodeAll(capture).facts.findings.map(({ what, text }) => `${what}: ${text}`);

describe("the first finding names the host and the znode", () => {
  for (const [seed, [name, story]] of Object.entries(TROUBLES).entries()) {
    it(`of ${name}`, async () => {
      const captures = await capturesOf(story, seed);
      const [atFollower, atLeader] = captures.map(findingsOf);
      assert.match(atFollower[0] ?? "", story.first);
      if (story.guess) assert.match(decodeAll(captures[0]).facts.findings[0].guess, story.guess);
      if (story.elsewhere) assert.match(atLeader[0] ?? "", story.elsewhere);
      if (story.guessElsewhere) {
        assert.match(decodeAll(captures[1]).facts.findings[0].guess, story.guessElsewhere);
      }
    });
  }
});

describe("ordinary work has no finding", () => {
  for (const [seed, [name, story]] of Object.entries(ORDINARY).entries()) {
    it(name, async () => {
      assert.deepEqual((await capturesOf(story, seed)).map(findingsOf), [[], []]);
    });
  }
});

it("the samples of the manual are what its commands print", async () => {
  const page = readFileSync(
    new URL("../../../docs/debug/applications.md", import.meta.url),
    "utf8",
  );
  const names = [
    "a subtree that one multi deletes under its readers",
    "a forgotten lock, whose waiters never give up",
  ];
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-applications-"));
  const file = join(folder, "sick.pcap");
  let printed = "";
  for (const name of names) {
    const [capture] = await capturesOf(TROUBLES[name], Object.keys(TROUBLES).indexOf(name));
    writeFileSync(file, capture);
    for (const [, words] of page.matchAll(/^zkpeer (decode .*) sick\.pcap$/gm)) {
      printed += (await runHere([...words.replaceAll("'", "").split(" "), file])).out;
    }
  }
  rmSync(folder, { recursive: true });
  const samples = [...page.matchAll(/^```text\n([^`]*)```/gm)].map(([, sample]) => sample);
  assert.equal(samples.length, 4);
  for (const sample of samples) {
    assert.ok(printed.includes(sample), `${sample}\nnot in\n${printed}`);
  }
});
