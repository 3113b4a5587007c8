// The examples of testing.md, run as they are printed there: each one starts `zkpeer testbed`
// with a real client library and gives it orders.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { adopt } from "../support/servers/child.ts";
import { install, scripts } from "../support/clients/install.ts";
import { installed as kazoo } from "../support/clients/kazoo.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const page = readFileSync(join(root, "docs", "test", "testing.md"), "utf8");

/** The blocks of code in this language. */
const blocks = (language) =>
  Array.from(
    page.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "gms")),
    ([, code]) => code,
  );

let dir;

/** Runs a command to its end, with `zkpeer` on the PATH. Returns what it printed. */
function run(command, cwd = dir) {
  const env = {
    ...process.env,
    TMPDIR: join(dir, "tmp"),
    PATH: `${join(dir, "bin")}:${process.env.PATH}`,
  };
  delete env.NODE_TEST_CONTEXT; // Node would not run tests within a test
  const child = spawn(command[0], command.slice(1), {
    cwd,
    stdio: ["ignore", "pipe", "pipe"],
    env,
  });
  adopt(child);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (data) => void (output += new TextDecoder().decode(data)));
  }
  return new Promise((done, failed) => {
    child.on("error", failed);
    child.on("close", (code) => code === 0 ? done(output) : failed(new Error(output)));
  });
}

const curator = await install({
  name: "curator-jars",
  needs: [["java", "-version"], ["javac", "-version"], ["mvn", "-v"]],
  steps: [[
    "mvn",
    "-q",
    "-B",
    "-f",
    join(scripts, "java", "pom.xml"),
    "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies",
    "-DoutputDirectory={dir}/jars",
  ]],
  sources: ["java/pom.xml"],
});
const go = await install({
  name: "go-zookeeper-module",
  needs: [["go", "version"]],
  steps: [["go", "mod", "download", "-C", join(scripts, "go")]],
  sources: ["go/go.mod", "go/go.sum"],
});
const lacks = (installed) => "why" in installed ? installed.why : false;

describe("the examples of docs/test/testing.md", () => {
  before(() => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-examples-"));
    for (const name of ["bin", "tmp"]) mkdirSync(join(dir, name));
    const command = join(root, "lib", "cli", "zkpeer.mjs");
    writeFileSync(join(dir, "bin", "zkpeer"), `#!/bin/sh\nexec node "${command}" "$@"\n`, {
      mode: 0o755,
    });
  });

  after(() => rmSync(dir, { recursive: true, force: true }));

  it("TypeScript", async () => {
    const installed = join(dir, "node_modules", "zkpeer");
    mkdirSync(installed, { recursive: true });
    const exports = { ".": "./mod.mjs" };
    writeFileSync(join(installed, "package.json"), JSON.stringify({ name: "zkpeer", exports }));
    const mod = JSON.stringify(new URL("../../mod.ts", import.meta.url));
    writeFileSync(join(installed, "mod.mjs"), `export * from ${mod};\n`);
    const file = join(dir, "example.test.mts");
    writeFileSync(file, blocks("ts")[0]);
    assert.match(await run(["npx", "tsx", "--test", file], root), /pass 1\b/);
  });

  it("Python, with kazoo", { skip: lacks(kazoo) }, async () => {
    writeFileSync(join(dir, "example.py"), blocks("python")[0]);
    assert.match(await run([join(kazoo.dir, "env", "bin", "python"), "example.py"]), /^passed$/m);
  });

  it("Java, with Curator", { skip: lacks(curator) }, async () => {
    const classpath = `${dir}:${join(curator.dir, "jars")}/*`;
    const files = blocks("java").map((code) => {
      const name = `${/^public class (\w+)/m.exec(code)?.[1]}.java`;
      writeFileSync(join(dir, name), code);
      return name;
    });
    await run(["javac", "-cp", classpath, ...files]);
    const output = await run(["java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "ExpiryTest"]);
    assert.match(output, /^passed$/m);
  });

  it("Go, with go-zookeeper", { skip: lacks(go) }, async () => {
    const folder = join(dir, "go");
    mkdirSync(folder);
    for (const name of ["go.mod", "go.sum"]) {
      copyFileSync(join(scripts, "go", name), join(folder, name));
    }
    writeFileSync(join(folder, "worker_test.go"), blocks("go")[0]);
    assert.match(await run(["go", "test", "."], folder), /^ok\b/m);
  });

  it("leave no folder of a server behind", () => {
    const left = readdirSync(join(dir, "tmp")).filter((name) => name.startsWith("zkpeer-"));
    assert.deepEqual(left, []);
  });
});
