// Runs a server or a whole ensemble inside your program, for tests that need a real server without
// another process. It uses real sockets on loopback and real files in a folder of its own.

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { bracketed } from "../base/address.ts";
import type { Trace } from "../base/trace.ts";
import { complaintText, type Config, type HostPort, loadConfig } from "../server/config/config.ts";
import { homeFolder } from "../host/system/facts.ts";
import { freePorts, STARTS_MAX } from "../host/net/free_ports.ts";
import { checkSystem } from "../host/system/runtime.ts";
import { bothReadings } from "../host/system/whole_path.ts";
import type { Peer } from "../server/peer/peer.ts";
import { ChosenPorts } from "./chosen_ports.ts";
import { folderFor, removeFolder } from "./folder.ts";
import { type EmbeddedServer, type Surroundings, TestMember } from "./member.ts";
import { MemberLinks } from "./member_links.ts";
import { MovedTime } from "./moved_time.ts";
import type { Orders } from "./orders.ts";
import { Testbed } from "./testbed.ts";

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

/** The options of {@link startServer}. */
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
  /** The members, in the order of their ids. */
  readonly members: readonly EmbeddedServer[];
  /** The client ports of all members, for any client library. */
  readonly connectString: string;
  /** Shuts all members down. Rejects if one of them could not save its data in your `dataDir`. */
  stop(): Promise<void>;
  /** {@link stop}, for `await using ensemble = await startEnsemble()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a standalone server. Resolves when it serves, rejects with a `Fault` if it cannot.
 */
export async function startServer(options: EmbedOptions = {}): Promise<StandaloneServer> {
  const around = surroundings(options);
  const { host, folder } = around;
  try {
    const config = configOf(host, [
      `dataDir=${folder.path}`,
      `clientPort=${options.clientPort ?? 0}`,
      `clientPortAddress=${host}`,
      "tickTime=2000",
      "maxClientCnxns=0",
      "admin.enableServer=false",
      ...options.settings ?? [],
    ], null);
    const server = new TestMember(1, config, around);
    await server.serves();
    return new Standalone(server, around);
  } catch (error) {
    await removeFolder(around.folder);
    throw error;
  }
}

/** Every member gets its own free ports. */
export type EnsembleOptions = Omit<EmbedOptions, "clientPort"> & { readonly members?: number };

/** Starts an ensemble of `members` voters on loopback. Resolves when every member serves. */
export function startEnsemble(options: EnsembleOptions = {}): Promise<EmbeddedEnsemble> {
  return startEnsembleOn(freePorts, options);
}

/** {@link startEnsemble} on the ports of `choose`, which is asked again if one of them is in use. */
export async function startEnsembleOn(
  choose: typeof freePorts,
  options: EnsembleOptions,
): Promise<EmbeddedEnsemble> {
  const { members = 3 } = options;
  if (!Number.isInteger(members) || members < 1) {
    throw new TypeError(`members must be a whole number from 1 on, not ${members}`);
  }
  const around = surroundings(options);
  try {
    for (let starts = 1;; starts++) {
      const ports = await choose(3 * members, around.host);
      const fresh = { ...around, chosen: new ChosenPorts(ports), links: new MemberLinks() };
      try {
        return await startMembers(ports, options.settings ?? [], fresh);
      } catch (error) {
        if (!fresh.chosen.isAnyTaken || starts === STARTS_MAX) throw error;
      }
    }
  } catch (error) {
    await removeFolder(around.folder);
    throw error;
  }
}

/** `ports` has a quorum, an election and a client port for each member. */
async function startMembers(
  ports: readonly number[],
  settings: readonly string[],
  around: Surroundings,
): Promise<EmbeddedEnsemble> {
  const { host, folder } = around;
  const count = ports.length / 3;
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
      // Tests of an application want to see how it reconnects.
      "maxClientHoldTime=0",
      // A test that empties a member's folder wants the ensemble back at once. Kept data needs care.
      ...(folder.isKept ? [] : ["db.autocreate=true"]),
      // A single voter is a standalone server unless the configuration says otherwise.
      ...(count === 1 ? ["standaloneEnabled=false"] : []),
      ...lines,
      ...settings,
    ], String(i + 1));
  });
  for (const [i] of lines.entries()) around.links.listensAt(i + 1, ports.slice(3 * i, 3 * i + 2));
  const members: TestMember[] = [];
  try {
    for (const [i, config] of configs.entries()) {
      members.push(new TestMember(i + 1, config, around));
    }
    const serving = Promise.all(members.map((member) => member.serves())).then(() => null);
    const taken = await Promise.race([around.chosen.whenTaken, serving]);
    if (taken !== null) throw taken;
    return new Testbed(members, around);
  } catch (error) {
    // The remaining members may be too few, and would search for a leader for ever.
    await Promise.allSettled(members.map((member) => member.stop()));
    throw error;
  }
}

function surroundings({ host, note, dataDir }: EmbedOptions): Surroundings {
  checkSystem();
  return {
    host: host ?? "127.0.0.1",
    note: note ?? (() => {}),
    folder: folderFor(dataDir),
    time: new MovedTime(),
    links: new MemberLinks(),
    chosen: new ChosenPorts([]),
  };
}

/** A testbed with one server, which has the server's properties too. */
class Standalone extends Testbed implements StandaloneServer {
  readonly #server: TestMember;

  constructor(server: TestMember, around: Surroundings) {
    super([server], around);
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
  // Files with a membership or an id belong to members that existed before.
  const isOfMember = (path: string): boolean =>
    basename(path) === "myid" || lines.includes(`dynamicConfigFile=${path}`);
  const readFile = (path: string): string | null =>
    !isOfMember(path) && existsSync(path) ? readFileSync(path, "latin1") : null;
  const env = { HOME: homeFolder() }; // for ${user.home} in a JAAS file
  const input = { path: null, readFile, overrides: lines, myid, env, servesClients: true };
  const result = loadConfig({ ...input, bothReadings: (path) => bothReadings(".", path) });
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
