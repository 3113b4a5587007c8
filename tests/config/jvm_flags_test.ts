// Settings in the variables of Java's launcher, which a server of ours must use when it replaces a
// Java server.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { flagWords } from "../../lib/server/config/jvm_flags.ts";

const MEMBER = [
  "dataDir=/data",
  "clientPort=2181",
  "initLimit=10",
  "syncLimit=5",
  "snapCount=7",
  "server.1=a:2888:3888",
  "server.2=b:2888:3888",
  "server.3=c:2888:3888",
];

function load(env, files = {}, path = "conf/zoo.cfg") {
  const all = { "/data/myid": "1", [path]: MEMBER.join("\n"), ...files };
  const result = loadConfig({ path, readFile: (name) => all[name] ?? null, env });
  assert.ok(result.ok, JSON.stringify(result.complaints));
  return { config: result.config, warnings: result.warnings.map(complaintText) };
}

describe("flags of the JVM", () => {
  const ROWS = [
    ["-Djute.maxbuffer=8388608 -Xmx2g", ["-Djute.maxbuffer=8388608", "-Xmx2g"]],
    ['"-Djute.maxbuffer=8388608 -Xmx2g"', ["-Djute.maxbuffer=8388608", "-Xmx2g"]],
    [`-Djute.maxbuffer="8388608"`, ["-Djute.maxbuffer=8388608"]],
    [`'-Djute.maxbuffer=8388608'\n`, ["-Djute.maxbuffer=8388608"]],
    [`"-Da=x y" -Db='z  z'`, ["-Da=x y", "-Db=z  z"]],
    ["-Da=it's -Db=2", ["-Da=it's", "-Db=2"]],
    ["-Da=x\\ y  -Db=", ["-Da=x y", "-Db="]],
    ["", []],
  ];
  for (const [text, words] of ROWS) {
    it(`are split like a shell would: ${JSON.stringify(text)}`, () => {
      assert.deepEqual(flagWords(text), words);
    });
  }

  it("set every key that has a property; the file overrides them, and the last one counts", () => {
    const { config, warnings } = load({
      SERVER_JVMFLAGS: "-Xmx1g -Djute.maxbuffer=5000000 -Dzookeeper.snapCount=9 -Dfoo.bar=1",
      JVMFLAGS: "-Djute.maxbuffer=8388608 -Dzookeeper.4lw.commands.whitelist=ruok",
    });
    assert.deepEqual(
      [config.juteMaxBuffer, config.snapCount, config.fourLetterWords],
      [8388608, 7, ["ruok", "srvr"]],
    );
    const row = config.effective.find(({ key }) => key.name === "jute.maxbuffer");
    assert.equal(row?.source, "JVMFLAGS");
    assert.deepEqual(warnings, []);
  });

  it("without a meaning are ignored, as in Java, with a warning", () => {
    const { config, warnings } = load({
      SERVER_JVMFLAGS: "-Djute.maxbuffer=8m -Dzookeeper.skipACL",
    });
    assert.deepEqual([config.juteMaxBuffer, config.skipAcl], [1048575, false]);
    assert.match(
      warnings.join("\n"),
      /SERVER_JVMFLAGS: -Djute.maxbuffer=8m is not a number .*; allowed/,
    );
  });

  it("in a script next to zoo.cfg are read, whether or not it has run", () => {
    const files = {
      "conf/java.env":
        '#!/bin/sh\nexport SERVER_JVMFLAGS="-Djute.maxbuffer=8388608 $SERVER_JVMFLAGS"\n',
    };
    const ran = { SERVER_JVMFLAGS: "-Djute.maxbuffer=8388608" };
    for (const [env, source] of [[{}, "conf/java.env:2"], [ran, "SERVER_JVMFLAGS"]]) {
      const { config, warnings } = load(env, files);
      const row = config.effective.find(({ key }) => key.name === "jute.maxbuffer");
      assert.deepEqual([row.value, row.source, warnings], ["8388608", source, []]);
    }
  });

  it("that only a run of the script would show cause a warning", () => {
    const rows = [
      [
        "JVMFLAGS=-Djute.maxbuffer=$((8 << 20))",
        /java.env:1: -Djute.maxbuffer=... is not in force/,
      ],
      ['JVMFLAGS="-Xmx1g $(cat flags)"', /java.env:1: this line may add flags/],
      ['for p in a b; do JVMFLAGS+=" -Dzookeeper.$p=true"; done', /java.env:1: this line may add/],
      [". $ZOOBINDIR/more.sh", /java.env:1: this line may add flags/],
    ];
    for (const [script, warning] of rows) {
      assert.match(load({}, { "conf/java.env": script }).warnings.join(), warning);
    }
  });

  it("in a script that may not be read do not prevent the start", () => {
    const result = loadConfig({
      path: "conf/zoo.cfg",
      readFile: (path) => {
        if (path === "conf/java.env") throw new Fault("CONFIG", "permission denied");
        return path === "conf/zoo.cfg" ? "dataDir=/data\nclientPort=2181\n" : null;
      },
    });
    assert.ok(result.ok);
    assert.match(result.warnings.map(complaintText).join(), /conf\/java.env: .*cannot be read/);
  });
});

describe("a security flag", () => {
  const FLAG = "-Dzookeeper.superUser=ann";
  const OTHER = "-Dzookeeper.superUser=bob";
  const script = (text: string) => ({ "conf/java.env": text.replaceAll("%", FLAG) });
  const superUser = (env, files = {}) => load(env, files).config.superUser;

  function refusal(env, files = {}): string {
    const all = { "/data/myid": "1", "conf/zoo.cfg": MEMBER.join("\n"), ...files };
    const result = loadConfig({ path: "conf/zoo.cfg", readFile: (name) => all[name] ?? null, env });
    assert.equal(result.exitCode, 2);
    return complaintText(result.complaints[0]);
  }

  it("that grants rights is reported if Java may not get it", () => {
    const open = "-Dzookeeper.skipACL=yes";
    for (const variable of ["JAVA_OPTS", "KAFKA_OPTS", "JAVA_TOOL_OPTIONS"]) {
      assert.match(refusal({}, script(`${variable}=${open}`)), /skipACL=yes grants rights/);
      assert.match(load({}, script(`${variable}=%`)).warnings.join(), /ann grants rights/);
    }
    const replaced = load({ JVMFLAGS: open }, script("JVMFLAGS=-Xmx1g"));
    assert.match(replaced.warnings.join(), /a script replaces this variable/);
    for (
      const { config, warnings } of [
        load({ JVMFLAGS: open }, script('JVMFLAGS+=" -Xmx1g"')),
        load({}, script(`JAVA_OPTS=${open}; JVMFLAGS=$JAVA_OPTS`)),
        load({}, { "conf/environment": `JAVA_OPTS=${open}` }),
      ]
    ) assert.deepEqual([config.skipAcl, warnings], [true, []]);
  });

  it("is read from the variables of each launcher, in the JVM's order", () => {
    for (const own of ["JVMFLAGS", "KAFKA_OPTS", "EXTRA_ARGS", "JAVA_OPTS"]) {
      const order = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", own, "_JAVA_OPTIONS"];
      const env = {};
      for (const variable of order) {
        assert.equal(superUser({ ...env, [variable]: FLAG }), "ann", variable);
        env[variable] = OTHER;
      }
    }
  });

  it("is read from an argument file", () => {
    const files = { args: `# it's old: ${OTHER}\n-Dzookeeper.superUser="a #\\\n  b" # ${OTHER}` };
    assert.equal(superUser({ JDK_JAVA_OPTIONS: "@args" }, files), "a #b");
    assert.equal(superUser({}, { ...files, ...script("JVMFLAGS=@args") }), "a #b");
    assert.match(refusal({ JVMFLAGS: "@gone" }), /argument file gone cannot be read/);
  });

  it("is read from each script, and from those that it loads", () => {
    assert.equal(superUser({}, { "conf/environment": `JAVA_OPTS=${FLAG}` }), "ann");
    const helper = { "conf/zookeeper-env.sh": '. "$ZOOCFGDIR/a.sh"', "conf/a.sh": `A=${FLAG}` };
    assert.equal(superUser({}, { ...helper, ...script("JVMFLAGS=$A") }), "ann");
  });

  const PLAIN = [
    'export JVMFLAGS=" -Xmx1g %" # it\'s needed',
    'JVMFLAGS="-Xmx1g \\\n  %\n -ea"',
    "JVMFLAGS=-ea; JVMFLAGS+=' %'",
    'A=% B="$A"\nexport JVMFLAGS="$JVMFLAGS ${B}"',
    "U=a\\nn\nJVMFLAGS=-Dzookeeper.superUser=$U",
    'JVMFLAGS="${JVMFLAGS:-"-ea %"}"',
    'JVMFLAGS="-Dhost=$(echo "a)") -Xmx$((1 + (2)))g %"',
    'JVMFLAGS=%\nif true; then JVMFLAGS="$JVMFLAGS -ea"; fi',
    "case a in a) A=1;; esac\nf() { B=1; }\ntrue >&2 || exit\nJVMFLAGS=%",
    `JVMFLAGS="${OTHER} %"`,
    `# JVMFLAGS=${OTHER}\nCLIENT_JVMFLAGS=${OTHER}\nJVMFLAGS=%`,
  ];
  for (const text of PLAIN) {
    it(`has the value that bash gives it: ${JSON.stringify(text)}`, () => {
      const run = `unset JVMFLAGS\n${script(text)["conf/java.env"]}\necho $JVMFLAGS`;
      const [, wanted] = /.*superUser=(\S+)/.exec(String(execFileSync("bash", ["-c", run])));
      const { config, warnings } = load({}, script(text));
      assert.deepEqual([config.superUser, warnings], [wanted, []]);
    });
  }

  const UNCERTAIN = [
    "if [ -f x ]; then\n JVMFLAGS=%\nfi",
    `if a; then JVMFLAGS=%; else JVMFLAGS=${OTHER}; fi`,
    "[ -f x ] &&\n JVMFLAGS=%",
    "JVMFLAGS=%\ntest -f x && JVMFLAGS=-ea",
    "f() {\n JVMFLAGS=%\n}",
    "function f {\n JVMFLAGS=%\n}",
    "(JVMFLAGS=%)",
    "JVMFLAGS=% true",
    "a || return\nJVMFLAGS=%",
    "cat <<E\nJVMFLAGS=%\nE",
    'A=(-ea %)\nJVMFLAGS="${A[*]}"',
    'JVMFLAGS="$(echo %)"',
    'JVMFLAGS="${SECURE:+%}"',
    "JVMFLAGS=-Dzookeeper.superUser=`whoami`",
    "JVMFLAGS=-Dzookeeper.superUser=$NOT_SET",
    "U=ann; a && U=bob; JVMFLAGS=-Dzookeeper.superUser=$U",
    "JVMFLAGS=%; unset JVMFLAGS",
    "JVM_FLAGS=%",
    'JVMFLAGS="%',
    '. "$(dirname "$0")/more.sh"',
  ];
  for (const text of UNCERTAIN) {
    it(`stops the start until it is set another way: ${JSON.stringify(text)}`, () => {
      const files = { ...script(text), "conf/more.sh": `JVMFLAGS=${FLAG}` };
      const why =
        /^error: conf\/\S+:\d: -Dzookeeper.superUser=\S+ is not in force.*--set superUser=/;
      assert.match(refusal({}, files), why);
      assert.equal(superUser({ JVMFLAGS: FLAG }, files), "ann");
      assert.equal(superUser({ ZKPEER_SUPERUSER: "eve" }, files), "eve");
    });
  }

  const LOST = [
    [{ ZOO_OPTS: FLAG }, /ZOO_OPTS: .* reads no flags from this variable/],
    [{ KAFKA_OPTS: FLAG, JVMFLAGS: OTHER }, /KAFKA_OPTS: .* JVMFLAGS gives another launcher/],
    [{ JVMFLAGS: "-Dzookeeper.sslQuorum=true" }, /such a flag; remove the flag; /],
    [{ JVMFLAGS: "-Dzookeeper.enforce.auth.enabled=yes" }, /write enforce.auth.enabled=true/],
    [{ A: "-Dzookeeper.ssl.keyStore.password=hunter" }, /^(?!.*hunter).*password=\*\*\*/],
    [
      {
        JVMFLAGS: "-Dcom.sun.net.ssl.checkRevocation=true -Dzookeeper.ssl.keyStore.location=a.pem",
      },
      /set ssl.crl in zoo.cfg/,
    ],
  ];
  for (const [env, why] of LOST) {
    it(`stops the start in ${JSON.stringify(env)}`, () => assert.match(refusal(env), why));
  }

  const ODD = [
    ["-Dzookeeper.skipACL=yes -Dzookeeper.skipACL=false", "skipAcl"],
    ["-Dzookeeper.admin.restore.enabled=", "adminRestoreEnabled"],
  ];
  for (const [JVMFLAGS, field] of ODD) {
    it(`is false, as in Java, with a warning: ${JVMFLAGS}`, () => {
      const { config, warnings } = load({ JVMFLAGS });
      assert.deepEqual([config[field], warnings.length], [false, 1]);
    });
  }

  it("of clients and of other programs does not stop the start", () => {
    const { config, warnings } = load({
      CLIENT_JVMFLAGS: FLAG,
      MAVEN_OPTS: "-Djava.security.krb5.conf=x",
      HBASE_OPTS: "-Dzookeeper.sasl.client=false",
    });
    assert.deepEqual([config.superUser, warnings], [null, []]);
  });

  it("is found in a script that loads itself, or whose variables double", () => {
    for (const start of [". conf/java.env", `A=x${"\nA=$A$A".repeat(40)}`]) {
      assert.equal(superUser({}, script(`${start}\nJVMFLAGS=%`)), "ann");
    }
  });
});
