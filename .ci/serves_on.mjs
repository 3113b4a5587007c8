// Starts a server on each of the given releases of Deno and connects to it 600 times: some releases
// stop accepting after 511 connections. The tests run on the newest release only.

import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

const CONNECTIONS = 600;

/** Resolves with the answer to `srvr`; rejects after five seconds. */
const ask = (port) =>
  new Promise((done, failed) => {
    const socket = connect(port, "127.0.0.1", () => socket.write("srvr"));
    let text = "";
    socket.setTimeout(5000, () => socket.destroy(new Error("no answer within 5 s")));
    socket.on("data", (bytes) => text += bytes);
    socket.on("error", failed);
    socket.on("close", () => text === "" ? failed(new Error("no answer")) : done(text));
  });

async function serve(release) {
  const prefix = resolve(".cache", `deno-${release}`);
  mkdirSync(prefix, { recursive: true });
  const install = ["install", "--prefix", prefix, "--no-save", `deno@${release}`];
  if (spawnSync("npm", install, { stdio: "ignore" }).status !== 0) {
    throw new Error(`npm cannot install deno@${release}`);
  }
  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-oldest-"));
  // The packages are those that npm has installed, so an old release downloads nothing itself.
  const packages = ["--node-modules-dir=manual", "--no-lock"];
  const args = ["run", "-A", "--no-check", ...packages, "lib/cli/main.ts", "serve"];
  const server = spawn(
    join(prefix, "node_modules", ".bin", "deno"),
    [...args, "--client-port", "0", "--data-dir", dataDir],
    { stdio: ["ignore", "inherit", "pipe"], detached: true },
  );
  const ended = new Promise((done) => server.on("close", done));
  try {
    let log = "";
    const port = await new Promise((done, failed) => {
      server.stderr.on("data", (text) => {
        log += text;
        const bound = /listening for clients at=\*:(\d+)/.exec(log);
        if (bound !== null) done(Number(bound[1]));
      });
      ended.then((code) => failed(new Error(`the server ended with ${code}:\n${log}`)));
    });
    for (let i = 0; i < CONNECTIONS; i++) await ask(port);
    console.log(`Deno ${release}: ${CONNECTIONS} connections answered`);
  } finally {
    if (server.exitCode === null) process.kill(-server.pid); // npm's command runs Deno as a child
    await ended;
    rmSync(dataDir, { recursive: true, force: true });
  }
}

for (const release of process.argv.slice(2)) await serve(release);
