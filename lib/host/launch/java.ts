// Downloads the jars of any release of Apache ZooKeeper, so that ensembles and tests can run the
// real server. Maven stores the jars in a cache that git ignores. Where Maven cannot be used,
// Debian's packages replace release 3.8. If Java is not available, an error says why.

import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { isAlive } from "../system/process.ts";
import { ownPath } from "../paths.ts";

/** A release that is ready to run. `version` is the version of the jars. */
export interface JavaDist {
  readonly version: string;
  /** Class path: a folder with logging settings, then the jars. */
  readonly classpath: string;
}

/** Java is missing, or the jars of a release are not available; the message says why. */
export class JavaUnavailable extends Error {
  override name = "JavaUnavailable";
}

/** Reports the progress, because a download takes a while. */
const tell = (text: string): void => void process.stderr.write(`${text}\n`);

const debianJars = "/usr/share/java";

/**
 * Root of the cache: `$ZKPEER_CACHE`, else `.cache` in a checkout. The installed package may be read
 * only and is replaced by updates, so there the cache is in the user's own cache folder.
 */
export function cacheRoot(): string {
  if (process.env.ZKPEER_CACHE !== undefined) return process.env.ZKPEER_CACHE;
  const root = ownPath("");
  if (existsSync(join(root, "deno.json"))) return join(root, ".cache");
  return join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "zkpeer");
}

let reason: string | null | undefined;

/**
 * Null when Java servers can run here, otherwise the reason in one line, suitable for a test's
 * `skip`. With a version, also checks that its jars can be obtained (but not whether a download
 * would work).
 */
export function javaUnavailable(version?: string): string | null {
  reason ??= runs("java", "-version") ? null : "no java on the PATH";
  if (reason !== null || version === undefined) return reason;
  if (isReady(version) || hasDebianJars(version) || runs("mvn", "-v")) return null;
  return `no mvn on the PATH to download ZooKeeper ${version}`;
}

function runs(command: string, argument: string): boolean {
  const result = spawnSync(command, [argument], { stdio: "ignore" });
  return result.error === undefined && result.status === 0;
}

/** -1, 0 or 1 if release `a` is older than, equal to, or newer than `b`. */
export function compareVersions(a: string, b: string): -1 | 0 | 1 {
  const left = a.split(".").map(Number);
  const right = b.split(".").map(Number);
  for (let i = 0; i < 3; i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference < 0 ? -1 : 1;
  }
  return 0;
}

const preparing = new Map<string, Promise<JavaDist>>();

/**
 * The jars of a release. They are downloaded once per machine, even if several processes need them.
 * Faults: `JavaUnavailable`.
 */
export function prepare(version: string): Promise<JavaDist> {
  const running = preparing.get(version) ?? fetchDist(version);
  preparing.set(version, running);
  return running;
}

async function fetchDist(version: string): Promise<JavaDist> {
  const why = javaUnavailable(version);
  if (why !== null) throw new JavaUnavailable(why);
  if (!isReady(version)) {
    const failed = runs("mvn", "-v") ? await underLock(version, download) : "no mvn on the PATH";
    if (failed !== null) {
      if (hasDebianJars(version)) return debianDist();
      throw new JavaUnavailable(`cannot download the jars of ZooKeeper ${version}: ${failed}`);
    }
  }
  const folder = folderOf(version);
  return { version, classpath: `${join(folder, "conf")}:${join(folder, "jars")}/*` };
}

const folderOf = (version: string) => join(cacheRoot(), "java", version);

// The marker file contains a hash of the list of jars, so that a changed list is downloaded again.
const markOf = (version: string) => createHash("sha256").update(pom(version)).digest("hex");

function isReady(version: string): boolean {
  const mark = join(folderOf(version), "ready");
  return existsSync(mark) && readFileSync(mark, "utf8") === markOf(version);
}

/** Runs `work` while holding a lock folder. Returns null when the jars are there afterwards. */
async function underLock(
  version: string,
  work: (version: string) => Promise<string | null>,
): Promise<string | null> {
  const lock = `${folderOf(version)}.lock`;
  const owner = join(lock, "pid");
  mkdirSync(join(cacheRoot(), "java"), { recursive: true });
  for (let announced = false;;) {
    if (isReady(version)) return null;
    try {
      mkdirSync(lock);
      break;
    } catch (error) {
      if ((error as { code?: string }).code !== "EEXIST") throw error;
    }
    // A process that died leaves its lock behind. A lock without a pid was created a moment ago.
    const pid = existsSync(owner) ? Number(readFileSync(owner, "utf8")) : process.pid;
    if (pid > 0 && !isAlive(pid)) {
      rmSync(lock, { recursive: true, force: true });
      continue;
    }
    if (!announced) tell(`zookeeper ${version}: process ${pid} is downloading the jars`);
    announced = true;
    await wait(200);
  }
  try {
    writeFileSync(owner, String(process.pid));
    return isReady(version) ? null : await work(version);
  } finally {
    rmSync(lock, { recursive: true, force: true });
  }
}

async function download(version: string): Promise<string | null> {
  tell(`zookeeper ${version}: downloading the jars`);
  const folder = folderOf(version);
  const work = `${folder}.${process.pid}`;
  rmSync(work, { recursive: true, force: true });
  mkdirSync(join(work, "conf"), { recursive: true });
  writeFileSync(join(work, "pom.xml"), pom(version));
  writeFileSync(join(work, "conf", "log4j.properties"), log4jProperties);
  writeFileSync(join(work, "conf", "simplelogger.properties"), simpleLoggerProperties);
  const failed = await insist(version, async () => {
    const ended = await copyDependencies(work);
    const isOrphan = ended.code !== 0 && !version.endsWith(".0") &&
      ended.output.includes(`org.apache.zookeeper:parent:pom:${version}`);
    return isOrphan ? await borrowLibraries(version, work) : ended;
  });
  if (failed !== null) {
    rmSync(work, { recursive: true, force: true });
    const { code, output } = failed;
    return output.split("\n").find((line) => line.includes("ERROR")) ?? `mvn ended with ${code}`;
  }
  writeFileSync(join(work, "ready"), markOf(version));
  rmSync(folder, { recursive: true, force: true });
  renameSync(work, folder);
  const count = readdirSync(join(folder, "jars")).length;
  tell(`zookeeper ${version}: ${count} jars ready`);
  return null;
}

const copyDependencies = (work: string): Promise<Ended> => {
  const goal = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";
  return run("mvn", ["-q", "-B", goal, "-DoutputDirectory=jars"], work);
};

/**
 * For a release without its parent POM, as some mirrors have it: the release's own jars with the
 * libraries of the release before it. Only version 2 of Maven's plugin can fetch a jar that way.
 */
async function borrowLibraries(version: string, work: string): Promise<Ended> {
  const [major, minor, patch] = version.split(".").map(Number);
  const previous = `${major}.${minor}.${patch - 1}`;
  tell(
    `zookeeper ${version}: its parent POM is missing, so the libraries are those of ${previous}`,
  );
  writeFileSync(join(work, "pom.xml"), pom(previous));
  let ended = await copyDependencies(work);
  for (const name of ["zookeeper", "zookeeper-jute"]) {
    if (ended.code !== 0) break;
    rmSync(join(work, "jars", `${name}-${previous}.jar`), { force: true });
    ended = await run("mvn", [
      "-q",
      "-B",
      "org.apache.maven.plugins:maven-dependency-plugin:2.10:get",
      `-Dartifact=org.apache.zookeeper:${name}:${version}`,
      "-Dtransitive=false",
      `-Ddest=${join(work, "jars", `${name}-${version}.jar`)}`,
    ], work);
  }
  return ended;
}

/** How a program ended, and its output. */
export interface Ended {
  readonly code: number | null;
  readonly output: string;
}

/** Waiting times between tries, in milliseconds: a single failed download should not stop a run. */
const PAUSES: readonly number[] = [3_000, 15_000];

/** The exit code of a program that Ctrl-C ended. */
const INTERRUPTED = 130;

/**
 * Runs `download` until it succeeds or is interrupted. Returns null after a success, or how the last
 * try ended.
 */
export async function insist(
  name: string,
  download: () => Promise<Ended>,
  pauses = PAUSES,
): Promise<Ended | null> {
  for (let tries = 0;; tries++) {
    const ended = await download();
    if (ended.code === 0) return null;
    if (tries === pauses.length || ended.code === INTERRUPTED) return ended;
    tell(
      `${name}: the download ended with ${ended.code}; trying again in ${pauses[tries] / 1000} s`,
    );
    await wait(pauses[tries]);
  }
}

function run(command: string, args: string[], cwd: string): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    child.stdout.on("data", (data) => output += data);
    child.stderr.on("data", (data) => output += data);
    child.on("error", reject);
    child.on("close", (code, signal) => {
      resolve({ code: signal === "SIGINT" ? INTERRUPTED : code, output });
    });
  });
}

// Old poms name artifacts that may not be redistributed, and consoles that nobody uses here.
const excluded = [
  ["javax.jms", "jms"],
  ["com.sun.jdmk", "jmxtools"],
  ["com.sun.jmx", "jmxri"],
  ["javax.mail", "mail"],
  ["jline", "jline"],
  ["junit", "junit"],
  ["ch.qos.logback", "logback-classic"],
];

/** Libraries that a release needs at run time but does not declare for Maven. */
function extras(version: string): string[][] {
  const wanted: string[][] = [];
  const from = (first: string) => compareVersions(version, first) >= 0;
  if (from("3.5.0")) wanted.push(["commons-cli", "commons-cli", "1.5.0"]);
  if (from("3.5.0")) wanted.push(["com.fasterxml.jackson.core", "jackson-databind", "2.15.2"]);
  if (from("3.6.0")) wanted.push(["org.xerial.snappy", "snappy-java", "1.1.10.5"]);
  if (from("3.6.0")) wanted.push(["io.dropwizard.metrics", "metrics-core", "4.1.12.1"]);
  // For the AdminServer. We do not compare ours with that of older releases.
  if (from("3.10.0")) wanted.push(["org.eclipse.jetty.ee10", "jetty-ee10-servlet", "12.1.12"]);
  else if (from("3.9.0")) wanted.push(["org.eclipse.jetty", "jetty-servlet", "9.4.58.v20250814"]);
  // For TLS. From 3.10 on Netty is optional, so Maven leaves it out.
  for (const part of from("3.10.0") ? ["handler", "transport-native-epoll"] : []) {
    wanted.push(["io.netty", `netty-${part}`, "4.1.138.Final"]);
  }
  const logging = from("3.8.0") ? "2.0.13" : "1.7.36";
  if (from("3.5.0")) wanted.push(["org.slf4j", "slf4j-simple", logging]);
  return wanted;
}

function pom(version: string): string {
  const coordinates = (group: string, artifact: string) =>
    `<groupId>${group}</groupId><artifactId>${artifact}</artifactId>`;
  const exclusions = excluded.map(([group, artifact]) =>
    `<exclusion>${coordinates(group ?? "", artifact ?? "")}</exclusion>`
  );
  const dependencies = extras(version).map(([group, artifact, release]) =>
    `<dependency>${coordinates(group ?? "", artifact ?? "")}<version>${release}</version>` +
    `</dependency>`
  );
  return [
    `<project xmlns="http://maven.apache.org/POM/4.0.0">`,
    `<modelVersion>4.0.0</modelVersion>`,
    `${coordinates("zkpeer", "oracle")}<version>1</version><packaging>pom</packaging>`,
    `<dependencies>`,
    `<dependency>${coordinates("org.apache.zookeeper", "zookeeper")}`,
    `<version>${version}</version><exclusions>`,
    ...exclusions,
    `</exclusions></dependency>`,
    ...dependencies,
    `</dependencies></project>`,
    "",
  ].join("\n");
}

const log4jProperties = `log4j.rootLogger=INFO, OUT
log4j.appender.OUT=org.apache.log4j.ConsoleAppender
log4j.appender.OUT.layout=org.apache.log4j.PatternLayout
log4j.appender.OUT.layout.ConversionPattern=%d{ISO8601} [%t] %-5p %c{1} - %m%n
`;

const simpleLoggerProperties = `org.slf4j.simpleLogger.defaultLogLevel=info
org.slf4j.simpleLogger.showDateTime=true
org.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd HH:mm:ss,SSS
org.slf4j.simpleLogger.showShortLogName=true
`;

function hasDebianJars(version: string): boolean {
  return version.startsWith("3.8.") && existsSync(join(debianJars, "zookeeper.jar"));
}

/** Debian's packages. The release is part of the file name of the jar. */
function debianDist(): JavaDist {
  const names = readdirSync(debianJars);
  const found = names.map((name) => /^zookeeper-(\d+\.\d+\.\d+)\.jar$/.exec(name)?.[1])
    .find((version) => version !== undefined);
  const conf = join(cacheRoot(), "java", "debian");
  mkdirSync(conf, { recursive: true });
  writeFileSync(join(conf, "simplelogger.properties"), simpleLoggerProperties);
  const wanted = /^(zookeeper|zookeeper-jute|slf4j-api|slf4j-simple|commons-cli|commons-io)\.jar$/;
  const families = /^(netty|metrics-core|snappy-java|jackson-(core|databind|annotations))\S*\.jar$/;
  const jars = names.filter((name) => wanted.test(name) || families.test(name));
  return {
    version: found ?? "3.8.0",
    classpath: [conf, ...jars.map((name) => join(debianJars, name))].join(":"),
  };
}
