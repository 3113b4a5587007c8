// One server's surroundings: its files, their owners, its user and its variables. Traits change a
// site (traits.ts). Then the scripts of Apache or of zkpeer run in it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { output } from "../servers/archive.ts";
import { fourLetter } from "../servers/java.ts";
import { eventually } from "../until.ts";

/** No account has these ids. */
export const [USER, STRANGER] = [54321, 54322];

export class Site {
  /** Lines of zoo.cfg. A later line for a key wins. */
  settings = [];
  /** Variables; undefined removes one. */
  env = {};
  /** Shell commands that root runs before each script. */
  before = [];
  /** Commands that come between those and the script. */
  wrappers = [];
  user = { uid: USER, gid: USER, groups: [] };
  /** The arguments of chown and chmod for all files. */
  owner = [`${USER}:${USER}`, "u=rwX,go=rX"];
  /** Folders that no script may change. */
  untouched = [];
  /** Steps that need the files, and come before the start. */
  steps = [];
  /** How the server is started, after the options that name its folder. */
  start = ["start"];
  /** The arguments of zkServer-initialize.sh, if that runs first. */
  initialize = null;
  /** A folder that is deleted when the server serves. */
  deletedLater = null;
  lineEnd = "\n";

  /** `homes` has the installations `java` and `zkpeer`. `side` names the one that runs here. */
  constructor(homes, side, dir, ports) {
    Object.assign(this, { homes, side, dir, ports, port: ports[0] });
    [this.conf, this.data, this.cwd] = [`${dir}/conf`, `${dir}/data`, dir];
    this.bin = `${homes[side]}/bin`;
    this.naming = ["--config", this.conf];
    this.env = {
      PATH: "/usr/bin:/bin",
      HOME: `${dir}/home`,
      ZOO_LOG_DIR: `${dir}/logs`,
      JMXDISABLE: "1",
      ...homes.javaVariables,
    };
    for (const name of ["conf", "home", "logs", "data"]) this.folder(name);
    if (homes.template) cpSync(homes.template, `${this.data}/version-2`, { recursive: true });
    this.file("data/myid", "1\n");
    this.settings = [
      `dataDir=${this.data}`,
      `clientPort=${this.port}`,
      "clientPortAddress=127.0.0.1",
      "initLimit=10",
      "syncLimit=5",
      "preAllocSize=64",
      "admin.enableServer=false",
      "4lw.commands.whitelist=*",
    ];
  }

  folder(name) {
    mkdirSync(`${this.dir}/${name}`, { recursive: true });
    return `${this.dir}/${name}`;
  }

  file(name, text, mode = 0o644) {
    this.folder(dirname(name));
    writeFileSync(`${this.dir}/${name}`, text, { mode });
    return `${this.dir}/${name}`;
  }

  /** Apache's scripts fail on a key that is there twice, so the new line replaces the old one. */
  set(key, value, between = "=") {
    this.settings = this.settings.filter((line) => !line.startsWith(`${key}=`));
    if (value !== undefined) this.settings.push(key + between + value);
  }

  async lay() {
    this.file("conf/zoo.cfg", [...this.settings, ""].join(this.lineEnd));
    await output("chown", "-hR", this.owner[0], this.dir);
    await output("chmod", "-R", this.owner[1], this.dir);
    for (const step of this.steps) await step();
  }

  /** Starts a script as the site's user. `ended` resolves to its exit code. */
  spawn(...command) {
    const { uid, gid, groups } = this.user;
    const ids = [`--reuid=${uid}`, `--regid=${gid}`, `--groups=${[gid, ...groups]}`];
    const script = [...this.before, 'exec "$@"'].join("\n");
    const variables = Object.entries(this.env).filter(([, value]) => value !== undefined);
    // The variables come last, so that they do not disturb the way there.
    const words = [
      "/usr/bin/setpriv",
      ...ids,
      "/usr/bin/env",
      ...variables.map((v) => v.join("=")),
    ];
    const child = spawn("/usr/bin/env", [
      ...["-i", "/bin/bash", "-ec", `exec >>"$0" 2>&1\n${script}`, `${this.dir}.log`],
      ...words,
      ...this.wrappers,
      ...command,
    ], { cwd: this.cwd, stdio: "ignore" });
    return { pid: child.pid, ended: once(child, "exit").then(([code]) => code) };
  }

  script(name, ...words) {
    return this.spawn(`${this.bin}/${name}`, ...this.naming, ...words);
  }

  /** The processes that name this site in their arguments. Each of them was started by `spawn`. */
  processes(mark = "") {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name)).map(Number).filter((pid) => {
      const words = textOf(`/proc/${pid}/cmdline`);
      return words.includes(`${this.dir}/`) && words.includes(mark);
    });
  }

  async serves(port = this.port) {
    return (await fourLetter(port, "srvr", "127.0.0.1", 5000).catch(() => "")).includes("Mode: ");
  }

  /** What the scripts and the server have printed. */
  log() {
    const outs = readdirSync(this.dir, { recursive: true }).filter((name) => /\.out$/.test(name));
    return [`${this.dir}.log`, ...outs.map((name) => `${this.dir}/${name}`)].map(textOf).join("");
  }

  kill() {
    return eventually(() => this.processes().filter((pid) => signal(pid, "SIGKILL")).length === 0);
  }
}

/** Empty for a file that is gone. */
export function textOf(path) {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes(error.code) || /os error 3\b/.test(error.message)) return "";
    throw error;
  }
}

/** False for a process that has ended. */
export function signal(pid, name) {
  try {
    return process.kill(pid, name);
  } catch (error) {
    if (error.code === "ESRCH") return false;
    throw error;
  }
}
