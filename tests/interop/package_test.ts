// The npm package as users get it: packed by `npm pack`, installed from a git address, linked from
// a folder. Each is used in an empty folder with an empty home, as on a new machine.
// Runs first: it is long.

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { connect, startEnsemble, startServer, textOf } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts } from "../support/servers/java.ts";
import { denoPath } from "../support/servers/zkpeer.ts";
import { CAPTURE, EXAMPLES, VECTORS, WHO_LEADS } from "../support/wire_page.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const page = readFileSync(join(root, "docs/program/embedding.md"), "utf8");

/** The import line of embedding.md, used for a write and a read. The program must end by itself. */
const [importLine] = /^import \{.*\} from "zkpeer.*";$/m.exec(page) ?? assert.fail("no import");
const PROGRAM = `${importLine}
const server = await startServer();
const zk = connect(server.connectString);
await zk.create("/hello", new TextEncoder().encode("world"));
console.log(new TextDecoder().decode((await zk.get("/hello")).data ?? undefined));
await zk.close();
await server.stop();
const ensemble = await startEnsemble({ members: 3 });
console.log(ensemble.members.length);
await ensemble.stop();
`;
const STRICT = {
  compilerOptions: {
    target: "ES2022",
    module: "NodeNext",
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    types: [],
    lib: ["ES2022", "DOM"],
    noEmit: true,
  },
  files: ["program.ts"],
};

/** The ways to get the package. Each takes an installation or a build of its own. */
const WAYS = rows(["packed", "sources", "git", "link"], ["packed"]);

describe("the npm package", () => {
  let place = "";
  let env = {};

  before(() => {
    place = mkdtempSync(join(tmpdir(), "zkpeer-package-"));
    mkdirSync(join(place, "home"));
    const { PATH = "" } = process.env;
    // npm's own settings contain the registry; the rest of the home is empty.
    const config = process.env.npm_config_userconfig ?? join(process.env.HOME ?? "", ".npmrc");
    env = {
      PATH,
      HOME: join(place, "home"),
      npm_config_userconfig: config,
      npm_config_loglevel: "error",
    };
    for (const [name, value] of Object.entries(process.env)) {
      if (
        /^(npm_config_registry|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE|https?_proxy|no_proxy)$/i.test(
          name,
        )
      ) {
        env[name] = value;
      }
    }
  });
  after(() => rmSync(place, { recursive: true, force: true }));

  const run = (cwd, ...command) =>
    execFileSync(command[0], command.slice(1), { cwd, env, encoding: "utf8", timeout: 300_000 });

  /** A project with the package, in an empty folder. */
  function projectWith(name, source) {
    const folder = join(place, name);
    mkdirSync(folder);
    writeFileSync(join(folder, "package.json"), '{ "type": "module", "private": true }');
    run(folder, "npm", "install", "--no-audit", "--no-fund", source);
    return folder;
  }

  /** Runs the program of README.md as plain JavaScript, and as TypeScript with strict settings. */
  function usedBy(folder) {
    writeFileSync(join(folder, "program.js"), PROGRAM);
    assert.equal(run(folder, "node", "program.js"), "world\n3\n");
    writeFileSync(join(folder, "program.ts"), PROGRAM);
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(STRICT));
    run(folder, "node", join(root, "node_modules", "typescript", "bin", "tsc"), "-p", ".");
  }

  /** Runs `zkpeer serve`, connects a client, and ends the server by SIGTERM. */
  async function serves(folder) {
    const [port] = await freePorts(1);
    const words = ["serve", "--client-port", String(port), "--data-dir", "./data"];
    const command = join(folder, "node_modules", ".bin", "zkpeer");
    const server = startChild([command, ...words], {
      cwd: folder,
      env,
      logFile: join(folder, "server.log"),
    });
    try {
      const zk = connect(`127.0.0.1:${port}`);
      await zk.create("/a", null);
      await zk.close();
      assert.ok(existsSync(join(folder, "data", "version-2")));
    } finally {
      server.kill("SIGTERM");
    }
    assert.equal((await server.exited).code, 143, server.log());
  }

  it("as packed: serves, and works in plain and in strict programs", async () => {
    const out = run(root, "npm", "pack", "--silent", "--pack-destination", place).trim();
    const folder = projectWith("packed", join(place, out.split("\n").at(-1) ?? ""));
    await serves(folder);
    usedBy(folder);
    assert.match(run(folder, "npx", "zkpeer", "version"), /^zkpeer \d/);
    // This command starts a file of the package.
    const conform = "conform client --program node-zookeeper-client --only client/1 --wait 60";
    const zkpeer = ["env", `NODE_PATH=${join(root, "node_modules")}`, "npx", "zkpeer"];
    assert.match(run(folder, ...zkpeer, ...conform.split(" ")), /must 1\/1/);
  });

  it("as packed: zkpeer/client loads no code of a server", () => {
    const files = new Set([
      join(place, "packed/node_modules/zkpeer/dist/lib/host/wiring/client.js"),
    ]);
    const rooms = new Set();
    for (const file of files) {
      const code = readFileSync(file, "utf8");
      for (const [, path] of code.matchAll(/(?:from|import) "(\.[^"]+)"/g)) {
        files.add(join(dirname(file), path));
      }
      for (const [, room] of code.matchAll(/^\/\/ lib\/(?:server\/)?(\w+)\//gm)) rooms.add(room);
    }
    assert.deepEqual(
      ["client", "requests", "peer", "zab", "store", "admin", "cli"].filter((room) =>
        rooms.has(room)
      ),
      ["client"],
    );
  });

  /** Compiles programs against the packed file, and runs each on Node and on Deno. */
  async function printWhatTheySay(examples, options = {}) {
    const folder = join(place, "packed");
    const files = examples.map((_, at) => `example${at}.ts`);
    files.forEach((file, at) => writeFileSync(join(folder, file), examples[at].code));
    const compilerOptions = {
      ...STRICT.compilerOptions,
      noEmit: false,
      skipLibCheck: true,
      ...options,
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    const inFolder = (program, ...words) =>
      promisify(execFile)(program, words, {
        cwd: folder,
        env: { ...env, NO_COLOR: "1" },
        timeout: 120_000,
      });
    await inFolder("node", join(root, "node_modules", "typescript", "bin", "tsc"), "-p", ".");
    for (const [at, { output, args = [] }] of examples.entries()) {
      for (const command of [["node", `example${at}.js`], [denoPath(), "run", "-qA", files[at]]]) {
        assert.deepEqual({ ...await inFolder(...command, ...args) }, {
          stdout: output,
          stderr: "",
        });
      }
    }
  }

  it("as packed: the examples of the client's manual compile, and print what they say", async () => {
    const server = await startServer();
    try {
      const examples = ["typescript_client", "recipes", "../test/conformance_ci"]
        .flatMap((name) =>
          readFileSync(join(root, `docs/program/${name}.md`), "utf8").match(
            /(?<=```ts\n)[^]*?(?=```)/g,
          )
        )
        .map((code) => code.replaceAll("127.0.0.1:2181", server.connectString));
      await printWhatTheySay(examples.map((code) => ({
        code,
        output: code.match(/(?<=console\.log.*; +\/\/ ).*\n/g).join(""),
      })));
    } finally {
      await server.stop();
    }
  });

  it("as packed: the examples of the codec compile, and print what they say", async () => {
    cpSync(join(root, CAPTURE), join(place, "packed", CAPTURE));
    await using bed = await startEnsemble();
    await using zk = connect(bed.connectString);
    const { leader } = bed.state();
    const config = textOf((await zk.get("/zookeeper/config")).data);
    const [, host, port] = new RegExp(`^server\\.${leader}=([^:]+):\\d+:(\\d+)`, "m").exec(config);
    const output = `server ${leader} leads; this one is leading\n`;
    const types = { types: ["node"], typeRoots: [join(root, "node_modules/@types")] };
    await printWhatTheySay([...EXAMPLES, { code: WHO_LEADS, output, args: [host, port] }], types);
  });

  it("as packed: has the test vectors", () => {
    const packed = join(place, "packed/node_modules/zkpeer/docs/program/wire_vectors.json");
    assert.ok(readFileSync(packed).equals(readFileSync(VECTORS)));
  });

  /** A copy of the project's files, without anything that is installed or built. */
  function cloneAs(name) {
    const clone = join(place, name);
    const files = execFileSync("git", ["ls-files", "-co", "--exclude-standard", "-z"], {
      cwd: root,
    });
    for (const file of files.toString().split("\0").filter((f) => f && existsSync(join(root, f)))) {
      cpSync(join(root, file), join(clone, file), { recursive: true });
    }
    return clone;
  }

  if (WAYS.includes("sources")) {
    it("as the sources of a clone: works through tsx in a program outside it", () => {
      const clone = cloneAs("sources");
      run(clone, "npm", "install", "--no-audit", "--no-fund");
      const byPath = importLine.replace(/"zkpeer.*"/, '"./sources/mod.ts"');
      writeFileSync(join(place, "program.mts"), PROGRAM.replace(importLine, byPath));
      const tsx = join(clone, "node_modules", ".bin", "tsx");
      assert.equal(run(place, tsx, "program.mts"), "world\n3\n");
    });
  }

  if (WAYS.includes("git")) {
    it("from a git address: serves, and works in plain and in strict programs", async () => {
      const clone = cloneAs("clone");
      const git = ["git", "-c", "user.name=test", "-c", "user.email=test@localhost"];
      run(clone, "git", "init", "--quiet");
      run(clone, "git", "add", ".");
      run(clone, ...git, "commit", "--quiet", "-m", "as it is");
      const folder = projectWith("from-git", `git+file://${clone}`);
      await serves(folder);
      usedBy(folder);
    });
  }

  if (WAYS.includes("link")) {
    it("linked from a checkout: works in programs, also by path on Deno", () => {
      const folder = projectWith("linked", root);
      usedBy(folder);
      const deno = "Deno" in globalThis ? [process.execPath] : ["npx", "-y", "deno@2"];
      const byPath = importLine.replace(/"zkpeer.*"/, JSON.stringify(join(root, "dist", "mod.js")));
      const elsewhere = join(place, "deno");
      mkdirSync(elsewhere);
      writeFileSync(join(elsewhere, "program.js"), PROGRAM.replace(importLine, byPath));
      assert.equal(run(elsewhere, ...deno, "run", "-A", "program.js"), "world\n3\n");
      const words = ["install", "--global", "-A", "--root", elsewhere, "--name", "zkpeer"];
      run(elsewhere, ...deno, ...words, join(root, "dist", "lib", "cli", "main.js"));
      const PATH = `${dirname(deno[0])}:${env.PATH}`;
      const said = execFileSync(join(elsewhere, "bin", "zkpeer"), ["version"], {
        env: { ...env, PATH },
        encoding: "utf8",
      });
      assert.match(said, /^zkpeer \d/);
    });
  }
});
