// Records every TCP segment to and from the loopback addresses of a recording with tcpdump, and
// stores what a strict reassembly needs. Needs root and tcpdump. Only used to record the fixtures.

import { spawn, spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { adopt } from "../../../lib/host/launch/child.ts";

/** The counts that tcpdump prints at its end. */
export interface RecorderCounts {
  readonly captured: number;
  readonly dropped: number;
}

export interface Recorder {
  /** Waits until no more packets arrive, stops tcpdump and returns its counts. */
  stop(): Promise<RecorderCounts>;
}

/** Null when this machine can record, otherwise the reason. */
export function recorderUnavailable(): string | null {
  const probe = spawnSync("tcpdump", ["--version"], { stdio: "ignore" });
  if (probe.error !== undefined) {
    return "tcpdump is not installed (Debian: apt-get install tcpdump)";
  }
  return process.getuid?.() === 0 ? null : "recording loopback needs root";
}

/** Starts to record all TCP traffic of `network` (such as `127.0.7.0/24`) to a pcap file. */
export async function startRecorder(
  network: string,
  file: string,
  device = "lo",
): Promise<Recorder> {
  const child = spawn("tcpdump", [
    ...["-i", device, "-s", "0", "-B", "65536", "-n", "-U", "--immediate-mode"],
    ...["-Z", "root", "-w", file, `(tcp or icmp) and net ${network}`],
  ], { stdio: ["ignore", "ignore", "pipe"] });
  let said = "";
  child.stderr.on("data", (data) => said += data);
  const ended = new Promise<void>((resolve) => child.on("close", () => resolve()));
  let over = false;
  ended.then(() => over = true);
  adopt(child);
  while (!said.includes("listening on")) {
    if (over) throw new Error(`tcpdump: ${said}`);
    await wait(20);
  }
  return {
    async stop() {
      for (let size = -1; size !== statSync(file).size;) {
        size = statSync(file).size;
        await wait(300);
      }
      child.kill("SIGINT");
      await ended;
      const count = (pattern: RegExp) => {
        const found = pattern.exec(said)?.[1];
        if (found === undefined) throw new Error(`tcpdump: no count in ${said}`);
        return Number(found);
      };
      return {
        captured: count(/(\d+) packets? captured/),
        dropped: count(/(\d+) packets? dropped by kernel/),
      };
    },
  };
}
