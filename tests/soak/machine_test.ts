// The shipped scripts on a machine as operators have it: with Debian's /etc/hosts, with systemd's
// journal, and with the mounts of the unit's sandbox. Each test has its own namespaces for network,
// mounts and processes, so it changes nothing outside and may use any port. systemd itself does not
// run, because it needs the machine's control groups.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { it } from "node:test";
import { Samples } from "../support/samples.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { mountProblem } from "../support/servers/small_disk.ts";

const JOURNALD = "/usr/lib/systemd/systemd-journald";
const UNIT = readFileSync(`${BIN}/../conf/zkpeer.service`, "utf8");
const skip = mountProblem();

const PRELUDE = `
  ip link set lo up
  unset \${!ZKPEER_@}
  await() { for _ in {1..600}; do if "$@"; then return; fi; sleep 0.1; done; echo "never: $*"; false; }
  section() { echo "== $1"; }
`;

/** Returns the output of each section. All processes of the script end with it. */
async function onOwnMachine(script) {
  const dir = mkdtempSync(`${tmpdir()}/zkpeer-machine-`);
  try {
    const { code, said } = await runCommand(
      [
        "unshare",
        "-nmpf",
        "--mount-proc",
        "--kill-child",
        "bash",
        "-ec",
        `exec 2>&1${PRELUDE}${script}`,
      ],
      { cwd: dir, env: { ...scriptEnv(), PATH: `${BIN}:${process.env.PATH}`, ZOO_LOG_DIR: dir } },
    );
    assert.equal(code, 0, said);
    const sections = said.replaceAll(dir, "").split(/^== /m).map((text) => text.split(/\n(.*)/s));
    return Object.fromEntries(sections);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

it("a member whose name is 127.0.1.1 names that, and the remedies work", { skip }, async () => {
  const said = await onOwnMachine(`
    unshare -n sleep 600 & other=$!
    await test ! /proc/$other/ns/net -ef /proc/$$/ns/net
    there() { nsenter -t $other -n "$@"; }
    ip link add near type veth peer name far netns $other
    ip address add 10.9.0.1/24 dev near; ip link set near up
    there sh -c 'ip address add 10.9.0.2/24 dev far; ip link set far up; ip link set lo up'
    hosts() { printf '%s\\n' "127.0.0.1 localhost" "$1 zk1" "\${2:-10.9.0.2} zk2" >hosts; }
    hosts 127.0.1.1; mount --bind hosts /etc/hosts
    for id in 1 2; do
      mkdir $id; echo $id >$id/myid
      printf '%s\\n' dataDir=$PWD/$id clientPort=2181 initLimit=10 syncLimit=5 \\
        server.1=zk1:2888:3888 server.2=zk2:2889:3889 >$id/zoo.cfg
    done
    check() { zkpeer serve 1/zoo.cfg --check-config "$@" >/dev/null; }
    section check; check
    section rehearsal; zkServer.sh --config 1 --dry-run || [[ $? == 5 ]]
    section six; hosts ::1; check
    section mended; hosts 10.9.0.1; check
    section oneMachine; hosts 127.0.1.1 10.9.0.1; check
    section log; hosts 127.0.1.1
    zkpeer serve 1/zoo.cfg 2>first & first=$!
    await grep -s "cannot reach" first; await eval 'ss -ltnH | grep :3888'
    kill $first; wait $first || true
    section allAddresses
    zkpeer serve 1/zoo.cfg --set quorumListenOnAllIPs=true 2>second &
    sed s/127.0.1.1/10.9.0.1/ hosts >theirs
    there unshare -m sh -c 'mount --bind theirs /etc/hosts; zkpeer serve 2/zoo.cfg' 2>other &
    await grep -s "Peer state changed" second; cat second
  `);
  const warning =
    /server.2 cannot reach server.1: its name zk1 .* 127.0.1.1 .*quorumListenOnAllIPs/;
  for (const name of ["check", "rehearsal", "log"]) assert.match(said[name], warning, name);
  assert.match(said.log, / 127.0.1.1:3888 /);
  assert.match(said.six, /its name zk1 resolves to the loopback address ::1 /);
  for (const name of ["mended", "oneMachine", "allAddresses"]) {
    assert.doesNotMatch(said[name], /cannot reach/, name);
  }
});

it("the journal has each line of the unit's command with its priority", {
  skip: skip || (!existsSync(JOURNALD) && "systemd-journald is not installed"),
}, async () => {
  const [, level] = /^SyslogLevel=(\w+)$/m.exec(UNIT);
  const said = await onOwnMachine(`
    mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/log
    echo 0123456789abcdef0123456789abcdef >id; mount --bind id /etc/machine-id
    mkdir -p /run/systemd/journald.conf.d
    printf '%s\\n' [Journal] Storage=volatile ReadKMsg=no Audit= ForwardToWall=no \\
      >/run/systemd/journald.conf.d/test.conf
    mount --bind /dev/null /dev/kmsg
    ${JOURNALD} 2>/dev/null &
    await test -S /run/systemd/journal/stdout
    entries() { journalctl -q -t $1 -o json --output-fields=PRIORITY,MESSAGE; }
    has() { entries $1 | grep -q "$2"; }
    # As systemd does, this connects both streams to the journal, and names that in the variable.
    unit() {
      systemd-cat -t $1 -p ${level} bash -c \\
        'JOURNAL_STREAM=$(stat -Lc %d:%i /proc/$$/fd/2) exec zkServer.sh --config . start-foreground' ||
        true
      await has $1 "$2"; section $1; entries $1
    }
    touch file
    printf '%s\\n' dataDir=file/data clientPort=2181 misspelt=1 >zoo.cfg; unit start Exiting
    echo tickTime=soon >>zoo.cfg; unit config tickTime
    echo dataDir=. >zoo.cfg; ZOO_DATADIR_AUTOCREATE_DISABLE=1 unit script missing
  `);
  const linesOf = (name) =>
    said[name].trim().split("\n").map((line) => JSON.parse(line))
      .map(({ PRIORITY, MESSAGE }) =>
        `${PRIORITY} ${MESSAGE.replace(/^\d{4}-.*? - (\w+).*/, "$1")}`
      );
  const [using, ...logged] = linesOf("start");
  assert.match(using, /^6 Using config/);
  assert.deepEqual([...new Set(logged)].sort(), ["3 ERROR", "4 WARN", "6 INFO"]);
  assert.match(linesOf("config").join("\n"), /^3 error: .*tickTime/m);
  assert.match(linesOf("script")[1], /^3 ZooKeeper data directory is missing/);
});

it("a folder that the unit's sandbox closes gets the drop-in that opens it", { skip }, async () => {
  const said = await onOwnMachine(`
    mkdir -p conf state disk broken run/systemd/inaccessible/dir
    for disk in disk broken; do mount -t tmpfs tmpfs $disk; mkdir -p $disk/zk/version-2; done
    mount -o remount,ro broken
    ln -s $PWD/disk/zk state/link
    # The mounts of ProtectSystem=strict and ProtectHome=true, with ReadWritePaths for $open.
    sandboxed() {
      INVOCATION_ID=1 unshare -m bash -ec '
        mount --rbind $PWD $PWD; cd $PWD
        for path in state $open; do mount --bind $path $path; done
        for path in . disk; do mount -o remount,bind,ro $path; done
        mount --bind -o ro run/systemd/inaccessible/dir /home
        timeout 60 "$@" >/dev/null || echo "exit $?"' sandbox "$@"
    }
    configure() { printf '%s\\n' clientPort=2181 "$@" >conf/zoo.cfg; }
    start() { section $1; configure "\${@:2}"; sandboxed zkServer.sh --config conf start-foreground; }
    start existing dataDir=$PWD/disk/zk
    start missing dataDir=$PWD/state dataLogDir=$PWD/disk/new
    start linked dataDir=$PWD/state/link
    start home dataDir=/home/zk
    start broken dataDir=$PWD/broken/zk
    start audit dataDir=$PWD/state audit.enable=true auditlog.file=$PWD/disk/audit.log
    section observer; sandboxed zkpeer observe '127.0.0.1:2888:3888;2181' --data-dir $PWD/disk/observer
    section opened; configure dataDir=$PWD/disk/zk
    open=disk/zk sandboxed zkpeer serve conf/zoo.cfg --check-config
  `);
  const advice = (path) =>
    new RegExp(`sandbox .* "systemctl edit \\S+", .* ReadWritePaths=${path} `);
  assert.match(said.existing, advice("/disk/zk"));
  assert.match(said.existing, /^exit 3$/m);
  const page = new Samples("docs/start/installing.md");
  page.sample("sandbox").assertShows(/^error: .*/m.exec(said.existing)[0], {
    names: { "/disk/zk": "/data/zk" },
    varying: [/(?<=systemctl edit )[^"]+/g],
  });
  page.assertAllCompared();
  assert.match(said.missing, advice("/disk/new"));
  assert.match(said.missing, /dataLogDir needs.* create the folder/);
  assert.match(said.linked, advice("/disk/zk"));
  assert.match(said.home, /ProtectHome=read-only and ReadWritePaths=\/home\/zk /);
  assert.match(said.audit, advice("/disk"));
  assert.match(said.observer, advice("/disk(/observer)?"));
  assert.match(said.broken, /mounted for writing/);
  assert.doesNotMatch(said.broken, /sandbox/);
  assert.equal(said.opened, "");
});
