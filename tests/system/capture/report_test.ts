// What the HTML report keeps of a capture that is too long for it, its failed connections and tables.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { Report } from "../../../lib/tools/capture/output/report.ts";
import { Selection } from "../../../lib/tools/capture/output/selection.ts";
import { CHROMIUM, openBrowser } from "../../support/clients/browser.ts";
import { runHere } from "../../support/fakes/io.ts";
import { capturesOf } from "./application_stories.ts";
import { decodeAll } from "../../capture/capture_damage.ts";

const skip = CHROMIUM === undefined && "no Chromium is installed";
const FILE = fileURLToPath(
  new URL("../../../fixtures/captures/sick/killed_leader.pcap.gz", import.meta.url),
);
const { messages, facts, decoded } = decodeAll(readFileSync(FILE));
const dataOf = (page: string) => JSON.parse(/id="data">(.*?)<\/script>/s.exec(page)[1]);
const request = messages.find(({ kind }) => kind === "request");
const closed = decoded.find(({ type, what }) => type === "connection" && what === "closed");
const foundAt = (...times: number[]) => ({
  ...facts,
  end: 100e9,
  findings: times.map((time) => ({ ...facts.findings[0], from: time, until: time })),
});

it("a report says if filters have left messages out", async () => {
  const moreWith = async (...filter) =>
    dataOf((await runHere(["decode", "-f", "html", ...filter, FILE])).out).more;
  assert.match(await moreWith("--op", "ping"), /only what the command's filters kept/);
  assert.doesNotMatch(await moreWith(), /filters kept/);
});

describe("a report that cannot hold all messages", () => {
  it("keeps those of a file around its finding", async () => {
    const data = dataOf((await runHere(["decode", "-f", "html", "--limit", "20", FILE])).out);
    const [from, to] = data.findings[0].filter.match(/[\d.]+/g).map((seconds) => seconds * 1000);
    assert.equal(data.messages.length, 20);
    assert.ok(data.messages.every(({ time }) => time >= from && time <= to));
    assert.ok(data.messages.some(({ protocol }) => protocol === "election"));
    assert.match(data.more, /around the findings/);
  });

  it("gives a finding at a quiet time as many as one at a busy time", () => {
    const known = foundAt(10e9, 90e9);
    const report = new Report(100, known);
    for (let time = 0; time < 100e9; time += time < 20e9 ? 2e6 : 100e6) {
      report.add({ ...request, time });
    }
    const { messages, gaps } = dataOf(report.page(known));
    const near = (ms) => messages.filter(({ time }) => Math.abs(time - ms) < 3000).length;
    assert.deepEqual([near(10_000), near(90_000), gaps.length], [50, 50, 3]);
  });

  it("keeps those of a pipe around signs of trouble, and says that it had to guess", () => {
    const report = new Report(100);
    for (let time = 0; time < 100e9; time += 1e6) {
      report.add({ ...request, time });
      if (time === 30e9) report.add({ ...closed, time, fate: "refused" });
    }
    const { messages, more } = dataOf(report.page(foundAt(30e9)));
    assert.ok(messages.every(({ time }) => Math.abs(time - 30_000) <= 50));
    assert.match(more, /read only once/);
  });

  it("never holds more than twice its size", () => {
    const selection = new Selection(10, () => [{ time: 500 }]);
    for (let time = 0; time < 1000; time++) {
      selection.add({ time });
      assert.ok(selection.rows.length <= 20);
    }
  });
});

describe("failed connections", () => {
  const report = new Report(5000, facts);
  for (const one of decoded) if (one.type !== "connection") report.add(one);
  for (let i = 0; i < 20_000; i++) {
    report.add({ ...closed, time: i * 1e5, fate: i === 7000 ? "never answered" : "refused" });
  }
  const html = report.page(facts);

  it("are all counted, and some of each kind are listed", () => {
    const data = dataOf(html);
    const listed = data.incidents.filter(({ type }) => type === "connection");
    assert.equal(listed.length, 500);
    assert.ok(listed.some(({ words }) => words.endsWith(": never answered")));
    assert.match(new Map(data.facts).get("failed connections"), /19999 refused, 1 never answered/);
    assert.match(data.more, /500 failed connections are in this report, \d+ more/);
  });

  it("are among the errors of the page", { skip }, async () => {
    const folder = mkdtempSync(`${tmpdir()}/zkpeer-report-`);
    writeFileSync(`${folder}/report.html`, html);
    const page = await openBrowser(`file://${folder}/report.html`);
    try {
      await page.shows("#facts", "19999 refused");
      await page.enter("#errors");
      await page.shows("#rows", `${closed.from} → ${closed.to}: refused`);
      assert.deepEqual(page.events("Runtime.exceptionThrown"), []);
    } finally {
      await page.close();
      rmSync(folder, { recursive: true });
    }
  });
});

it(
  "the page has the tables with bars, shows a path as text, and finds its messages",
  { skip },
  async () => {
    const path = "/<img src=x onerror=alert(1)>";
    const [capture] = await capturesOf({
      run: ({ culprit }) => culprit.create(path, "x".repeat(800_000)),
    }, 1);
    const folder = mkdtempSync(`${tmpdir()}/zkpeer-report-`);
    writeFileSync(`${folder}/large.pcap`, capture);
    const { out } = await runHere(["decode", "-f", "html", `${folder}/large.pcap`]);
    writeFileSync(`${folder}/report.html`, out);
    const page = await openBrowser(`file://${folder}/report.html`);
    try {
      await page.shows("#tables", "load by path");
      await page.shows('.named:has(i[style^="width:76."])', path);
      await page.enter(".named button");
      await page.shows("#count", "4 of ");
      assert.deepEqual(page.events("Runtime.exceptionThrown"), []);
    } finally {
      await page.close();
      rmSync(folder, { recursive: true });
    }
  },
);
