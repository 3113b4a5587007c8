// Tries each file of a release as a user would: installs it outside the checkout, looks for its
// licences, runs it at a terminal, and lets it serve a client. An archive for another processor runs
// under qemu-user.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import process from "node:process";
import { freePorts } from "../../../lib/host/net/free_ports.ts";
import { connect } from "../../../lib/host/wiring/client.ts";
import { shownAtTerminal } from "../../support/terminal.ts";
import { eventually, within } from "../../support/until.ts";
import type { Architecture, Artifact } from "./build.ts";
import { ExitCode, run } from "./checkout.ts";

const HOST = "127.0.0.1";
/** An emulated start on a busy machine takes minutes. */
const LIMIT_MS = 600_000;
const BUNDLED = ["lossless-json", "pako", "zod"];

/** The processor's name in qemu and in Debian, and its number in the header of a program. */
const PROCESSORS = {
  x64: { qemu: "x86_64", debian: "amd64", machine: 62 },
  arm64: { qemu: "aarch64", debian: "arm64", machine: 183 },
} as const;

export async function tryAll(artifacts: readonly Artifact[], folder: string): Promise<ExitCode> {
  console.log(run(folder, ["cat", "SHA256SUMS"]));
  const results: string[] = [];
  for (const artifact of artifacts) {
    const result = await tryOne(artifact).catch((error) => `FAILED: ${error.message}`);
    console.log(`${basename(artifact.path)}: ${result}`);
    results.push(result);
  }
  if (results.some((result) => result.startsWith("FAILED"))) return ExitCode.failed;
  const isComplete = results.every((result) => result.startsWith("served"));
  return isComplete ? ExitCode.passed : ExitCode.incomplete;
}

async function tryOne({ kind, path, version }: Artifact): Promise<string> {
  const home = fs.mkdtempSync(join(tmpdir(), "zkpeer-trial-"));
  try {
    if (kind === "npm") {
      await serve(installPackage(path, home), home, version);
      return `served a client on Node ${run(home, ["node", "--version"])}`;
    }
    const command = installArchive(path, home, kind);
    const isNative = kind === process.arch;
    if (!isNative && !emulate(home, kind)) {
      const { debian } = PROCESSORS[kind];
      return `NOT RUN: install qemu-user, libc6-${debian}-cross and libgcc-s1-${debian}-cross`;
    }
    await serve(command, home, version);
    return `served a client${isNative ? "" : " under qemu-user; not run on a real processor"}`;
  } finally {
    fs.rmSync(home, { recursive: true, force: true });
  }
}

/** The files with the licences of what Deno contains, each with words that it must have. */
const IN_THE_RUNTIME = {
  "deno-crates": "Tokio Contributors\n\nPermission is hereby granted",
  "node-v8-icu": "the V8 project authors",
  typescript: "Apache License",
};

function mustHave(folder: string, files: readonly string[]): void {
  for (const file of files) assert.ok(fs.statSync(join(folder, file)).size > 0, `${file} is empty`);
}

/** Loads each entry in both ways, and returns the command. */
function installPackage(path: string, home: string): string {
  run(home, ["npm", "install", "--prefix", home, "--no-audit", path]);
  const licences = [
    "LICENSE",
    "dist/uplot/LICENSE",
    ...BUNDLED.map((name) => `dist/${name}.LICENSE`),
  ];
  mustHave(join(home, "node_modules/zkpeer"), [...licences, "CHANGELOG.md"]);
  const { exports } = JSON.parse(
    fs.readFileSync(join(home, "node_modules/zkpeer/package.json"), "utf8"),
  );
  for (const entry of Object.keys(exports).map((name) => join("zkpeer", name))) {
    run(home, ["node", "-e", "require(process.argv[1]); import(process.argv[1])", entry]);
  }
  return join(home, "node_modules/.bin/zkpeer");
}

/** Returns the command. */
function installArchive(path: string, home: string, architecture: Architecture): string {
  run(home, ["tar", "-xzf", path, "--strip-components=1"]);
  const licences = ["deno", "koffi", "uplot", ...BUNDLED].map((name) => `licenses/${name}`);
  const koffi = `lib/zkpeer/node_modules/@koromix/koffi-linux-${architecture}/package.json`;
  mustHave(home, ["LICENSE", "NOTICE", ...licences, "CHANGELOG.md", koffi]);
  for (const [name, text] of Object.entries(IN_THE_RUNTIME)) {
    const found = fs.readFileSync(join(home, "licenses", name), "utf8");
    assert.ok(found.includes(text), `licenses/${name} lacks "${text}"`);
  }
  const machine = fs.readFileSync(join(home, "lib/deno")).readUInt16LE(18);
  assert.equal(machine, PROCESSORS[architecture].machine, "lib/deno is for another processor");
  return join(home, "bin/zkpeer");
}

/** Puts a script that calls qemu in the place of the runtime. False: a package is missing. */
function emulate(home: string, architecture: Architecture): boolean {
  const { qemu } = PROCESSORS[architecture];
  const libraries = `/usr/${qemu}-linux-gnu`;
  if (spawnSync(`qemu-${qemu}`, ["--version"]).status !== 0) return false;
  if (!fs.existsSync(join(libraries, "lib/libgcc_s.so.1"))) return false;
  const deno = join(home, "lib/deno");
  fs.renameSync(deno, `${deno}.real`);
  // qemu's default for arm64 authenticates pointers, which is very slow to emulate.
  const cpu = architecture === "arm64" ? "cortex-a72" : "max";
  const script = `#!/bin/sh\nexec qemu-${qemu} -cpu ${cpu} -L ${libraries} "$0.real" "$@"\n`;
  fs.writeFileSync(deno, script, { mode: 0o755 });
  return true;
}

async function serve(command: string, home: string, version: string): Promise<void> {
  const shown = shownAtTerminal([command, "version"]);
  assert.match(shown, /^zkpeer \d[^\n]*\n$/, `a terminal shows more than the version:\n${shown}`);
  const [port] = await freePorts(1, HOST);
  const settings = [`dataDir=${home}/data`, `clientPort=${port}`, `clientPortAddress=${HOST}`];
  fs.writeFileSync(join(home, "zoo.cfg"), [...settings, "admin.enableServer=false"].join("\n"));
  const server = spawn(command, ["serve", "zoo.cfg"], { cwd: home });
  let log = "";
  for (const stream of [server.stdout, server.stderr]) stream.on("data", (text) => log += text);
  const ended = once(server, "close");
  const hasEnded = (): boolean => server.exitCode !== null || server.signalCode !== null;
  try {
    const hasStarted = (): boolean => log.includes("listening for clients") || hasEnded();
    await eventually(hasStarted, () => `no start:\n${log}`, { limitMs: LIMIT_MS });
    assert.ok(!hasEnded(), `the server has ended:\n${log}`);
    assert.ok(log.includes(`zkpeer ${version},`), `the log does not name ${version}:\n${log}`);
    await within(writeAndRead(port), LIMIT_MS, () => `no answer:\n${log}`);
    server.kill("SIGTERM");
    await within(ended, LIMIT_MS, () => `no end after SIGTERM:\n${log}`);
    assert.ok(log.includes("Exiting with code 143"), `no orderly end:\n${log}`);
  } finally {
    if (!hasEnded()) server.kill("SIGKILL");
    await ended;
  }
}

async function writeAndRead(port: number): Promise<void> {
  await using zk = await connect(`${HOST}:${port}`);
  const data = new TextEncoder().encode("released");
  await zk.create("/trial", data);
  assert.deepEqual([...(await zk.get("/trial")).data ?? []], [...data]);
}
