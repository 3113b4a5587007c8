// The command line in general: arguments and help from one table, both forms of log lines, colours
// only on terminals, commands and exit codes, and `serve --check-config` as an operator sees it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { coloursFor } from "../../../lib/cli/frame/colour.ts";
import { helpText } from "../../../lib/cli/frame/help.ts";
import { type CliIo, nodeIo } from "../../../lib/cli/frame/io.ts";
import { DURATION, LOGIN, whole } from "../../../lib/base/text/kinds.ts";
import { Log, type LogFormat } from "../../../lib/cli/frame/log.ts";
import { parseLevels } from "../../../lib/server/config/log_levels.ts";
import { type Options, parse, Refusal, type Syntax } from "../../../lib/base/text/options.ts";
import { main } from "../../../lib/cli/main.ts";
import { loadServe, SERVE } from "../../../lib/cli/serve/options.ts";
import { VERSION } from "../../../lib/base/version.ts";
import { serve } from "../../../lib/cli/serve/serve.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { checkSystem, complaintAbout } from "../../../lib/host/system/runtime.ts";
import { completion } from "../../../lib/base/text/nearest.ts";
import { columns } from "../../../lib/base/text/table.ts";
import { startServer } from "../../../mod.ts";
import { type FakeIo, fakeIo } from "../../support/fakes/io.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

async function run(args: string[], io = fakeIo()): Promise<{ code: number; io: FakeIo }> {
  return { code: await main(args, io), io };
}

/** Calls `work` with a new directory that contains `files`, and removes it. */
async function inDirectory(
  files: Readonly<Record<string, string>>,
  work: (directory: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "zkpeer-cli-"));
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    await work(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const SPEC = {
  name: "try",
  words: "[file]",
  wordsMax: 1,
  summary: "try it",
  options: {
    port: { short: "p", value: "N", help: "where" },
    set: { value: "KEY=VALUE", many: true, help: "what" },
    verbose: { short: "v", help: "how much" },
  },
} as const satisfies Syntax;

function given<const O extends Options>(syntax: Syntax<O>, args: string[], env = {}) {
  const parsed = parse(syntax, args, env);
  assert.ok(parsed !== "help");
  return parsed;
}

function refusal(syntax: Syntax, args: string[], env = {}): string {
  try {
    parse(syntax, args, env);
  } catch (error) {
    assert.ok(error instanceof Refusal);
    return error.message;
  }
  assert.fail("the arguments were accepted");
}

function readServe(args: string[], io: CliIo) {
  const { options, words } = given(SERVE, args, io.env);
  return loadServe(options, io, words);
}

describe("arguments", () => {
  const read = (...args: string[]) => given(SPEC, args);
  const refused = (...args: string[]) => refusal(SPEC, args);

  const CHECKED = {
    name: "try",
    summary: "",
    takesChild: true,
    options: {
      top: { excludes: "changes", help: "" },
      changes: { help: "" },
      buffer: { kind: whole(1, 99), fallback: 64, env: "BUFFER", needs: "changes", help: "" },
      keep: { kind: DURATION, many: true, help: "" },
      auth: { kind: LOGIN, help: "" },
    },
  } as const satisfies Syntax;

  it("come from the command line, else from a variable, else from the fallback", () => {
    const { options, child } = given(
      CHECKED,
      "--changes --buffer 3 --keep 1.5s --keep 2m -- a -h".split(" "),
      { BUFFER: "5" },
    );
    assert.deepEqual([options.buffer, options.keep, child], [3, [1500, 120_000], ["a", "-h"]]);
    assert.equal(given(CHECKED, [], { BUFFER: "5" }).options.buffer, 5);
    assert.equal(given(CHECKED, []).options.buffer, 64);
  });

  it("are refused by their kinds and their company, and a password is not repeated", () => {
    for (
      const [args, why] of [
        ["--buffer 3", "--buffer needs --changes"],
        ["--changes --buffer 100", "--buffer must be 1 to 99, not 100"],
        ["--changes --buffer=", "--buffer must be 1 to 99, not nothing"],
        ["--changes --buffer -5", "--buffer must be 1 to 99, not -5"],
        ["--changes --top", "--top and --changes exclude each other"],
        ["--top=no", "--top takes no value"],
        ["--auth hunter2", "--auth wants USER:PASSWORD"],
      ]
    ) assert.equal(refusal(CHECKED, args.split(" ")), why);
    assert.equal(refusal(CHECKED, [], { BUFFER: "x" }), "BUFFER must be 1 to 99, not x");
  });

  it("return typed values: the last one of a single option, all of a repeatable one", () => {
    const { options, words } = read("-p", "1", "--port=2", "--set", "a=1", "x", "--set=b=2", "-v");
    const port: string | null = options.port;
    const set: readonly string[] = options.set;
    const verbose: boolean = options.verbose;
    assert.deepEqual([port, set, verbose, words], ["2", ["a=1", "b=2"], true, ["x"]]);
  });

  it("are null, empty and false when absent, and text is not converted", () => {
    const { options, words } = read("0123");
    assert.deepEqual(
      { ...options, words },
      { port: null, set: [], verbose: false, words: ["0123"] },
    );
  });

  it("accept -Dkey=value for --set key=value", () => {
    assert.deepEqual(read("-Dzookeeper.snapCount=5", "--set", "a=1").options.set, [
      "zookeeper.snapCount=5",
      "a=1",
    ]);
  });

  it("name the nearest known option for an unknown one", () => {
    assert.equal(refused("--prot=1"), "unknown option --prot; did you mean --port?");
    assert.equal(refused("--verb"), "unknown option --verb; did you mean --verbose?");
    assert.equal(refused("--qqqqqq"), "unknown option --qqqqqq");
    assert.match(refused("-x"), /unknown option -x/);
    assert.match(refused("-_"), /unknown option -_/);
  });

  it("report missing values and extra arguments", () => {
    assert.match(refused("--port"), /--port needs a value: --port N/);
    assert.match(refused("--set", "--verbose"), /--set needs a value/);
    assert.match(
      refused("a", "b"),
      /unexpected argument b; usage: zkpeer try \[options\] \[file\]/,
    );
  });

  it("show the help even if other arguments are wrong", () => {
    assert.equal(parse(SPEC, ["--help", "--nonsense", "a", "b"]), "help");
    assert.equal(parse(SPEC, ["-h"]), "help");
  });

  it("are all listed in the help", () => {
    const text = helpText(SPEC);
    assert.match(text, /^try it\n\nUsage: zkpeer try \[options\] \[file\]\n/);
    for (const [name, { help }] of Object.entries(SPEC.options)) {
      assert.ok(text.includes(`--${name}`) && text.includes(help), name);
    }
    for (const name of Object.keys(SERVE.options)) {
      assert.ok(serve.help.includes(`--${name}`), name);
    }
  });

  it("are aligned in columns", () => {
    assert.equal(columns([["a", "x"], ["long", ""]], "  "), "  a     x\n  long\n");
    assert.equal(completion("srve", ["serve", "decode"]), "serve");
    assert.equal(completion("zzz", ["serve", "decode"]), null);
  });
});

describe("colours", () => {
  const red = (env: CliIo["env"], isTerminal: boolean): string =>
    coloursFor(fakeIo(env, "/", isTerminal), "stdout").red("x");

  it("are used only on terminals, and never with NO_COLOR", () => {
    assert.equal(red({}, true), "\x1b[31mx\x1b[39m");
    assert.equal(red({}, false), "x");
    assert.equal(red({ NO_COLOR: "1" }, true), "x");
    assert.equal(red({ NO_COLOR: "" }, true), "\x1b[31mx\x1b[39m");
    assert.equal(red({ TERM: "dumb" }, true), "x");
  });

  it("can be forced in a pipe", () => {
    assert.equal(red({ FORCE_COLOR: "1" }, false), "\x1b[31mx\x1b[39m");
    assert.equal(red({ FORCE_COLOR: "0" }, false), "x");
    assert.equal(red({ FORCE_COLOR: "1", NO_COLOR: "1" }, false), "x");
  });
});

describe("log", () => {
  function logged(levelText: string, format: LogFormat, write: (log: Log) => void): string {
    const io = fakeIo();
    const levels = parseLevels(levelText);
    assert.ok(levels);
    const now = () => new Date(2026, 10, 21, 9, 6, 43, 7).getTime();
    write(new Log(io, { levels, format, myid: "1", now }));
    return io.err();
  }

  it("text lines resemble Java's: date, myid, level, area, text, details", () => {
    const line = logged("info", "text", (log) => {
      log.note("info", "zab.election", "LEADER ELECTION TOOK", { ms: 210, zxid: 0x100000001n });
    });
    assert.equal(
      line,
      "2026-11-21 09:06:43,007 [myid:1] - INFO  [zab.election] - " +
        "LEADER ELECTION TOOK ms=210 zxid=0x100000001\n",
    );
  });

  it("JSON lines have one object each", () => {
    const line = logged("debug", "json", (log) => {
      log.note("warn", "store", "fsync", { path: "/d", sid: 3n, data: new Uint8Array([1, 255]) });
    });
    const record = JSON.parse(line);
    assert.match(record.time, /^2026-11-2[01]T.*Z$/);
    delete record.time;
    assert.deepEqual(record, {
      level: "warn",
      myid: "1",
      area: "store",
      text: "fsync",
      path: "/d",
      sid: "3",
      data: "01ff",
    });
  });

  it("a value cannot forge a line or another value", () => {
    const line = logged("info", "text", (log) => {
      log.note("info", "a", "one\ntwo", { path: '/x y="1\r\n', empty: "", plain: "ok" });
    });
    assert.equal(line.split("\n").length, 2);
    assert.match(line, /one\\ntwo path="\/x y=\\"1\\u000d\\n" empty="" plain=ok\n$/);
  });

  it("levels are set by area; the most specific one counts", () => {
    const seen = logged("warn,zab=debug,zab.mesh=error", "text", (log) => {
      for (const area of ["client", "zab", "zab.election", "zab.mesh", "zabra"]) {
        for (const level of ["error", "warn", "info", "debug"] as const) log.note(level, area, "x");
      }
    });
    const count = (area: string): number => seen.split(`[${area}]`).length - 1;
    assert.deepEqual(
      ["client", "zab", "zab.election", "zab.mesh", "zabra"].map(count),
      [2, 4, 4, 1, 2],
    );
  });

  it("invalid levels are rejected", () => {
    for (const text of ["", "loud", "zab=", "info,zab=loud", "a=b=c"]) {
      assert.equal(parseLevels(text), null, text);
    }
    assert.equal(parseLevels("zab=DEBUG")?.base, "info");
  });
});

describe("commands", () => {
  it("help lists every command, and each command has its own help", async () => {
    const { code, io } = await run(["--help"]);
    assert.equal(code, 0);
    const names = [...io.out().matchAll(/^ {2}(\w+) /gm)].map((match) => match[1]);
    assert.ok(names.includes("serve") && names.includes("version"), io.out());
    for (const name of names) {
      const asked = await run(["help", name]);
      assert.equal(asked.code, 0, name);
      assert.match(asked.io.out(), /Usage: zkpeer/);
      const wide = asked.io.out().split("\n").filter((line) => line.length > 80);
      assert.deepEqual(wide, [], name);
    }
    const { io: ensemble } = await run(["ensemble", "--help"]);
    assert.match(ensemble.out(), /\n\n {2}zkpeer ensemble\n {2}zkpeer ensemble --members/);
    const own = await run(["serve", "--help"]);
    assert.deepEqual([own.code, own.io.out()], [0, serve.help]);
  });

  it("all refuse a wrong argument in the same form", async () => {
    const names =
      (await run(["--help"])).io.out().match(/(?<=^ {2})(?!version)\w+( \w+)?(?= {2})/gm) ?? [];
    assert.ok(names.includes("conform peer"));
    for (const name of names) {
      const { code, io } = await run([...name.split(" "), "--qqqqqq"]);
      assert.deepEqual(
        [code, io.err()],
        [2, `zkpeer ${name}: unknown option --qqqqqq\ntry zkpeer ${name} --help\n`],
      );
    }
  });

  it("the example of CONTRIBUTING.md works", async () => {
    const [, source] = /```ts\n([^]*?)```/.exec(readFileSync(`${root}CONTRIBUTING.md`, "utf8")) ??
      [];
    const placed = source.replace(
      /(?<=from ")[^"]+/g,
      (to) => pathToFileURL(join(root, "lib/cli", to)).href,
    );
    await using server = await startServer();
    await inDirectory({ "count.mts": placed }, async (directory) => {
      const { count } = await import(pathToFileURL(join(directory, "count.mts")).href);
      const io = fakeIo();
      assert.equal(await count.run(["-s", server.connectString, "--depth", "1"], io), 0);
      assert.equal(io.out(), "2\n");
    });
  });

  it("without a command the overview goes to stderr, with exit code 2", async () => {
    const { code, io } = await run([]);
    assert.deepEqual([code, io.out()], [2, ""]);
    assert.match(io.err(), /Usage: zkpeer/);
  });

  it("an unknown command or option is answered with the nearest one", async () => {
    const command = await run(["srve"]);
    assert.deepEqual(
      [command.code, command.io.err()],
      [2, "unknown command srve; did you mean serve?\n"],
    );
    const option = await run(["--verson"]);
    assert.equal(option.io.err(), "unknown option --verson; did you mean --version?\n");
    assert.equal((await run(["help", "srve"])).code, 2);
  });

  it("the version is the same as in the packages", async () => {
    const { io } = await run(["version"]);
    assert.match(
      io.out(),
      new RegExp(`^zkpeer ${VERSION.replaceAll(".", "\\.")} \\(ZooKeeper 3\\.`),
    );
    for (const file of ["deno.json", "package.json"]) {
      assert.equal(JSON.parse(readFileSync(root + file, "utf8")).version, VERSION, file);
    }
    assert.equal(/^## (\d.*)/m.exec(readFileSync(`${root}CHANGELOG.md`, "utf8"))?.[1], VERSION);
  });

  it("the process prints the command's output and has its exit code", () => {
    const isDeno = "Deno" in globalThis;
    const before = isDeno ? ["run", "-A"] : ["--import", "tsx"];
    const start = (...args: string[]) =>
      execFileSync(process.execPath, [...before, "lib/cli/main.ts", ...args], {
        cwd: root,
        encoding: "utf8",
        stdio: "pipe",
      });
    assert.match(start("version"), /^zkpeer /);
    assert.throws(() => start("nonsense"), (error: { status?: number; stderr?: string }) => {
      return error.status === 2 && /unknown command nonsense/.test(error.stderr ?? "");
    });
  });

  it("uses the current width of the terminal", () => {
    const io = nodeIo(new AbortController().signal);
    const before = Object.getOwnPropertyDescriptor(process.stdout, "columns");
    for (const value of [97, 33]) {
      Object.defineProperty(process.stdout, "columns", { value, configurable: true });
      assert.equal(io.columns, value);
    }
    if (before === undefined) Reflect.deleteProperty(process.stdout, "columns");
    else Object.defineProperty(process.stdout, "columns", before);
  });

  // On Node only: Deno looks for the imports of a linked module next to the link.
  it("runs in any folder", async () => {
    await inDirectory({}, (directory) => {
      const args = [join(root, "lib/cli/zkpeer.mjs"), "version"];
      const node = "Deno" in globalThis ? "node" : process.execPath;
      const out = execFileSync(node, args, { cwd: directory, encoding: "utf8" });
      assert.match(out, /^zkpeer /);
      return Promise.resolve();
    });
  });

  it("runs through a link, as npm installs it", async () => {
    await inDirectory({}, (directory) => {
      const link = join(directory, "zkpeer");
      symlinkSync(join(root, "lib/cli/zkpeer.mjs"), link);
      const out = execFileSync(link, ["version"], { cwd: directory, encoding: "utf8" });
      assert.match(out, /^zkpeer /);
      return Promise.resolve();
    });
  });
});

describe("sim", () => {
  it("runs the scenario of the manual, and compares a trace only if there is one", async () => {
    const manual = readFileSync(join(root, "docs/internals/simulator.md"), "utf8");
    const [script] = /^ensemble 3\n[^`]*/m.exec(manual);
    await inDirectory({ typed: script, traced: `${script}----\nother\n` }, async (directory) => {
      const typed = await run(["sim", "--script", join(directory, "typed")]);
      assert.deepEqual([typed.code, typed.io.err()], [0, ""]);
      assert.match(typed.io.out(), /all is well/);
      const traced = await run(["sim", "--script", join(directory, "traced")]);
      assert.equal(traced.code, 1);
      assert.match(traced.io.err(), /the trace differs/);
    });
  });

  it("does not end with 0 if a signal leaves seeds out, or a scenario is empty", async () => {
    const stopped = (seeds: string) =>
      run(
        ["sim", "--seeds", seeds, "--minutes", "1s"],
        fakeIo({}, "/", false, AbortSignal.abort()),
      );
    const { code, io } = await stopped("1..3");
    assert.equal(code, 130);
    assert.match(io.err(), /stopped; seeds 2\.\.3 did not run/);
    assert.equal((await stopped("1..1")).code, 0);
    await inDirectory({ empty: "# nothing\n" }, async (directory) => {
      const empty = await run(["sim", "--script", join(directory, "empty")]);
      assert.equal(empty.code, 2);
      assert.match(empty.io.err(), /empty has no command/);
    });
  });

  it("rejects a range without a seed", async () => {
    const { code, io } = await run(["sim", "--seeds", "10..1"]);
    assert.equal(code, 2);
    assert.match(io.err(), /--seeds wants a range such as 1..100/);
  });
});

describe("serve", () => {
  const CONFIG = [
    "tickTime=2000",
    "dataDir=data",
    "initLimit=10",
    "syncLimit=5",
    "server.1=a:2888:3888;2181",
    "server.2=b:2888:3888;2181",
    "server.3=c:2888:3888:observer;2181",
    "nio.numWorkerThreads=4",
    "snapCuont=7",
    "ssl.keyStore.password=hunter2",
  ];

  it("--check-config prints values with their sources, and which have no effect", async () => {
    await inDirectory({ "zoo.cfg": CONFIG.join("\n"), myid: "2\n" }, async (directory) => {
      const args = ["serve", "--check-config", "zoo.cfg", "--set", "syncLimit=9"];
      const { code, io } = await run([...args, "-DdataDir=" + directory], fakeIo({}, directory));
      assert.equal(code, 0, io.err());
      const out = io.out();
      for (
        const wanted of [
          /^mode +quorum$/m,
          /^myid +2$/m,
          /^clients +\*:2181$/m,
          /^ {2}server\.3=c:2888:3888:observer;0\.0\.0\.0:2181$/m,
          /^ {2}syncLimit=9 +--set$/m,
          /^ {2}tickTime=2000 +zoo\.cfg:1$/m,
          /^ {2}nio\.numWorkerThreads=4 +zoo\.cfg:8: this server has no such threads$/m,
          /^ {2}ssl\.keyStore\.password=\*\*\* +zoo\.cfg:10$/m,
          /^ {2}zookeeper\.snapCuont=7$/m,
        ]
      ) assert.match(out, wanted);
      assert.match(io.err(), /warning: zoo\.cfg:9: .*did you mean snapCount\?/);
      assert.ok(!(out + io.err()).includes("hunter2"));
    });
  });

  it("--check-config warns that no client can connect without a client port", async () => {
    const members = CONFIG.map((line) => line.replace(/;.*/, ""));
    await inDirectory({ "zoo.cfg": members.join("\n"), myid: "2\n" }, async (directory) => {
      const args = ["serve", "--check-config", "zoo.cfg", "-DdataDir=" + directory];
      const { code, io } = await run(args, fakeIo({}, directory));
      assert.equal(code, 0, io.err());
      assert.match(io.err(), /warning: clientPort is not set: no client can connect/);
    });
  });

  it("--check-config refuses what serve refuses, in the same words", async () => {
    const text = join(root, "README.md");
    const tls = ["secureClientPort=2281", "ssl.clientAuth=none"];
    const rows: [string[], RegExp][] = [
      [["secureClientPort=2281"], /ssl\.keyStore\.location is not set, and TLS needs it/],
      [
        ["secureClientPort=2281", "ssl.keyStore.location=/none/key.jks", "ssl.clientAuth=none"],
        /no such file or folder \(\/none\/key\.jks\)/,
      ],
      [
        ["secureClientPort=2281", "ssl.keyStore.location=/none/key.pfx"],
        /cannot be told by its name \(\/none\/key\.pfx\); set ssl\.keyStore\.type/,
      ],
      [
        [...tls, `ssl.keyStore.location=${text}`, "ssl.keyStore.type=JKS"],
        /this JKS store cannot be used: .*README\.md/,
      ],
      [
        [...tls, "ssl.clientHostnameVerification=true"],
        /names of clients cannot be checked while fips-mode is on/,
      ],
      [
        [...tls, "ssl.keyStore.location=a.pem", "ssl.enabledProtocols=TLSv1.1"],
        /ssl\.enabledProtocols=TLSv1\.1 has no protocol that is offered/,
      ],
      [
        ["admin.enableServer=true", "admin.forceHttps=true"],
        /ssl\.quorum\.keyStore\.location is not set/,
      ],
      [["java.security.auth.login.config=/none/jaas.conf"], /\/none\/jaas\.conf/],
      [["quorum.auth.enableSasl=true"], /SASL between members/],
      [
        ["audit.enable=true", "auditlog.file=audit.log", "log.dir=/none"],
        /the audit log cannot be written: .*no such file or folder \(\/none\/audit\.log\)/,
      ],
      [["enforce.auth.enabled=true", "enforce.auth.schemes=sasl"], /there are no users/],
      [["enforce.auth.enabled=true", "enforce.auth.schemes=ensemble"], /the enforced schemes/],
      [
        [
          "enforce.auth.enabled=true",
          "enforce.auth.schemes=digest",
          "DigestAuthenticationProvider.enabled=false",
        ],
        /authentication scheme digest is not available/,
      ],
    ];
    for (const [settings, why] of rows) {
      const args = ["serve", ...settings.flatMap((setting) => ["--set", setting])];
      const checked = await run([...args, "--check-config"]);
      assert.equal(checked.code, 2, settings.join()); // else a server would start now
      assert.match(checked.io.err(), why);
      const served = await run(args);
      assert.equal(served.code, 2);
      assert.equal(served.io.err(), checked.io.err());
    }
  });

  it("--check-config shows values as people write them", async () => {
    const settings = ["autopurge.purgeInterval=1", "readonlymode.enabled=true"];
    const args = settings.flatMap((setting) => ["--set", setting]);
    const { io } = await run(["serve", "--check-config", ...args]);
    assert.match(io.out(), /^ {2}autopurge\.purgeInterval=1 +--set$/m);
    assert.match(io.out(), /^ {2}readonlymode\.enabled=true +--set$/m);
  });

  it("--check-config shows no secrets of unknown keys", async () => {
    const config = [...CONFIG, "my.own.password=hunter3", "my.own.password=hunter4"];
    await inDirectory({ "zoo.cfg": config.join("\n"), myid: "2\n" }, async (directory) => {
      for (const form of [[], ["--json"]]) {
        const args = ["serve", "--check-config", "zoo.cfg", "-DdataDir=" + directory, ...form];
        const { code, io } = await run(args, fakeIo({}, directory));
        assert.equal(code, 0, io.err());
        assert.match(io.out(), /zookeeper\.my\.own\.password\W+\*\*\*/);
        assert.doesNotMatch(io.out() + io.err(), /hunter/);
      }
    });
  });

  it("a file that exists but cannot be read is not reported as missing", async () => {
    await inDirectory({ "zoo.cfg": CONFIG.join("\n") }, async (directory) => {
      symlinkSync("myid", join(directory, "myid")); // a link to itself cannot be read
      const args = ["serve", "--check-config", "zoo.cfg", "-DdataDir=" + directory];
      const { code, io } = await run(args, fakeIo({}, directory));
      assert.equal(code, 2);
      assert.match(io.err(), /Error processing .*myid/);
      assert.doesNotMatch(io.err(), /missing/);
    });
  });

  it("--check-config --all lists every key", async () => {
    const { code, io } = await run(["serve", "--check-config", "--all"]);
    assert.equal(code, 0);
    assert.match(io.out(), /^ {2}maxClientCnxns=60 +default \[S\] connections per client/m);
    assert.match(io.out(), /^ {2}tickTime=2000 +built in \[A\]/m);
    assert.ok(io.out().split("\n").length > 250);
  });

  it("--check-config --json is valid JSON, also for a configuration with errors", async () => {
    const good = await run(["serve", "--check-config", "--json"]);
    const told = JSON.parse(good.io.out());
    assert.deepEqual([told.ok, told.mode, told.client.port], [true, "standalone", 2181]);
    const bad = await run(["serve", "--check-config", "--json", "--set", "tickTime=x"]);
    assert.equal(bad.code, 2);
    assert.equal(JSON.parse(bad.io.out()).complaints[0].key, "tickTime");
  });

  it("errors go to stderr and set the exit code", async () => {
    const missing = await run(["serve", "--check-config", "/nowhere/zoo.cfg"]);
    assert.equal(missing.code, 2);
    assert.match(missing.io.err(), /^error: .*file is missing/);
    await inDirectory({ "zoo.cfg": CONFIG.join("\n"), myid: "9" }, async (directory) => {
      const args = ["serve", "--check-config", "zoo.cfg", "--set", `dataDir=${directory}`];
      const { code, io } = await run(args, fakeIo({}, directory));
      assert.equal(code, 1);
      assert.match(io.err(), /My id 9 is not in the peer list/);
    });
  });

  it("stores an absolute path of its file, for any working directory", async () => {
    await inDirectory({ "zoo.cfg": CONFIG.join("\n"), myid: "1" }, (directory) => {
      const io = fakeIo({}, directory);
      const order = readServe(["zoo.cfg", "--set", `dataDir=${directory}`], io);
      assert.ok(typeof order !== "number", io.err());
      assert.equal(order.config.configPath, join(directory, "zoo.cfg"));
      return Promise.resolve();
    });
  });

  it("port and folder given as options override the file and --set", async () => {
    await inDirectory({ "zoo.cfg": "dataDir=/a\nclientPort=1" }, (directory) => {
      const rows = [["--set", "dataDir=/b"], ["zoo.cfg"]].map((args) => {
        const own = ["--client-port", "2182", "--data-dir", "/d"];
        const order = readServe([...args, ...own], fakeIo({}, directory));
        assert.ok(typeof order !== "number");
        return [order.config.client?.port, order.config.dataDir];
      });
      assert.deepEqual(rows, [[2182, "/d"], [2182, "/d"]]);
      return Promise.resolve();
    });
    const { code, io } = await run(["serve", "--client-port", "many"]);
    assert.equal(code, 2);
    assert.match(io.err(), /^error: --client-port: .*clientPort=many/m);
  });

  it("accepts the four forms of arguments", async () => {
    const ports = [[], ["2182", "/d"], ["2183", "/d", "500", "3"]].map((words) => {
      const order = readServe(words, fakeIo());
      assert.ok(typeof order !== "number");
      return [order.config.client?.port, order.config.maxClientCnxns, order.config.tickTimeMs];
    });
    assert.deepEqual(ports, [[2181, 60, 2000], [2182, 0, 3000], [2183, 3, 500]]);
    assert.equal(await serve.run(["1", "2", "3", "4", "5"], fakeIo()), 2);
  });

  it("log level and format come from options, then from variables", async () => {
    const env = { ZKPEER_LOG_LEVEL: "error,zab=debug", ZKPEER_LOG_FORMAT: "json" };
    const order = readServe(["--log-format", "text"], fakeIo(env));
    assert.ok(typeof order !== "number");
    assert.deepEqual([order.config.logLevel, order.format], ["error,zab=debug", "text"]);
    const io = fakeIo();
    assert.equal(await serve.run(["--log-level", "loud"], io), 2);
    assert.match(io.err(), /--log-level wants LEVEL or LEVEL,AREA=LEVEL, not loud/);
    assert.equal(await serve.run(["--log-format", "xml"], fakeIo()), 2);
  });

  it("shows no secret, even if a key is given twice", () => {
    const text = "dataDir=d\nssl.keyStore.password=hunter2\nssl.keyStore.password=hunter3";
    const result = loadConfig({
      path: "zoo.cfg",
      readFile: (path) => path === "zoo.cfg" ? text : null,
    });
    assert.ok(result.ok && result.warnings.length === 1);
    assert.ok(!JSON.stringify(result.warnings).includes("hunter"));
  });
});

describe("a runtime", () => {
  it("on Windows starts no server, and points to WSL in one line", async () => {
    const before = Object.getOwnPropertyDescriptor(process, "platform") ?? {};
    for (const name of ["serve", "ensemble", "testbed"]) {
      await run([name, "--help"]); // loads the module on the real system
      Object.defineProperty(process, "platform", { value: "win32", configurable: true });
      const { code, io } = await run([name]).finally(() =>
        Object.defineProperty(process, "platform", before)
      );
      assert.deepEqual(
        [code, io.err()],
        [2, `zkpeer ${name}: a server cannot run on Windows; run it in WSL\n`],
      );
    }
  });

  it("that is too old is reported with the oldest version that works", () => {
    assert.match(
      complaintAbout({ node: "18.20.4" }) ?? "",
      /needs Node 20\.0 .* this is 18\.20\.4/,
    );
    assert.match(complaintAbout({ node: "24.0.0", deno: "2.2.15" }) ?? "", /needs Deno 2\.3/);
  });

  it("that is new enough is not reported", () => {
    assert.equal(complaintAbout({ node: "20.0.0" }), null);
    assert.equal(complaintAbout({ node: "20.11.1", deno: "2.3.0" }), null);
    assert.equal(complaintAbout({ node: "24.0.0", deno: "3.0.0" }), null);
  });

  it("is refused by a server if it is a Deno before 2.9", () => {
    for (const deno of ["2.3.0", "2.8.3"]) {
      const message = new RegExp(`needs Deno 2.9 or later, and this is ${deno}`);
      assert.throws(() => checkSystem({ node: "24.0.0", deno }), { code: "CONFIG", message });
    }
    for (const deno of [undefined, "2.9.0", "2.10.1", "3.0.0"]) {
      checkSystem({ node: "24.0.0", deno });
    }
  });
});
