// Run by flush_time_test.ts, in a process of its own because it stops itself. Something delays one
// flush of a log, and the program prints the time that counts for the disk, and the whole time.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { callsNow } from "../../../lib/host/disk/calls_now.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { callsOffTheLoop } from "../../../lib/host/disk/file_thread.ts";
import { SHORT_FLUSH } from "../../../lib/host/disk/patience.ts";
import { pooledCallsOf } from "../../../lib/host/disk/pool.ts";
import { ignoreHarmlessSignals } from "../../../lib/host/system/harmless_signals.ts";

const [dir, delay] = process.argv.slice(2);
const DELAY_MS = Number(delay);
const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DELAY_MS);

function stop() {
  const script = `kill -STOP $PPID; sleep ${DELAY_MS / 1000}; kill -CONT $PPID`;
  spawnSync("sh", ["-c", script]);
}

/** `during` runs while a flush is under way. `lateMs` delays its end, as a slow disk does. */
async function measure(name, { mayWait = false, during = () => {}, lateMs = 0 }) {
  let isArmed = false;
  const calls = (call, args, ended) => {
    const isHit = isArmed && call === "write";
    const late = (error) => setTimeout(() => ended(error, undefined, lateMs), lateMs);
    (mayWait ? pooledCallsOf("log") : callsOffTheLoop())(
      call,
      args,
      isHit && lateMs > 0 ? late : ended,
    );
    if (isHit) during();
  };
  const now = { ...callsNow, fdatasync: () => isArmed && during() };
  const disk = new HostDisk({ mayWait, calls, now });
  const path = join(dir, name);
  const flush = () => {
    disk.write(path, 0, new Uint8Array(mayWait ? 1 : SHORT_FLUSH + 1));
    return new Promise((resolve) => disk.flush(path, (fault, diskMs) => resolve(fault ?? diskMs)));
  };
  await flush();
  isArmed = true;
  const begun = performance.now();
  const diskMs = await flush();
  const wholeMs = performance.now() - begun;
  isArmed = false;
  return [name, { diskMs, wholeMs, nextMs: await flush() }];
}

ignoreHarmlessSignals();
console.log(JSON.stringify(Object.fromEntries([
  await measure("a member is stopped", { during: stop }),
  await measure("the loop of a member is busy", { during: block }),
  await measure("a standalone server is stopped", { mayWait: true, during: stop }),
  await measure("the disk of a member is slow", { lateMs: DELAY_MS }),
  await measure("the disk of a standalone server is slow", { mayWait: true, during: block }),
])));
