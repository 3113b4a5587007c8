// All commands write times, sizes, servers and moments in the same way, and the spellings that
// the previous release's manual shows keep their meanings.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { parseTarget } from "../../lib/cli/frame/moment.ts";
import { parse, valueName } from "../../lib/base/text/options.ts";
import { COMMANDS } from "../../lib/cli/main.ts";
import { sourceOf } from "../../lib/cli/observe/plan.ts";
import { connect, startEnsemble, startServer } from "../../mod.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { eventually } from "../support/until.ts";

const fixture = (path) => fileURLToPath(new URL(`../../fixtures/${path}`, import.meta.url));

const syntaxes = new Map();
for (const [name, [, load]] of COMMANDS) syntaxes.set(name, (await load()).syntax);

/** Every option that takes a value, by `COMMAND --NAME`. */
const options = new Map(
  [...syntaxes].flatMap(([command, { options }]) =>
    Object.entries(options).map(([name, option]) => [`${command} --${name}`, option])
  ).filter(([, option]) => valueName(option) !== null),
);
const read = (name, text) => options.get(name).kind?.read(text) ?? null;
const named = (value) =>
  [...options.keys()].filter((name) => valueName(options.get(name)) === value);

async function inFolder(work) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-spelling-"));
  try {
    await work(dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

describe("the table of commands", () => {
  it("gives every time and size a unit", () => {
    const spellings = { TIME: ["1m", "60s", "60000ms"], SIZE: ["1G", "1024M", "1048576K"] };
    for (const [value, texts] of Object.entries(spellings)) {
      assert.ok(named(value).length > 3, value);
      for (const name of named(value)) {
        const values = new Set(texts.map((text) => read(name, text)));
        assert.ok(values.size === 1 && !values.has(null), name);
        assert.match(String(options.get(name).fallback ?? "1s"), /\d[a-zA-Z]+$/, name);
      }
    }
  });

  it("has no time or size under another name", () => {
    const amount =
      /timeout|wait|--every|delay|interval|how long|(sec|second|minute|hour|day)s\b|\bms\b|size|bytes|[KMG]iB/i;
    for (const [name, option] of options) {
      if (["TIME", "SIZE", "TIME|ZXID", "WHEN"].includes(valueName(option))) continue;
      assert.doesNotMatch(`${name} ${valueName(option)} ${option.help}`, amount);
    }
  });

  it("takes -s SERVERS wherever the argument or --server names an ensemble", () => {
    for (const [name, { words = "", options }] of syntaxes) {
      if (!/SERVERS|,\.\.\./.test(words) && !("server" in options)) continue;
      assert.deepEqual([options.server?.short, options.server?.value], ["s", "SERVERS"], name);
    }
  });

  it("takes the same times for every moment", () => {
    const moments = [...named("TIME|ZXID"), ...named("WHEN")];
    assert.ok(moments.length > 8);
    const texts = ["9:03", "14:03:05.5Z", "2026-05-04 14:03 UTC", "14:03+02:00", "10 minutes ago"];
    for (const name of moments) {
      for (const text of texts) assert.notEqual(read(name, text), null, `${name} ${text}`);
    }
  });
});

describe("a number without a unit", () => {
  const rows = [
    ...["status", "health", "console", "step-down", "top"].map((
      name,
    ) => [`${name} --timeout`, "5s", 5000]),
    ...["", " client", " peer", " proxy"].map((name) => [`conform${name} --wait`, "5s", 5000]),
    ...["shell", "cli", "lock"].map((name) => [`${name} --timeout`, "5ms", 5]),
    ["status --every", "5s", 5000],
    ["observe --every", "5s", 5],
    ["observe --buffer", "5M", 5 * 2 ** 20],
    ["sim --minutes", "5m", 5],
  ];
  for (const [name, text, value] of rows) {
    it(`keeps its meaning: ${name} 5 is ${text}`, () => {
      assert.deepEqual([read(name, "5"), read(name, text)], [value, value]);
    });
  }

  it("has the same limits as a number with a unit", () => {
    for (
      const [name, good, bad] of [
        ["status --timeout", "0.5 .5 1e2 600 10m 1ms", "0 0s 601 11m -1 5x s"],
        ["observe --every", "1 86400 1d 1000ms 1.1m", "0 1.5 1500ms 86401 25h"],
        ["observe --buffer", "1 4096 4G 1.5M", "0 4097 5G 1023K 1.5"],
      ]
    ) {
      for (const text of good.split(" ")) assert.notEqual(read(name, text), null, text);
      for (const text of bad.split(" ")) assert.equal(read(name, text), null, text);
    }
  });

  it("below 100 gets a warning as a session timeout", async () => {
    const warnings = (text) => parse(syntaxes.get("lock"), ["/a", "--timeout", text]).warnings;
    assert.deepEqual(["99", "100", "5ms", "5s"].map((text) => warnings(text).length), [1, 0, 0, 0]);
    for (const args of [["lock", "/a", "--timeout", "5"], ["shell", "--timeout", "5", "a:1"]]) {
      const { err } = await runHere(args);
      assert.match(err, /^warning: --timeout 5 means 5 ms; for seconds, write 5s\n/);
    }
  });
});

describe("moments", () => {
  it("of a capture are UTC unless they name a zone", () => {
    const origin = BigInt(Date.parse("2026-05-04T23:00:00Z")) * 1_000_000n;
    const seconds = (text) => read("decode --since", text)(origin) / 1e9;
    const texts = ["+90", "+90s", "+1.5m", "23:01:30", "23:01:30Z", "01:01:30+02:00"];
    for (const text of [...texts, "2026-05-04T18:01:30-0500"]) {
      assert.equal(seconds(text), 90, text);
    }
    const now = BigInt(Date.now()) * 1_000_000n;
    assert.equal(Math.round(read("decode --since", "1 hour ago")(now) / 60e9), -60);
  });

  it("of saved data take an hour of one digit", () => {
    assert.deepEqual(parseTarget("9:03", new Date(0)), parseTarget("09:03", new Date(0)));
  });
});

describe("servers", () => {
  const source = (word, given = {}) =>
    sourceOf(word, { client: null, server: null, ...given }, fakeIo());
  const [a, b] = ["a", "b"].map((host) => ({ host, port: 2181 }));

  it("of observe may stand behind -s, and may end with a comma", () => {
    for (const text of ["a:2181,b:2181", "a:2181,b:2181,", "a,b,/app", "1=a:2181,2=b"]) {
      assert.deepEqual(source(text), { servers: [a, b] }, text);
      assert.deepEqual(source(undefined, { server: text }), { servers: [a, b] }, text);
    }
    assert.deepEqual(source("a:1:2,"), { members: ["server.1=a:1:2"] });
    assert.equal(read("observe --ask", "a:1,b:2,"), "a:1,b:2");
  });

  it("without a port are a host behind -s, and a file as the argument of observe", () => {
    assert.deepEqual(source(undefined, { server: "a" }), { servers: [a] });
    assert.deepEqual(source(undefined, { server: "none.cfg" }), { path: "none.cfg" });
    assert.deepEqual(source("a"), { path: "a" });
  });
});

describe("a command line that cannot work", () => {
  const rows = [
    ["start", /^unknown command start; zkpeer serve /],
    ["ls /", /^unknown command ls; zkpeer shell -s SERVERS ls /],
    ["undo", /^unknown command undo; zkpeer restore /],
    ["shell a:2181 ls /", /^zkpeer shell: .*zkpeer shell -s a:2181\n/],
    ["health a:2181", /^zkpeer health: .*zoo.cfg.*zkpeer status a:2181\n/],
    ["observe a:1 -s b:1", /give either a:1 or --server/],
    ["backup a:1", /name the ensemble and a folder/],
    ["backup -s a:1 b:1 dir", /give either b:1 or --server/],
    ["backup /none/dir a:1,b:1", /the ensemble comes first: zkpeer backup a:1,b:1 \/none\/dir\n/],
    ["backup dir 5=a:1:2", /the ensemble comes first: zkpeer backup 5=a:1:2 dir\n/],
    ["backup dir zoo.cfg", /the ensemble comes first: zkpeer backup zoo.cfg dir\n/],
    ["backup / a", /the ensemble comes first: zkpeer backup HOST:2181 \/\n/],
    ["backup none.cfg dir", /none.cfg file is missing/],
    ["backup none.cfg dir-12:30", /none.cfg file is missing/],
    ["init", /name the server's zoo.cfg/],
    ["init a.cfg --configfile b.cfg", /give either a.cfg or --configfile/],
    ["restore b --at latest --to latest", /--at and --to exclude each other/],
    ["restore b --at latest --before 0x1", /--before and --at exclude each other/],
    ["decode a --json -f text", /--json and --format exclude each other/],
  ];
  for (const [line, advice] of rows) {
    it(`is told what to type: ${line}`, async () => {
      const { code, err } = await runHere(line.split(" "));
      assert.match(err, advice);
      assert.equal(code, 2);
    });
  }
});

describe("commands", () => {
  it("are grouped in the help, which begins with an operator's eight", async () => {
    const { out } = await runHere(["help"]);
    const [title, ...rows] = out.split("\n\n")[2].split("\n");
    assert.equal(title, "Operate an ensemble:");
    assert.equal(
      rows.map((row) => row.trim().split(" ")[0]).join(" "),
      "serve status step-down shell top console backup restore",
    );
    for (const name of COMMANDS.keys()) assert.ok(out.includes(`\n  ${name}  `), name);
  });

  it("decode --json is --format jsonl", async () => {
    const args = ["decode", fixture("captures/3.9.5.pcap.gz"), "--op", "create"];
    const json = await runHere([...args, "--json"]);
    assert.match(json.out, /^\{/);
    assert.deepEqual(json, await runHere([...args, "--format", "jsonl"]));
  });

  it("init takes a zoo.cfg as its argument", () =>
    inFolder(async (dir) => {
      writeFileSync(join(dir, "zoo.cfg"), `dataDir=${dir}/data\nclientPort=2181\n`);
      const { code, err } = await runHere(["init", join(dir, "zoo.cfg")]);
      assert.equal(code, 0, err);
      assert.ok(existsSync(join(dir, "data/version-2")));
    }));

  it("the shell takes units for a time to live and for a quota of bytes", async () => {
    await using server = await startServer({ settings: ["extendedTypesEnabled=true"] });
    const shell = async (line) => {
      const { code, out, err } = await runHere([
        "shell",
        "-s",
        server.connectString,
        ...line.split(" "),
      ]);
      assert.equal(code, 0, err);
      return out;
    };
    await shell("create -t 120000 /bare");
    await shell("create -t 2m /unit");
    const log = await runHere(["inspect", "log", "--json", server.peer.config.dataDir]);
    assert.equal(log.out.match(/"ttl":"?120000\b/g)?.length, 2, log.out);
    for (const [path, size] of [["/bare", "2048"], ["/unit", "2K"]]) {
      await shell(`setquota -b ${size} ${path}`);
      assert.match(await shell(`listquota ${path}`), /bytes=2048/);
    }
  });

  it("backup writes what restore --at brings back", () =>
    inFolder(async (dir) => {
      await using ensemble = await startEnsemble();
      await using zk = connect(ensemble.connectString);
      await zk.create("/a", new Uint8Array(1));
      const stop = new AbortController();
      const io = fakeIo({}, dir, false, stop.signal);
      const ended = runHere(["backup", `${ensemble.connectString},`, "b", "--keep", "1d"], io);
      const restore = (...args) => runHere(["restore", join(dir, "b"), "--check", ...args]);
      try {
        await eventually(async () => (await restore("--to", "latest")).code === 0, "a first state");
      } finally {
        stop.abort("SIGTERM");
      }
      assert.equal((await ended).code, 0, io.err());
      const restored = await restore("--at", "latest");
      assert.match(restored.out, /^can be restored/);
      assert.deepEqual(restored, await restore("--to", "latest"));
    }));
});
