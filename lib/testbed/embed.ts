// Runs a server or a whole ensemble inside your program, for tests that need a real server without
// another process. It uses real sockets on loopback and real files in a folder of its own.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { bracketed } from "../base/address.ts";
import { complaintText, type Config, type HostPort, loadConfig } from "../config/config.ts";
import { freePorts } from "../host/free_ports.ts";
import type { Peer, PeerPorts } from "../peer/peer.ts";
import type { Trace } from "../ports.ts";
import { type EmbeddedServer, type Surroundings, TestMember } from "./member.ts";
import { MemberLinks } from "./member_links.ts";
import { MovedTime } from "./moved_time.ts";
import type { Orders } from "./orders.ts";
import { Testbed } from "./testbed.ts";
import { hostPorts } from "../wiring/host_ports.ts";

export type { EmbeddedServer };
export type {
  Cut,
  Obeyed,
  Orders,
  TestbedConnection,
  TestbedMember,
  TestbedSession,
  TestbedState,
} from "./orders.ts";

export interface EmbedOptions {
  /** 0, the default, uses a free port. */
  readonly clientPort?: number;
  /** This folder is kept. Without it, a temporary folder is used and removed at the end. */
  readonly dataDir?: string;
  /** Lines for zoo.cfg, `key=value`. */
  readonly settings?: readonly string[];
  /** Receives the log; silent by default. */
  readonly note?: Trace["note"];
  /** Address to listen on; loopback by default. */
  readonly host?: string;
}

/** A standalone server that takes {@link Orders}. */
export interface StandaloneServer extends EmbeddedServer, Orders {}

/** An ensemble that takes {@link Orders}. */
export interface EmbeddedEnsemble extends Orders {
  readonly members: readonly EmbeddedServer[];
  readonly connectString: string;
  stop(): Promise<void>;
  /** {@link stop}, for `await using ensemble = await startEnsemble()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a standalone server. Resolves when it serves, rejects with a `Fault` if it cannot.
 */
export async function startServer(options: EmbedOptions = {}): Promise<StandaloneServer> {
  const host = options.host ?? "127.0.0.1";
  return await inFolder(options.dataDir, async (folder) => {
    const config = configOf(host, [
      `dataDir=${folder.path}`,
      `clientPort=${options.clientPort ?? 0}`,
      `clientPortAddress=${host}`,
      "tickTime=2000",
      "maxClientCnxns=0",
      "admin.enableServer=false",
      ...options.settings ?? [],
    ], null);
    const around = surroundings(host, options.note);
    const server = new TestMember(1, config, around);
    await server.serves();
    return new Standalone(server, around, folder.remove);
  });
}

/** Every member gets its own free ports. */
type EnsembleOptions = Omit<EmbedOptions, "clientPort"> & { readonly members?: number };

/** Starts an ensemble of `members` voters on loopback. Resolves when every member serves. */
export async function startEnsemble(options: EnsembleOptions = {}): Promise<EmbeddedEnsemble> {
  const { members = 3 } = options;
  if (!Number.isInteger(members) || members < 1) {
    throw new TypeError(`members must be a whole number from 1 on, not ${members}`);
  }
  return await inFolder(options.dataDir, (folder) => startMembers(members, options, folder));
}

async function startMembers(
  count: number,
  options: EnsembleOptions,
  folder: Folder,
): Promise<EmbeddedEnsemble> {
  const host = options.host ?? "127.0.0.1";
  const ports = await freePorts(3 * count, host);
  const lines = Array.from(
    { length: count },
    (_, i) => `server.${i + 1}=${bracketed(host)}:${ports[3 * i]}:${ports[3 * i + 1]}`,
  );
  // Check all configurations before the first member starts.
  const configs = lines.map((_, i) => {
    const dataDir = join(folder.path, `s${i + 1}`);
    mkdirSync(dataDir, { recursive: true });
    return configOf(host, [
      `dataDir=${dataDir}`,
      `clientPort=${ports[3 * i + 2]}`,
      `clientPortAddress=${host}`,
      "tickTime=500",
      "initLimit=20",
      "syncLimit=10",
      "maxClientCnxns=0",
      "admin.enableServer=false",
      // A single voter is a standalone server unless the configuration says otherwise.
      ...(count === 1 ? ["standaloneEnabled=false"] : []),
      ...lines,
      ...options.settings ?? [],
    ], String(i + 1));
  });
  const around = surroundings(host, options.note);
  for (const [i] of lines.entries()) around.links.listensAt(i + 1, ports.slice(3 * i, 3 * i + 2));
  const members: TestMember[] = [];
  try {
    for (const [i, config] of configs.entries()) {
      members.push(new TestMember(i + 1, config, around));
    }
    await Promise.all(members.map((member) => member.serves()));
    return new Testbed(members, around, folder.remove);
  } catch (error) {
    // The remaining members may be too few, and would search for a leader for ever.
    await Promise.all(members.map((member) => member.stop()));
    throw error;
  }
}

function surroundings(host: string, note: Trace["note"] = () => {}): Surroundings {
  const portsOf = (config: Config): PeerPorts => {
    if (config.mode === "standalone") return hostPorts(config, note);
    const member = String(config.sid);
    return hostPorts(config, (level, area, text, detail) => {
      note(level, area, text, { member, ...detail });
    });
  };
  return { host, time: new MovedTime(), links: new MemberLinks(), portsOf };
}

/** A testbed with one server, which has the server's properties too. */
class Standalone extends Testbed implements StandaloneServer {
  readonly #server: TestMember;

  constructor(server: TestMember, around: Surroundings, cleanUp: () => Promise<void>) {
    super([server], around, cleanUp);
    this.#server = server;
  }

  get host(): string {
    return this.#server.host;
  }

  get port(): number {
    return this.#server.port;
  }

  get adminPort(): number | null {
    return this.#server.adminPort;
  }

  get peer(): Peer {
    return this.#server.peer;
  }
}

function configOf(host: string, lines: readonly string[], myid: string | null): Config {
  // Other files that settings can name belong to members that existed before.
  const jaas = (path: string): boolean =>
    lines.includes(`java.security.auth.login.config=${path}`) && existsSync(path);
  const readFile = (path: string) => jaas(path) ? readFileSync(path, "latin1") : null;
  const result = loadConfig({ path: null, readFile, overrides: lines, myid });
  if (result.ok) return confinedTo(host, result.config);
  throw new TypeError(result.complaints.map(complaintText).join("; "));
}

/** Puts each listener on `host` whose address is not set. It would listen on all addresses. */
function confinedTo(host: string, config: Config): Config {
  const { client, secureClient, prometheus, effective } = config;
  const isSet = (name: string): boolean =>
    effective.some((row) => row.isSet && row.key.name === name);
  const confined = (at: HostPort | null, key: string): HostPort | null =>
    at === null || at.host !== null || isSet(key) ? at : { ...at, host };
  return {
    ...config,
    client: confined(client, "clientPortAddress"),
    secureClient: confined(secureClient, "secureClientPortAddress"),
    adminAddress: isSet("admin.serverAddress") ? config.adminAddress : host,
    prometheus: prometheus === null || config.metricsSettings.has("httpHost")
      ? prometheus
      : { ...prometheus, host },
    quorumListenOnAllIPs: false,
  };
}

interface Folder {
  readonly path: string;
  /** Does nothing to a folder that the caller has given. */
  readonly remove: () => Promise<void>;
}

/** Calls `work` with a folder. If it fails, a temporary folder is removed. */
async function inFolder<T>(
  dataDir: string | undefined,
  work: (folder: Folder) => Promise<T>,
): Promise<T> {
  const folder = folderFor(dataDir);
  try {
    return await work(folder);
  } catch (error) {
    await folder.remove();
    throw error;
  }
}

function folderFor(dataDir: string | undefined): Folder {
  if (dataDir !== undefined) return { path: dataDir, remove: () => Promise.resolve() };
  const path = mkdtempSync(join(tmpdir(), "zkpeer-"));
  return { path, remove: () => removeFolder(path) };
}

/** A server that has ended may still be writing a file. So removing the folder is tried again. */
async function removeFolder(path: string): Promise<void> {
  for (let tries = 40;; tries--) {
    try {
      return rmSync(path, { recursive: true, force: true });
    } catch (error) {
      if (tries === 0) throw error;
    }
    await wait(50);
  }
}
