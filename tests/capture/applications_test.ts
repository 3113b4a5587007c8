// The findings about applications, from captures of a simulated ensemble that begin in mid-stream.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { capturesOf, ORDINARY, TROUBLES } from "./application_stories.ts";
import { decodeAll } from "./capture_damage.ts";

const findingsOf = (capture) =>
  decodeAll(capture).facts.findings.map(({ what, text }) => `${what}: ${text}`);

describe("the first finding names the host and the znode", () => {
  for (const [seed, [name, story]] of Object.entries(TROUBLES).entries()) {
    it(`of ${name}`, async () => {
      const [atFollower, atLeader] = (await capturesOf(story, seed)).map(findingsOf);
      assert.match(atFollower[0] ?? "", story.first);
      if (story.elsewhere) assert.match(atLeader[0] ?? "", story.elsewhere);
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
