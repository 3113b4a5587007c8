// Runs our own server as a child process in the same way as java.ts runs Java's, so that tests can
// treat both alike. Uses the runtime of the test by default.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { startChild } from "./child.ts";
import { asServer, freePorts, type TestServer } from "./java.ts";

export type Runtime = "deno" | "node";

const root = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))));

/** The runtime of this test. */
export const ownRuntime: Runtime = "Deno" in globalThis ? "deno" : "node";

/** What runs as the server. */
export interface Launch {
  readonly runtime?: Runtime;
  /** The binary of the runtime, if it is not the usual one. */
  readonly executable?: string;
  /** Arguments for the runtime before the script's name, such as `["--expose-gc"]`. */
  readonly runtimeArgs?: readonly string[];
  /** Another checkout of zkpeer whose server runs; this one by default. */
  readonly checkout?: string;
  /** Another script in place of our command line. */
  readonly script?: string;
  /** Another program in place of both the runtime and the script. */
  readonly program?: string;
}

export interface ZkpeerOptions extends Launch {
  /** The server's folder, with zoo.cfg, data and the log. */
  readonly dir: string;
  /** The content of zoo.cfg. */
  readonly cfg: string;
  /** The address for four-letter words. */
  readonly clientHost: string;
  readonly clientPort: number;
  /** The content of `myid` in the data folder, if given. */
  readonly myid?: number;
  /** Additional arguments of `zkpeer serve`, such as `["--set", "key=value"]`. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The file for the server's output; `server.log` in `dir` by default. */
  readonly logTo?: string;
}

/** Starts one server with a given configuration. Does not wait until it serves. */
export function startZkpeer(options: ZkpeerOptions): TestServer {
  const { dir, cfg, clientHost, clientPort, runtime = ownRuntime, checkout = root } = options;
  const dataDir = /^dataDir=(.*)$/m.exec(cfg)?.[1];
  if (dataDir === undefined) throw new Error("zkpeer: the configuration has no dataDir");
  mkdirSync(dataDir, { recursive: true });
  if (options.myid !== undefined) writeFileSync(join(dataDir, "myid"), `${options.myid}\n`);
  const cfgFile = join(dir, "zoo.cfg");
  writeFileSync(cfgFile, cfg);
  const command = options.program === undefined
    ? zkpeerCommand(runtime, options.runtimeArgs, checkout, options.script, options.executable)
    : [options.program];
  const child = startChild([...command, "serve", cfgFile, ...(options.args ?? [])], {
    logFile: options.logTo ?? join(dir, "server.log"),
    cwd: checkout,
    env: options.env,
  });
  return asServer(child, { name: `zkpeer on ${runtime}`, dir, clientHost, clientPort });
}

/**
 * The command that starts our command line from the checkout; command name and arguments follow.
 * On Deno it is the shipped `bin/zkpeer`, so a command has only the permissions that users give it.
 * No process stays in between, so signals reach the server itself. `script` runs in place of the
 * command line. With a script, another checkout or `runtimeArgs`, Deno gets all permissions.
 */
export function zkpeerCommand(
  runtime: Runtime = ownRuntime,
  runtimeArgs?: readonly string[],
  checkout: string = root,
  script?: string,
  executable?: string,
): string[] {
  const main = script ?? join(checkout, "lib", "cli", "main.ts");
  const args = runtimeArgs ?? [];
  if (runtime === "deno") {
    const deno = executable ?? denoPath();
    if (checkout === root && script === undefined && runtimeArgs === undefined) {
      const archive = process.env.ZKTEST_BUILT_HOME; // by tests/run.ts
      if (archive && executable === undefined) return [join(archive, "bin", "zkpeer")];
      return ["env", `DENO=${deno}`, join(root, "lib", "deploy", "bin", "zkpeer")];
    }
    const hasFlags = args.some(isV8Flags); // Deno takes this option once
    const flags = hasFlags ? [] : taskFlags(checkout);
    return [deno, "run", "-A", "--no-check", ...flags, ...args, main];
  }
  const node = executable ?? (ownRuntime === "node" ? process.execPath : "node");
  const built = process.env.ZKTEST_BUILT; // by tests/run.ts
  return built !== undefined && checkout === root && script === undefined
    ? [node, ...args, join(built, "lib", "cli", "main.js")]
    : [node, "--import", "tsx", ...args, main];
}

const isV8Flags = (word: string): boolean => word.startsWith("--v8-flags");

const flagsOfCheckout = new Map<string, string[]>();

/** The engine's flags that the users of that checkout get on this machine. */
function taskFlags(checkout: string): string[] {
  const flags = flagsOfCheckout.get(checkout) ?? launchWords(checkout).filter(isV8Flags);
  flagsOfCheckout.set(checkout, flags);
  return flags;
}

function launchWords(checkout: string): string[] {
  const program = join(checkout, "lib", "cli", "deno_flags.ts");
  return execFileSync(denoPath(), ["run", "-A", program], { encoding: "utf8" }).split("\n");
}

let deno: string | undefined;

/** The binary of Deno. */
export function denoPath(): string {
  if (ownRuntime === "deno") return process.execPath;
  deno ??= spawnSync("npx", ["-y", "deno@2", "eval", "console.log(Deno.execPath())"], {
    encoding: "utf8",
  }).stdout.trim();
  return deno;
}

/** The zoo.cfg of a standalone server that listens on one address of this machine. */
export function standaloneCfg(
  at: { dir: string; host: string; port: number },
  settings: Readonly<Record<string, string>> = {},
): string {
  const all = {
    tickTime: "500",
    dataDir: join(at.dir, "data"),
    clientPort: String(at.port),
    clientPortAddress: at.host,
    "4lw.commands.whitelist": "*",
    "admin.enableServer": "false",
    ...settings,
  };
  return Object.entries(all).map(([key, value]) => `${key}=${value}\n`).join("");
}

/**
 * A standalone server of ours that is already serving; the counterpart of java.ts's `standalone`.
 */
export async function standaloneZkpeer(
  options:
    & { dir: string; host?: string; settings?: Readonly<Record<string, string>> }
    & Pick<ZkpeerOptions, "args" | "runtime" | "runtimeArgs" | "env">,
): Promise<TestServer> {
  const { dir, host = "127.0.0.1", settings, ...rest } = options;
  const [port = 0] = await freePorts(1, host);
  mkdirSync(dir, { recursive: true });
  const cfg = standaloneCfg({ dir, host, port }, settings);
  const server = startZkpeer({ dir, cfg, clientHost: host, clientPort: port, ...rest });
  await server.waitServing();
  return server;
}
