// Releases of client libraries, and copies of kazoo with a bug, each with the command of a program
// for `zkpeer conform client`.

import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ownPath } from "../../../../lib/host/paths.ts";
import { install, type Installed, scripts } from "../install.ts";
import { installed, VERSION } from "../kazoo.ts";
import { PURE } from "../npm.ts";

export interface Release {
  readonly title: string;
  readonly installed: Installed;
  /** Runs in the folder of the installation. */
  readonly command: readonly string[];
}

const here = join(scripts, "conform");

const programs = ownPath("lib/tools/conform/client/programs");

export const nodeClient: Release = {
  title: `node-zookeeper-client ${PURE}`,
  installed: { dir: ownPath(".") },
  command: ["node", join(programs, "node_program.cjs")],
};

export const kazoo: Release = {
  title: `kazoo ${VERSION}`,
  installed,
  command: ["env/bin/python", join(programs, "kazoo_program.py")],
};

/** A copy of kazoo in `folder`, in one of whose files `bug` stands before the statement `at`. */
export function kazooThat(what, folder, file, at, bug): Release {
  if ("dir" in installed) {
    const lib = join(installed.dir, "env", "lib");
    const copy = join(folder, "kazoo");
    cpSync(join(lib, readdirSync(lib)[0], "site-packages", "kazoo"), copy, { recursive: true });
    const source = readFileSync(join(copy, file), "utf8");
    writeFileSync(join(copy, file), source.replace(at, `${bug}; $&`));
  }
  const command = ["env", `PYTHONPATH=${folder}`, ...kazoo.command];
  return { title: `a kazoo that ${what}`, installed, command };
}

export const zkstream = async (version: string): Promise<Release> => ({
  title: `zkstream ${version}`,
  installed: await install({
    name: `zkstream-${version}`,
    needs: [["npm", "--version"], ["node", "--version"]],
    steps: [
      ["npm", "init", "-y"],
      ["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", `zkstream@${version}`],
    ],
  }),
  command: ["node", join(here, "zkstream_program.cjs")],
});

/** One installation has both releases, so that their dependencies are compiled once. */
const crates = await install({
  name: "zookeeper-client-for-conform",
  needs: [["cargo", "--version"], ["cc", "--version"]],
  steps: [
    ["cp", "-r", `${here}/rust/.`, "."],
    ...["0.11.0", "0.11.1"].flatMap((version) => [
      ["cargo", "add", "--quiet", `zookeeper-client@=${version}`, "--features", "tokio"],
      ["cargo", "build", "--quiet", "--target-dir", "target"],
      ["mv", "target/debug/conform", version],
    ]),
    ["rm", "-r", "target"],
  ],
  sources: ["conform/rust/Cargo.toml", "conform/rust/src/main.rs"],
});

export const rustClient = (version: "0.11.0" | "0.11.1"): Release => ({
  title: `Rust's zookeeper-client ${version}`,
  installed: crates,
  command: [`./${version}`],
});

export const aiozk: Release = {
  title: "aiozk 0.32.0",
  installed: await install({
    name: "aiozk-0.32.0",
    needs: [["python3", "--version"]],
    steps: [
      ["python3", "-m", "venv", "env"],
      ["env/bin/pip", "install", "--quiet", "aiozk==0.32.0"],
    ],
  }),
  command: ["env/bin/python", join(here, "aiozk_program.py")],
};
