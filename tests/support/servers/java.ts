// Runs real Apache ZooKeeper servers and tools as child processes, as a reference for tests. All of
// them end with the test process, however that ends. Ensembles of several servers are in
// java_ensemble.ts, jars in java_dist.ts.

import { spawn } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { FREE_PORTS } from "../../../lib/host/net/free_ports.ts";
import { adopt, type Child, type ChildExit, startChild } from "./child.ts";
import { cacheRoot, compareVersions, type JavaDist, prepare as download } from "./java_dist.ts";
import { withCacheLock } from "../cache_lock.ts";
import { eventually, within } from "../until.ts";

export {
  cacheRoot,
  compareVersions,
  type JavaDist,
  JavaUnavailable,
  javaUnavailable,
  javaVersions,
  RECENT_RELEASES,
  SUPPORTED_RELEASES,
} from "./java_dist.ts";

/** For a small heap and a quick start. A test that measures something sets its own. */
export const defaultJvmArgs: readonly string[] = [
  "-Xmx256m",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "-XX:CompileThresholdScaling=5",
  "-Xshare:auto",
];

/** Java looks up the name of each address. A name server that does not answer costs it 10 s. */
export const WITHOUT_DNS = "-Djdk.net.hosts.file=/etc/hosts";

/** {@link defaultJvmArgs}, and the classes that {@link prepare} has archived. */
export function quickJvmArgs({ version }: JavaDist): readonly string[] {
  const archive = archiveOf(version);
  if (!existsSync(archive)) return defaultJvmArgs;
  // Java ignores an archive of other jars or of another JVM. Its warning would disturb a tool's output.
  return [...defaultJvmArgs, `-XX:SharedArchiveFile=${archive}`, "-Xlog:disable"];
}

const archiveOf = (version: string): string => join(cacheRoot(), "java", `${version}.jsa`);

const prepared = new Map<string, Promise<JavaDist>>();

/** Downloads a release and archives its classes, once per machine. Faults: `JavaUnavailable`. */
export function prepare(version: string): Promise<JavaDist> {
  const preparing = prepared.get(version) ?? withCacheLock(`java-${version}`, async () => {
    const isNew = !existsSync(archiveOf(version));
    const found = await (isNew
      ? withCacheLock("maven", () => download(version))
      : download(version));
    // An archive allows no folder before a jar.
    const [settings, ...jars] = found.classpath.split(":");
    const dist = { ...found, classpath: [...jars, settings].join(":") };
    if (!existsSync(archiveOf(dist.version))) await archiveClasses(dist);
    return dist;
  });
  prepared.set(version, preparing);
  return preparing;
}

/** Runs an ensemble of one member, which saves its loaded classes at its end. Needs Java 13. */
async function archiveClasses(dist: JavaDist): Promise<void> {
  const dir = `${archiveOf(dist.version)}.${process.pid}`;
  const archive = join(dir, "classes.jsa");
  const [clientPort, ...memberPorts] = await freePorts(3);
  const clientHost = "127.0.0.1";
  const cfg = commonCfg(dist.version, {
    dataDir: dir,
    clientPort: String(clientPort),
    clientPortAddress: clientHost,
    standaloneEnabled: "false",
    "server.1": [clientHost, ...memberPorts].join(":"),
  });
  const jvmArgs = ["-XX:+IgnoreUnrecognizedVMOptions", `-XX:ArchiveClassesAtExit=${archive}`];
  const server = startServer(dist, { dir, cfg, clientHost, clientPort, myid: 1, jvmArgs });
  await server.waitServing().finally(() => server.kill("SIGTERM"));
  const { code } = await server.exited;
  if (code === 143 && existsSync(archive)) renameSync(archive, archiveOf(dist.version));
  rmSync(dir, { recursive: true });
}

export interface ServerOptions {
  /** The server's folder, with zoo.cfg, data and the log. */
  readonly dir: string;
  /** The content of zoo.cfg. */
  readonly cfg: string;
  /** The address for four-letter words. */
  readonly clientHost: string;
  readonly clientPort: number;
  /** The content of `myid` in the data folder, if given. */
  readonly myid?: number;
  /** Added to the defaults; use it for `-D` settings. */
  readonly jvmArgs?: readonly string[];
  /** Leaves out the defaults, which trade speed for a quick start. */
  readonly isMeasured?: boolean;
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** The file for the server's output; `server.log` in `dir` by default. */
  readonly logTo?: string;
}

export type JavaExit = ChildExit;

/** A running server, Java's or ours. */
export interface TestServer extends Child {
  /** Its name in messages. */
  readonly name: string;
  readonly dir: string;
  readonly clientHost: string;
  readonly clientPort: number;
  /**
   * Polls until `srvr` reports a mode; returns `leader`, `follower`, `observer` or `standalone`.
   */
  waitServing(timeoutMs?: number): Promise<string>;
}

/** A running Java server. */
export interface JavaServer extends TestServer {
  readonly version: string;
}

/** Starts one server with a given configuration. Does not wait until it serves. */
export function startServer(dist: JavaDist, options: ServerOptions): JavaServer {
  const { dir, clientHost, clientPort } = options;
  const dataDir = /^dataDir=(.*)$/m.exec(options.cfg)?.[1];
  if (dataDir === undefined) throw new Error("java: the configuration has no dataDir");
  mkdirSync(dataDir, { recursive: true });
  if (options.myid !== undefined) writeFileSync(join(dataDir, "myid"), `${options.myid}\n`);
  const cfgFile = join(dir, "zoo.cfg");
  writeFileSync(cfgFile, options.cfg);
  const logFile = options.logTo ?? join(dir, "server.log");
  const child = startChild([
    "java",
    ...(options.isMeasured === true ? [] : quickJvmArgs(dist)),
    "-Dzookeeper.jmx.log4j.disable=true",
    ...(options.jvmArgs ?? []),
    "-cp",
    dist.classpath,
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
    cfgFile,
  ], { logFile, env: options.env });
  const { version } = dist;
  return { version, ...asServer(child, { name: `java ${version}`, dir, clientHost, clientPort }) };
}

/** Adds to a child process what tests need of a server. */
export function asServer(
  child: Child,
  facts: Pick<TestServer, "name" | "dir" | "clientHost" | "clientPort">,
): TestServer {
  const server: TestServer = {
    ...child,
    ...facts,
    waitServing: (timeoutMs = 180_000) => waitServing(server, timeoutMs),
  };
  return server;
}

/** A Java server that is starting may accept a connection and never answer it. */
const ASK_AGAIN_MS = 2_000;

function waitServing(server: TestServer, limitMs: number): Promise<string> {
  let answer = "";
  const mode = async (): Promise<string | undefined> => {
    const exit = server.exit();
    if (exit !== null) {
      throw new Error(
        `${server.name} ended with ${exit.code ?? exit.signal}:\n${tail(server.log())}`,
      );
    }
    answer = await fourLetter(server.clientPort, "srvr", server.clientHost, ASK_AGAIN_MS)
      .catch(String);
    return /^Mode: (\S+)/m.exec(answer)?.[1];
  };
  const state = (): string =>
    `${server.name} does not serve after ${limitMs} ms (${answer.trim()}):\n${tail(server.log())}`;
  return eventually(mode, state, { limitMs });
}

const tail = (text: string) => text.split("\n").slice(-30).join("\n");

/** Sends a four-letter word and returns the answer. Rejects if refused or not answered in time. */
export function fourLetter(
  port: number,
  word: string,
  host = "127.0.0.1",
  limitMs = 30_000,
): Promise<string> {
  const socket: Socket = connect(port, host);
  const answer = new Promise<string>((resolve, reject) => {
    const parts: Uint8Array[] = [];
    socket.on("connect", () => socket.write(word));
    socket.on("data", (data: Uint8Array) => parts.push(data));
    socket.on("error", reject);
    socket.on("close", () => resolve(Buffer.concat(parts).toString("utf8")));
  });
  // Not the socket's own timeout, which does not notice a socket that the runtime forgets to close.
  return within(answer, limitMs, () => `${word}: an answer`).finally(() => socket.destroy());
}

/** Files that record which ports were given to tests lately. Tests run in parallel processes. */
const CLAIMS = join(tmpdir(), `zkpeer-test-ports-${userInfo().uid}`);
/** After this time, a port is in use or the test that got it has ended. */
const CLAIM_MS = 30 * 60_000;
/** Above the ports that browsers refuse. The range ends where that of embedded ensembles begins. */
const FIRST_PORT = 10_100;

/** Reserves a port for this test; false when another test has it. */
function isClaimed(port: number): boolean {
  const file = join(CLAIMS, String(port));
  try {
    writeFileSync(file, "", { flag: "wx" });
    return true;
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "EEXIST")) throw error;
  }
  const { mtimeMs } = statSync(file);
  if (Date.now() - mtimeMs < CLAIM_MS) return false;
  writeFileSync(file, "");
  return true;
}

/** Without a host, on all addresses. */
const canListen = (port: number, host?: string): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().on("error", () => resolve(false));
    server.listen({ port, host }, () => server.close(() => resolve(true)));
  });

/**
 * Different ports that are free at `host`, and on all addresses, because Java binds some ports
 * there. They are below the range that the system uses for outgoing connections, which could
 * otherwise take a port before its server is up.
 */
export async function freePorts(count: number, host = "127.0.0.1"): Promise<number[]> {
  const ports: number[] = [];
  mkdirSync(CLAIMS, { recursive: true });
  for (let tries = 0; ports.length < count; tries++) {
    if (tries > 200 * count) throw new Error(`no ${count} free ports at ${host}`);
    const port = FIRST_PORT + Math.floor(Math.random() * (FREE_PORTS.first - FIRST_PORT));
    if (isClaimed(port) && await canListen(port, host) && await canListen(port)) ports.push(port);
  }
  return ports;
}

export interface ToolResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Main classes of the tools that belong to the server. */
export const javaTools = {
  cli: "org.apache.zookeeper.ZooKeeperMain",
  txnLog: "org.apache.zookeeper.server.persistence.TxnLogToolkit",
  logFormatter: "org.apache.zookeeper.server.LogFormatter",
  snapshot: "org.apache.zookeeper.server.SnapshotFormatter",
} as const;

/**
 * Runs a main class to its end. `stdin` is written and closed. Killed after `timeoutMs`. The client
 * of
 * 3.4.13 and 3.4.14 cannot resolve addresses on Java versions above 13; use that of another
 * release.
 */
export function runJava(
  dist: JavaDist,
  mainClass: string,
  args: readonly string[],
  options: { stdin?: string; jvmArgs?: readonly string[]; timeoutMs?: number } = {},
): Promise<ToolResult> {
  const child = spawn("java", [
    ...quickJvmArgs(dist),
    ...(options.jvmArgs ?? []),
    "-cp",
    dist.classpath,
    mainClass,
    ...args,
  ], { stdio: ["pipe", "pipe", "pipe"] });
  const kill = adopt(child);
  const hard = setTimeout(() => kill("SIGKILL"), options.timeoutMs ?? 240_000);
  return new Promise((resolve, reject) => {
    const out: Uint8Array[] = [];
    const err: Uint8Array[] = [];
    child.stdout.on("data", (data: Uint8Array) => out.push(data));
    child.stderr.on("data", (data: Uint8Array) => err.push(data));
    child.on("error", reject);
    child.stdin.on("error", () => {
      // A tool may end without reading its input; its exit code shows whether it succeeded.
    });
    child.stdin.end(options.stdin ?? "");
    child.on("close", (code) => {
      clearTimeout(hard);
      const text = (parts: Uint8Array[]) => Buffer.concat(parts).toString("utf8");
      resolve({ code, stdout: text(out), stderr: text(err) });
    });
  });
}

/** Lines of zoo.cfg that a release needs for tests. */
export function commonCfg(version: string, settings: Readonly<Record<string, string>>): string {
  const since = (first: string) => compareVersions(version, first) >= 0;
  const lines: Record<string, string> = { tickTime: "500", initLimit: "10", syncLimit: "6" };
  if (since("3.4.10")) lines["4lw.commands.whitelist"] = "*";
  if (since("3.5.0")) lines["admin.enableServer"] = "false";
  const all = { ...lines, ...settings };
  return Object.entries(all).map(([key, value]) => `${key}=${value}\n`).join("");
}

/** A standalone server that is already serving. `host` is an address of this machine. */
export async function standalone(
  dist: JavaDist,
  options: {
    dir: string;
    host?: string;
    settings?: Readonly<Record<string, string>>;
    jvmArgs?: readonly string[];
  },
): Promise<JavaServer> {
  const host = options.host ?? "127.0.0.1";
  const [clientPort = 0] = await freePorts(1, host);
  const cfg = commonCfg(dist.version, {
    dataDir: join(options.dir, "data"),
    clientPort: String(clientPort),
    clientPortAddress: host,
    ...options.settings,
  });
  const { dir, jvmArgs = [] } = options;
  const server = startServer(dist, { dir, cfg, clientHost: host, clientPort, jvmArgs });
  await server.waitServing();
  return server;
}
