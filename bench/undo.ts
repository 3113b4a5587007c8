// Measures how `restore --into` and `diff` grow from 10,000 to 100,000 znodes. Each command runs in a
// process of its own, and reports its work without the start of the runtime.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { connect, startServer } from "../mod.ts";
import { fakeIo, runHere } from "../tests/support/fakes/io.ts";
import { zkpeerCommand } from "../tests/support/servers/zkpeer.ts";
import { fill, OWNER, TOP } from "../tests/undo/accident.ts";

const SIZES = [10_000, 100_000];
const settings = ["extendedTypesEnabled=true"];

type Cost = Record<string, number>;

async function costHere(args: readonly string[]): Promise<Cost> {
  await runHere([args[0], "--help"]);
  const [began, before] = [performance.now(), process.cpuUsage()];
  let rss = 0;
  const sample = (): void => void (rss = Math.max(rss, process.memoryUsage().rss));
  const timer = setInterval(sample, 50);
  const { code, err } = await runHere(args, fakeIo({ ZK_RESTORE_PASSWORD: "bench" }));
  clearInterval(timer);
  sample();
  assert.equal(code, 0, err);
  const { user, system } = process.cpuUsage(before);
  return {
    "wall ms": performance.now() - began,
    "processor ms": (user + system) / 1000,
    "peak MiB": rss / 2 ** 20,
  };
}

async function costOf(...args: string[]): Promise<Cost> {
  const [program, ...words] = zkpeerCommand(
    undefined,
    [],
    undefined,
    fileURLToPath(import.meta.url),
  );
  return JSON.parse((await promisify(execFile)(program, [...words, "--child", ...args])).stdout);
}

async function measure(znodes: number): Promise<Record<string, Cost>> {
  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-bench-undo-"));
  try {
    const source = await startServer({ dataDir, settings });
    const zk = connect(source.connectString);
    await zk.auth("digest", OWNER);
    await fill(zk, znodes);
    await zk.close();
    await source.stop();
    await using target = await startServer({ settings });
    const restore = [
      "restore",
      dataDir,
      "--to",
      "latest",
      "--confirm",
      "--path",
      TOP,
      "--into",
      target.connectString,
    ];
    return {
      restore: await costOf(...restore),
      "restore again": await costOf(...restore, "--auth", OWNER),
      diff: await costOf("diff", dataDir, "--from", "1"),
    };
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

const [mode, ...args] = process.argv.slice(2);
if (mode === "--child") console.log(JSON.stringify(await costHere(args)));
else if (mode !== undefined) {
  console.log(`compares restore and diff at ${SIZES.join(" and ")} znodes; no options`);
} else {
  const [small, large] = [await measure(SIZES[0]), await measure(SIZES[1])];
  for (const [name, cost] of Object.entries(small)) {
    for (const [unit, less] of Object.entries(cost)) {
      const more = large[name][unit];
      console.log(
        `${name}, ${unit}: ${less.toFixed(0)} and ${more.toFixed(0)}, ratio ${
          (more / less).toFixed(1)
        }`,
      );
    }
  }
}
