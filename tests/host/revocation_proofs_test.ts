import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { RevocationProofs } from "../../lib/host/tls/revocation_proofs.ts";
import { issue, revoke } from "../support/pki/certificates.ts";

const LIST = revoke(issue({ name: "Root", isCa: true }), []);

const redirect = (location) => (response) => response.writeHead(302, { location }).end();

/** Serves `answer` at /asked and the list at /list. Returns the proofs, the URL and the paths. */
async function serve(t, answer) {
  const asked = [];
  const server = createServer(({ url }, response) => {
    asked.push(url);
    if (url === "/list") response.end(LIST);
    else answer(response);
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${server.address().port}/asked`;
  const proofs = new RevocationProofs();
  const fetched = () => new Promise((done) => proofs.fetch([url], () => done(proofs.get(url))));
  return { fetched, asked };
}

describe("the download of a revocation list", () => {
  it("follows a redirect", async (t) => {
    const { fetched, asked } = await serve(t, redirect("/list"));
    assert.equal(typeof await fetched(), "object");
    assert.deepEqual(asked, ["/asked", "/list"]);
  });

  it("is shared by callers that ask at the same time, and repeated for a later one", async (t) => {
    const { fetched, asked } = await serve(t, (response) => response.end(LIST));
    const [first, second] = await Promise.all([fetched(), fetched()]);
    assert.equal(first, second);
    assert.equal(asked.length, 1);
    assert.notEqual(await fetched(), first);
    assert.equal(asked.length, 2);
  });

  const failures = [
    ["a circle of redirects", redirect("/asked"), /^too many redirects$/],
    ["a redirect to HTTPS", redirect("https://127.0.0.1:1/list"), /another protocol/],
    ["an error of the server", (response) => response.writeHead(404).end(LIST), /^status 404$/],
    ["a list without end", (response) => response.write(new Uint8Array(65 << 20)), /too large/],
    [
      "a list that breaks off",
      (response) => response.write(LIST, () => response.destroy()),
      /aborted|closed|reset/i,
    ],
  ];
  for (const [what, answer, why] of failures) {
    it(`gives the reason in place of a proof after ${what}`, async (t) => {
      assert.match(await (await serve(t, answer)).fetched(), why);
    });
  }
});
