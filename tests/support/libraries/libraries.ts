// The client libraries that go through the bad days: how each one's driver is built and started,
// and those of its habits on which the exceptions of judge.ts depend.

import { join } from "node:path";
import process from "node:process";
import { installC, libraryOf } from "../clients/c_library.ts";
import { installed as curator } from "../clients/curator.ts";
import { install, type Installed, scripts } from "../clients/install.ts";
import { installed as kazoo, kazooCommand } from "../clients/kazoo.ts";
import { PURE_CLIENT } from "../clients/npm.ts";
import { defaultJvmArgs, javaUnavailable, prepare, WITHOUT_DNS } from "../servers/java.ts";
import { ownRuntime } from "../servers/zkpeer.ts";

/** The release of the servers that zkpeer is compared with, and of Apache's Java client. */
export const JAVA = "3.9.5";

export interface Library {
  readonly name: string;
  /** When it gives up on a server that sends nothing. `idle`: only while it sends no requests. */
  readonly notices: "always" | "idle" | "never";
  /** After which share of the timeout it does so. */
  readonly patience: number;
  /** It sends a read of its own after each handshake. */
  readonly readsAtConnect: boolean;
  /** It may call a session expired without having heard that from a server. */
  readonly endsSessions: boolean;
  readonly command: readonly string[];
}

const USUAL = { notices: "always", patience: 2 / 3, readsAtConnect: false, endsSessions: false };
const NEVER_NOTICES = { notices: "never", patience: Infinity };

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
    ["java", ...defaultJvmArgs, WITHOUT_DNS, "-cp", `${jars}:${classes}`].concat(words);
  const netty = "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty";
  const own = ownRuntime === "deno" ? ["run", "-A", "--no-check"] : ["--import", "tsx"];
  const libraries = [
    { name: "Java with NIO", command: java(classpath, "Driver"), endsSessions: true },
    { name: "Java with Netty", command: java(classpath, netty, "Driver"), endsSessions: true },
    {
      name: "Curator",
      command: java(curatorJars, "CuratorDriver"),
      endsSessions: true,
      readsAtConnect: true,
    },
    { name: "C", command: ["env", `LD_LIBRARY_PATH=${libraryOf(c)}`, join(c, "driver")] },
    { name: "kazoo", command: kazooCommand(kazoo.dir, "drivers/kazoo_driver.py"), notices: "idle" },
    { name: "go-zookeeper", command: [join(go, "driver")] },
    {
      name: "node-zookeeper-client",
      command: ["node", join(drivers, "node_driver.cjs"), node],
      ...NEVER_NOTICES,
    },
    {
      name: "crate zookeeper",
      command: [join(rust, "zookeeper_driver")],
      ...NEVER_NOTICES,
      endsSessions: true,
    },
    {
      name: "crate zookeeper-client",
      command: [join(rust, "zookeeper_client_driver")],
      patience: 2 / 5,
      endsSessions: true,
    },
    {
      name: "zkpeer/client",
      command: [process.execPath, ...own, join(drivers, "own_driver.ts")],
      endsSessions: true,
    },
  ];
  return { libraries: libraries.map((library) => ({ ...USUAL, ...library })) };
}
