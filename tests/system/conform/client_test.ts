// `zkpeer conform client`: our own client passes every case that it must pass, each case fails on a
// planted fault, and the command line does what its help says.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { SET_WATCHES } from "../../../lib/tools/conform/client/case.ts";
import { CLIENT } from "../../../lib/tools/conform/client/cases.ts";
import type { StartProgram } from "../../../lib/tools/conform/client/program.ts";
import { runClientCases } from "../../../lib/tools/conform/client/run.ts";
import { askWord } from "../../../lib/tools/conform/connection.ts";
import { resultOf } from "../../../lib/tools/conform/outcome.ts";
import { failureText } from "../../../lib/tools/conform/report.ts";
import type { Outcome } from "../../../lib/tools/conform/run.ts";
import { sentencesOf } from "../../../lib/tools/conform/sentences.ts";
import { symptomsOf } from "../../../lib/tools/conform/symptoms.ts";
import { ownPath } from "../../../lib/host/paths.ts";
import { UNPAINTED } from "../../../lib/base/text/palette.ts";
import { errorName } from "../../../lib/codec/txn/opcodes.ts";
import {
  changes,
  CLIENT_FAULTS,
  DROPS_SESSION,
  having,
  hidesReturn,
  own,
  ports,
  saying,
  withErrors,
} from "../../support/planted_faults/client_faults.ts";
import { runConform } from "../../support/conform.ts";
import { fakeIo } from "../../support/fakes/io.ts";

const run = (start: StartProgram, ids: readonly string[], patienceMs: number) =>
  runClientCases(CLIENT.cases.filter(({ id }) => ids.length === 0 || ids.includes(id)), {
    ports,
    start,
    release: "3.9.6",
    patienceMs,
    casesAtOnce: CLIENT.cases.length,
  });

/** Our client, which does not see that a connection ends. It notices the silence after 6.7 s. */
const unaware = having(() => ({ isUnaware: true }));

describe("zkpeer conform client", () => {
  // Most cases wait for something, so all of them run at the same time.
  let correct: Promise<readonly Outcome[]>;
  let late: Promise<readonly Outcome[]>;
  let faulty: Promise<readonly Outcome[]>[];
  before(() => {
    correct = run(own, [], 60_000);
    late = run(unaware, ["client/12", "client/27", "client/35"], 2_000);
    faulty = CLIENT_FAULTS.map(([, number, , fault]) =>
      run(typeof fault === "function" ? fault : having(() => fault), [`client/${number}`], 3_000)
    );
  });
  const outcomeOf = async (name) =>
    (await faulty[CLIENT_FAULTS.findIndex(([what]) => what === name)])[0];

  it("passes our own client in every must case", async () => {
    const failed = (await correct).filter((one) => one.end !== "passed");
    const must = failed.filter((one) => one.case.level === "must");
    assert.deepEqual(must.map((one) => [one.case.id, ...sentencesOf(one)]), []);
  });

  it("passes our own client in the cases about a root path and about recovery", async () => {
    const outcomes = (await correct).filter((one) => /\/(23|28|29|30|34)$/.test(one.case.id));
    assert.deepEqual(outcomes.map(({ end }) => end), Array(5).fill("passed"));
  });

  it("gives a client its session timeout to notice a cut, beyond the kit's patience", async () => {
    assert.deepEqual((await late).flatMap(sentencesOf), []);
  });

  for (const [what, , says] of CLIENT_FAULTS) {
    it(`finds a client that ${what}`, async () => {
      const outcome = await outcomeOf(what);
      assert.equal(outcome.end, "failed");
      assert.match(sentencesOf(outcome).join("\n"), says);
    });
  }

  it("shows the messages that a verdict is about, and no pings", async () => {
    const textOf = async (what) => failureText(await outcomeOf(what), UNPAINTED);
    const persistent = await textOf("forgets persistent watches");
    const many = await textOf("sets only some watches again");
    assert.match(persistent, /came {2}addWatch [^]*cut by this test[^]*came {2}connect request/);
    assert.match(many, /left out: .*getData ×400[^]*came {2}setWatches [^]*\n {4}000000 /);
    assert.match(many, /setWatches with \d+ dataWatches\n {4}dataWatches\[0\] "\/0-xxx/);
    assert.doesNotMatch(persistent + many, /came {2}ping/);
  });

  it("has a planted fault for every case, and for every harm that a case names", async () => {
    const outcomes = (await Promise.all(faulty)).flat();
    const found = outcomes.map((one) => `${one.case.id}: ${sentencesOf(one)[0]}`);
    const named = CLIENT.cases.flatMap(({ id, steps }) => {
      const harms = steps.filter(({ kind }) => kind === "harm");
      assert.notDeepEqual(harms, [], `${id} names no harm`);
      return harms.map(({ text }) => `${id}: ${text}`);
    });
    assert.deepEqual(new Set(found), new Set(named));
  });

  it("says the harm first, and leaves it out of a file of known failures", async () => {
    const outcome = await outcomeOf("forgets its watches of missing znodes");
    const symptom = 'existWatches lacks "/b"; Java sends it';
    assert.deepEqual(sentencesOf(outcome), ["its watches are lost", symptom]);
    assert.deepEqual(symptomsOf(outcome), [symptom]);
  });
});

// Files of known failures hold these sentences.
describe("zkpeer conform client still fails a client that", () => {
  const failures = async (start: StartProgram, number: number) =>
    symptomsOf((await run(start, [`client/${number}`], 5_000))[0]);

  it("takes the body of an error for another error", async () => {
    const start = withErrors(({ to }) => to === 1 ? "bytes are left over" : "no node");
    assert.deepEqual(await failures(start, 10), [
      'the answer to "get /a" is {"error":"bytes are left over"}, not {"error":-101}',
    ]);
  });

  it("reports a lost connection as a refusal of the server", async () => {
    assert.deepEqual(await failures(withErrors(() => -103), 12), [
      'the answer to "set /a x" is {"error":-103}, not {"error":-4}',
    ]);
  });

  for (const error of [0, ""]) {
    it(`reports an unknown operation with the error ${JSON.stringify(error)}`, async () => {
      assert.deepEqual(await failures(withErrors(() => error), 21), [
        `the answer to "get /a" is ${JSON.stringify({ error })}, not {"error":-6} or {"error":-4}`,
      ]);
    });
  }

  it("has the same text for all parts of a multi", async () => {
    const start = saying((line) => ({ ...line, errors: line.errors?.map(() => "failed") }));
    assert.match((await failures(start, 22))[0], /"failed"\]}, not {"errors":\["\*",-110,"\*"\]}$/);
  });

  it("sets a removed watch again", async () => {
    const fault = changes(SET_WATCHES, { dataWatches: ["/a", "/b"] });
    assert.deepEqual(await failures(having(() => fault), 30), [
      "dataWatches has 2 entries; Java sends 1",
    ]);
  });
});

describe("zkpeer conform client accepts a client that", () => {
  const results = async (start: StartProgram, ...numbers: number[]) =>
    (await run(start, numbers.map((n) => `client/${n}`), 5_000))
      .map((one) => [resultOf(one), ...sentencesOf(one)].join(": "));

  it("asks for the release before it connects", async () => {
    const start: StartProgram = (servers, timeoutMs, handler) => {
      const address = { host: "127.0.0.1", port: Number(servers.split(":")[1]) };
      const program = askWord(ports, address, "srvr", 60_000).then((text) =>
        /^Zookeeper version: 3\.9\.6-/.test(text) ? own(servers, timeoutMs, handler) : null
      );
      return {
        tell: (line) => void program.then((one) => one?.tell(line)),
        stop: () => void program.then((one) => one?.stop()),
      };
    };
    assert.deepEqual(await results(start, 1, 2), ["passed", "passed"]);
  });

  it("sends a short password for a new session", async () => {
    const fault = { connect: (request) => ({ ...request, passwd: new Uint8Array(1) }) };
    const start = having(() => fault);
    assert.deepEqual(await results(start, 1), ["passed"]);
  });

  it("creates its root first", async () => {
    const start: StartProgram = (...args) => {
      const program = own(...args);
      program.tell("0 create / x");
      return program;
    };
    assert.deepEqual(await results(start, 23), ["passed"]);
  });

  it("lacks a command, and skips the cases that need it", async () => {
    const start: StartProgram = (...args) => {
      const program = own(...args);
      return { ...program, tell: (line) => program.tell(line.replace(/ (auth|close)/, " none")) };
    };
    assert.deepEqual(await results(start, 19, 20, 31, 32, 33), [
      "skipped: the program has no command close",
      "skipped: the program has no command auth",
      ...Array(3).fill("passed"),
    ]);
  });

  it("reports every error as a text", async () => {
    const textOf = (code) => code === 0 ? 0 : `it failed with ${errorName(code)}`;
    const start = saying(({ state, error, errors, ...rest }) =>
      state === "authFailed" ? null : {
        ...rest,
        state,
        error: error && `${textOf(error)} in request ${rest.to}`,
        errors: errors?.map(textOf),
      }
    );
    assert.deepEqual(await results(start, 9, 10, 12, 20, 21, 22), Array(6).fill("passed"));
  });

  it("hides that it has connected again, or has taken a new session", async () => {
    const start = hidesReturn(having(() => DROPS_SESSION));
    const outcomes = await run(start, ["client/2", "client/12"], 2_000);
    assert.deepEqual(outcomes.flatMap(sentencesOf), []);
  });

  it("keeps children in another order", async () => {
    const start = saying((line) => ({ ...line, children: line.children?.toReversed() }));
    assert.deepEqual(await results(start, 6), ["passed"]);
  });

  it("sets each kind of watches again in a request of its own", async () => {
    const request = (one) => {
      if (!SET_WATCHES.includes(one.header.type)) return [one];
      const lists = Object.keys(one.body.record).filter((name) => name.endsWith("Watches"));
      const empty = { ...one.body.record, ...Object.fromEntries(lists.map((name) => [name, []])) };
      return lists.map((name) => ({
        ...one,
        body: { ...one.body, record: { ...empty, [name]: one.body.record[name] } },
      }));
    };
    assert.deepEqual(await results(having(() => ({ request })), 13, 14), ["passed", "passed"]);
  });

  it("takes a new session as soon as it is turned away", async () => {
    const [{ end }] = await run(having(() => DROPS_SESSION), ["client/27"], 1_000);
    assert.equal(end, "passed");
  });

  it("has only the fault of another case", async () => {
    const found = await Promise.all([
      results(saying((line) => line.event === undefined ? line : null), 11),
      results(having(() => ({ isOnce: true })), 17),
    ]);
    assert.deepEqual(found.flat(), Array(2).fill("passed"));
  });

  it("is late once, and tries that case again", async () => {
    let starts = 0;
    const start: StartProgram = (...args) => {
      const program = own(...args);
      return ++starts === 1 ? { ...program, tell() {} } : program;
    };
    const [{ end, isSecondTry }] = await run(start, ["client/26"], 2_000);
    assert.deepEqual([end, isSecondTry], ["passed", true]);
  });
});

// ---- the command --------------------------------------------------------------------------------

let folder = "";
before(() => {
  folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
});
after(() => rmSync(folder, { recursive: true }));

const conform = (...args: string[]) => runConform(["client", ...args], fakeIo(process.env, folder));

describe("zkpeer conform client on the command line", () => {
  /** A program that is no client, but enough to see what a program gets. */
  const program = (text: string): string[] => {
    writeFileSync(join(folder, "program.sh"), text);
    return ["--", "sh", "program.sh"];
  };

  it("gives a command the servers and the timeout, and skips what it cannot do", async () => {
    const servers = "127.0.0.1:$port/root 10000";
    const command = program(
      `port=\${1#*:}; port=\${port%/root}\n` +
        `[ "$1 $2" = "${servers}" ] && [ "$1 $2" = "$ZOOKEEPER_SERVERS $ZOOKEEPER_TIMEOUT_MS" ] &&` +
        " exit 127\n",
    );
    const { code, out } = await conform("--only", "client/23", "--json", ...command);
    const { result, why } = JSON.parse(out);
    assert.deepEqual([code, result, why], [2, "skipped", "the program cannot do this"]);
  });

  it("names the rules that a missing command leaves untested", async () => {
    const node = `node ${ownPath("lib/tools/conform/client/programs/node_program.cjs")} "$0" "$1"`;
    const args = ["client", "--only", "client/1", "--only", "client/14", "--wait", "60"];
    const io = fakeIo(process.env, ownPath("."));
    const { code, out } = await runConform([...args, "--", "sh", "-c", node], io);
    assert.match(
      out,
      /no command watch\nuntested: client\/14 \(must\): .* persistent watches.*\n$/,
    );
    assert.equal(code, 0);
  });

  it("stops at once when the program does not connect, and says why", async () => {
    const { code, out, err } = await conform(...program('echo "error: no client" >&2; exit 4\n'));
    assert.deepEqual([code, out], [2, ""]);
    assert.match(err, /came: the program has ended, with exit code 4: error: no client\n$/);
  });

  it("quotes the message of a panic, however many frames follow it", async () => {
    const frames = "yes 'panic({0x4a1e20, 0x4d2f38})' | head -1000";
    const { err } = await conform(...program(`(echo "panic: no route"; ${frames}) >&2; exit 2\n`));
    assert.match(err, /the program has ended, with exit code 2: panic: no route\n$/);
  });

  it("tests our own client, and writes a JUnit file", async () => {
    const args = ["--program", "zkpeer", "--only", "client/7", "--junit", "junit.xml"];
    const { code, out, err } = await conform(...args, "--html", "page.html");
    assert.deepEqual([code, err], [0, ""]);
    assert.match(out, /^client +1\/1\n/);
    assert.match(readFileSync(join(folder, "page.html"), "utf8"), /No case failed[^]*client\/7/);
    const junit = readFileSync(join(folder, "junit.xml"), "utf8");
    assert.match(junit, /<testsuite name="client" tests="1" failures="0"/);
  });

  it("lists its cases", async () => {
    const { code, out } = await conform("--list");
    assert.equal(code, 0);
    assert.equal(out.trim().split("\n").length, CLIENT.cases.length);
    assert.match(out, /^client\/14 +must +a client that reconnects .* \(since 3\.6\)$/m);
  });

  it("refuses wrong arguments with exit code 2", async () => {
    const wrong: [string[], RegExp][] = [
      [[], /say either -- COMMAND or --program NAME/],
      [["--program", "kazoo", "--", "sh"], /say either/],
      [["--program", "kazo"], /--program must be kazoo, .*, not kazo/],
      [["--wait", "0", "--", "sh"], /seconds above 0/],
      [["--only", "client/99", "--", "sh"], /no group or case client\/99/],
      [
        ["--", "/no/such/program"],
        /came: the program has ended, it cannot run: ./,
      ],
    ];
    for (const [args, says] of wrong) {
      const { code, out, err } = await conform(...args);
      assert.deepEqual([code, out], [2, ""], args.join(" "));
      assert.match(err, says);
    }
  });
});
