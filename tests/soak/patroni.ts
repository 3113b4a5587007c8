// Nodes of Patroni, each with a PostgreSQL server. They choose their primary through ZooKeeper.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { once } from "node:events";
import { delimiter, join } from "node:path";
import process from "node:process";
import { install } from "../support/clients/install.ts";
import { freePorts } from "../support/servers/java.ts";

/** Debian's packages put the programs of each release here, outside the PATH. */
const DEBIAN = "/usr/lib/postgresql";
/** The user `nobody`. PostgreSQL refuses to run as root. */
const NOBODY = 65534;
const isRoot = process.getuid?.() === 0;

/**
 * Patroni starts PostgreSQL in a session of its own, so that one survives the other. This shell
 * kills both when our pipe ends: on request, and also when this process ends, however it does.
 */
const LAUNCH = '"$@" </dev/null >>patroni.log 2>&1 & IFS= read -r line; kill -9 $!; ' +
  'kill -9 "$(head -n 1 data/postmaster.pid)"';

export interface Programs {
  readonly python: string;
  /** The folder of PostgreSQL's programs. */
  readonly postgres: string;
}

/** Where the programs are, or why they are missing. */
export async function programs(): Promise<Programs | { readonly why: string }> {
  const postgres = postgresFolder() ?? installPostgres();
  if (postgres === null) return { why: "no PostgreSQL server here (Debian: package postgresql)" };
  const packages = ["patroni[zookeeper]==4.1.5", "psycopg2-binary==2.9.10"];
  const patroni = await install({
    name: "patroni-4.1.5",
    needs: [["python3", "--version"], ...(isRoot ? [["setpriv", "--version"] as const] : [])],
    steps: [
      ["python3", "-m", "venv", "env"],
      ["env/bin/pip", "install", "--quiet", ...packages],
    ],
  });
  if ("why" in patroni) return patroni;
  return { python: join(patroni.dir, "env", "bin", "python"), postgres };
}

function postgresFolder(): string | null {
  const releases = existsSync(DEBIAN) ? readdirSync(DEBIAN).sort().reverse() : [];
  const folders = (process.env.PATH ?? "").split(delimiter);
  return [...releases.map((release) => join(DEBIAN, release, "bin")), ...folders]
    .find((dir) => ["initdb", "postgres", "psql"].every((name) => existsSync(join(dir, name)))) ??
    null;
}

function installPostgres(): string | null {
  if (!isRoot) return null;
  console.error("postgresql: installing Debian's package");
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  for (const words of [["update"], ["install", "-y", "postgresql"]]) {
    spawnSync("apt-get", ["-qq", ...words], { stdio: "ignore", env });
  }
  return postgresFolder();
}

/**
 * A command as another user than root, who can still read what only root may: Python or the cache
 * may be in root's home. The environment is empty, because both programs take settings from it.
 */
function asServer(home: string, command: readonly string[]): string[] {
  const env = ["env", "-i", `PATH=${process.env.PATH}`, `HOME=${home}`, "LC_ALL=C"];
  if (!isRoot) return [...env, ...command];
  const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];
  const rights = ["--inh-caps=+dac_override", "--ambient-caps=+dac_override"];
  return ["setpriv", ...user, ...rights, ...env, ...command];
}

interface PatroniNode {
  readonly name: string;
  readonly dir: string;
  readonly port: number;
  readonly config: string;
  keeper: ChildProcess | null;
}

export class PatroniCluster {
  /** Where Patroni keeps its state in ZooKeeper. */
  readonly path = "/service/rows";
  readonly #programs: Programs;
  readonly #nodes: readonly PatroniNode[];
  readonly #password: string;

  private constructor(
    programs: Programs,
    nodes: readonly PatroniNode[],
    password: string,
  ) {
    this.#programs = programs;
    this.#nodes = nodes;
    this.#password = password;
  }

  /** Writes the configurations of nodes with these names below `dir`, and starts none. */
  static async lay(
    programs: Programs,
    dir: string,
    names: readonly string[],
    zookeeper: readonly string[],
  ): Promise<PatroniCluster> {
    const password = randomUUID();
    const nodes: PatroniNode[] = [];
    for (const name of names) {
      const home = join(dir, name);
      mkdirSync(home, { mode: 0o700 });
      const [port, pagePort] = await freePorts(2);
      const config = join(home, "patroni.json");
      const settings = settingsOf({ name, home, port, pagePort, password, zookeeper, programs });
      writeFileSync(config, JSON.stringify(settings));
      if (isRoot) chownSync(home, NOBODY, NOBODY);
      nodes.push({ name, dir: home, port, config, keeper: null });
    }
    return new PatroniCluster(programs, nodes, password);
  }

  /** How clients reach the server that takes writes. */
  get dsn(): string {
    const hosts = this.#nodes.map(() => "127.0.0.1").join(",");
    const ports = this.#nodes.map(({ port }) => port).join(",");
    return `host=${hosts} port=${ports} target_session_attrs=read-write connect_timeout=3 ` +
      `dbname=postgres user=postgres password=${this.#password}`;
  }

  start(name: string): void {
    const node = this.#node(name);
    const command = asServer(node.dir, [this.#programs.python, "-m", "patroni", node.config]);
    node.keeper = spawn("sh", ["-c", LAUNCH, "sh", ...command], {
      cwd: node.dir,
      stdio: ["pipe", "ignore", "ignore"],
      detached: true, // a signal to the group of this process would end the shell first
    });
  }

  /** kill -9 of a node's Patroni and of its PostgreSQL server. */
  async kill(name: string): Promise<void> {
    const node = this.#node(name);
    if (node.keeper === null) return;
    const ended = once(node.keeper, "exit");
    node.keeper.stdin?.end();
    node.keeper = null;
    await ended;
  }

  async close(): Promise<void> {
    for (const { name } of this.#nodes) await this.kill(name);
  }

  /** The rows of an SQL query at the primary, as text. */
  query(sql: string): string[] {
    const psql = join(this.#programs.postgres, "psql");
    const { stdout, stderr, status } = spawnSync(psql, [this.dsn, "-AtXc", sql], {
      encoding: "utf8",
      maxBuffer: 2 ** 28,
    });
    if (status !== 0) throw new Error(`psql: ${stderr}`);
    return stdout.split("\n").filter((line) => line !== "");
  }

  /** The ends of the nodes' logs. */
  logs(): string {
    return this.#nodes.map(({ name, dir }) => {
      const file = join(dir, "patroni.log");
      const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
      return [`== ${name}`, ...lines.slice(-30)].join("\n");
    }).join("\n");
  }

  #node(name: string): PatroniNode {
    const node = this.#nodes.find((one) => one.name === name);
    if (node === undefined) throw new Error(`no Patroni node ${name}`);
    return node;
  }
}

interface Place {
  readonly name: string;
  readonly home: string;
  readonly port: number;
  readonly pagePort: number;
  readonly password: string;
  readonly zookeeper: readonly string[];
  readonly programs: Programs;
}

function settingsOf(place: Place): unknown {
  const { name, home, port, pagePort, password, zookeeper, programs } = place;
  const page = `127.0.0.1:${pagePort}`;
  const server = `127.0.0.1:${port}`;
  return {
    scope: "rows",
    name,
    restapi: { listen: page, connect_address: page },
    zookeeper: { hosts: zookeeper },
    bootstrap: {
      // A commit is acknowledged when the standby has it, so that no acknowledged row is lost with
      // the primary.
      dcs: { ttl: 30, loop_wait: 2, retry_timeout: 10, synchronous_mode: true },
      initdb: [{ encoding: "UTF8" }, "data-checksums"],
    },
    postgresql: {
      listen: server,
      connect_address: server,
      bin_dir: programs.postgres,
      data_dir: join(home, "data"),
      pgpass: join(home, "pgpass"),
      authentication: {
        superuser: { username: "postgres", password },
        replication: { username: "standby", password },
      },
      pg_hba: ["host all all 127.0.0.1/32 md5", "host replication all 127.0.0.1/32 md5"],
      parameters: { unix_socket_directories: home },
      use_pg_rewind: true,
    },
  };
}
