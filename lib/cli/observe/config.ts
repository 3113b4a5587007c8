// Makes the configuration of an observer that joins a running ensemble. The members come from the
// command line, from the file of a member, or from /zookeeper/config. The observer has an id that
// no member has, and only the settings of a member's file that concern links between members.

import { ZkError } from "../../client/client.ts";
import { Fault } from "../../base/errors.ts";
import { drawGuestId } from "../../peer/guest/ids.ts";
import { complaintText, type Config, loadConfig } from "../../config/config.ts";
import type { Random } from "../../ports.ts";
import { ErrorCode } from "../../txn/opcodes.ts";
import type { UsualPorts } from "./ask_members.ts";
import { connect, parseAddress } from "../../wiring/connect.ts";
import { startComplaints } from "../../wiring/start_check.ts";

/** How long the member named by `--client` has to answer. */
const ANSWER_MS = 15_000;
const CLIENT_PORT = 2181;

/** Where the members are named. */
export type Source =
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "members"; readonly lines: readonly string[] }
  | { readonly kind: "client"; readonly servers: string };

/** Settings of an observer that has no member's file. Like any default, `--set` overrides them. */
const DEFAULTS = ["tickTime=2000", "initLimit=30", "syncLimit=10", "standaloneEnabled=false"];

export interface ObserverOptions {
  readonly dataDir: string;
  /** Whether the folder stays, so that the next start needs only the newest transactions. */
  readonly isKept: boolean;
  readonly clientPort: number | null;
  /** The port that Prometheus scrapes. */
  readonly metricsPort: number | null;
  /** `key=value`. */
  readonly settings: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly readFile: (path: string) => string | null;
  readonly random: Random;
}

/**
 * `[N=]host:quorumPort:electionPort`, separated by commas, as lines of zoo.cfg. Without N, the first
 * is server 1. Null when the text has another form.
 */
export function memberLines(text: string): string[] | null {
  const lines: string[] = [];
  for (const [index, part] of text.split(",").entries()) {
    const match = /^(?:(?:server\.)?(\d+)=)?((?:\[[^\]]+\]|[^:[\]=]+):\d+:\d+(?::\w+)?)$/
      .exec(part.trim());
    if (match === null) return null;
    lines.push(`server.${match[1] ?? index + 1}=${match[2]}`);
  }
  return lines;
}

export interface ObserverPlan {
  readonly config: Config;
  /** Where the members serve clients and operators if their `server.N` lines do not say so. */
  readonly usual: UsualPorts;
}

/** The observer's configuration. Faults: CONFIG. */
export async function observerConfig(
  source: Source,
  options: ObserverOptions,
): Promise<ObserverPlan> {
  const { dataDir, isKept, clientPort, metricsPort, settings, random } = options;
  const members = source.kind === "file"
    ? []
    : source.kind === "members"
    ? source.lines
    : await membersFrom(source.servers);
  const result = loadConfig({
    path: source.kind === "file" ? source.path : null,
    readFile: options.readFile,
    defaults: source.kind === "file" ? [] : [
      ...DEFAULTS,
      ...(source.kind === "client" ? ["reconfigEnabled=true"] : []),
    ],
    overrides: [
      ...members,
      `dataDir=${dataDir}`,
      `dataLogDir=${dataDir}`,
      "autopurge.purgeInterval=1",
      "admin.enableServer=false",
      ...settings,
    ],
    env: options.env,
    guestId: () => drawGuestId(random),
  });
  if (!result.ok) throw refused(result.complaints.filter(({ severity }) => severity === "error"));
  const config: Config = {
    ...result.config,
    // Everything below is a member's own affair.
    configPath: null,
    dynamicConfigPath: null,
    nextMembership: null,
    client: clientPort === null ? null : { host: null, port: clientPort },
    secureClient: null,
    clientPortUnification: false,
    prometheus: metricsPort === null
      ? null
      : { host: "", port: metricsPort, tls: null, exportsProcess: true, naming: "total" },
    readOnlyModeEnabled: false,
    observerMasterPort: 0,
    ...(clientPort === null ? { requireClientSasl: false, enforceAuthEnabled: false } : {}),
    // A log is of use only to the next start.
    observerSyncEnabled: null,
    syncEnabled: isKept,
  };
  const errors = startComplaints(config).filter(({ severity }) => severity === "error");
  if (errors.length > 0) throw refused(errors);
  const port = source.kind === "client"
    ? parseAddress(source.servers.split(",")[0].trim()).port
    : result.config.client?.port ?? CLIENT_PORT;
  return { config, usual: { client: port, admin: result.config.adminPort } };
}

const refused = (complaints: readonly Parameters<typeof complaintText>[0][]): Fault =>
  new Fault("CONFIG", complaints.map(complaintText).join("\n"));

/** The lines of /zookeeper/config. */
async function membersFrom(servers: string): Promise<string[]> {
  const where = `--client ${servers}`;
  const client = connect(servers, { connectWithinMs: ANSWER_MS });
  let isOpen = false;
  try {
    const { data } = await client.get("/zookeeper/config");
    isOpen = true;
    const lines = new TextDecoder().decode(data ?? new Uint8Array()).split("\n");
    const members = lines.filter((line) => line.trim() !== "");
    if (members.some((line) => line.startsWith("server."))) return members;
    throw new Fault("CONFIG", "this server is not a member of an ensemble", { where });
  } catch (error) {
    if (!(error instanceof ZkError)) throw error;
    isOpen = error.code !== ErrorCode.CONNECTIONLOSS;
    const hint = "name the members instead: zkpeer observe HOST:2888:3888,...";
    if (error.code !== ErrorCode.NONODE) {
      throw new Fault("CONFIG", `cannot read /zookeeper/config: ${error.message}`, { where, hint });
    }
    const text = "this server has no /zookeeper/config, as all before ZooKeeper 3.5";
    throw new Fault("CONFIG", text, { where, hint });
  } finally {
    if (isOpen) await client.close();
    else client.abandon();
  }
}
