// The packed package in a CommonJS project: under Jest with its defaults, and compiled by tsc.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { install } from "../support/clients/install.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const TSC = join(root, "node_modules/typescript/bin/tsc");
const JEST = "30.2.0";
const jest = await install({
  name: `jest-${JEST}`,
  needs: [["npm", "--version"], ["node", "--version"]],
  steps: [
    ["npm", "init", "-y"],
    ["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", `jest@${JEST}`],
  ],
});

const JEST_TEST = `
const { connect, isZkError, ZkError } = require("zkpeer/client");
const whole = require("zkpeer");
jest.setTimeout(120_000);

test("a server and a client", async () => {
  const server = await whole.startServer();
  const zk = connect(server.connectString);
  await zk.create("/text", "world");
  await zk.create("/bytes", new Uint8Array([1]));
  await zk.create("/buffer", Buffer.from("b"));
  expect(await zk.getText("/text")).toBe("world");
  const error = await zk.get("/missing").catch((error) => error);
  expect([isZkError(error), error instanceof Error]).toEqual([true, true]);
  expect(whole.ZkError).toBe(ZkError);
  const lock = await zk.lock("/lock", { signal: AbortSignal.timeout(60_000) });
  await lock[Symbol.asyncDispose]();
  await zk.close();
  await server.stop();
});

test("an ensemble", async () => {
  const ensemble = await whole.startEnsemble();
  const zk = connect(ensemble.connectString);
  expect(await zk.create("/a")).toBe("/a");
  await zk.close();
  await ensemble.stop();
});

test("an error of Node's resolver", async () => {
  const server = await whole.startServer();
  const failure = await new Promise((done) => require("node:fs").stat("missing", done));
  const lookup = jest.spyOn(require("node:dns"), "lookup");
  lookup.mockImplementation((...args) => setImmediate(args.at(-1), failure));
  let zk;
  const fault = await new Promise((done) => {
    zk = connect(server.connectString.replace("127.0.0.1", "localhost"), {
      onLost: (_, fault) => done(fault),
    });
  });
  await zk.close();
  await server.stop();
  expect(fault.cause).toBe(failure);
});
`;

const PROGRAM = `
import { startServer } from "zkpeer";
import { connect, type ZkClient } from "zkpeer/client";
import { ZkError } from "zkpeer/mod.ts";

async function main() {
  const server = await startServer();
  const zk: ZkClient = connect(server.connectString);
  await zk.create("/hello", "world");
  const error = await zk.get("/missing").catch((error: unknown) => error);
  console.log(await zk.getText("/hello"), error instanceof ZkError);
  await zk.close();
  await server.stop();
}
main();
// @ts-expect-error: the declarations were found
const wrong: ZkClient = 1;
`;

const REQUIRING = `
import zkpeer = require("zkpeer/client");
export const required = zkpeer;
export const fail = (zk: zkpeer.ZkClient) => zk.get("/missing").catch((error: unknown) => error);
`;

const IMPORTING = `
import { connect, isZkError, startServer, TransactionError, ZkClient, ZkError } from "zkpeer";
import { fail, required } from "./requiring.cjs";

class Own extends ZkError {}
const server = await startServer();
const [ours, theirs] = [connect(server.connectString), required.connect(server.connectString)];
const [our, their] = [await fail(ours), await fail(theirs)];
console.log("one copy", required.ZkError === ZkError);
console.log(our instanceof required.ZkError, isZkError(their), theirs instanceof ZkClient);
console.log(their instanceof TransactionError, our instanceof Own, new Error() instanceof ZkError);
await Promise.all([ours.close(), theirs.close()]);
await server.stop();
`;

describe("the package in a CommonJS project", () => {
  const place = mkdtempSync(join(tmpdir(), "zkpeer-commonjs-"));
  const project = join(place, "project");
  const write = (name, text) => writeFileSync(join(project, name), text);
  function run(...command) {
    const options = { cwd: project, encoding: "utf8", timeout: 300_000 };
    const { status, stdout, stderr } = spawnSync(command[0], command.slice(1), options);
    assert.equal(status, 0, stdout + stderr);
    return stdout;
  }
  /** Node before 20.19 has neither the feature nor its flag. */
  const canRequireModules = () => run("node", "-p", "process.features.require_module") === "true\n";
  const olderNode = () =>
    canRequireModules() ? ["node", "--no-experimental-require-module"] : ["node"];

  before(() => {
    // Another test packs the checkout, and two builds must not share a folder.
    const copy = join(place, "copy");
    for (const name of [".ci", "lib", "mod.ts", "package.json", "tsconfig.json"]) {
      cpSync(join(root, name), join(copy, name), { recursive: true });
    }
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
    const packed = execFileSync("npm", ["pack", "--silent"], { cwd: copy, encoding: "utf8" });
    mkdirSync(project);
    write("package.json", '{ "private": true }');
    run("npm", "install", "--no-audit", "--no-fund", join(copy, packed.trim().split("\n").at(-1)));
  });
  after(() => rmSync(place, { recursive: true, force: true }));

  it("works under Jest with its defaults", { skip: jest.why ?? false }, () => {
    write("zkpeer.test.js", JEST_TEST);
    run("node", join(jest.dir, "node_modules/jest/bin/jest.js"));
  });

  it("works after tsc --module commonjs, also on a Node that cannot require ES modules", () => {
    write("program.ts", PROGRAM);
    run("node", TSC, "--module", "commonjs", "--strict", "program.ts");
    assert.equal(run("node", "program.js"), "world true\n");
    assert.equal(run(...olderNode(), "program.js"), "world true\n");
  });

  for (const entry of ["zkpeer/client", "zkpeer/conform"]) {
    it(`has types for ${entry} that need no --target and no other entry`, () => {
      write("alone.ts", `export * from "${entry}";`);
      run("node", TSC, "--module", "commonjs", "--strict", "--noEmit", "alone.ts");
    });
  }

  it("has the same classes and types for a program that imports and requires it", () => {
    write("requiring.cts", REQUIRING);
    write("importing.mts", IMPORTING);
    run("node", TSC, "--module", "node16", "--target", "es2022", "--strict", "importing.mts");
    const said = (isOne) => `one copy ${isOne}\ntrue true true\nfalse false false\n`;
    assert.equal(run("node", "importing.mjs"), said(canRequireModules()));
    assert.equal(run(...olderNode(), "importing.mjs"), said(false));
  });
});
