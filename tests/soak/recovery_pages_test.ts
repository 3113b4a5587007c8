// Follows the pages of docs/recover on machines that have the archive, the shipped unit and its
// user. All of it happens in namespaces of its own, where each machine has its own /etc/zookeeper,
// /var/lib and /var/log. systemd needs the real control groups, so a script reads the unit instead.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { unpackedArchive } from "../support/servers/archive.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { mountProblem } from "../support/servers/small_disk.ts";

const pageOf = (name) => readFileSync(ownPath(`docs/recover/${name}.md`), "utf8");
const blocksOf = (name) => [...pageOf(name).matchAll(/```sh\n(.*?)```/gs)].map(([, text]) => text);
/** The first command of a page that has these words. */
const commandOf = (name, words) =>
  pageOf(name).split("\n").find((line) => /^(\$ )?zkpeer /.test(line) && line.includes(words))
    .replace(/^\$ /, "").replace(/ (\/conf\/)?zoo\.cfg/, " /etc/zookeeper/zoo.cfg")
    .replace(/--to 20\S+/, "--to latest").replace("/backup", "/mnt/backup");

/** Starts the unit's command as its user, with the mounts of ProtectSystem=strict. */
const SYSTEMCTL = `#!/bin/bash -e
of() { sed -n "s/^$1=//p" /opt/zkpeer/conf/$unit.service; }
unit=$2 state=/var/lib/$(unit=$2 of StateDirectory) logs=/var/log/$(unit=$2 of LogsDirectory)
runs() { grep -qs '^State:.[^Z]' /proc/$(cat /var/log/unit.pid)/status; }
if [[ $1 == stop ]]; then
  ! runs || kill $(cat /var/log/unit.pid)
  while runs; do sleep 0.1; done
  exit
fi
for folder in $state $logs; do [[ -d $folder ]] || install -d -o $(of User) $folder; done
umask 022; cd /
unshare -m bash -ec '
  for path in $0; do mount --bind $path $path; done
  for path in / /etc /mnt /opt /var/lib /var/log; do mount -o remount,bind,ro $path; done
  exec "$@"' "$state $logs $(of ReadWritePaths)" \\
  setpriv --reuid $(of User) --regid $(of User) --clear-groups --no-new-privs \\
  env -i INVOCATION_ID=1 $(of Environment) $(of ExecStart) >>/var/log/journal 2>&1 </dev/null &
echo $! >/var/log/unit.pid
`;

const PRELUDE = `
  ip link set lo up
  mkdir upper work; mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=work none /etc
  sed -i /^zookeeper:/d /etc/passwd /etc/group
  echo zookeeper:x:54321:54321::/nonexistent:/usr/sbin/nologin >>/etc/passwd
  echo zookeeper:x:54321: >>/etc/group
  for n in 1 2 3 4 5; do echo 127.0.0.1$n zk$n; done >hosts; mount --bind hosts /etc/hosts
  mount -t tmpfs -o mode=755 none /opt; mount -t tmpfs -o mode=755 none /mnt
  mkdir -p /opt/zkpeer /opt/bin /etc/zookeeper; mount --bind "$HOME_OF_ARCHIVE" /opt/zkpeer
  install systemctl /opt/bin
  export PATH=/opt/bin:/opt/zkpeer/bin:/usr/sbin:/usr/bin:/sbin:/bin
  # Runs its input as root, in root's own folder on that machine.
  on() {
    mkdir -p $1/{etc,lib,log}; mkdir -p -m 700 $1/root
    unshare -m bash -ec 'mount --bind $0/etc /etc/zookeeper; mount --bind $0/lib /var/lib
      mount --bind $0/log /var/log; cd $0/root; eval "$1"' $1 "$(cat)"
  }
  await() { for _ in {1..900}; do if "$@"; then return; fi; sleep 0.2; done; echo "never: $*"; false; }
  serves() (exec 3<>/dev/tcp/$1/2181 && echo srvr >&3 && grep -q ^Mode <&3) 2>/dev/null
  ask() { zkpeer shell -s $1:2181 "\${@:2}"; }
  export -f await serves ask
  trap 'tail -n 8 */log/journal' ERR
  for n in 1 2 3; do
    mkdir -p zk$n/etc; install -d -o zookeeper zk$n/lib/zookeeper
    echo $n >zk$n/lib/zookeeper/myid
    { cat /opt/zkpeer/conf/zoo_sample.cfg; echo clientPortAddress=zk$n; echo admin.serverAddress=zk$n
      for other in 1 2 3; do echo server.$other=zk$other:2888:3888; done; } >zk$n/etc/zoo.cfg
    on zk$n <<<'systemctl start zkpeer'
  done
  for n in 1 2 3; do await serves zk$n; done
  ask zk1 create /prod kept; ask zk1 create /prod/billing kept
`;

const on = (machine, commands) => `on ${machine} <<'ROOT'\n${commands}\nROOT\n`;
/** The shell that symptoms.md opens. */
const asUser = (commands) => `${blocksOf("symptoms")[0].trim()} -e <<'USER'\n${commands}\nUSER\n`;

async function onMachines(script) {
  const dir = mkdtempSync(`${tmpdir()}/zkpeer-recovery-`);
  try {
    chmodSync(dir, 0o755);
    writeFileSync(`${dir}/systemctl`, SYSTEMCTL);
    const { code, said } = await runCommand(
      ["unshare", "-nmpf", "--mount-proc", "--kill-child", "bash", "-ec", PRELUDE + script],
      { cwd: dir, env: { HOME_OF_ARCHIVE: await unpackedArchive(dir) }, limitMs: 600_000 },
    );
    assert.equal(code, 0, said);
    return said;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

it("lost_quorum.md works under the unit, and opens no address", {
  skip: mountProblem(),
}, async () => {
  const [values, systemd, , look, restore, alone, pack, join, tidy] = blocksOf("lost_quorum");
  const step = (machine, commands) => on(machine, values + systemd + commands);
  const joining = (n, id) => `
    mkdir -p zk${n}/etc; mkdir -m 700 zk${n}/root; cp -p zk1/root/seed.tar zk${n}/root
    (umask 077; sed '/Address=/s/zk1/zk${n}/' zk1/etc/zoo.cfg.new >zk${n}/etc/zoo.cfg)
    ${step(`zk${n}`, `id=${id}\n${join}${tidy}`)}`;
  const said = await onMachines(`
    ${on("zk2", "systemctl stop zkpeer")}
    ${on("zk3", "zkServer.sh --config /etc/zookeeper stop")}
    ${step("zk1", look)}
    test -z "$(ss -ltnH)"
    ${step("zk1", restore + alone)}
    await serves zk1; ask zk1 create /alone
    ${step("zk1", pack)}
    ${joining(4, 12)}
    ${joining(5, 13)}
    ${step("zk1", tidy)}
    for n in 1 4 5; do await serves zk$n; ask zk$n get /prod/billing; ask zk$n stat /alone; done
    ss -ltnH`);
  assert.equal(said.match(/^kept$/gm).length, 3, said);
  assert.deepEqual(
    said.match(/\S+(?=:2181 )/g).sort(),
    ["127.0.0.11", "127.0.0.14", "127.0.0.15"],
  );
});

it("the other pages work as the unit's user", { skip: mountProblem() }, async () => {
  const [, folder] = /`(install -d .*?)`/.exec(pageOf("backup"));
  const [snapshots] = blocksOf("snapshots"); // The other block is for a standalone server.
  const all = (commands) => [1, 2, 3].map((n) => on(`zk${n}`, commands)).join("");
  const said = await onMachines(`
    ${folder.replace("/backup", "/mnt/backup")}
    ${
    on(
      "zk1",
      asUser(`
        ${commandOf("backup", "zkpeer backup")} >backup.log 2>&1 & backup=$!
        await grep -q joined backup.log
        ask zk1 delete /prod/billing
        await ${commandOf("undo", "--path /prod/billing")} >found
        kill $backup; wait $backup
        before=$(grep -o -- '--before 0x[0-9a-f]*' found)
        zkpeer restore /mnt/backup $before --path /prod/billing --into zk1:2181
        ${commandOf("backup", "--data-dir")}
        ${commandOf("data_directory", "zkpeer purge")}`),
    )
  }
    # The steps that the restore has printed.
    ${all("systemctl stop zkpeer")}
    ${
    on(
      "zk1",
      asUser(`
        ${commandOf("data_directory", "inspect data")}
        ${commandOf("data_directory", "--yes")}
        ${commandOf("backup", "zoo.cfg --to latest --check")}`),
    )
  }
    cp -r zk1/lib/zookeeper/restored/version-2 /mnt
    ${
    all(`cd /var/lib/zookeeper; mv version-2 old; cp -r /mnt/version-2 .
      ${/`(chown .*?)`/.exec(pageOf("symptoms"))[1]}; systemctl start zkpeer`)
  }
    for n in 1 2 3; do await serves zk$n; done
    echo "below /prod: $(ask zk1 ls /prod)."
    ${
    on(
      "zk1",
      asUser(snapshots.replaceAll("localhost", "zk1").replaceAll("curl", "curl --noproxy zk1")),
    )
  }
    await serves zk1; ask zk1 get /prod`);
  assert.match(said, /^restored: \/prod\/billing$/m);
  assert.match(said, /^below \/prod: (\[\])?\.$/m);
  assert.match(said, /all checksums are correct[^]*kept$/m);
});
