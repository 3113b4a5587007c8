// The console in Chromium, used by keyboard, for an ensemble with a Java member.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { hex } from "../../lib/base/ids.ts";
import { digestAcl, part } from "../../mod.ts";
import { CHROMIUM, openBrowser } from "../support/clients/browser.ts";
import { runsAllRows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { addressesOf, startConsole, WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const skip = CHROMIUM === undefined ? "no Chromium is installed" : javaUnavailable() ?? false;
const MARKUP = "<img src=x onerror=alert(1)>";

describe("the console in a browser", { skip }, () => {
  let mixed: MixedEnsemble;
  let site, page, zk;

  before(async () => {
    mixed = await MixedEnsemble.lay(["3.9.5", OURS, OURS], { settings: WITHOUT_FLUSHES });
    await mixed.startAll();
    zk = mixed.client([1]);
    site = await startConsole(addressesOf(mixed));
    page = await openBrowser(site.url);
  });

  after(async () => {
    await page?.close();
    await site?.stop();
    await mixed.close();
    rmSync(mixed.dir, { recursive: true });
  });

  async function open(path: string) {
    await mixed.align(`/before-${path.slice(1)}`);
    await page.enter("#path", path);
  }

  it("draws the members and the charts, also on a phone", async () => {
    await page.shows("#verdict", "healthy");
    assert.equal(await page.run("document.querySelectorAll('#members path').length"), 2);
    assert.equal(await page.run("document.querySelectorAll('#charts canvas').length"), 7);
    await page.shows("#charts > :nth-child(4)", "member 30"); // the legend: member 3 has the lag 0
    await page.emulate(400, 800, "dark");
    await eventually(() => page.run("document.documentElement.scrollWidth <= 400"));
  });

  it("charts the znodes, watches and sessions of Java and of zkpeer", async () => {
    const clients = [zk, mixed.client([2]), mixed.client([2])];
    await zk.multi(Array.from({ length: 1200 }, (_, at) => part.create(`/zookeeper/n${at}`)));
    for (const [at, client] of clients.entries()) {
      for (let n = 0; n <= at; n++) await client.exists(`/none${n}`, { watch: true });
    }
    const legends = async () =>
      await page.run(`[...document.querySelectorAll("#charts .count")].map((chart) =>
        [...chart.querySelectorAll("h2, .u-series + .u-series .u-value")]
          .map((cell) => cell.textContent).join(" ")).join("; ")`);
    const right = /^Znodes (1,20\d) \1 \1; Watches 1 5 0; Sessions 1 2 0$/;
    await eventually(async () => right.test(await legends()), "the counts in the legends");
    await Promise.all(clients.slice(1).map((client) => client.close()));
    await page.shows("#charts > :nth-child(6)", "member 20");
  });

  it("shows names and data as text, and the owner of an ephemeral", async () => {
    await zk.create(`/${MARKUP}`, `{"id":9007199254740993,"x":"${MARKUP}"}`, { ephemeral: true });
    await mixed.align("/aligned");
    await page.enter("[href='#sessions']");
    await page.shows("#session-table", hex(zk.sessionId));
    await page.enter("[href='#tree/']");
    await page.shows("#children a", MARKUP);
    await page.enter("#children a");
    await page.shows("#znode", `"id": 9007199254740993,\n  "x": "${MARKUP}"`);
    await page.shows("#znode", `session ${hex(zk.sessionId)}, from 127.`);
    assert.equal(await page.run("document.images.length"), 0);
    await page.enter("#znode button:last-of-type");
    await page.shows("#znode", "7b 22 69 64");
  });

  it("keeps a protected znode shut without its login", async () => {
    await zk.create("/diary", "dear diary", { acl: [digestAcl("ann", "pw")] });
    await open("/diary");
    await page.shows("#tree-error", "/diary is protected");
    await page.enter("#who");
    await page.type("#user", "ann");
    await page.enter("#password", "pw");
    await page.shows("#znode", "dear diary");
    await page.enter("[type=reset]");
    await page.shows("#tree-error", "/diary is protected");
    assert.equal(await page.run("document.body.textContent.includes('dear diary')"), false);
  });

  it("shows 100,000 children a page at a time, and finds one", async () => {
    await zk.create("/big");
    for (let from = 0; from < 100_000; from += 2000) {
      await zk.transaction(
        Array.from({ length: 2000 }, (_, i) => part.create(`/big/n${from + i}`)),
      );
    }
    await open("/big");
    await page.shows("#children", "1 to 200 of 100,000");
    await page.enter("#next");
    await page.shows("#children", "201 to 400 of 100,000");
    assert.equal(await page.run("document.querySelectorAll('#children a').length"), 200);
    await page.enter("#find", "n77777");
    await page.shows("#range", "1 to 1 of 1");
    assert.equal(await page.run("document.querySelector('#names').textContent"), "n77777");
    await page.enter("#search");
    await page.shows("#children a", "/big/n77777");
  });

  it("shows a killed leader within three seconds", async () => {
    await page.enter("[href='#ensemble']");
    await page.shows("#verdict", "healthy");
    const leader = await mixed.leader();
    const began = performance.now();
    await mixed.kill(leader);
    await page.shows("#members", `member ${leader} down`);
    const tookMs = Math.round(performance.now() - began);
    console.log(`shown after ${tookMs} ms`);
    // A slow machine must not fail a landing, so only --all-rows has this bound.
    if (runsAllRows()) assert.ok(tookMs < 3000);
    await page.shows("#verdict", "degraded");
  });

  it("withdraws its verdict when its server has ended", async () => {
    await site.stop();
    await page.shows("#verdict", "unknown");
  });

  it("has asked no other host, and has had no error or dialog", () => {
    const urls = page.events("Network.requestWillBeSent").map(({ request }) => request.url);
    assert.deepEqual([...new Set(urls)], [site.url]);
    assert.deepEqual(
      ["Runtime.exceptionThrown", "Page.javascriptDialogOpening"].flatMap(page.events),
      [],
    );
  });
});
