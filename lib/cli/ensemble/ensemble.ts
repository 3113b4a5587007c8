// `zkpeer ensemble`: runs several members on this machine in one terminal. Each member is a
// process, ours or Java's, and has a status line. The command ends when all members have ended or
// when a signal asks for that; it leaves no process behind.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { ExitCode } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { checkSystem } from "../../host/system/runtime.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import { refuseJavaServerIn } from "../../host/wiring/java_servers.ts";
import { coloursFor } from "../frame/colour.ts";
import {
  type EnsemblePlan,
  HOST,
  type MemberProcess,
  startMembers,
  unusable,
} from "../../host/launch/members.ts";
import { command, Refusal } from "../frame/command.ts";
import { matching, SETTING, whole } from "../../base/text/kinds.ts";
import type { Options } from "../../base/text/options.ts";
import { changeText, type MemberStatus, statusOf, statusTable } from "./status.ts";
import type { CliIo } from "../frame/io.ts";

const MEMBERS_MAX = 9;
const BASE_PORT = 2181;
const PORTS_SPAN = 2000 + MEMBERS_MAX;
const REFRESH_MS = 500;
/** A member that is being killed may still create a file, so removing is tried several times. */
const REMOVE = { recursive: true, force: true, maxRetries: 10, retryDelay: 50 };

const OPTIONS = {
  members: {
    kind: whole(2, MEMBERS_MAX),
    fallback: 3,
    help: `number of members, 2 to ${MEMBERS_MAX}`,
  },
  java: { kind: whole(0, MEMBERS_MAX), fallback: 0, help: "run members 1 to N as Java servers" },
  "java-version": {
    kind: matching("X.Y.Z", `a release such as ${ZOOKEEPER_VERSION}`, /^\d+\.\d+\.\d+$/),
    fallback: ZOOKEEPER_VERSION,
    help: "release of Apache ZooKeeper",
  },
  dir: {
    value: "DIR",
    help: "keep configuration, data and logs in this folder; default: a temporary folder that is " +
      "removed at the end",
  },
  "base-port": {
    kind: whole(0, 65535 - PORTS_SPAN, "PORT"),
    fallback: BASE_PORT,
    help: "client port of member 1; 0 uses any free ports",
  },
  set: { kind: SETTING, many: true, help: "add a line to the zoo.cfg of every member" },
} as const satisfies Options;

export const ensemble = command({
  name: "ensemble",
  summary: "run an ensemble on this machine, in one terminal",
  options: OPTIONS,
  more: `
  zkpeer ensemble
  zkpeer ensemble --members 5 --java 2 --dir ./try

Ctrl-C ends all members. Each member is a process. The first member listens for clients on the base
port, the second on the next port, and so on. The quorum port of a member is 1000 above its client
port, the election port 2000 above. On a terminal, a table shows for each member its role, epoch,
zxid, how many transactions it is behind the leader, sessions and znodes. Otherwise a line is
printed whenever a role changes. Each zkpeer has an AdminServer on a free port of loopback, for top
and the console.

DIR/member-N contains zoo.cfg, the data and server.log. The next run with the same DIR continues
with that data, even if a member changes between zkpeer and Java. Java servers need a Java runtime
on the PATH, and Maven to download their jars.

Exit codes: 0 asked to stop, 1 all members ended by themselves or one could not save its data in
DIR, 2 wrong arguments or no Java.`,
  async run(options, io) {
    const { members: count, java: javaCount } = options;
    const { "java-version": javaVersion, "base-port": basePort } = options;
    if (javaCount > count) throw new Refusal(`--java must be 0 to ${count}, not ${javaCount}`);
    checkSystem();
    const isKept = options.dir !== null;
    const dir = folderOf(options.dir, io);
    const remove = isKept ? () => {} : () => rmSync(dir, REMOVE);
    process.on("exit", remove); // the process may end early, when its output is closed
    try {
      const plan = { count, javaCount, javaVersion, dir, basePort, settings: options.set };
      return await new Terminal(plan, isKept, io).run();
    } finally {
      process.off("exit", remove);
      remove();
    }
  },
});

function folderOf(dir: string | null, io: CliIo): string {
  if (dir === null) return mkdtempSync(join(tmpdir(), "zkpeer-ensemble-"));
  const folder = wholePath(io.cwd, dir);
  try {
    mkdirSync(folder, { recursive: true });
  } catch (error) {
    throw unusable(error, folder);
  }
  return folder;
}

class Terminal {
  readonly #plan: EnsemblePlan;
  readonly #isKept: boolean;
  readonly #io: CliIo;
  #members: MemberProcess[] = [];
  #statuses: (MemberStatus | null)[] = [];
  /** How many lines of the table are on the screen; the next table overwrites them. */
  #shown = 0;

  constructor(plan: EnsemblePlan, isKept: boolean, io: CliIo) {
    this.#plan = plan;
    this.#isKept = isKept;
    this.#io = io;
  }

  async run(): Promise<number> {
    const { signal, stdout } = this.#io;
    const { count, dir } = this.#plan;
    for (let sid = 1; this.#isKept && sid <= count; sid++) {
      refuseJavaServerIn(join(dir, `member-${sid}`, "data"));
    }
    this.#members = await startMembers(
      this.#plan,
      async (member) => signal.aborted || (await statusOf(member, null)).serving !== null,
    );
    this.#statuses = this.#members.map(() => null);
    let running: MemberProcess[];
    try {
      this.#greet();
      while (!signal.aborted && this.#members.some(({ child }) => child.exit() === null)) {
        await this.#refresh();
        await setTimeout(REFRESH_MS, null, { signal }).catch(() => {}); // a signal ends the pause
      }
      if (!signal.aborted) await this.#refresh();
    } finally {
      running = this.#members.filter(({ child }) => child.exit() === null);
      if (signal.aborted) {
        stdout.write(`\nstopping ${running.length} of ${this.#members.length} members\n`);
      }
      await Promise.all(this.#members.map(({ child }) => child.stop()));
    }
    if (signal.aborted) {
      stdout.write("all members have ended\n");
      return this.#isKept ? this.#codeOfStop(running) : 0;
    }
    this.#showLastLines();
    return 1;
  }

  /** A member that cannot save its data at the stop says so by its exit code. */
  #codeOfStop(stopped: readonly MemberProcess[]): number {
    const failed = stopped.filter(({ child }) => child.exit()?.code === ExitCode.disk);
    for (const { sid } of failed) {
      const log = join(this.#plan.dir, `member-${sid}`, "server.log");
      this.#io.stderr.write(`member ${sid} failed to save its data; read ${log}\n`);
    }
    return failed.length > 0 ? 1 : 0;
  }

  #greet(): void {
    const { stdout } = this.#io;
    const { bold, dim } = coloursFor(this.#io, "stdout");
    const connect = this.#members.map(({ clientPort }) => `${HOST}:${clientPort}`).join(",");
    stdout.write(`connect to  ${bold(connect)}\n`);
    const remark = this.#isKept ? "" : dim("  (removed at the end; use --dir to keep it)");
    stdout.write(`data, logs  ${this.#plan.dir}${remark}\n`);
    stdout.write(`${dim("Ctrl-C ends all members")}\n\n`);
  }

  async #refresh(): Promise<void> {
    const before = this.#statuses;
    const now = await Promise.all(
      this.#members.map((member, i) => statusOf(member, before[i])),
    );
    this.#statuses = now;
    if (this.#io.signal.aborted) return;
    const { isTerminal, env, stdout } = this.#io;
    if (isTerminal.stdout && env.TERM !== "dumb") return this.#draw(now);
    for (const [i, member] of this.#members.entries()) {
      const text = changeText(member, before[i], now[i]);
      if (text !== null) stdout.write(`${text}\n`);
    }
  }

  /** Draws the table over the previous one. */
  #draw(statuses: readonly MemberStatus[]): void {
    const { columns } = this.#io;
    const lines = statusTable(this.#members, statuses, coloursFor(this.#io, "stdout"), columns);
    const up = this.#shown === 0 ? "" : `\x1b[${this.#shown}A`;
    this.#shown = lines.length;
    this.#io.stdout.write(up + lines.map((line) => `\r${line}\x1b[K\n`).join(""));
  }

  /** All members ended by themselves: the last line of each log shows why. */
  #showLastLines(): void {
    const { stderr } = this.#io;
    for (const { sid, child } of this.#members) {
      const lines = child.log().trimEnd().split("\n");
      stderr.write(`last log line of member ${sid}: ${lines.at(-1) ?? ""}\n`);
    }
  }
}
