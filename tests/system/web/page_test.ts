import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { htmlPage } from "../../../lib/tools/web/page.ts";
import { BUILT, firstLine } from "../../tools/web.ts";

describe("a page", () => {
  it("is built from today's sources", () => {
    const [first, ...rest] = readFileSync(BUILT, "utf8").split("\n");
    assert.equal(first, firstLine(rest.join("\n")), "run `deno task web` and commit the result");
  });

  it("keeps its title and data as text", () => {
    const text = "</title></script><!--";
    const page = htmlPage({ title: text, body: "", style: "", script: "", data: [text] });
    assert.ok(!page.includes(text));
    assert.deepEqual(JSON.parse(/id="data">(.*?)<\/script>/.exec(page)?.[1] ?? ""), [text]);
  });

  it("may run scripts and send requests only if it asks for that", () => {
    const plain = { title: "", body: "", style: "" };
    assert.match(htmlPage(plain), /default-src 'none'.*script-src 'none'"/);
    assert.match(htmlPage({ ...plain, script: "", isLive: true }), /connect-src 'self'"/);
  });
});
