// Runs Kafka and the recipes of Curator and kazoo against a Java server, each recipe through a proxy
// of its own that notes its requests and may take an operation away.
//
// A program gets the server's address, then `RECIPE=ADDRESS` for each recipe, and runs them side by
// side. It prints `RECIPE cut` to have the recipe's connections cut, and at the end `RECIPE ok` or
// `RECIPE failed: WHY`.

import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { toHex } from "../../../lib/base/hex_bytes.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { writeRequest } from "../../../lib/codec/wire/client.ts";
import * as curator from "../clients/curator.ts";
import { scripts } from "../clients/install.ts";
import * as kafka from "../clients/kafka.ts";
import * as kazoo from "../clients/kazoo.ts";
import { startFaulty } from "../planted_faults/faulty_server.ts";
import { lacking, operationsIn } from "../planted_faults/lacking.ts";
import { prepare, standalone } from "../servers/java.ts";

export const JAVA = "3.9.6";
/** A recipe that waits has set its watch after this time. */
const CUT_MS = 1_500;

const fromSource = (dir, source) => [
  ...["java", "-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"],
  ...["-cp", `${join(dir, "jars")}/*`, join(scripts, source)],
];

export const PROGRAMS = [
  {
    name: "Kafka",
    version: kafka.VERSION,
    installed: kafka.installed,
    command: (dir) => fromSource(dir, "kafka/KafkaTrial.java"),
    recipes: ["broker"],
  },
  {
    name: "Curator",
    version: curator.version,
    installed: curator.installed,
    command: (dir) => fromSource(dir, "java/CuratorTrials.java"),
    recipes: [
      ...["InterProcessMutex", "InterProcessReadWriteLock", "InterProcessSemaphoreV2"],
      ...["LeaderLatch", "LeaderSelector", "DistributedBarrier", "DistributedDoubleBarrier"],
      ...["DistributedAtomicLong", "SharedCount", "SimpleDistributedQueue"],
      ...["CuratorCache", "PathChildrenCache", "TreeCache", "NodeCache"],
      ...["PersistentNode", "PersistentTtlNode", "GroupMember"],
    ],
  },
  {
    name: "kazoo",
    version: kazoo.VERSION,
    installed: kazoo.installed,
    command: (dir) => kazoo.kazooCommand(dir, "kazoo_trials.py"),
    recipes: [
      ...["Lock", "ReadLock", "WriteLock", "Semaphore", "Election", "Barrier", "DoubleBarrier"],
      ...["Counter", "Queue", "LockingQueue", "Party", "SetPartitioner", "NonBlockingLease"],
      ...["DataWatch", "ChildrenWatch", "TreeCache"],
    ],
  },
];

/** Calls `work` with a Java server that has no data, and with a folder. */
export async function withJava(work) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-applications-"));
  const java = await standalone(await prepare(JAVA), {
    dir,
    settings: { tickTime: "2000", maxClientCnxns: "0" },
    jvmArgs: ["-Dzookeeper.extendedTypesEnabled=true"],
  });
  try {
    return await work(java.clientPort, dir);
  } finally {
    await java.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** A proxy that keeps, as hex, the first request of each kind. Pings depend on the moment. */
async function startRecorder(port, without, answer) {
  const requests = new Map();
  const proxy = await startFaulty(port, () => {
    const fault = without === null ? {} : lacking(without, answer);
    const request = (frame) => {
      const kind = operationsIn(frame).join();
      if (frame.header.type !== OpCode.ping && !requests.has(kind)) {
        const out = new Output();
        writeRequest(out, frame);
        requests.set(kind, toHex(out.take()));
      }
      return fault.request?.(frame);
    };
    return { ...fault, request };
  });
  return { proxy, requests, result: null };
}

/** By recipe: its `requests`, and its `result`, which is `ok` or begins with `failed`. */
export const runRecipes = (program, recipes, without = null, answer = undefined) =>
  withJava(async (port, dir) => {
    const runs = new Map();
    for (const recipe of recipes) runs.set(recipe, await startRecorder(port, without, answer));
    const [command, ...words] = program.command(program.installed.dir);
    const trials = Array.from(runs, ([recipe, { proxy }]) => `${recipe}=127.0.0.1:${proxy.port}`);
    const child = spawn(command, [...words, `127.0.0.1:${port}`, ...trials], { cwd: dir });
    let errors = "";
    child.stderr.on("data", (chunk) => errors = (errors + chunk).slice(-2_000));
    for await (const line of createInterface({ input: child.stdout })) {
      const [, recipe, said] = /^(\w+) (cut|ok|failed: .*)$/.exec(line) ?? [];
      const run = runs.get(recipe);
      if (said === "cut") setTimeout(run.proxy.cut, CUT_MS);
      else if (run !== undefined) run.result = said;
    }
    await Promise.all(Array.from(runs.values(), ({ proxy }) => proxy.stop()));
    return new Map(Array.from(runs, ([recipe, { requests, result }]) => {
      if (result === null) throw new Error(`${program.name} ${recipe} has no result\n${errors}`);
      return [recipe, { requests: [...requests.values()], result }];
    }));
  });
