// `zkpeer top` and the console's view of it in Chromium, for an ensemble with a Java member.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import { digestAcl, part } from "../../mod.ts";
import { CHROMIUM, openBrowser } from "../support/clients/browser.ts";
import { runHere } from "../support/fakes/io.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { addressesOf, startConsole, WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const LARGE = "/<img src=x onerror=alert(1)>";

describe("top of a mixed ensemble", { skip: javaUnavailable() ?? false }, () => {
  let mixed: MixedEnsemble;
  let more: string[];
  let load: Promise<unknown>;
  let isOver = false;

  before(async () => {
    const ports = await freePorts(2);
    const ours = ports.map((port) => ({
      version: OURS,
      settings: {
        "admin.enableServer": "true",
        "admin.serverPort": `${port}`,
        "DigestAuthenticationProvider.superDigest": digestIdOf("ann:pw"),
      },
    }));
    mixed = await MixedEnsemble.lay(["3.9.5", ...ours], { settings: WITHOUT_FLUSHES });
    await mixed.startAll();
    more = ["--admin-port", `${ports[0]}`, "--timeout", "30"];
    const [onJava, lister, reader] = [1, 2, 3].map((sid) => mixed.client([sid]));
    await lister.connected();
    await lister.auth("digest", "ann:pw");
    await lister.create(LARGE);
    for (let from = 0; from < 8000; from += 2000) {
      const name = (i: number) => `${LARGE}/${`${from + i}`.padStart(104, "x")}`;
      await lister.transaction(Array.from({ length: 2000 }, (_, i) => part.create(name(i))));
    }
    await onJava.create("/small");
    await onJava.create("/small/lock-", "", { ephemeral: true, sequential: true });
    await onJava.exists("/small", { watch: true });
    await lister.setAcl("/", [digestAcl("ann", "pw")]);
    await reader.sync("/");
    const repeat = async (pauseMs: number, call: () => Promise<unknown>) => {
      while (!isOver) await call().then(() => new Promise((done) => setTimeout(done, pauseMs)));
    };
    load = Promise.all([
      repeat(200, () => lister.children(LARGE)),
      ...[onJava, reader].map((zk) => repeat(5, () => zk.get("/small"))),
    ]);
  });

  after(async () => {
    isOver = true;
    await load;
    await mixed.close();
    rmSync(mixed.dir, { recursive: true });
  });

  const top = (...args: string[]) =>
    runHere(["top", addressesOf(mixed), "--auth", "ann:pw", ...more, ...args]);

  it("puts the large listing first, and shows what the Java member tells", async () => {
    const { code, usage } = await eventually(async () => {
      const { code, out } = await top("--json");
      const usage = JSON.parse(out);
      return usage.actions[0]?.op.startsWith("getChildren") && { code, usage };
    });
    assert.deepEqual([code, usage.actions[0].path], [0, LARGE]);
    assert.match(usage.clients[0].client, /^ann@127\./);
    assert.deepEqual(
      usage.members.map(({ source, isJava, dataWatches }) => [source, isJava, dataWatches]),
      [["connections", true, 1], ["account", false, null], ["account", false, null]],
    );
    const [{ member, sessions, requestsPerSecond, lastOp }] = usage.connections;
    assert.deepEqual([member, sessions, lastOp, requestsPerSecond > 0], ["1", 1, "GETD", true]);
    const text = (await top()).out.replaceAll("\n", " ");
    assert.match(text, /member 1 runs Java, .*zkpeer observe --top .* a capture/);
  });

  it("finds the warning about the long list on each zkpeer", () => {
    for (const sid of [2, 3]) assert.match(mixed.server(sid).log(), /children nears the 1 MiB/);
  });

  const skip = CHROMIUM === undefined ? "no Chromium is installed" : false;
  it("is shown in a browser after a login, with paths as text", { skip }, async () => {
    await using site = await startConsole(addressesOf(mixed), ...more);
    const page = await openBrowser(site.url);
    try {
      await page.shows("#verdict", "healthy");
      await page.enter("[href='#top']");
      await page.shows("#top-gaps", "log in as the super user");
      assert.equal(await page.run("document.body.textContent.includes('onerror=alert')"), false);
      await page.enter("#who");
      await page.type("#user", "ann");
      await page.enter("#password", "pw");
      await page.shows("#top-tables [aria-label=paths] tr:nth-of-type(2)", LARGE);
      await page.shows("#top-tables [aria-label=connections]", "member 1");
      await page.shows("#top-gaps", "member 1 runs Java");
      await page.shows("#top-summary", `long list: ${LARGE} has 8,000 children`);
      await page.shows("#top-tables [aria-label=queues]", "127.0.0.1 lock-0000000000");
      assert.equal(await page.run("document.images.length"), 0);
      await page.emulate(400, 800, "dark");
      await eventually(() => page.run("document.documentElement.scrollWidth <= 400"));
      await page.enter("#login [type=reset]");
      await page.shows("#top-gaps", "only an administrator");
      assert.equal(await page.run("document.body.textContent.includes('onerror=alert')"), false);
      const troubles = ["Runtime.exceptionThrown", "Page.javascriptDialogOpening"];
      assert.deepEqual(troubles.flatMap(page.events), []);
    } finally {
      await page.close();
    }
  });
});
