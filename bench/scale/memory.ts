// The memory of a server after a full garbage collection. Without one, a figure would mostly show
// when the collector last ran.

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { TestServer } from "../../tests/support/servers/java.ts";
import { eventually } from "../../tests/support/until.ts";
import type { Entrant } from "../support/entrants.ts";
import { residentBytes } from "../support/servers.ts";

/** In bytes. */
export interface Memory {
  /** Java's heap, or V8's heap and all array buffers. */
  readonly live: number;
  /** For Java, this shows only how much of its fixed heap it has touched. */
  readonly resident: number;
}

const HOOK = fileURLToPath(new URL("./memory_hook.mjs", import.meta.url));

/** Prepares an entrant for {@link ownMemory}. */
export function withMemoryHook(entrant: Entrant): Entrant {
  const { launch } = entrant;
  const option = launch.runtime === "deno" ? "--preload" : "--import";
  const runtimeArgs = [...launch.runtimeArgs ?? [], `${option}=${HOOK}`];
  return { ...entrant, launch: { ...launch, runtimeArgs } };
}

export async function ownMemory(server: TestServer): Promise<Memory> {
  const from = server.log().length;
  server.kill("SIGUSR2");
  const [, live] = await eventually(
    () => /live bytes: (\d+)\n/.exec(server.log().slice(from)),
    `${server.name} does not report its memory`,
  );
  return { live: Number(live), resident: residentBytes(server.pid) };
}

/** The histogram collects garbage first, and has the same form under every collector. */
export async function javaMemory({ pid }: TestServer): Promise<Memory> {
  const { stdout } = await promisify(execFile)("jcmd", [String(pid), "GC.class_histogram"]);
  const live = /^Total +\d+ +(\d+)/m.exec(stdout)?.[1];
  if (live === undefined) throw new Error(`jcmd printed no total: ${stdout.slice(-200)}`);
  return { live: Number(live), resident: residentBytes(pid) };
}
