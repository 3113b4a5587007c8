// The archive as users get it, and Apache's scripts to compare it with.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ownPath } from "../../../lib/host/paths.ts";
import { install, scripts } from "../clients/install.ts";
import { prepare, quickJvmArgs } from "./java.ts";
import type { Ended } from "./zkpeer_process.ts";

/** Does not block, so that clients in this process keep working. */
export const run = ([program, ...words]: string[], env = {}): Promise<Ended> =>
  new Promise((done) => {
    const options = { env: { ...process.env, ...env }, timeout: 300_000 };
    execFile(program, words, options, (error, stdout, stderr) => {
      done({ code: error === null ? 0 : Number(error.code ?? -1), stdout, stderr });
    });
  });

/** The output of a command that must succeed. */
export async function output(...command: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command);
  assert.equal(code, 0, `${command.join(" ")}\n${stdout}${stderr}`);
  return stdout.trim();
}

/** Builds and unpacks the archive. ZKTEST_ARCHIVE may name one that is built already. */
export async function unpackedArchive(dir: string): Promise<string> {
  const file = process.env.ZKTEST_ARCHIVE ??
    await output("node", ownPath(".ci/build_archive.mjs"), dir);
  const home = join(dir, "un packed");
  mkdirSync(home);
  await output("tar", "-xf", file, "--strip-components=1", "-C", home);
  return home;
}

/** The files of a Debian package. It is not installed, so no service starts. */
export const debianFiles = (name: string) =>
  install({
    name: `debian-${name}`,
    needs: [["apt-get", "--version"]],
    steps: [["apt-get", "download", name], ["sh", "-c", "dpkg -x ./*.deb ."]],
  });

/** Apache's zkServer.sh from Debian's package, in which zkEnv.sh is a file that the site writes. */
export async function apacheHome(debian: string, dir: string): Promise<string> {
  const home = join(dir, "apache");
  const dist = await prepare("3.9.5");
  cpSync(join(debian, "usr/share/zookeeper/bin/zkServer.sh"), join(home, "bin/zkServer.sh"));
  const lines = [
    `JAVA=java CLASSPATH=${dist.classpath} JVMFLAGS="${quickJvmArgs(dist).join(" ")}"`,
    "ZOOCFG=$ZOOCFGDIR/zoo.cfg cygwin=false",
    '. "$ZOOCFGDIR/java.env"',
  ];
  writeFileSync(join(home, "bin/zkEnv.sh"), lines.join("\n"));
  return home;
}

/** The folder `bin` of Apache's source release, without Debian's patches. */
export const apacheScripts = () =>
  install({
    name: "apache-scripts",
    needs: [["apt-get", "--version"]],
    steps: [
      ["sh", join(scripts, "debian_source.sh"), "--download-only", "zookeeper"],
      ["sh", "-c", "tar -xf ./*.orig.tar.?z --strip-components=1 --wildcards '*/bin/zk*.sh'"],
    ],
  });

/** Only a shell can work out these flags. They allow `ruok`, and do not skip access lists. */
const JAVA_ENV = `SERVER_JVMFLAGS="-Dzookeeper.4lw.commands.whitelist=$(echo ruok),mntr"
if false; then SERVER_JVMFLAGS=-Dzookeeper.skipACL=yes; fi
`;

/** Writes the files of a member. Returns a function that calls zkServer.sh as a unit file does. */
export function service(dir: string, sid: number, settings: readonly string[]) {
  mkdirSync(join(dir, "data"), { recursive: true });
  const lines = [`dataDir=${dir}/data`, "initLimit=10", "syncLimit=5", "admin.enableServer=false"];
  writeFileSync(join(dir, "zoo.cfg"), [...lines, ...settings, ""].join("\n"));
  writeFileSync(join(dir, "data/myid"), `${sid}\n`);
  writeFileSync(join(dir, "java.env"), JAVA_ENV);
  const env = { ZOOCFGDIR: dir, ZOO_LOG_DIR: `${dir}/logs`, JMXDISABLE: "1", LD_LIBRARY_PATH: dir };
  return (home: string, verb: string) => run([join(home, "bin/zkServer.sh"), verb], env);
}

const TOOLS =
  "bash sh env cat chown df dirname grep ls mkdir nohup readlink rm sed setpriv sleep tail test";

/** Makes a root folder with a shell, its usual tools and the C library. */
export async function bareRoot(root: string, moreTools = ""): Promise<void> {
  const script = `mkdir -p "$0"/{usr/bin,etc,dev,proc,tmp} && cd "$0" && ln -s usr/bin bin
    tools=$(type -P ${TOOLS} ${moreTools})
    cp $tools usr/bin
    libc=$(ldd /bin/sh | grep -o '/.*/libc.so')
    cp --parents $(ldd $tools | grep -oP '\\s\\K/\\S+' | sort -u) .
    cp -n --parents $(dirname $libc)/lib{dl,m,rt,pthread,gcc_s}.so.? .
    echo root:x:0:0::/:/bin/sh >etc/passwd; echo root:x:0: >etc/group
    echo 127.0.0.1 localhost >etc/hosts`;
  await output("bash", "-ec", script, root);
}
