// The file of known failures: what it excuses and what it does not, how `--write-expect` finds flaky
// cases, and that no run without a verdict passes or replaces the file.

import assert from "node:assert/strict";
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, beforeEach, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { CREATE } from "../../../lib/tools/conform/cases/create.ts";
import { newSymptoms, readExpect, testedOf } from "../../../lib/tools/conform/expect.ts";
import { GROUPS } from "../../../lib/tools/conform/groups.ts";
import { fits, masked, patternsOf } from "../../../lib/tools/conform/symptoms.ts";
import { testedLines } from "../../../lib/tools/conform/tested.ts";
import { Fault } from "../../../lib/base/errors.ts";
import { reason } from "../../../lib/tools/conform/wrong.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { conformServer } from "../../../lib/host/wiring/conform.ts";
import { runSuite } from "../../../lib/host/wiring/conform_files.ts";
import { startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { fakeIo } from "../../support/fakes/io.ts";
import { Seeded } from "../../support/generate.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { confuses, NO_FLAG, together } from "../../support/planted_faults/known_differences.ts";
import { freePorts } from "../../support/servers/java.ts";
import { plantedServerStaysGreen, staysGreen } from "../../support/staying_green.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "zkpeer-expect-"));
const file = join(folder, "known.txt");
const HEAD = "# Known failures of zkpeer conform server\n";
const only = (...ids) => ids.flatMap((id) => ["--only", id]);
const content = () => readFileSync(file, "utf8");

let server;
before(async () => server = await startServer());
beforeEach(() => rmSync(file, { force: true }));
after(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

const OUTCOMES = {
  ".": { end: "passed", wrong: [] },
  "-": { end: "does not apply", wrong: [] },
  "X": { end: "failed", wrong: [reason("the server ended")], hasCrashed: true },
  "?": { end: "set-up failed", wrong: [reason("no node")] },
  "G": { end: "gone", wrong: [reason("gone")] },
  "2": { end: "failed", wrong: [reason("a is wrong"), reason("b is wrong")] },
  "S": { end: "failed", wrong: [reason("a is wrong")], ms: 5_000 },
};
const SESSION = [{ on: "a", what: "came", message: { layout: { of: "connectResponse" } } }];

/**
 * Judges create/1 beside a case that passes. A sign of `script` is the outcome of one try, and the
 * last one repeats: one of OUTCOMES, `!` for a server that refuses, or a letter for a failure.
 */
async function scripted(script, options) {
  let tries = 0;
  const run = (cases) => {
    const outcomes = cases.map((one) => {
      const isMeant = one.id === "create/1";
      const sign = isMeant ? script[Math.min(tries++, script.length - 1)] : ".";
      if (sign === "!") throw new Fault("LINK", "connection refused");
      const outcome = OUTCOMES[sign] ?? { end: "failed", wrong: [reason(`${sign} is wrong`)] };
      return { case: one, said: isMeant ? [] : SESSION, ms: 1, ...outcome };
    });
    return Promise.resolve({ outcomes, release: "3.9.6" });
  };
  const cases = CREATE.cases.slice(0, 2);
  const suite = { mode: "server", groups: [CREATE], cases, tested: "it", run };
  return { ...await runSuite(suite, options), tries };
}

const FAILS = "create/1  [fails] `a is wrong`\n";
const FLAKY = "create/1  [flaky] `a is wrong`\n";

describe("--expect", () => {
  const ROWS = [
    ["", "a.", false, /^1 change since known\.txt\ncreate\/1 fails now: a is wrong$/],
    [FAILS, "a", true, /^no change since known\.txt$/],
    [FAILS, "ba", true, /^create\/1 failed in a new way, but in only 1 of 11 runs: b is wrong$/m],
    [FAILS, "bababa", true, /in only 3 of 11 runs/],
    [FAILS, "babababa", false, /fails in a new way: b is wrong/],
    [FAILS, "bacadaea", false, /fails in a new way: b is wrong/],
    [FAILS, "bab", false, /fails in a new way: b is wrong/],
    [FAILS, "ba-", false, /fails in a new way: b is wrong/],
    [FAILS, "baXa", false, /fails in a new way: b is wrong/],
    [FAILS, ".Xa", false, /^1 change/],
    [FAILS, ".ba", true, /in only 1 of 11 runs: b is wrong$/],
    [FAILS, "b.", false, /fails in a new way: b is wrong/],
    [FAILS, "Xa", false, /crashes/],
    [FAILS, "b", false, /create\/1 fails in a new way: b is wrong\n {2}known: a is wrong$/],
    [FAILS, "2", false, /fails in a new way: b is wrong/],
    [FAILS, "X", false, /fails in a new way: the tested program crashes/],
    [FAILS, "?", false, /^not run: 1 case \(create\/1\)$/m],
    [FAILS, ".", false, /^create\/1 passes now/m],
    [FAILS, ".b", false, /^create\/1 passes now/m],
    [FAILS, "...a", true, /^create\/1 passed, but failed as listed .* mark it \[flaky\]$/m],
    [FAILS, ".!", false, /^this run cannot be compared with known\.txt: .* refused$/],
    [FAILS, "-", true, /^listed, but not tested: 1 case \(create\/1\)$/m],
    ["# Tested cases: create/1-2\n", "-", false, /^1 change .*\ntested before, but skipped now/],
    ["# Tested cases: create/2,10-11\n", "-", true, /^no change since known\.txt$/],
    [FLAKY, "a", true, /^no change/],
    [FLAKY, ".", true, /^no change/],
    [FLAKY, "b", false, /fails in a new way: b is wrong/],
    [FLAKY, "bb.", true, /failed in a new way, but in only 2 of 11 runs: b is wrong$/],
    [FLAKY, "b.b", false, /fails in a new way: b is wrong/],
    [FLAKY, "bX.", false, /fails in a new way: b is wrong/],
    [FLAKY, "X.", false, /crashes/],
    ["create/1 [flaky] it is late\n", "b", true, /^no change since known\.txt$/],
    ["create/1 [flaky] it is late\n", "X", false, /crashes/],
    ["create/1 [fails] `* is wrong` a note\n", "2", true, /^no change/],
    // Lines without a mark
    ["\uFEFF# old\r\n  create/1   fails: a\r\n", "b", true, /any failure is accepted: 1 case/],
    ["create/1\n", "X", true, /^no change/],
    ["create/1  not run: no node\n", "?", true, /^no change/],
    ["create/1  gone\n", "G", false, /cannot be compared .* gone for some cases/],
  ];
  for (const [text, script, hasPassed, says] of ROWS) {
    it(`${hasPassed ? "passes" : "fails"} the tries ${script} with ${JSON.stringify(text)}`, async () => {
      writeFileSync(file, text);
      const results = await scripted(script, { expect: file });
      assert.match(results.changes.join("\n"), says);
      assert.ok(results.text().startsWith(results.changes.join("\n")));
      assert.match(results.html(), new RegExp(`</p>\n<pre>${results.changes[0]}`));
      assert.equal(results.hasPassed, hasPassed);
      assert.equal(results.badge().includes("#2a7d3f"), hasPassed);
    });
  }
});

describe("a line with a symptom", () => {
  it("is refused by its number after a slip of the hand, or still excuses no other failure", () => {
    const random = new Seeded(1);
    const other = { end: "failed", wrong: [reason("another failure")], said: [] };
    let refused = 0;
    for (let count = 0; count < 2000; count++) {
      const symptom = random.pick([
        "create #2: a is 1",
        "a is 1; Java sends 2",
        "not run: no node",
      ]);
      const parts = [
        random.pick(["[fails]", "[flaky]"]),
        `\`${symptom}\``,
        random.pick(["", "bug 7", "see `b`"]),
      ];
      const [at, to] = [random.below(3), random.below(3)];
      if (random.below(2) === 0) [parts[at], parts[to]] = [parts[to], parts[at]];
      else parts[at] = random.pick([parts[at].slice(1), parts[at].slice(0, -1), `x ${parts[at]}`]);
      const number = 1 + random.below(5);
      const text = `${"\n".repeat(number - 1)}create/1 ${parts.join(random.pick([" ", "\t"]))}`;
      try {
        const { entry } = readExpect(text, "server", [CREATE], "it").at(-1);
        assert.equal(newSymptoms(other, [entry]).length, 1, text);
      } catch (error) {
        if (!(error instanceof Fault)) throw error;
        assert.equal(error.detail.where, `it, line ${number}`);
        refused++;
      }
    }
    assert.ok(refused > 500 && refused < 1500, `${refused} were refused`);
  });
});

describe("--write-expect", () => {
  const ROWS = [
    ["", ".", ""],
    ["", "a", FAILS],
    ["", "aaaaaaaaaa.", FLAKY],
    ["", "..........a", FLAKY],
    ["", "ab", `${FLAKY}create/1  [flaky] \`b is wrong\`\n`],
    ["", "?", "create/1  [fails] `not run: no node`\n"],
    [FAILS, ".", ""],
    [FAILS, "-", FAILS],
    [FLAKY, ".", FLAKY],
    [FLAKY, "a", FLAKY],
    ["create/1  [flaky]  by hand\n", "a", "create/1  [flaky]  by hand\n"],
    [
      "# why\ncreate/1  [fails] `b is wrong`  bug 7\n\ncreate/3   other\n",
      "a",
      "# why\ncreate/1  [fails] `a is wrong`  bug 7\n\ncreate/3   other\n",
    ],
    [
      "create/1  [fails]\ncreate/1  [fails] `b is wrong`  see `b`\n",
      "a",
      "create/1  [fails]  see 'b'\n",
    ],
    ["create/1  bug 7\n", "a", "create/1  [fails] `a is wrong`  bug 7\n"],
  ];
  for (const [text, script, written] of ROWS) {
    it(`makes ${JSON.stringify(written)} of ${JSON.stringify(text)} and the tries ${script}`, async () => {
      writeFileSync(file, text);
      assert.equal((await scripted(script, { writeExpect: file })).hasPassed, true);
      const tested = `# Tested cases: create/${script === "-" ? "2" : "1-2"}\n`;
      assert.equal(content(), HEAD + written + tested);
      assert.deepEqual(readdirSync(folder), ["known.txt"]);
    });
  }

  it("writes a file that accepts each try that it has seen", async () => {
    const random = new Seeded(1);
    for (let count = 0; count < 100; count++) {
      const signs = Array.from({ length: 4 }, () => random.pick([..."..ab2?"]));
      await scripted(signs.join(""), { writeExpect: file, repeat: 3 });
      for (const sign of signs) {
        const { hasPassed } = await scripted(sign, { expect: file, repeat: 0 });
        assert.ok(hasPassed, `${sign} of ${signs} with ${content()}`);
      }
      assert.equal((await scripted("c", { expect: file })).hasPassed, false);
      if (count % 3 === 0) rmSync(file);
    }
  });

  it("does not call a case tested that is skipped in some tries", async () => {
    await scripted("..-.", { writeExpect: file });
    assert.equal(content(), `${HEAD}# Tested cases: create/2\n`);
  });

  it("reads any set of tested cases back, from short lines", () => {
    const random = new Seeded(1);
    const ids = GROUPS.flatMap(({ cases }) => cases.map(({ id }) => id));
    for (let share = 0; share <= 20; share++) {
      const tested = new Set(ids.filter(() => random.below(20) < share));
      const lines = testedLines(tested, GROUPS);
      assert.deepEqual(testedOf(readExpect(lines.join("\n"), "server", GROUPS, "it")), tested);
      assert.ok(lines.every((line) => line.length <= 100));
    }
  });

  it("repeats a slow case and a crash less often", async () => {
    const tries = async (script, repeat) =>
      (await scripted(script, { writeExpect: file, repeat })).tries;
    assert.deepEqual(
      [await tries("a"), await tries("S"), await tries("X"), await tries("a", 0)],
      [11, 3, 3, 1],
    );
  });

  it("says what it has removed and kept", async () => {
    writeFileSync(file, `${FAILS}create/2 [flaky]\ncreate/3\n`);
    assert.deepEqual((await scripted(".", { writeExpect: file })).notes, [
      "wrote known.txt: 2 cases, 1 of them flaky",
      "removed: 1 case (create/1)",
      "kept, but not tested: 1 case (create/3)",
      "kept as flaky, but passed each time: 1 case (create/2)",
    ]);
  });

  it("leaves the file alone when the server goes away or the test is stopped", async () => {
    writeFileSync(file, FLAKY);
    const stop = new AbortController();
    const stopped = { signal: stop.signal, onRepeat: (round) => round === 10 && stop.abort() };
    for (const [script, more] of [["G"], ["bG"], ["b!"], ["b", stopped]]) {
      const { hasPassed, trouble } = await scripted(script, { writeExpect: file, ...more });
      assert.match(trouble, /^known\.txt was not written, because /);
      assert.deepEqual([hasPassed, content()], [false, FLAKY]);
    }
  });

  it("writes through a link, and takes the marks of --expect to another file", async () => {
    const [link, other] = [join(folder, "link"), join(folder, "other")];
    writeFileSync(other, `# why\n${FLAKY}`);
    writeFileSync(file, "");
    symlinkSync(file, link);
    await scripted(".", { expect: other, writeExpect: link });
    assert.deepEqual(
      [lstatSync(link).isSymbolicLink(), content()],
      [true, `${HEAD}# why\n${FLAKY}# Tested cases: create/1-2\n`],
    );
    for (const path of [link, other]) rmSync(path);
  });
});

describe("a symptom", () => {
  const SAME = [
    ["a is 0xf3; Java sends 0xf6", "a is 0x1034; Java sends 0x1036"],
    ['is "/zkpeer-conform-5eea/watch-6/a"', 'is "/zkpeer-conform-0b1c/watch-6-again/a"'],
    ["ctime is 1798745204030675", "ctime is 1798745255887602"],
    ["nothing came within 5 s", "nothing came within 0.5 s"],
    ["refused (127.0.0.1:40001)", "refused (localhost:2181)"],
    ["ping: 57 came in 3 s", "ping: 61 came in 3 s"],
  ];
  for (const [one, other] of SAME) {
    it(`is the same for ${one} and ${other}`, () => assert.equal(masked(one), masked(other)));
  }

  it("is found for a megabyte of wrong data", () => {
    const data = btoa("x".repeat(1 << 20));
    assert.equal(masked(`data is "${data}"; Java sends "${data}="`), "data is *; Java sends *");
  });

  it("keeps the values that stay, and tells errors and requests apart", () => {
    const seen = ["get #1: a is 7, not 1", "get #1: a is -8, not 1", "get #2: a is 9, not 1"];
    const errors = ["err is -1 (SYSTEMERROR)", "err is -101 (NONODE)"];
    const patterns = patternsOf([...seen, ...errors]);
    assert.deepEqual(patterns, ["get #1: a is *, not 1", seen[2], ...errors]);
    assert.ok(fits(patterns[0], "get #1: a is 77, not 1"));
    assert.ok(!fits(patterns[0], "get #1: a is 7, not 12"));
    assert.ok(!fits("ab*ba", "aba"));
  });
});

describe("a run without a verdict", () => {
  const modes = (at) => [["server", at], ["proxy", at, "--behind", server.connectString]];

  it("neither passes nor writes when the port is closed, or open without a server", async () => {
    const [closed] = await freePorts(1);
    const open = await startFaulty(server.port, { takes: () => false });
    const text = "connect/1  any\ncreate/1  any\n";
    writeFileSync(file, text);
    try {
      for (const mode of [closed, open.port].flatMap((port) => modes(`127.0.0.1:${port}`))) {
        for (const cases of [only("create/1"), only("connect/1", "create/1")]) {
          for (const option of ["--expect", "--write-expect"]) {
            const { code, err } = await runConform([...mode, ...cases, option, file]);
            assert.match(err, /refused|no case could be set up|no case got a session/);
            assert.deepEqual([code, content()], [1, text]);
          }
        }
      }
    } finally {
      await open.stop();
    }
  });

  it("refuses a file that is stale, of another mode, or a place for results", async () => {
    const [test] = modes(server.connectString);
    const [, proxy] = modes(`127.0.0.1:${(await freePorts(1))[0]}`);
    const ROWS = [
      [test, "create/1 [flaky]\ncreate/999\n", /there is no case create\/999/],
      [test, "create/1  see `b`\n", /has no \[fails\] or \[flaky\].*known\.txt, line 1/],
      [test, "\ncreate/1 [fails] `a\n", /lacks one of its two backticks.*known\.txt, line 2/],
      [test, "create/1 [flaky] bug 7 `a`\n", /stands behind a note.*line 1/],
      [proxy, HEAD, /these are known failures of conform server/],
      [["client", "--program", "zkpeer"], "create/1\n", /there is no case create\/1/],
      [[...test, "--junit", file], FLAKY, /--junit would overwrite the known failures/],
    ];
    for (const [mode, text, says] of ROWS) {
      for (const option of ["--expect", "--write-expect"]) {
        writeFileSync(file, text);
        const { code, out, err } = await runConform([...mode, option, file]);
        assert.match(err, says);
        assert.deepEqual([code, out, content()], [2, "", text]);
      }
    }
    const nowhere = await runConform([...test, "--write-expect", join(folder, "no", "file")]);
    assert.deepEqual([nowhere.code, nowhere.out], [2, ""]);
  });

  it("neither passes nor writes when a client's program does not start", async () => {
    writeFileSync(file, "client/1\n");
    for (const option of ["--expect", "--write-expect"]) {
      const args = ["client", ...only("client/1"), option, file, "--", "false"];
      const { code } = await runConform(args, fakeIo(process.env));
      assert.deepEqual([code, content()], [2, "client/1\n"]);
    }
  });
});

describe("a program stays green with its file, until it gets a new bug:", () => {
  it("a server", async () => {
    let count = 0;
    const cases = only("connect/1", "create/3", "create/5", "delete/4", "write/1");
    await plantedServerStaysGreen(() => ++count % 2 === 0, ...cases, "--wait", "60");
  });

  it("a proxy, whose known difference is in the same case", async () => {
    const { known, out } = await staysGreen(async (options, hasNewBug) => {
      const bugs = hasNewBug ? [confuses(ErrorCode.NODEEXISTS, -1)] : [];
      const proxy = await startFaulty(server.port, together(NO_FLAG, ...bugs));
      const args = [`127.0.0.1:${proxy.port}`, "--behind", server.connectString, "--wait", "60"];
      return await runConform(["proxy", ...args, ...only("create/3"), "--repeat", "1", ...options])
        .finally(() => proxy.stop());
    }, 1);
    assert.match(known, /^create\/3 .* readOnly is missing through the proxy/m);
    assert.match(out, /^create\/3 fails in a new way: .*SYSTEMERROR/m);
    assert.doesNotMatch(out, /leaves out readOnly/);
  });

  it("a client library", async () => {
    const program = 'node lib/tools/conform/client/programs/node_program.cjs "$0" "$1"';
    const { known, out } = await staysGreen((options, hasNewBug) => {
      const bug = hasNewBug ? " | sed -u s/data/date/" : "";
      const cases = only("client/7", "client/9", "client/26");
      const args = ["client", ...cases, "--strict", "--repeat", "1", "--wait", "60", ...options];
      return runConform([...args, "--", "sh", "-c", program + bug], fakeIo(process.env, root));
    }, 1);
    assert.match(known, /^client\/9 {2}\[fails\] `the tested program crashes`\nclient\/26 /m);
    assert.match(out, /^client\/\d+ fails now: /m);
  });
});

describe("conformServer", () => {
  it("returns what the command prints", async () => {
    const ended = [];
    const options = { only: ["create/1"], waitMs: 60_000, onCase: (one) => ended.push(one) };
    const results = await conformServer(server.connectString, options);
    assert.deepEqual([results.hasPassed, results.trouble, results.cases], [true, null, ended]);
    const args = ["server", server.connectString, "--only", "create/1", "--wait", "60"];
    assert.equal(results.text(), (await runConform(args)).out);
    const line = JSON.parse((await runConform([...args, "--json"])).out);
    assert.deepEqual([{ ...line, ms: ended[0].ms }], ended);
  });

  it("rejects wrong arguments and a server that is down", async () => {
    const [closed] = await freePorts(1);
    const at = `127.0.0.1:${closed}`;
    await assert.rejects(conformServer(at), { code: "LINK" });
    await assert.rejects(conformServer("127.0.0.1:port"), { code: "CONFIG" });
    await assert.rejects(conformServer(at, { only: ["creat"] }), { code: "CONFIG" });
    for (const options of [{ onyl: [] }, { only: "create" }, { as: "new" }, { waitMs: 0 }]) {
      await assert.rejects(conformServer(at, options), TypeError);
    }
  });
});
