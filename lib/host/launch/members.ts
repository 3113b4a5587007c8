// The members of `zkpeer ensemble`: their folders, ports and configurations, and the processes that
// run them. Our members use the runtime of this process; Java members use a Java runtime.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Fault } from "../../base/errors.ts";
import { FOLDER_MODE } from "../disk/modes.ts";
import { diskFault, systemCode } from "../system_errors.ts";
import { escapeValue } from "../../server/config/properties.ts";
import { denoEngineOptions } from "../system/engine.ts";
import { heapSizes } from "../system/memory_limit.ts";
import { freePorts, STARTS_MAX } from "../net/free_ports.ts";
import { probePort } from "../net/network.ts";
import { type Child, startChild } from "./child.ts";
import { compareVersions, type JavaDist, JavaUnavailable, prepare } from "./java.ts";
import { MAIN, ownPath } from "../paths.ts";

export const HOST = "127.0.0.1";

/** Ports of a member, relative to its client port: quorum, then election. */
const QUORUM_AFTER = 1000;
const ELECTION_AFTER = 2000;

/** What the logs of zkpeer and of Java say about a port that another process has. */
const PORT_TAKEN = /Address already in use|the port is in use/;
/** Members that do not serve after this time have another trouble, which their status shows. */
const START_MS_MAX = 30_000;
const LOOK_MS = 100;

export interface EnsemblePlan {
  readonly count: number;
  /** Members 1 to this number are Java servers. */
  readonly javaCount: number;
  readonly javaVersion: string;
  readonly dir: string;
  /** 0: any free ports. */
  readonly basePort: number;
  /** Additional lines for zoo.cfg, `key=value`. */
  readonly settings: readonly string[];
}

export interface MemberProcess {
  readonly sid: number;
  readonly kind: string;
  readonly clientPort: number;
  /** Contains zoo.cfg, the data and the log. */
  readonly dir: string;
  readonly child: Child;
}

interface Ports {
  readonly client: number;
  readonly quorum: number;
  readonly election: number;
}

/**
 * Writes the files of all members and starts them. On ports from `choose`, it waits until each
 * member has ended or `isStarted`, and starts again if another process has taken a port meanwhile.
 * Faults: PORT_IN_USE; CONFIG (no Java, no folder).
 */
export async function startMembers(
  plan: EnsemblePlan,
  isStarted: (member: MemberProcess) => Promise<boolean>,
  choose: typeof freePorts = freePorts,
): Promise<MemberProcess[]> {
  const dist = plan.javaCount === 0 ? null : await javaDist(plan.javaVersion);
  // A log does not always say which port is in use, so no setting may name one.
  const areChosen = plan.basePort === 0 &&
    !plan.settings.some((line) => /^(server\.|[^=]*Port\s*=)/.test(line));
  for (let starts = 1;; starts++) {
    const ports = await portsOf(plan, choose);
    const laidOut = ports.map((_, i) =>
      layOut(plan, ports, i + 1, i < plan.javaCount ? dist : null)
    );
    const logged = laidOut.map(({ logFile }) =>
      existsSync(logFile) ? readFileSync(logFile, "utf8").length : 0
    );
    const members = laidOut.map(({ command, logFile, member }) => ({
      ...member,
      child: startChild(command, { logFile, detached: true }),
    }));
    if (!areChosen || await getTheirPorts(members, logged, isStarted)) return members;
    await Promise.all(members.map(({ child }) => child.stop()));
    if (starts < STARTS_MAX) continue;
    throw new Fault("PORT_IN_USE", `a member found its port in use, in each of ${starts} starts`, {
      where: HOST,
      hint: "choose the ports with --base-port",
    });
  }
}

/** `logged` has the length of each log before this start. */
async function getTheirPorts(
  members: readonly MemberProcess[],
  logged: readonly number[],
  isStarted: (member: MemberProcess) => Promise<boolean>,
): Promise<boolean> {
  const end = performance.now() + START_MS_MAX;
  for (;; await setTimeout(LOOK_MS)) {
    const started = await Promise.all(
      members.map(async (member) => member.child.exit() !== null || await isStarted(member)),
    );
    if (members.some(({ child }, i) => PORT_TAKEN.test(child.log().slice(logged[i])))) return false;
    if (started.every(Boolean) || performance.now() > end) return true;
  }
}

/**
 * Writes the files of a member and returns the command that starts it. Called for all before any
 * runs.
 */
function layOut(
  plan: EnsemblePlan,
  ports: readonly Ports[],
  sid: number,
  java: JavaDist | null,
): { command: string[]; logFile: string; member: Omit<MemberProcess, "child"> } {
  const dir = join(plan.dir, `member-${sid}`);
  const dataDir = join(dir, "data");
  const file = join(dir, "zoo.cfg");
  const clientPort = ports[sid - 1].client;
  try {
    // This also covers the member's log, and the files that a Java member creates.
    mkdirSync(dataDir, { recursive: true, mode: FOLDER_MODE });
    writeFileSync(join(dataDir, "myid"), `${sid}\n`);
    writeFileSync(file, configOf(plan, ports, clientPort, dataDir, java));
  } catch (error) {
    throw unusable(error, dir);
  }
  return {
    command: java === null ? [...ownCommand(), "serve", file] : javaCommand(java, file),
    logFile: join(dir, "server.log"),
    member: { sid, kind: java === null ? "zkpeer" : `java ${java.version}`, clientPort, dir },
  };
}

/** The fault for a folder that cannot be used. */
export function unusable(error: unknown, dir: string): Fault {
  const { message } = diskFault(error, "creating the files of a member", dir);
  return new Fault("CONFIG", message, { cause: error, hint: "choose another folder with --dir" });
}

async function javaDist(version: string): Promise<JavaDist> {
  try {
    return await prepare(version);
  } catch (error) {
    if (!(error instanceof JavaUnavailable)) throw error;
    throw new Fault("CONFIG", `Java ${version} cannot be used: ${error.message}`, {
      hint: "omit --java, or install a Java runtime and Maven",
    });
  }
}

function configOf(
  plan: EnsemblePlan,
  ports: readonly Ports[],
  clientPort: number,
  dataDir: string,
  java: JavaDist | null,
): string {
  const lines = [
    "tickTime=1000",
    "initLimit=20",
    "syncLimit=5",
    `dataDir=${escapeValue(dataDir)}`,
    `clientPort=${clientPort}`,
    `clientPortAddress=${HOST}`,
  ];
  const since = (first: string): boolean =>
    java === null || compareVersions(java.version, first) >= 0;
  // The status of each member is read by four-letter words. Before 3.4.10 they needed no whitelist.
  if (since("3.4.10")) lines.push("4lw.commands.whitelist=*");
  // `top` needs a zkpeer's AdminServer, and learns its port. That of Java ignores access lists.
  if (java === null) lines.push(`admin.serverAddress=${HOST}`, "admin.serverPort=0");
  else if (since("3.5.0")) lines.push("admin.enableServer=false");
  // With the client ports in the lines, `status` finds all members from one. Java 3.4 cannot read them.
  const namesClients = !plan.settings.some((line) => line.startsWith("clientPort")) &&
    (plan.javaCount === 0 || !plan.javaVersion.startsWith("3.4"));
  const servers = ports.map(({ client, quorum, election }, i) =>
    `server.${i + 1}=${HOST}:${quorum}:${election}${namesClients ? `;${HOST}:${client}` : ""}`
  );
  return [...lines, ...plan.settings, ...servers, ""].join("\n");
}

/** The command line of zkpeer itself, on the current runtime. */
function ownCommand(): string[] {
  // Node without flags was started with zkpeer.mjs, which loads TypeScript support.
  const isBare = !("Deno" in globalThis) && process.execArgv.length === 0;
  const script = isBare ? ownPath("lib/cli/zkpeer.mjs") : MAIN;
  return "Deno" in globalThis
    ? [process.execPath, "run", "-A", "--no-check", ...denoEngineOptions(heapSizes()), script]
    : [process.execPath, ...process.execArgv, script];
}

const javaCommand = (dist: JavaDist, file: string): string[] => [
  "java",
  "-Xmx512m",
  "-Dzookeeper.jmx.log4j.disable=true",
  "-cp",
  dist.classpath,
  "org.apache.zookeeper.server.quorum.QuorumPeerMain",
  file,
];

async function portsOf(
  { count, basePort }: EnsemblePlan,
  choose: typeof freePorts,
): Promise<Ports[]> {
  if (basePort === 0) {
    const free = await choose(3 * count, HOST);
    return Array.from({ length: count }, (_, i) => ({
      client: free[i],
      quorum: free[count + i],
      election: free[2 * count + i],
    }));
  }
  const ports = Array.from({ length: count }, (_, i) => ({
    client: basePort + i,
    quorum: basePort + QUORUM_AFTER + i,
    election: basePort + ELECTION_AFTER + i,
  }));
  await checkFree(ports.flatMap(({ client, quorum, election }) => [client, quorum, election]));
  return ports;
}

/** Fault: PORT_IN_USE. */
async function checkFree(ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    const fault = await probePort({ host: HOST, port });
    if (fault === null) continue;
    throw new Fault("PORT_IN_USE", `port ${port} is not available: ${systemCode(fault.cause)}`, {
      where: HOST,
      hint: "choose others with --base-port, or any free ones with --base-port 0",
    });
  }
}
