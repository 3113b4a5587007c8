// The one rule for foreign text, as plain text and as JSON.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readable, readableJson, widthOf } from "../../lib/base/text/safe.ts";

describe("foreign text", () => {
  const ESCAPED = [
    ["\x1b[2J\n", "\\u001b[2J\\u000a"],
    ["a\x7f", "a\\u007f"],
    ["\x9b2J", "\\u009b2J"],
    ["a\u202eb\u2066", "a\\u202eb\\u2066"],
    ["a\u2028\u200b\u3164", "a\\u2028\\u200b\\u3164"],
    ["a\ud800", "a\\ud800"],
    ["a\u{e0041}", "a\\u{e0041}"],
    ["/\u0338", "/\\u0338"],
    ["a\u034f", "a\\u034f"],
    [`a${"\u0301".repeat(5)}`, `a${"\u0301".repeat(4)}\\u0301`],
  ];
  for (const [text, shown] of ESCAPED) {
    it(`is escaped as ${shown}, and keeps its value in JSON`, () => {
      assert.equal(readable(text), shown);
      const json = readableJson({ [text]: text });
      assert.equal(readable(json), json);
      assert.deepEqual(JSON.parse(json), { [text]: text });
    });
  }

  it("stays as it is in every script", () => {
    for (const text of ["/größe", "/e\u0301", "/हिन्दी/में", "/ที่นี่", "/שָׁלוֹם", "/数据 🙂"]) {
      assert.equal(readable(text), text);
      assert.equal(readableJson(text), `"${text}"`);
    }
  });

  it("has no column for a combining mark", () => assert.equal(widthOf("ที่นี่"), 2));

  it("keeps the lines of indented JSON", () => {
    assert.equal(readableJson(["\n\x9b"], 1), '[\n "\\n\\u009b"\n]');
  });
});
