// The real entry point with the variables and volumes that Confluent and Bitnami document for their
// images. Only the ports differ, because all containers share this machine's network.

import assert from "node:assert/strict";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, before, describe, it } from "node:test";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../mod.ts";
import { issue } from "../support/pki/certificates.ts";
import { opensslStore, pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { output, unpackedArchive } from "../support/servers/archive.ts";
import { buildImage, container } from "../support/servers/container.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { mountProblem } from "../support/servers/small_disk.ts";
import { eventually } from "../support/until.ts";

const THREE = [0, 1, 2];
const BITNAMI = "bitnami/zookeeper/data";
const CONFLUENT = "var/lib/zookeeper";
const CHECK = ["zkpeer", "serve", "/conf/zoo.cfg", "--check-config", "--json"];

describe("the entry point", { skip: mountProblem() }, () => {
  let dir, count = 0;
  before(async () => {
    dir = mkdtempSync(`${tmpdir()}/zkpeer-image-`);
    await buildImage(`${dir}/image`, await unpackedArchive(dir));
    const own = issue({ name: "member", hosts: ["127.0.0.1", "localhost"] });
    mkdirSync(`${dir}/image/certs`);
    pemTrust(`${dir}/image/certs/trust.pem`, own);
    opensslStore(`${dir}/image/certs/key.p12`, pemStore(`${dir}/key.pem`, own), "secret");
    chmodSync(`${dir}/image/certs/key.p12`, 0o644);
  });
  after(() => rmSync(dir, { recursive: true, force: true }));

  /** A name that ends with `/` is a folder. */
  async function withFiles(files = {}, options = {}) {
    const made = await container(`${dir}/image`, `${dir}/${count++}`, options);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(`${made.root}/${name}.`), { recursive: true });
      if (!name.endsWith("/")) writeFileSync(`${made.root}/${name}`, text);
    }
    return made;
  }

  const modeOf = (server, port) =>
    eventually(
      async () => /Mode: (\w+)/.exec(await fourLetter(port, "srvr").catch(() => ""))?.[1],
      () => server.said.stderr,
    );
  const tls = () => ({
    trustStore: `${dir}/image/certs/trust.pem`,
    keyStore: `${dir}/image/certs/key.p12`,
    keyStorePassword: "secret",
  });
  const speaksTls = async (port) =>
    assert.match(
      await output("sh", "-c", `openssl s_client -connect 127.0.0.1:${port} </dev/null; true`),
      /subject=CN ?= ?member/,
    );

  async function withEnsemble(files, envOf, check) {
    const all = await freePorts(12);
    const [client, secure, quorum, election] = [0, 3, 6, 9].map((at) => all.slice(at, at + 3));
    const ports = { client, secure, quorum, election };
    const members = await Promise.all(THREE.map(() => withFiles(files)));
    const servers = members.map(({ start }, i) => start(envOf(i, ports)));
    try {
      const modes = await Promise.all(THREE.map((i) => modeOf(servers[i], client[i])));
      assert.deepEqual(modes.toSorted(), ["follower", "follower", "leader"]);
      await speaksTls(quorum[modes.indexOf("leader")]);
      await check(ports, members, servers);
    } finally {
      for (const server of servers) await server.stop();
    }
  }

  it("forms an ensemble with TLS and logins from Bitnami's variables", () => {
    const stores = (side) => ({
      [`ZOO_TLS_${side}_ENABLE`]: "yes",
      [`ZOO_TLS_${side}_KEYSTORE_FILE`]: "/certs/key.p12",
      [`ZOO_TLS_${side}_KEYSTORE_PASSWORD_FILE`]: "/run/store",
      [`ZOO_TLS_${side}_TRUSTSTORE_FILE`]: "/certs/trust.pem",
    });
    const envOf = (own, { client, secure, quorum, election }) => ({
      ZOO_SERVER_ID: 2 * own + 1,
      ZOO_SERVERS: THREE.map((i) =>
        `${i === own ? "0.0.0.0" : "127.0.0.1"}:${quorum[i]}:${election[i]}::${2 * i + 1}`
      ).join(),
      ZOO_PORT_NUMBER: client[own],
      ZOO_TLS_PORT_NUMBER: secure[own],
      ZOO_ENABLE_ADMIN_SERVER: "no",
      ...stores("CLIENT"),
      ...stores("QUORUM"),
      ZOO_ENABLE_AUTH: "yes",
      ZOO_SERVER_USERS: "user1,user2",
      ZOO_SERVER_PASSWORDS: "pass4user1, pass4user2",
      ZOO_CLIENT_USER: "user1",
      ZOO_CLIENT_PASSWORD: "pass4user1",
      ZOO_FIPS_MODE: "no",
      ZOO_ENABLE_QUORUM_AUTH: "yes",
      ZOO_QUORUM_LEARNER_USER: "peer",
      ZOO_QUORUM_LEARNER_PASSWORD: "pass4peer",
      ZOO_QUORUM_SERVER_USERS: "peer",
      ZOO_QUORUM_SERVER_PASSWORDS: "pass4peer",
      ZOO_PORT_2181_TCP: "tcp://10.0.0.1:2181",
    });
    const files = { "bitnami/": "", "run/store": "secret\n" };
    return withEnsemble(files, envOf, async (ports, members, servers) => {
      const { root, start } = members[0];
      await eventually(
        () => !existsSync(`${root}/${BITNAMI}/root-is-open`),
        () => servers[0].said.stderr,
      );
      const sasl = { user: "user2", password: "pass4user2" };
      await using user = connect(`127.0.0.1:${ports.secure[1]}`, { tls: tls(), sasl });
      await user.create("/shared", null);
      await using stranger = connect(`127.0.0.1:${ports.client[2]}`);
      await assert.rejects(stranger.create("/other", null), { code: ErrorCode.NOAUTH });
      assert.deepEqual(await stranger.children("/shared"), []);
      assert.equal(statSync(`${root}/${BITNAMI}/version-2/currentEpoch`).uid, 1001);
      assert.equal(statSync(`${root}/conf/zoo.cfg`).mode & 0o77, 0);
      assert.doesNotMatch(servers[0].said.stderr, /pass4|secret/);
      const probe = await start(envOf(0, ports), ["zkpeer", "health"], { isExec: true }).ended;
      assert.equal(probe.code, 0, probe.stdout + probe.stderr);
      await servers[2].stop();
      servers[2] = members[2].start({ ...envOf(2, ports), ZOO_QUORUM_LEARNER_PASSWORD: "wrong" });
      await eventually(() => /Failed to authenticate server 5/.test(servers[0].said.stderr));
    });
  });

  it("forms an ensemble with TLS and logins from Confluent's variables", () => {
    const stores = (prefix) => ({
      [`${prefix}_KEYSTORE_LOCATION`]: "/certs/key.p12",
      [`${prefix}_KEYSTORE_PASSWORD`]: "secret",
      [`${prefix}_TRUSTSTORE_LOCATION`]: "/certs/trust.pem",
    });
    const envOf = (own, { client, secure, quorum, election }) => ({
      ZOOKEEPER_SERVER_ID: own + 1,
      ZOOKEEPER_SERVERS: THREE.map((i) => `localhost:${quorum[i]}:${election[i]}`).join(";"),
      ZOOKEEPER_CLIENT_PORT: client[own],
      ZOOKEEPER_SECURE_CLIENT_PORT: secure[own],
      ZOOKEEPER_SERVER_CNXN_FACTORY: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      ZOOKEEPER_ADMIN_ENABLE_SERVER: "false",
      ZOOKEEPER_SSL_QUORUM: "true",
      ...stores("ZOOKEEPER_SSL"),
      ...stores("ZOOKEEPER_SSL_QUORUM"),
      ZOOKEEPER_AUTH_PROVIDER_SASL: "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      KAFKA_HEAP_OPTS: "-Xmx512M -Xms512M",
      KAFKA_OPTS: "-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf " +
        "-Dzookeeper.sessionRequireClientSASLAuth=true",
      ZOOKEEPER_PORT: "tcp://10.0.0.1:2181",
      ZOOKEEPER_SERVICE_HOST: "10.0.0.1",
      ZOOKEEPER_HOME: "/opt/zookeeper",
    });
    const files = {
      [`${CONFLUENT}/data/`]: "",
      [`${CONFLUENT}/log/`]: "",
      "etc/kafka/secrets/jaas.conf":
        'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="a"; };',
    };
    return withEnsemble(files, envOf, async ({ client, secure }, [{ root }]) => {
      const sasl = { user: "ann", password: "a" };
      await using user = connect(`127.0.0.1:${secure[0]}`, { tls: tls(), sasl });
      await user.create("/shared", null);
      await using stranger = connect(`127.0.0.1:${client[2]}`);
      await assert.rejects(stranger.children("/"), { code: -124 });
      assert.match(await output("ls", `${root}/${CONFLUENT}/log/version-2`), /^log\./);
    });
  });

  it("serves the tree on the volumes of each image, or refuses to start", async () => {
    const [port] = await freePorts(1);
    const own = {
      ZOO_SERVERS: `server.1=localhost:2888:3888;${port}`,
      ZOO_ADMINSERVER_ENABLED: false,
    };
    const bitnami = { ZOO_PORT_NUMBER: port, ZOO_ENABLE_ADMIN_SERVER: "no" };
    const confluent = { ZOOKEEPER_CLIENT_PORT: port, ZOOKEEPER_ADMIN_ENABLE_SERVER: false };
    const first = await withFiles();
    {
      await using server = first.start(own);
      await modeOf(server, port);
      await using zk = connect(`127.0.0.1:${port}`);
      await zk.create("/kept", null);
    }
    /** A container with the snapshots and the logs of the first one. */
    const holding = async (data, log, owner, files = {}) => {
      const made = await withFiles({
        [`${data}/`]: "",
        ...log ? { [`${log}/`]: "" } : {},
        ...files,
      });
      await output("cp", "-r", `${first.root}/data/.`, `${made.root}/${data}`);
      if (log) await output("cp", "-r", `${first.root}/datalog/.`, `${made.root}/${log}`);
      await output("chown", "-R", owner, ...[data, log ?? data].map((to) => `${made.root}/${to}`));
      return made;
    };
    const mounted = {
      "opt/bitnami/zookeeper/conf/zoo.cfg":
        `dataDir=/${BITNAMI}\nclientPort=${port}\nadmin.enableServer=false`,
    };
    const SERVED = [
      [BITNAMI, BITNAMI, "1001:0", { ...bitnami, ...confluent, ALLOW_ANONYMOUS_LOGIN: "yes" }],
      [BITNAMI, "wal", "1001:0", { ...bitnami, ZOO_DATA_LOG_DIR: "/wal" }, { user: "1001:0" }],
      [BITNAMI, BITNAMI, "1234:1234", {}, {}, mounted],
      [`${CONFLUENT}/data`, `${CONFLUENT}/log`, "1000:1000", confluent],
      // An earlier release has dropped the variables, and has used its own folders.
      ["data", "datalog", "1000:1000", bitnami, {}, { "bitnami/": "" }],
    ];
    for (const [data, log, owner, env, options, files] of SERVED) {
      const { root, start } = await holding(data, log, owner, files);
      await using server = start(env, undefined, options);
      await modeOf(server, port);
      await using zk = connect(`127.0.0.1:${port}`);
      assert.deepEqual((await zk.children("/")).sort(), ["kept", "zookeeper"], server.said.stderr);
      assert.equal(`${statSync(`${root}/${data}/version-2`).uid}`, owner.split(":")[0]);
    }
    const members = { ZOOKEEPER_SERVER_ID: 1, ZOOKEEPER_SERVERS: "localhost:1:2;localhost:3:4" };
    const REFUSED = [
      [/log has no folder version-2/, `${CONFLUENT}/data`, null, confluent],
      [/data holds a tree, but/, BITNAMI, BITNAMI, bitnami, { "data/version-2/snapshot.0": "" }],
      [/data holds a tree, but/, `${CONFLUENT}/data`, null, {
        ...confluent,
        ZOOKEEPER_DATA_DIR: "/x",
      }],
      [/a server that ran alone/, "data", "datalog", { ...confluent, ...members }],
      [/ZOO_TLS_ENABLED: zkpeer has no such/, BITNAMI, BITNAMI, { ...bitnami, ZOO_TLS_ENABLED: 1 }],
      [/ZOO_TLS_QUORUM_ENABLE: .* be off/, BITNAMI, BITNAMI, { ZOO_TLS_QUORUM_ENABLE: 1 }, mounted],
    ];
    for (const [why, data, log, env, files] of REFUSED) {
      const { start } = await holding(data, log, "1000", files);
      await using server = start(env);
      await eventually(() => why.test(server.said.stderr), () => server.said.stderr);
      assert.equal((await server.ended).code, 2);
    }
  });

  it("writes the official image's file from its variables, and keeps a file that exists", async () => {
    const { root, start } = await withFiles({ [`${CONFLUENT}/`]: "" });
    const env = {
      ZOO_MY_ID: 2,
      ZOO_SERVERS: "server.1=a:2888:3888;2181\n server.2=b:2888:3888;2181",
      ZOO_SYNC_LIMIT: 3,
      ZOO_4LW_COMMANDS_WHITELIST: "ruok, mntr",
      ZOO_CFG_EXTRA: "snapCount=7 maxClientCnxns=0",
      ZOOKEEPER_CLIENT_PORT: "tcp://10.0.0.1:2181",
    };
    const lines = [
      ...["dataDir=/data", "dataLogDir=/datalog", "tickTime=2000", "initLimit=5", "syncLimit=3"],
      ...["autopurge.snapRetainCount=3", "autopurge.purgeInterval=0", "maxClientCnxns=0"],
      ...["standaloneEnabled=true", "admin.enableServer=true", "4lw.commands.whitelist=ruok, mntr"],
      ...["server.1=a:2888:3888;2181", "server.2=b:2888:3888;2181", "snapCount=7", ""],
    ];
    for (const more of [{}, { ZOO_MY_ID: 1, ZOO_TICK_TIME: 5 }]) {
      const { code, stdout, stderr } = await start({ ...env, ...more }, CHECK).ended;
      assert.deepEqual([code, stderr, JSON.parse(stdout).myid], [0, "", "2"]);
      assert.equal(readFileSync(`${root}/conf/zoo.cfg`, "utf8"), lines.join("\n"));
    }
  });

  const READ_ONLY = {
    "the official variables": [{}, (port) => ({ ZOO_SERVERS: `server.1=localhost:1:2;${port}` })],
    "Bitnami's variables": [{ "bitnami/": "" }, (port) => ({ ZOO_PORT_NUMBER: port })],
    "Bitnami's logins between members": [{ "bitnami/": "" }, (port, quorum, election) => ({
      ZOO_PORT_NUMBER: port,
      ZOO_CFG_EXTRA: `server.1=127.0.0.1:${quorum}:${election} standaloneEnabled=false`,
      ZOO_FIPS_MODE: "no",
      ZOO_ENABLE_QUORUM_AUTH: "yes",
      ZOO_QUORUM_LEARNER_USER: "peer",
      ZOO_QUORUM_LEARNER_PASSWORD: "pass",
      ZOO_QUORUM_SERVER_USERS: "peer",
      ZOO_QUORUM_SERVER_PASSWORDS: "pass",
    })],
    "Bitnami's mounted file": [(port) => ({
      "bitnami/": "",
      "opt/bitnami/zookeeper/conf/zoo.cfg":
        `dataDir=/${BITNAMI}\nclientPort=${port}\nadmin.enableServer=false\n`,
    }), () => ({})],
    "Confluent's variables": [
      { [`${CONFLUENT}/data/`]: "", [`${CONFLUENT}/log/`]: "" },
      (port) => ({ ZOOKEEPER_CLIENT_PORT: port }),
    ],
  };
  for (const [name, [files, envOf]] of Object.entries(READ_ONLY)) {
    it(`lets probes find zoo.cfg with a read-only /conf and ${name}`, async () => {
      const ports = await freePorts(3);
      const env = { ...envOf(...ports), ZOO_ADMINSERVER_ENABLED: "false" };
      const own = typeof files === "function" ? files(ports[0]) : files;
      const { start } = await withFiles(own, { isConfReadOnly: true });
      await using server = start(env);
      await modeOf(server, ports[0]);
      for (const probe of [["zkServer.sh", "status"], ["zkpeer", "health"]]) {
        const { code, stdout, stderr } = await start(env, probe, { isExec: true }).ended;
        assert.equal(code, 0, stdout + stderr);
      }
    });
  }

  it("finds Bitnami's volume without any variable, and takes that image's defaults", async () => {
    const { start } = await withFiles({ "bitnami/": "" });
    const { dataDir, dataLogDir, settings } = JSON.parse((await start({}, CHECK).ended).stdout);
    const values = ["initLimit", "syncLimit", "4lw.commands.whitelist"]
      .map((name) => settings.find(({ key }) => key === name).value);
    assert.deepEqual(
      [dataDir, dataLogDir, ...values],
      [`/${BITNAMI}`, `/${BITNAMI}`, "10", "5", "srvr,mntr"],
    );
  });
});
