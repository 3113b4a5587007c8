// The client libraries that go through the bad days: how each one's driver is built and started,
// and whether it notices a silent server. The test checks that claim, and leader_changes.md has it.

import { join } from "node:path";
import process from "node:process";
import { installC, libraryOf } from "../clients/c_library.ts";
import { installed as curator } from "../clients/curator.ts";
import { install, type Installed, scripts } from "../clients/install.ts";
import { installed as kazoo, kazooCommand } from "../clients/kazoo.ts";
import { PURE_CLIENT } from "../clients/npm.ts";
import { defaultJvmArgs, javaUnavailable, prepare } from "../servers/java.ts";
import { ownRuntime } from "../servers/zkpeer.ts";

/** The release of the servers that zkpeer is compared with, and of Apache's Java client. */
export const JAVA = "3.9.5";

export interface Library {
  readonly name: string;
  /** When it gives up on a server that sends nothing. `idle`: only while it sends no requests. */
  readonly notices: "always" | "idle" | "never";
  /** It may call a session expired without having heard that from a server. */
  readonly endsSessions: boolean;
  readonly command: readonly string[];
}

const ASK_THE_SERVER = ["C", "kazoo", "go-zookeeper", "node-zookeeper-client"];
const drivers = join(scripts, "drivers");
const JAVA_SOURCES = ["drivers/Driver.java", "drivers/CuratorDriver.java"];
const RUST_DRIVERS = ["zookeeper_driver", "zookeeper_client_driver"];

const installJava = (jars: string): Promise<Installed> =>
  install({
    name: "driver-java",
    needs: [["javac", "-version"]],
    steps: [["javac", "-cp", jars, "-d", ".", ...JAVA_SOURCES.map((file) => join(scripts, file))]],
    sources: JAVA_SOURCES,
  });

const installGo = (): Promise<Installed> =>
  install({
    name: "driver-go",
    needs: [["go", "version"]],
    steps: [
      ["cp", "-r", join(scripts, "go"), "module"],
      // Debian's Go 1.19 lacks the option -C.
      ["sh", "-c", "cd module && go build -buildvcs=false -o ../driver ./driver"],
    ],
    sources: ["go/driver/main.go", "go/go.mod", "go/go.sum"],
  });

const installRust = (): Promise<Installed> =>
  install({
    name: "driver-rust",
    needs: [["cargo", "--version"], ["cc", "--version"]],
    steps: [
      ["cp", "-r", `${drivers}/rust/.`, "."],
      ["cargo", "build", "--quiet", "--target-dir", "target"],
      ["mv", ...RUST_DRIVERS.map((name) => `target/debug/${name}`), "."],
      ["rm", "-r", "target"],
    ],
    sources: ["Cargo.toml", ...RUST_DRIVERS.map((name) => `src/bin/${name}.rs`)]
      .map((file) => `drivers/rust/${file}`),
  });

/** All libraries, or why one of them cannot be installed. */
export async function installLibraries(): Promise<{ libraries: Library[]; why?: string }> {
  const lacking = javaUnavailable(JAVA) ?? curator.why ?? kazoo.why;
  if (lacking !== undefined) return { libraries: [], why: lacking };
  const curatorJars = join(curator.dir, "jars", "*");
  const all = await Promise.all(
    [installJava(curatorJars), installC(), installGo(), install(PURE_CLIENT), installRust()],
  );
  const why = all.find((installed) => "why" in installed)?.why;
  if (why !== undefined) return { libraries: [], why };
  const [classes, c, go, node, rust] = all.map(({ dir }) => dir);
  const { classpath } = await prepare(JAVA);
  const java = (jars: string, ...words: string[]) =>
    ["java", ...defaultJvmArgs, "-cp", `${jars}:${classes}`].concat(words);
  const netty = "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty";
  const own = ownRuntime === "deno" ? ["run", "-A", "--no-check"] : ["--import", "tsx"];
  const rows: [string, Library["notices"], string[]][] = [
    ["Java with NIO", "always", java(classpath, "Driver")],
    ["Java with Netty", "always", java(classpath, netty, "Driver")],
    ["Curator", "always", java(curatorJars, "CuratorDriver")],
    ["C", "always", ["env", `LD_LIBRARY_PATH=${libraryOf(c)}`, join(c, "driver")]],
    ["kazoo", "idle", kazooCommand(kazoo.dir, "drivers/kazoo_driver.py")],
    ["go-zookeeper", "always", [join(go, "driver")]],
    ["node-zookeeper-client", "never", ["node", join(drivers, "node_driver.cjs"), node]],
    ["crate zookeeper", "never", [join(rust, "zookeeper_driver")]],
    ["crate zookeeper-client", "always", [join(rust, "zookeeper_client_driver")]],
    ["zkpeer/client", "always", [process.execPath, ...own, join(drivers, "own_driver.ts")]],
  ];
  return {
    libraries: rows.map(([name, notices, command]) => ({
      name,
      notices,
      command,
      endsSessions: !ASK_THE_SERVER.includes(name),
    })),
  };
}
