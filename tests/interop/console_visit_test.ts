// A new user's visit to the console in Chromium, on `zkpeer ensemble` with a Java member. The page
// must tell the present state, have one login, and keep the user's selection and place.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import { hex } from "../../lib/base/ids.ts";
import { startChild } from "../../lib/host/launch/child.ts";
import { connect, digestAcl, part } from "../../mod.ts";
import { CHROMIUM, openBrowser } from "../support/clients/browser.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { startConsole } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const skip = CHROMIUM === undefined ? "no Chromium is installed" : javaUnavailable() ?? false;
const PATHS = "#top-tables [aria-label=paths]";
const ALICE = "<i>alice";

describe("a visit to the console", { skip }, () => {
  let dir, ensemble, site, page, clients, onJava, onOurs;
  let isOver = false;
  /** The request that is sent again and again. */
  let busy = () => onOurs.exists("/hot");
  let load;

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-visit-"));
    const args = ["--base-port", "0", "--dir", dir, "--java", "1", "--java-version", "3.9.5"];
    args.push("--set", `DigestAuthenticationProvider.superDigest=${digestIdOf(`${ALICE}:pw`)}`);
    ensemble = startChild([...zkpeerCommand(), "ensemble", ...args, "--set", "forceSync=no"], {
      logFile: join(dir, "ensemble.log"),
    });
    const [, servers] = await eventually(() => /^connect to +(\S+)$/m.exec(ensemble.log()));
    // The members name their own AdminServers. The usual port 8080 is not the test's own.
    const [unused] = await freePorts(1);
    site = await startConsole(servers, "--admin-port", `${unused}`);
    page = await openBrowser(`${site.url}#top`);
    [onJava, onOurs] = clients = servers.split(",").map((address) => connect(address));
    await Promise.all(clients.map((zk) => zk.connected()));
    await onOurs.create("/hot");
    load = (async () => {
      for (; !isOver; await wait(5)) await busy();
    })();
  });

  after(async () => {
    isOver = true;
    await load;
    await Promise.all([page?.close(), site?.stop(), ...clients?.map((zk) => zk.close()) ?? []]);
    await ensemble.stop();
    rmSync(dir, { recursive: true });
  });

  const of = (selector) => `document.querySelector(${JSON.stringify(selector)})`;
  const textOf = (selector) => page.run(`${of(selector)}?.textContent`);
  const back = () => page.run("history.back()");
  const becomes = (expression, wanted) =>
    eventually(async () => await page.run(expression) === wanted, `${expression} is ${wanted}`);
  const firstSession = `${of("#session-table td")}?.textContent`;

  /** The console reads at any member. After a write, even a refused one, a member has all earlier ones. */
  const aligned = () => Promise.all(clients.map((zk) => assert.rejects(zk.delete("/none/none"))));

  async function tab(name) {
    await page.enter(`header a[href^='#${name}']`);
    await becomes(`${of(`#${name}-view`)}.hidden`, false);
  }

  async function open(path) {
    await aligned();
    await tab("tree");
    await page.enter("#path", path);
    await becomes(`${of("#crumbs a:last-child")}.hash`, `#tree${path}`);
    await becomes(`${of("#panes")}.ariaBusy`, "false");
  }

  async function logIn(user, password, scheme = "digest") {
    await page.run(`${of("details")}.open = true; ${of("#scheme")}.value = "${scheme}"`);
    await page.type("#user", user);
    await page.enter("#password", password);
  }

  async function createChildren(parent, count) {
    await onOurs.create(parent);
    for (let from = 0; from < count; from += 1000) {
      await onOurs.transaction(
        Array.from({ length: 1000 }, (_, i) => part.create(`${parent}/n${from + i}`)),
      );
    }
  }

  /** Selects a text, as a drag with the mouse does. */
  const select = (selector, text) =>
    page.run(`{
      const texts = document.createTreeWalker(${of(selector)}, NodeFilter.SHOW_TEXT);
      while (texts.nextNode() && !texts.currentNode.data.includes("${text}"));
      const [node, at] = [texts.currentNode, texts.currentNode.data.indexOf("${text}")];
      getSelection().setBaseAndExtent(node, at, node, at + ${text.length});
    }`);
  const selected = () => page.run("getSelection().toString()");

  async function changes(selector, cause = () => {}) {
    const old = await textOf(selector);
    await cause();
    await eventually(async () => await textOf(selector) !== old, `${selector} changes`);
  }

  it("has the tables of Top without a setting, and opens no AdminServer of Java", async () => {
    await page.shows(PATHS, "/hot");
    await page.shows("#top-tables [aria-label=connections]", "member 1");
    await eventually(async () => !/member [23]:/.test(await textOf("#top-gaps")));
    const [java, ours] = [1, 2].map((sid) => readFileSync(`${dir}/member-${sid}/zoo.cfg`, "utf8"));
    assert.match(java, /^admin.enableServer=false$/m);
    assert.match(ours, /^admin.serverAddress=127.0.0.1$/m);
  });

  it("keeps the selection, focus and scrolling of a table of Top", async () => {
    await page.emulate(400, 800, "light");
    await page.shows(PATHS, "/hot");
    await page.run(`${of(PATHS)}.focus(); ${of(PATHS)}.scrollLeft = 40`);
    await select(PATHS, "/hot");
    await changes(PATHS);
    const kept = `[${of(PATHS)}.scrollLeft, document.activeElement.ariaLabel]`;
    assert.deepEqual([await selected(), ...await page.run(kept)], ["/hot", 40, "paths"]);
  });

  it("keeps a selected request of a client while another overtakes it", async () => {
    const table = "#top-tables [aria-label=requests]";
    await select(table, "exists /hot");
    await onOurs.create("/large", "x".repeat(100_000));
    busy = () => Promise.all([onOurs.exists("/hot"), onOurs.get("/large")]);
    await page.shows(`${table} tr:nth-of-type(2)`, "getData /large");
    busy = () => onOurs.exists("/hot");
    assert.equal(await selected(), "exists /hot");
  });

  it("keeps a selection in the card of a member", async () => {
    await tab("ensemble");
    await page.shows("#members", "member 2");
    await select("#members", "127.0.0.1");
    await changes("#members article", () => onOurs.set("/hot", "new"));
    assert.equal(await selected(), "127.0.0.1");
  });

  it("orders the sessions by their present rate, on Java and on zkpeer", async () => {
    for (let sent = 0; sent < 30_000; sent += 1000) {
      await Promise.all(Array.from({ length: 1000 }, () => onOurs.exists("/hot")));
    }
    busy = () => onJava.exists("/hot");
    await tab("sessions");
    await becomes(firstSession, hex(onJava.sessionId));
  });

  it("keeps a selected id while its row moves", async () => {
    const id = hex(onOurs.sessionId);
    await select("#session-table", id);
    await page.run(`${of("#session-table")}.scrollLeft = 40`);
    busy = () => onOurs.exists("/hot");
    await changes("#session-table");
    await becomes(firstSession, id);
    assert.equal(await selected(), id);
    assert.equal(await page.run(`${of("#session-table")}.scrollLeft`), 40);
  });

  it("goes back from a child to the same page, line and form of the data", async () => {
    await createChildren("/jobs", 1000);
    await onOurs.set("/jobs", "text");
    await open("/jobs");
    await page.enter("#znode button:last-of-type");
    for (const range of ["201 to 400", "401 to 600"]) {
      await page.enter("#children button:last-of-type");
      await page.shows("#children", range);
    }
    assert.equal(await page.run("document.activeElement.textContent"), "Next");
    const link = "#children li:nth-child(150) a";
    const place = `JSON.stringify([scrollY, ${of("#children ul")}.scrollTop,
      document.activeElement.hash, ${of("#znode pre")}?.className])`;
    await page.run(`${of(link)}.focus(); scrollTo(0, 120)`);
    const left = await page.run(place);
    assert.match(left, /^\[120,\d{4},"#tree.jobs.n\d+","hex"\]$/);
    await page.enter(link);
    await page.shows("#children", "no children");
    await back();
    await page.shows("#children", "401 to 600");
    await becomes(place, left);
    await page.enter("#children button");
    await page.shows("#children", "201 to 400");
  });

  it("goes back from a hit to the search, also by way of another tab", async () => {
    await open("/jobs");
    await page.type("#find", "n77");
    await page.enter("#search");
    await page.shows("#children", "11 found");
    await page.enter("#children a");
    await page.shows("#children", "no children");
    await back();
    await page.shows("#children", "11 found");
    assert.equal(await page.run(`${of("#find")}.value`), "n77");
    await page.shows("#znode", "text");
    await onOurs.create("/jobs/n77-new");
    await aligned();
    await tab("ensemble");
    await tab("tree");
    await page.shows("#children", "12 found");
  });

  it("finds a name in a small subtree beside 20,000 children, and admits the rest", async () => {
    await createChildren("/crowd", 20_000);
    for (const path of ["/small", "/small/a", "/small/a/b", "/small/a/b/needle"]) {
      await onOurs.create(path);
    }
    await open("/");
    await page.type("#find", "needle");
    await page.enter("#search");
    await page.shows("#children", "the search ended at its limit");
    assert.equal(await textOf("#children ul"), "/small/a/b/needle");
  });

  it("says that a wrong password opens neither a znode nor Top", async () => {
    await onOurs.auth("digest", `${ALICE}:pw`);
    await onOurs.create("/diary", "dear diary", { acl: [digestAcl(ALICE, "pw")] });
    await onOurs.create("/diary/secret");
    await onOurs.setAcl("/", [digestAcl(ALICE, "pw")]);
    busy = () => onOurs.exists("/diary/secret");
    await open("/diary");
    await page.shows("#tree-error", "/diary is protected; log in");
    await logIn(ALICE, "wrong");
    await page.shows("#tree-error", `the login ${ALICE} does not open /diary`);
    assert.equal(await textOf("#who"), `Login: ${ALICE}`);
    await tab("top");
    await page.shows("#top-gaps li", `the login ${ALICE} does not open`);
    assert.doesNotMatch(await textOf("main"), /secret|log in above/);
    await logIn(ALICE, "wrong", "sasl");
    await page.shows("#top-gaps", "or an AdminServer lacks TLS");
  });

  it("has one login for Tree and Top, and forgets what that opened at the logout", async () => {
    await open("/diary");
    await logIn(ALICE, "pw");
    await page.shows("#znode", "dear diary");
    await tab("top");
    await page.shows(PATHS, "/diary/secret");
    await tab("tree");
    await page.shows("#children", "secret");
    await page.enter("#login [type=reset]");
    assert.doesNotMatch(await textOf("main"), /secret|dear diary/);
    await tab("top");
    await page.shows("#top-gaps", "log in above");
    assert.doesNotMatch(await textOf("main"), /secret|dear diary/);
  });

  it("has had no error, and has sent the password only with reads of Tree and Top", () => {
    assert.deepEqual(page.events("Runtime.exceptionThrown"), []);
    const asked = page.events("Network.requestWillBeSent")
      .map(({ request }) => JSON.parse(request.postData ?? "{}")).filter(({ login }) => login);
    assert.deepEqual([...new Set(asked.map(({ ask }) => ask))].sort(), ["usage", "znode"]);
  });
});
