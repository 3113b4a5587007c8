// The report in Chromium shows the messages that `zkpeer decode` prints, and tells the truth about each.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  b32,
  Conversation,
  HELLO,
  pcapFile,
  put,
  seeded,
  WELCOME,
} from "../capture/capture_build.ts";
import { CHROMIUM, openBrowser } from "../support/clients/browser.ts";
import { runHere } from "../support/fakes/io.ts";
import { eventually } from "../support/until.ts";

const SICK = fileURLToPath(new URL("../../fixtures/captures/sick/", import.meta.url));
const sick = (name) => `${SICK}${name}.pcap.gz`;
const skip = CHROMIUM === undefined && "no Chromium is installed";

const decoded = async (file, ...filter) =>
  (await runHere(["decode", "--json", ...filter, file])).out.split("\n").filter(Boolean)
    .map((line) => JSON.parse(line));
const messagesOf = async (...args) =>
  (await decoded(...args)).filter(({ type }) => type === "message");
const linesOf = (messages) =>
  messages.map(({ time, name }) => `${time.slice(11, 26)} ${name.split(" ")[0]}`).sort();

/** Scrolls through the diagram, which has elements only for the visible rows. */
const inEachRow = (expression) =>
  `{
    const [box, found] = [document.querySelector("#scroll"), {}];
    for (let top = 0; top < box.scrollHeight; top += box.clientHeight - 26) {
      box.scrollTop = top;
      box.onscroll();
      for (const row of box.querySelectorAll("[role=option]:has(.arrow)")) {
        found[row.id] ??= ${expression};
      }
    }
    Object.values(found);
  }`;
const LINE = `row.firstChild.textContent + " " + row.lastChild.textContent.split(" ")[0]`;

const sized = (bytes) => put(b32(bytes.length), bytes);
const framed = (...parts) => sized(put(...parts));
const setData = (path, data) => put(sized(Buffer.from(path)), sized(data), b32(-1));

describe("the report", { skip }, () => {
  let folder, page;
  let pages = 0;
  before(async () => {
    folder = mkdtempSync(`${tmpdir()}/zkpeer-report-`);
    page = await openBrowser("about:blank");
    await page.emulate(1400, 900, "light");
  });
  after(async () => {
    await page.close();
    rmSync(folder, { recursive: true });
    assert.deepEqual(page.events("Runtime.exceptionThrown"), []);
  });

  async function load(method, params) {
    await page.run("delete document.documentElement.dataset.ready");
    const loads = () => page.events("Page.loadEventFired").length;
    const before = loads();
    await page.send(method, params);
    await eventually(
      async () => loads() > before && await page.run("document.documentElement?.dataset.ready"),
      () => "the page is ready",
    );
  }
  async function open(file, ...options) {
    const { out } = await runHere(["decode", "-f", "html", ...options, file]);
    writeFileSync(`${folder}/${++pages}.html`, out);
    await load("Page.navigate", { url: `file://${folder}/${pages}.html` });
    return out;
  }
  /** A capture of one session with these requests, each an op and its body. */
  function captureOf(requests) {
    const talk = new Conversation(["10.0.0.1", 9], ["10.0.0.2", 2181]).open();
    talk.send(0, HELLO).send(1, WELCOME);
    requests.forEach(([op, body], i) => talk.send(0, framed(b32(i + 1), b32(op), body)));
    writeFileSync(`${folder}/made.pcap`, pcapFile(talk.frames));
    return `${folder}/made.pcap`;
  }
  const shown = async () => (await page.run(inEachRow(LINE))).sort();
  const textOf = (selector) => page.run(`document.querySelector("${selector}").innerText`);
  const typed = () => page.run(`document.querySelector("#find").value`);
  const click = (selector, text) =>
    page.run(
      `[...document.querySelectorAll(${JSON.stringify(selector)})]
        .find((one) => one.textContent === ${JSON.stringify(text)}).click()`,
    );
  async function showsAs(file, filter, count) {
    const wanted = linesOf(await messagesOf(file, ...filter));
    assert.deepEqual(await shown(), wanted, filter.join(" "));
    assert.match(await textOf("#count"), new RegExp(`^${count ?? wanted.length} of `));
  }

  const FIRST_COUNTS = { dropped_quorum_port: 10, paused_client: 11 };
  for (
    const [name] of readdirSync(SICK).filter((one) => one.endsWith(".gz")).map((one) =>
      one.split(".")
    )
  ) {
    it(`leads from each finding of ${name} to the messages of its command`, async () => {
      const { findings } = JSON.parse(
        (await runHere(["decode", "-f", "summary-json", sick(name)])).out,
      );
      await open(sick(name), "--limit", "100000");
      assert.equal(
        await page.run(`document.querySelectorAll("#findings button").length`),
        findings.length,
      );
      for (const [i, { filter }] of findings.entries()) {
        await page.enter(`#findings button:nth-of-type(${i + 1})`);
        await showsAs(sick(name), filter, i === 0 ? FIRST_COUNTS[name] : undefined);
      }
    });
  }

  it("leads from a path of a table to its messages, and takes a typed glob", async () => {
    const file = sick("killed_leader");
    await open(file);
    await click('[aria-label="load by path"] button', "/app");
    await showsAs(file, ["--path", "/app"], 56);
    await page.type("#find", "/app/**");
    await showsAs(file, ["--path", "/app/**"]);
    assert.notDeepEqual(await shown(), []);
  });

  it("has a message behind each row of its tables", async () => {
    for (const name of ["herd", "large_packet", "paused_client"]) {
      await open(sick(name));
      const empty = await page.run(
        `[...document.querySelectorAll("#hosts button, #tables table:not([aria-label^=largest]) button")].filter((link) => {
          link.click();
          return document.querySelector("#count").textContent.startsWith("0 of");
        }).map((link) => link.textContent)`,
      );
      assert.deepEqual(empty, [], name);
    }
  });

  it("keeps what the manual says of each filter, in any combination", async () => {
    const all = await messagesOf(sick("paused_client"));
    await open(sick("paused_client"));
    const random = seeded(1);
    const hostOf = (end) => end.split(":")[0];
    const isOp = (name) => (one) =>
      one.name === name || (one.kind === "packet" && one.note === name);
    const below = (path) => path.slice(0, 4);
    /** Filters that this message passes, by option, each with a judge that reads only the JSON. */
    const filtersOf = ({ name, path, session, toSid, from, zxid, error, latencyMs, at, time }) =>
      [
        [[`--op ${name.toUpperCase()}`, isOp(name)], [name, isOp(name)]],
        path && [
          [`--path '${path}'`, (one) => one.path === path],
          [`${below(path)}**`, (one) => one.path?.startsWith(below(path))],
        ],
        session &&
        [`--session=${session}`, session].map((text) => [text, (one) => one.session === session]),
        toSid && [[`--sid ${toSid}`, (one) => one.toSid === toSid || one.fromSid === toSid]],
        [
          [`--client "${from}"`, (one) => one.from === from || one.to === from],
          [hostOf(from), (one) => [one.from, one.to].map(hostOf).includes(hostOf(from))],
        ],
        zxid && [[`--zxid ${zxid}`, (one) => one.zxid === zxid]],
        error && [["--errors", (one) => one.error]],
        latencyMs > 1 && [["--slower 1ms", (one) => one.kind !== "event" && one.latencyMs >= 1]],
        [[`--since +${Math.floor(at)}`, (one) => one.at >= Math.floor(at)]],
        [[`--until ${time.slice(11, 26)}`, (one) => one.time <= time]],
      ].filter(Boolean);
    const alone = filtersOf(all.find(({ error }) => error)).flat().map((one) => [one]);
    const combined = Array.from(
      { length: 12 },
      () =>
        filtersOf(all[random(all.length)]).filter(() => random(3) === 0).map((forms) =>
          forms[random(forms.length)]
        ),
    );
    for (const filters of [...alone, ...combined]) {
      const text = filters.map(([text]) => `${text} `).join("");
      await page.type("#find", ` ${text}`);
      const wanted = all.filter((one) => filters.every(([, passes]) => passes(one)));
      assert.deepEqual(await shown(), linesOf(wanted), text);
    }
  });

  it("refuses a wrong filter in the command's words, as text", async () => {
    await open(sick("healthy"));
    for (const args of [["--since", "<img>"], ["--pth", "/a"], ["--op", "setdate"]]) {
      await page.type("#find", args.join(" "));
      const { err } = await runHere(["decode", ...args, sick("healthy")]);
      const doubt = (await textOf("#doubt")).replace("nothing ", "");
      assert.ok(doubt !== "" && err.includes(doubt), `${doubt} is not in ${err}`);
      assert.deepEqual([await shown(), await page.run("document.images.length")], [[], 0]);
    }
  });

  it("keeps a typed time, its buttons and its zoom over a reload", async () => {
    const file = sick("killed_leader");
    await open(file);
    await page.type("#find", "'/app/**' --since 02:43:54.5");
    await page.type("#slower", "0.5");
    await page.enter("#errors");
    await page.enter("#errors");
    await showsAs(file, ["--path", "/app/**", "--since", "02:43:54.5", "--slower", "500us"]);
    await page.type("#time", "");
    await page.press("+");
    const [text, rows] = [await typed(), await shown()];
    assert.match(text, /^'\/app\/\*\*' --slower 0.5ms --since \S+ --until \S+$/);
    await eventually(
      async () => (await page.run("location.hash")).includes("until"),
      () => "the address",
    );
    await load("Page.reload");
    assert.deepEqual([await typed(), await shown()], [text, rows]);
    await showsAs(file, ["--path", "/app/**", ...text.split(" ").slice(1)]);
    assert.notDeepEqual(rows, []);
  });

  it("shows hops only for the steps of a write, and so none for a PING", async () => {
    const all = await decoded(sick("killed_leader"));
    await open(sick("killed_leader"));
    await page.type("#find", "--until +4");
    const hops =
      `(row.click(), [document.querySelector("#details td + td").textContent, document.querySelectorAll(".hop").length])`;
    const found = new Map(
      (await page.run(inEachRow(hops))).map(([text, count]) => [parseInt(text.slice(1)), count]),
    );
    const writes = all.filter(({ type }) => type === "write");
    const isStep = ({ name, zxid, xid, kind, protocol, n }) => {
      if (["PROPOSAL", "ACK", "COMMIT"].includes(name)) {
        return writes.some((one) => one.zxid === zxid);
      }
      if (name === "REQUEST") {
        return writes.some((one) => one.cxid === xid && one.session === byNumber(n).session);
      }
      if (kind === "request") {
        return all.some((one) => one.about === n && one.kind === "reply" && isStep(one));
      }
      return protocol === "client" && writes.some((one) => one.zxid === zxid && one.op === name);
    };
    const messages = all.filter(({ type, at }) => type === "message" && at <= 4);
    const byNumber = (n) => messages.find((one) => one.n === n);
    const wrong = messages.filter((one) => isStep(one) !== found.get(one.n) > 0);
    assert.deepEqual(wrong.map(({ n, name }) => `${n} ${name}`), []);
    assert.ok(messages.some(({ name }) => name === "PING") && messages.some(isStep));
  });

  it("shows data as text if it is text, and marks a cut and base64", async () => {
    const binary = (length) => Buffer.alloc(length, 0xff);
    const DATA = [
      ["x".repeat(120), "x".repeat(120)],
      ["x".repeat(174), `${"x".repeat(120)}… (174 bytes)`],
      ["x".repeat(5000), `${"x".repeat(120)}… (5000 bytes)`],
      ["a=1\nb=2", "a=1\nb=2"],
      ["Köln <b>😀</b>", "Köln <b>😀</b>"],
      [`x${"ö".repeat(99)}`, `x${"ö".repeat(59)}… (199 bytes)`],
      ["a\u202eb", "a\\u202eb"],
      ["\0\0\0", "base64: AAAA"],
      [binary(90), `base64: ${"/".repeat(120)}`],
      [binary(91), `base64: ${"/".repeat(120)}… (91 bytes)`],
    ];
    await open(captureOf(DATA.map(([data]) => [OpCode.setData, setData("/a", Buffer.from(data))])));
    await page.type("#find", "setData");
    const value = `(row.click(), [...document.querySelectorAll("#details tr")]
      .find((one) => /\\bdata$/.test(one.firstChild.textContent)).lastChild.innerText)`;
    assert.deepEqual(await page.run(inEachRow(value)), DATA.map(([, text]) => text));
  });

  it("finds a path with any characters, also by its link", async () => {
    const paths = [
      "/it's",
      '/"a" b',
      "/$HOME\\n",
      "/ä😀",
      "/a\nb",
      "/a\u202eb",
      "/--errors",
      "/#&%+",
    ];
    await open(captureOf(paths.map((path) => [OpCode.setData, setData(path, Buffer.of())])));
    const all = await shown();
    for (const i of paths.keys()) {
      await page.type("#find", "setData");
      await page.run(`document.querySelector("#row${i}").click()`);
      await page.run(`[...document.querySelectorAll("#details button")].at(-1).click()`);
      assert.ok((await shown()).includes(all[i + 2]) && (await shown()).length <= 2, paths[i]);
    }
  });

  it("has only the first and last parts of a long multi, and says so", async () => {
    const part = (i) =>
      put(b32(OpCode.setData), [0], b32(-1), setData(`/part/${i}/x`, Buffer.of()));
    const body = put(...Array.from({ length: 200 }, (_, i) => part(i)), b32(-1), [1], b32(-1));
    assert.ok(!(await open(captureOf([[OpCode.multi, body]]))).includes("/part/100/"));
    for (const [i, count] of [[0, 1], [10, 1], [100, 0], [199, 1]]) {
      await page.type("#find", `/part/${i}/x`);
      assert.equal((await shown()).length, count);
      assert.equal(/parts of long multis/.test(await textOf("#doubt")), count === 0);
    }
  });

  it("scrolls with the pointer over the time line", async () => {
    await open(sick("killed_leader"));
    const count = await textOf("#count");
    const y = await page.run(`document.querySelector("#time").getBoundingClientRect().top + 20`);
    for (const deltaY of [100, -50]) {
      const top = await page.run("scrollY");
      await page.send("Input.dispatchMouseEvent", {
        type: "mouseWheel",
        x: 700,
        y,
        deltaX: 0,
        deltaY,
      });
      await eventually(
        async () => await page.run("scrollY") === top + deltaY,
        () => "the page scrolls",
      );
    }
    assert.equal(await textOf("#count"), count);
  });
});
