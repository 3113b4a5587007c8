// Which servers of ours a benchmark measures: zkpeer on one or more runtimes, the zkpeer of other
// checkouts, and the servers that do no work (idle_server.ts and idle_server.c).

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { Options, Values } from "../../lib/base/text/options.ts";
import { type Launch, ownRuntime } from "../../tests/support/servers/zkpeer.ts";
import { compiled } from "./compiled.ts";
import { refuse, wordsOf } from "./options.ts";

export interface Entrant {
  readonly label: string;
  readonly launch: Launch;
  /** False: it has no tree and no elections, so only its requests can be measured. */
  readonly isServer: boolean;
}

export const ENTRANT_OPTIONS = {
  runtime: { value: "NAME,...", help: "what runs our servers: deno, node, or node@24" },
  "runtime-args": { value: "ARGS", help: "arguments of that runtime" },
  beside: { value: "DIR,...", help: "also measure the zkpeer of other checkouts" },
  "no-java": { help: "start no Java server" },
  limit: { help: "also measure servers that only read, flush and answer; needs cc" },
} as const satisfies Options;

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** The first one is zkpeer on the first runtime. */
export function entrantsOf(options: Omit<Values<typeof ENTRANT_OPTIONS>, "no-java">): Entrant[] {
  const runtimeArgs = wordsOf(options["runtime-args"] ?? "");
  const entrants = (options.runtime ?? ownRuntime).split(",").map((name): Entrant => ({
    label: ["zkpeer on", name, ...runtimeArgs].join(" "),
    launch: { ...launchOf(name), runtimeArgs },
    isServer: true,
  }));
  const [first] = entrants;
  for (const dir of checkoutsOf(options.beside)) entrants.push(ofCheckout(first, dir));
  if (options.limit) {
    const launch = { ...first.launch, script: here("./idle_server.ts") };
    const program = compiled("idle_server") ??
      refuse("--limit needs Linux and a C compiler named cc");
    entrants.push(
      { label: "a server that does no work", launch, isServer: false },
      { label: "the same in C", launch: { program }, isServer: false },
    );
  }
  return entrants;
}

/** Without Java, the others are compared with the last checkout of `--beside`, which goes last. */
export function withoutJava(entrants: readonly Entrant[]): Entrant[] {
  const rival = entrants.findLast(({ launch }) => launch.checkout !== undefined) ??
    refuse("--no-java needs another zkpeer to compare with; add --beside DIR");
  return [...entrants.filter((one) => one !== rival), rival];
}

/** The name of a folder may contain a comma. */
function checkoutsOf(text: string | null): string[] {
  if (text === null) return [];
  return existsSync(text) ? [text] : text.split(",");
}

/** The zkpeer in `dir`, on the same runtime. */
export function ofCheckout({ launch }: Entrant, dir: string): Entrant {
  const checkout = resolve(dir);
  if (!existsSync(join(checkout, "lib", "cli", "main.ts"))) {
    refuse(`${checkout} is not a checkout of zkpeer`);
  }
  return { label: `zkpeer of ${checkout}`, launch: { ...launch, checkout }, isServer: true };
}

function launchOf(name: string): Launch {
  if (name === "deno") return { runtime: name };
  if (!/^node(@\d[\d.]*)?$/.test(name)) {
    refuse(`--runtime takes deno, node, or a release such as node@24, not "${name}"`);
  }
  if (!existsSync(here("../../node_modules/tsx"))) refuse("Node needs `npm install` first");
  return { runtime: "node", executable: name === "node" ? undefined : installed(name) };
}

/** The binary in the npm package `node`. */
function installed(release: string): string {
  const prefix = here(`../../.cache/${release.replace("@", "-")}`);
  const binary = join(prefix, "node_modules", "node", "bin", "node");
  if (existsSync(binary)) return binary;
  console.error(`  installing ${release}`);
  spawnSync("npm", ["install", "--prefix", prefix, "--no-save", release], { stdio: "ignore" });
  return existsSync(binary) ? binary : refuse(`npm cannot install ${release}; is it a release?`);
}
