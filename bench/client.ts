// Compares our client, as the package has it, with the two clients on npm. All run on Node against
// one zkpeer server. Each row shows the faster of the two.

import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { whole } from "../lib/base/text/kinds.ts";
import { install } from "../tests/support/clients/install.ts";
import { NATIVE_CLIENT, PURE_CLIENT } from "../tests/support/clients/npm.ts";
import { inTurn, type Side } from "./support/contest.ts";
import { entrantsOf } from "./support/entrants.ts";
import { optionsOf, refuse } from "./support/options.ts";
import { ownContender } from "./support/servers.ts";
import { median, type Row, rowsOf, tableOf } from "./support/table.ts";

const ROOT = fileURLToPath(new URL("../", import.meta.url));
const WORKS = [
  { name: "getData, 500 in flight", call: "get", inFlight: 500, expected: { atLeast: 2 } },
  { name: "setData, 500 in flight", call: "set", inFlight: 500, expected: { atLeast: 2 } },
  { name: "getData, one at a time", call: "get", inFlight: 1, expected: null },
];

interface Library extends Side {
  round(work: object): Promise<number>;
  stop(): void;
}

function startLibrary(label: string, folder: string, hosts: string): Library {
  const words = [join(ROOT, "bench/support/client_load.mjs"), label, folder, hosts];
  const child = spawn("node", words, { stdio: ["pipe", "pipe", "inherit"] });
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    label,
    isServer: false,
    targets: [],
    pids: () => [Number(child.pid)],
    async round(work) {
      child.stdin.write(`${JSON.stringify(work)}\n`);
      return Number((await answers.next()).value ?? refuse(`${label} has ended`));
    },
    stop: () => void child.stdin.end(),
  };
}

const { options } = optionsOf({
  name: "client",
  summary: "compare our client with the clients on npm",
  options: { rounds: { kind: whole(1, 1000), fallback: 5, help: "rounds that count" } },
});
execFileSync("node", [join(ROOT, ".ci/build_package.mjs")]);
const folders = new Map([["zkpeer", ROOT]]);
for (
  const [name, recipe] of Object.entries({
    "node-zookeeper-client": PURE_CLIENT,
    zookeeper: NATIVE_CLIENT,
  })
) {
  const installed = await install(recipe);
  folders.set(name, "dir" in installed ? installed.dir : refuse(installed.why));
}

const dir = mkdtempSync(join(tmpdir(), "zkpeer-bench-"));
const [entrant] = entrantsOf({ runtime: null, "runtime-args": null, beside: null, limit: false });
const { server } = await ownContender(entrant).start(dir);
const hosts = `${server.clientHost}:${server.clientPort}`;
const sides = [...folders].map(([name, folder]) => startLibrary(name, folder, hosts));
try {
  const rows: Row[] = [];
  for (const work of WORKS) {
    const { figures } = await inTurn(
      sides,
      { warm: 2, counted: options.rounds },
      (side) => Promise.resolve({ round: () => side.round(work), end: () => Promise.resolve() }),
    );
    const best = median(figures[1]) > median(figures[2]) ? 1 : 2;
    const facts = { ...work, title: `${work.name} (${sides[best].label})`, unit: "/s" };
    rows.push(...rowsOf(facts, [sides[0], sides[best]], [figures[0], figures[best]]));
  }
  console.log(tableOf(rows, "npm"));
} finally {
  for (const side of sides) side.stop();
  await server.stop();
  rmSync(dir, { recursive: true });
}
