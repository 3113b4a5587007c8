// The decoder's HTML report in Chromium, at three widths and with the keyboard alone.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { CHROMIUM, openBrowser } from "../support/clients/browser.ts";
import { runHere } from "../support/fakes/io.ts";

const CAPTURE = new URL("../../fixtures/captures/sick/killed_leader.pcap.gz", import.meta.url);
const skip = CHROMIUM === undefined && "no Chromium is installed";

it(
  "the report fits each window, and keys lead from a finding to its messages",
  { skip },
  async () => {
    const folder = mkdtempSync(`${tmpdir()}/zkpeer-report-`);
    const { out } = await runHere(["decode", "-f", "html", fileURLToPath(CAPTURE)]);
    writeFileSync(`${folder}/report.html`, out);
    const page = await openBrowser(`file://${folder}/report.html`);
    const each = (selector, value = "one.textContent") =>
      page.run(`[...document.querySelectorAll("${selector}")].map((one) => ${value})`);
    try {
      await page.shows("#findings", "closed all captured connections");
      const whole = await each("#count");
      assert.deepEqual(await each("#hosts tbody button"), ["127.0.0.1"]);
      await page.enter("#hosts button");
      assert.deepEqual(await each("#find", "one.value"), ["--client 127.0.0.1"]);
      await page.enter("#reset");
      for (const width of [1400, 900, 400]) {
        await page.emulate(width, 900, "dark");
        await page.enter("#findings button");
        assert.notDeepEqual(await each("#count"), whole);
        await page.shows("#rows", "LOOKING");
        const lanes = await each("#lanes [title]", "one.textContent.trim()");
        assert.deepEqual(lanes.slice(-3), ["server.1", "server.2", "server.3"]);
        assert.match(lanes[0], /^127\.0\.0\.1\n/);
        assert.equal(new Set(lanes).size, width === 400 ? 4 : 6);
        const excess = await each(
          "html, main > *, #lanes > *",
          "one.scrollWidth - one.clientWidth",
        );
        assert.equal(Math.max(...excess), 0, `${width}: ${excess}`);
        const [diagram, side] = await each("main > *", "one.offsetTop");
        assert.equal(side > diagram, width < 1400);
        const first = await each("#details");
        await page.press("ArrowDown");
        assert.notDeepEqual(await each("#details"), first);
        await page.press("ArrowUp");
        assert.deepEqual(await each("#details"), first);
        await page.type("#time", "");
        await page.press("0");
        assert.deepEqual(await each("#count"), whole);
      }
      await page.type("#find", "setData --slower 1us");
      await page.type("#scroll", "");
      await page.press("End");
      const bars = await each(
        ".hop",
        "[one.querySelector('i').offsetWidth, parseFloat(one.lastChild.data)]",
      );
      const scale = Math.max(...bars.map(([px]) => px)) / Math.max(...bars.map(([, ms]) => ms));
      assert.ok(
        bars.length >= 4 && bars.every(([px, ms]) => Math.abs(px - ms * scale) <= 2),
        `${bars}`,
      );
      assert.deepEqual(page.events("Runtime.exceptionThrown"), []);
    } finally {
      await page.close();
      rmSync(folder, { recursive: true });
    }
  },
);
