// `zkpeer conform`: our own server passes every case, each of a list of planted faults is found, and
// the command line does what its help says.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { choose } from "../../../lib/tools/conform/groups.ts";
import { runCases } from "../../../lib/tools/conform/run.ts";
import { isSince } from "../../../lib/tools/conform/release.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { sentencesOf } from "../../../lib/tools/conform/sentences.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { HostRandom } from "../../../lib/host/random.ts";
import { writeGetChildrenResponse } from "../../../lib/codec/records/client.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { connect, type EmbeddedServer, startEnsemble, startServer } from "../../../mod.ts";
import { runConform } from "../../support/conform.ts";
import { runHere } from "../../support/fakes/io.ts";
import { type Fault, startFaulty } from "../../support/planted_faults/faulty_server.ts";
import {
  changes,
  changesHeader,
  failuresOf,
  FAULTS,
  PAGE,
  startCorrect,
} from "../../conform/faults.ts";
import { ALL, type Correct, stopCorrect } from "../../conform/faults.ts";

const PORTS = {
  network: new HostNetwork(),
  newClock: () => new HostClock(),
  random: new HostRandom(),
};

/** Runs `zkpeer conform`. */
const conform = (...args: string[]) => runConform(args);

let server: EmbeddedServer;
before(async () => {
  server = await startServer();
});
after(async () => {
  await server.stop();
});

async function rootChildren(): Promise<readonly string[]> {
  const zk = connect(server.connectString);
  const names = await zk.children("/");
  await zk.close();
  return names;
}

describe("zkpeer conform server", () => {
  it("passes our own server in every case and leaves nothing behind", async () => {
    const { code, out, err } = await conform("server", server.connectString, "--wait", "60");
    assert.equal(err, "");
    assert.match(out, /^compared with Java 3\.9\.6: must (\d+)\/\1, should (\d+)\/\2$/m);
    assert.match(out, /^5 skipped, because they need --second$/m);
    assert.equal(code, 0);
    assert.deepEqual(await rootChildren(), ["zookeeper"]);
  });

  it("passes our own ensemble in the cases that need one", async () => {
    const settings = [
      "reconfigEnabled=true",
      `DigestAuthenticationProvider.superDigest=${digestIdOf("super:secret")}`,
    ];
    await using ensemble = await startEnsemble({ members: 2, settings });
    const [first, second] = ensemble.members;
    const only = ["reconfig", "auth/6", "connect/16", "session/10", "write/5", "order/7"];
    const { code, out, err } = await conform(
      ...["server", first.connectString, "--second", second.connectString, "--wait", "60"],
      ...["--super", "super:secret", "--may-harm", ...only.flatMap((name) => ["--only", name])],
    );
    assert.match(out, /must (\d+)\/\1, should 2\/2\n$/);
    assert.doesNotMatch(out, /secret/);
    assert.deepEqual([code, err], [0, ""]);
  });

  it("passes our own server that is restarted", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    let restarted = await startServer({ dataDir });
    const { port } = restarted;
    const restart = async () => {
      await restarted.stop();
      restarted = await startServer({ dataDir, clientPort: port });
      return null;
    };
    try {
      const address = { host: "127.0.0.1", port };
      const options = { ports: PORTS, address, release: "3.9.6", patienceMs: 60_000, restart };
      const { outcomes } = await runCases(choose(["session/11"]), options);
      assert.deepEqual(outcomes.map(({ end, wrong }) => [end, wrong]), [["passed", []]]);
    } finally {
      await restarted.stop();
      rmSync(dataDir, { recursive: true });
    }
  });

  it("prints a JSON object for each case, and writes a JUnit file", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    try {
      const file = join(folder, "junit.xml");
      const args = ["--only", "delete", "--only", "watch/20", "--as", "3.5", "--json"];
      const { code, out } = await conform("server", server.connectString, ...args, "--junit", file);
      const lines = out.trim().split("\n").map((line) => JSON.parse(line));
      const results = new Map(lines.map(({ id, result }) => [id, result]));
      assert.equal(results.get("delete/1"), "passed");
      assert.equal(results.get("watch/20"), "skipped");
      assert.equal(results.get("delete/7"), "failed"); // we answer as 3.9 does
      assert.equal(results.size, 8);
      assert.equal(code, 0); // delete/7 is not a must
      const junit = readFileSync(file, "utf8");
      assert.match(junit, /<testsuite name="delete" tests="7" failures="0" skipped="1">/);
      assert.match(junit, /name="delete\/1 [^"]+" time="[\d.]+"\/>/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("writes a page, a badge and a capture", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    const faulty = await startFaulty(
      server.port,
      changes(OpCode.getData, (record: object) => ({
        ...record,
        data: new TextEncoder().encode("<script>alert(1)</script>"),
      })),
    );
    const [html, svg, pcap] = ["a.html", "a.svg", "a.pcap"].map((name) => join(folder, name));
    try {
      const { code } = await conform(
        ...["server", `127.0.0.1:${faulty.port}`, "--only", "read", "--wait", "60"],
        ...["--as", "3.9.6", "--html", html, "--badge", svg, "--pcap", pcap],
      );
      assert.equal(code, 1);
      const page = readFileSync(html, "utf8");
      assert.match(page, /<a class="failed" href="#read\/3"/);
      assert.match(
        page,
        /<\/h1><p>[^<]*<\/p>\n<h2>Causes.*>gets data wrong: 1 case<.*\n<h2 id="cause-0">.*\n<article id="read\/3"/,
      );
      assert.match(page, /&#60;script&#62;alert/);
      assert.doesNotMatch(page, /<script|src=|http(?!-equiv)/);
      assert.match(readFileSync(svg, "utf8"), /<title>ZooKeeper 3\.9 · must 13\/14<\/title>/);
      const decoded = await runHere(["decode", pcap, "--port", `client=${faulty.port}`]);
      assert.equal(decoded.err, "");
      assert.match(decoded.out, /127\.0\.0\.1:20000 .*→.* connect /);
      assert.match(decoded.out, /getData .*\/read-3\/a/);
    } finally {
      await faulty.stop();
      rmSync(folder, { recursive: true });
    }
  });

  it("makes a table of several programs", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    const broken = await startFaulty(
      server.port,
      changesHeader((reply) => reply.header.err === -110, { err: -1 }),
    );
    const files = ["mine", "a|b"].map((name) => join(folder, `${name}.json`));
    try {
      for (const [i, port] of [server.port, broken.port].entries()) {
        const only = ["--only", "create/3", "--only", "delete", "--as", "3.9.6", "--wait", "60"];
        const { out } = await conform("server", `127.0.0.1:${port}`, "--json", ...only);
        writeFileSync(files[i], out);
      }
      const { code, out } = await conform("matrix", ...files);
      assert.equal(code, 0);
      assert.equal(
        out,
        `|  | mine | a\\|b |
| --- | --- | --- |
| compared with Java | 3.9.6 | 3.9.6 |
| **must** | 7/7 | 6/7 |
| **should** | 1/1 | 1/1 |
| create | 1/1 | 0/1 |
| delete | 7/7 | 7/7 |

a|b fails create/3.
`,
      );
      writeFileSync(files[0], "not a result\n");
      const refused = await conform("matrix", files[0]);
      assert.equal(refused.code, 2);
      assert.match(refused.err, /mine is not a list of results \(line 1\); .*--json/);
    } finally {
      await broken.stop();
      rmSync(folder, { recursive: true });
    }
  });

  it("reports a server that cannot be reached in one line", async () => {
    const holder = createServer();
    await new Promise<void>((done) => holder.listen(0, "127.0.0.1", done));
    const at = holder.address();
    await new Promise((done) => holder.close(done));
    const port = typeof at === "object" && at !== null ? at.port : 0;
    const { code, out, err } = await conform("server", `127.0.0.1:${port}`);
    assert.deepEqual([code, out], [1, ""]);
    assert.match(err, /^zkpeer conform: cannot reach 127\.0\.0\.1:\d+: .*refused.*\n$/i);
  });

  it("refuses wrong arguments with exit code 2", async () => {
    const wrong: [string[], RegExp][] = [
      [[], /say server, list, /],
      [["sever", "127.0.0.1:1"], /unknown word sever/],
      [["server"], /HOST:PORT/],
      [["server", "127.0.0.1:port"], /server wants HOST:PORT, not 127.0.0.1:port/],
      [["server", server.connectString, "--only", "wach"], /no group or case wach/],
      [["server", server.connectString, "--as", "new"], /a release such as 3\.8/],
      [["server", server.connectString, "--wait", "0"], /seconds above 0/],
      [["list", "create/999"], /no group or case create\/999/],
    ];
    for (const [args, says] of wrong) {
      const { code, out, err } = await conform(...args);
      assert.deepEqual([code, out], [2, ""], args.join(" "));
      assert.match(err, says);
    }
  });
});

describe("a list of known failures", () => {
  const wrongError = changesHeader((reply) => reply.header.err === -110, { err: -1 });
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
  const file = join(folder, "known.txt");
  after(() => rmSync(folder, { recursive: true }));
  const run = async (...args: string[]) => {
    const faulty = await startFaulty(server.port, wrongError);
    const only = ["--only", "create/1", "--only", "create/3", "--wait", "60"];
    try {
      return await conform("server", `127.0.0.1:${faulty.port}`, ...only, ...args);
    } finally {
      await faulty.stop();
    }
  };

  it("is written by a run, and lets the next one pass", async () => {
    const written = await run("--write-expect", file);
    assert.equal(written.code, 0);
    assert.match(
      readFileSync(file, "utf8"),
      /^#.*\ncreate\/3 {2}\[fails\] .*header\.err is -1 .*\n# Tested cases: create\/1,3\n$/,
    );
    const { code, out } = await run("--expect", file);
    assert.match(out, /^create +1\/2 {2}\(create\/3\)$/m);
    assert.match(out, /must 1\/2, 1 known to fail$/m);
    assert.equal(code, 0);
  });

  it("must not have a case that passes", async () => {
    writeFileSync(file, "# a comment\n\ncreate/1  it was broken\ncreate/3  error -1\n");
    const { code, out } = await run("--expect", file);
    assert.match(out, /^create\/1 passes now: remove it from the list of known failures$/m);
    assert.equal(code, 1);
    const again = await run("--expect", file, "--write-expect", file);
    assert.equal(again.code, 0);
    assert.match(
      readFileSync(file, "utf8"),
      /^#.*\n# a comment\n\ncreate\/3 .*` {2}error -1\n#.*\n$/,
    );
  });

  it("keeps the lines of cases that a run leaves out", async () => {
    writeFileSync(file, "create/4  another case\n");
    assert.equal((await run("--write-expect", file)).code, 0);
    assert.match(readFileSync(file, "utf8"), /^#.*\ncreate\/4 {2}another case\ncreate\/3 /);
  });

  it("does not hide a new failure", async () => {
    writeFileSync(file, "create/4  another case\n");
    const { code, out } = await run("--expect", file);
    assert.match(out, /^create\/3 \(must\)/m);
    assert.equal(code, 1);
  });

  it("is refused when it names a case that does not exist", async () => {
    writeFileSync(file, "create/1\ncreate/999  no such case\n");
    const { code, err } = await run("--expect", file);
    assert.equal(code, 2);
    assert.match(err, /there is no case create\/999 \(.*known\.txt, line 2\)/);
  });
});

describe("a reference server", () => {
  it("leaves only what differs from it", async () => {
    const wrongPath = changes(OpCode.create, (record: { path: string }) => ({
      path: record.path.replace(/\/a$/, "/b"),
    }));
    const wrongStat = changes(OpCode.getData, (record: { stat: object }) => ({
      ...record,
      stat: { ...record.stat, aversion: 7 },
    }));
    const both: Fault = {
      reply: (reply, request) =>
        (wrongPath.reply?.(reply, request) ?? [])
          .flatMap((one) => wrongStat.reply?.(one, request) ?? []),
    };
    const [one, other] = await Promise.all([
      startFaulty(server.port, both),
      startFaulty(server.port, wrongPath),
    ]);
    try {
      const only = ["create/1", "create/3", "framing/17"].flatMap((id) => ["--only", id]);
      const { code, out } = await conform(
        ...["server", `127.0.0.1:${one.port}`, "--like", `127.0.0.1:${other.port}`],
        ...["--as", "3.9.6", "--wait", "60", ...only],
      );
      assert.match(out, /^create +1\/2 {2}\(create\/1\)$/m);
      assert.match(out, /1 fail on the reference server too/);
      assert.match(out, /^framing\/17\n {2}here .*aversion=7.*\n {2}there .*aversion=0/m);
      assert.equal(code, 0);
    } finally {
      await Promise.all([one.stop(), other.stop()]);
    }
  });
});

describe("a server that ends", () => {
  const ends: Fault = { ends: (request) => request.header.type === OpCode.getACL };
  let behind: EmbeddedServer; // keeps the nodes of runs that could not remove them
  before(async () => {
    behind = await startServer();
  });
  after(() => behind.stop());
  const release = "3.9.6";

  it("is started again, and only the case that ended it fails for this reason", async () => {
    let faulty = await startFaulty(behind.port, ends);
    const { port } = faulty;
    let starts = 0;
    const restart = async () => {
      starts++;
      await faulty.stop();
      faulty = await startFaulty(behind.port, ends, port);
      return null;
    };
    try {
      const address = { host: "127.0.0.1", port };
      const cases = choose(["create", "acl/10", "delete"]);
      const options = { ports: PORTS, address, release, patienceMs: 60_000, restart };
      const { outcomes, left } = await runCases(cases, options);
      const failed = outcomes.filter(({ end }) => end === "failed");
      assert.deepEqual(failed.map((outcome) => outcome.case.id), ["acl/10"]);
      assert.equal(sentencesOf(failed[0])[0], "the server ended during this case");
      assert.equal(outcomes.length, cases.length);
      assert.equal(left, null);
      assert.ok(starts >= 2, `${starts} starts`);
    } finally {
      await faulty.stop();
    }
  });

  it("stops the test when there is no command that starts it", async () => {
    const faulty = await startFaulty(behind.port, ends);
    try {
      const address = `127.0.0.1:${faulty.port}`;
      const args = ["--as", release, "--only", "acl", "--only", "delete", "--wait", "60"];
      const { code, out } = await conform("server", address, ...args);
      assert.match(
        out,
        /^crashes or becomes unreachable in .*\nnot run, .* is gone; with --restart/,
      );
      assert.match(out, /the server ended or became unreachable during this case/);
      assert.equal(code, 1);
    } finally {
      await faulty.stop();
    }
  });

  it("runs no other case when the command does not start it", async () => {
    const faulty = await startFaulty(behind.port, ends);
    try {
      const args = ["--as", release, "--only", "acl", "--restart", "exit 3", "--wait", "60"];
      const { code, out } = await conform("server", `127.0.0.1:${faulty.port}`, ...args);
      assert.match(out, /^crashes or .*\nnot run, because the command of --restart ended with 3/);
      assert.equal(code, 1);
    } finally {
      await faulty.stop();
    }
  });
});

describe("the cases", () => {
  it("are listed with level and first release", async () => {
    const { code, out } = await conform("list", "watch");
    assert.equal(code, 0);
    assert.match(out, /^watch\/19 +must +addWatch is answered .* \(since 3\.6\)$/m);
    assert.equal(out.trim().split("\n").length, choose(["watch"]).length);
  });

  it("know the releases of a change that was made in several release lines", () => {
    const have = (releases: string, ...names: string[]) =>
      names.filter((name) => isSince(name, releases));
    const names = ["3.4.14", "3.8", "3.8.3", "3.8.4", "3.9.1", "3.9.2", "3.10.0"];
    assert.deepEqual(have("3.8.4, 3.9.2", ...names), ["3.8", "3.8.4", "3.9.2", "3.10.0"]);
    assert.deepEqual(have("3.5", "3.4", "3.4.14", "3.5.0", "3.5"), ["3.5.0", "3.5"]);
  });
});

describe("zkpeer conform with a server that is not finished", () => {
  it("shows once why there are no nodes, and still runs the cases that need none", async () => {
    const noCreate = changesHeader((_, op) => op === OpCode.create, { err: -6 });
    const faulty = await startFaulty(server.port, noCreate);
    try {
      const address = `127.0.0.1:${faulty.port}`;
      const only = ["--only", "connect", "--only", "create", "--only", "write"];
      const { code, out } = await conform("server", address, ...only, "--wait", "60");
      assert.equal(code, 1);
      assert.match(out, /^connect +17\/17 +1 not run$/m);
      const why =
        /no node for this case: header\.err is -6 \(UNIMPLEMENTED\); Java sends 0 \(OK\)/g;
      assert.equal(out.match(why)?.length, 1, out);
      assert.match(out, /^not run, because there is no node .*: 24 cases/);
      assert.match(out, /^write +0\/0 +5 not run$/m);
    } finally {
      await faulty.stop();
    }
  });

  it("ends although the server lists the same children everywhere", async () => {
    const faulty = await startFaulty(server.port, {
      reply(reply, request) {
        if (reply.kind !== "reply" || request?.header.type !== OpCode.getChildren) return [reply];
        const out = new Output();
        writeGetChildrenResponse(out, { children: ["a", "..", "b/c"] });
        const header = { ...reply.header, err: 0 };
        return [{ ...reply, header, body: { kind: "raw", bytes: out.take() } }];
      },
    });
    try {
      const address = `127.0.0.1:${faulty.port}`;
      const args = ["--only", "create/1", "--wait", "60"];
      const { code, err } = await conform("server", address, ...args);
      assert.equal(code, 0);
      assert.equal(err, "");
      assert.deepEqual(await rootChildren(), ["zookeeper"]);
    } finally {
      await faulty.stop();
    }
  });
});

describe("zkpeer conform finds a server that", () => {
  const WAITING = ALL.filter(({ needs = [] }) =>
    needs.includes("slow") || needs.includes("restart")
  )
    .map(({ id }) => id);
  const rows = new Map(
    Array.from(
      readFileSync(PAGE, "utf8").matchAll(/^\| a server (.+?) \| ([^|]*) \|/gm),
      ([, what, ids]) => [what, ids.split(" ").filter((id) => id !== "")],
    ),
  );
  let correct: Correct;
  before(async () => {
    correct = await startCorrect();
  });
  after(() => stopCorrect(correct));

  for (const [what, fault] of FAULTS) {
    // Cases that wait are only run by faults.ts.
    const ids = (rows.get(what) ?? []).filter((id) => !WAITING.includes(id));
    if (ids.length === 0) continue;
    it(what, async () => {
      const failed = await failuresOf(fault, choose(ids), correct);
      assert.deepEqual(failed.map((outcome) => outcome.case.id).sort(), ids.toSorted());
    });
  }

  it("has any fault of the list, and needs each case for one", () => {
    assert.deepEqual(Array.from(rows.keys()), FAULTS.map(([what]) => what));
    const found = Array.from(rows.values()).flat();
    assert.deepEqual(found.sort(), ALL.map(({ id }) => id).sort());
  });
});

describe("a failure", () => {
  const SHOWN: [what: string, found: string, says: RegExp][] = [
    ["grants every timeout", "connect/4", /timeOut is/],
    ["gives back null data as empty data", "framing/11", /data is ""; Java sends null/],
    [
      "reports SYSTEMERROR in place of NODEEXISTS",
      "create/3",
      /header\.err is -1 \(SYSTEMERROR\); Java sends -110 \(NODEEXISTS\)/,
    ],
    ["lists children with their paths", "read/4", /children lacks "a"; Java sends it/],
    ["answers addWatch without a body", "watch/19", /err is missing; Java sends 0 \(OK\)/],
    [
      "sends events after the reply",
      "watch/9",
      /0 watch events came before the reply; Java sends 1: 3 \(data changed\) \//,
    ],
  ];
  for (const [what, found, says] of SHOWN) {
    it(`is shown with what Java does: a server ${what}`, async () => {
      const fault = new Map(FAULTS).get(what);
      assert.ok(fault !== undefined, what);
      const faulty = await startFaulty(server.port, fault);
      try {
        const address = `127.0.0.1:${faulty.port}`;
        const { code, out } = await conform(
          ...["server", address, "--only", found, "--as", "3.9.6", "--wait", "60"],
        );
        assert.match(out, says);
        assert.match(out, /^ {2}see docs\/protocol\/client\.md, section \d/m);
        assert.match(out, /^ {2}\w+ sent {2}/m);
        assert.equal(code, 1);
      } finally {
        await faulty.stop();
      }
    });
  }
});
