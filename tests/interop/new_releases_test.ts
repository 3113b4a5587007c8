// What Java 3.9.7 and 3.10 have added, on their servers and on ours: the limits of a multiRead, the
// checks of quotas and of SASL identities, the counters of operations, and TLS ports in the lines
// of members.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { CLIENT_SERVICE } from "../../lib/server/auth/sasl.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { exchange } from "../../lib/tools/remote/words.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { connect, ErrorCode, OPEN_ACL, part, textOf } from "../../lib/host/wiring/client.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { digestResponse } from "../support/clients/digest_md5.ts";
import { RawClient } from "../support/clients/raw_client.ts";
import { Seeded } from "../support/generate.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { rows } from "../support/rows.ts";
import { frameOf } from "../support/safety/hazards.ts";
import {
  fourLetter,
  freePorts,
  javaUnavailable,
  prepare,
  standalone,
} from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const skip = javaUnavailable() ?? false;
const root = mkdtempSync(join(tmpdir(), "zkpeer-new-releases-"));
after(() => rmSync(root, { recursive: true }));

/** What `work` returns for a client of a new server. It also gets a reader of `op_count_*`. */
async function on(kind, settings, work, flags = []) {
  const dir = mkdtempSync(join(root, "server-"));
  const server = kind === OURS
    ? await standaloneZkpeer({ dir, settings, env: { SERVER_JVMFLAGS: flags.join(" ") } })
    : await standalone(await prepare(kind), { dir, settings, jvmArgs: ["-Xmx1g", ...flags] });
  const counts = async () => {
    const rows = (await fourLetter(server.clientPort, "mntr")).matchAll(
      /^zk_op_count_(\w+)\t(\d+)/gm,
    );
    return Object.fromEntries([...rows].map(([, name, count]) => [name, Number(count)]));
  };
  try {
    await using zk = connect(`127.0.0.1:${server.clientPort}`, { timeoutMs: 60_000 });
    return await work(zk, counts, server);
  } finally {
    await server.stop();
  }
}

describe("readMany", { skip }, () => {
  for (const release of rows(["3.9.7", "3.10.0"], ["3.9.7"])) {
    it(`fails for more parts or more bytes than Java ${release} gives at once`, () =>
      on(release, {}, async (zk) => {
        await zk.create("/small", "x");
        await zk.create("/large", new Uint8Array(70_000));
        const paths = Array.from({ length: 2500 }, (_, at) => at % 7 === 0 ? `/no${at}` : "/small");
        const refused = { code: ErrorCode.BADARGUMENTS, message: /smaller groups/ };
        await assert.rejects(zk.readMany(paths.map((get) => ({ get }))), refused);
        const fitting = paths.slice(0, 1000);
        const results = await zk.readMany(fitting.map((get) => ({ get })));
        assert.deepEqual(results.map(({ error }) => error?.path ?? "/small"), fitting);
        // The refusal comes with the results that fitted, so it has a little more than 64 MiB.
        await assert.rejects(zk.readMany(Array(1000).fill({ get: "/large" })), refused);
        const large = await zk.readMany(Array(900).fill({ get: "/large" }));
        assert.deepEqual(large.map(({ data }) => data.length), Array(900).fill(70_000));
      }));
  }

  it("meets the same limits on our server as on Java 3.10 when they are set", async () => {
    const settings = { "multiRead.maxOps": "6", "multiRead.maxResponseBytes": "40" };
    const outcomes = async (zk, counts) => {
      const random = new Seeded(1);
      const reads = [{ get: "/no" }];
      for (const size of [0, 1, 7, 20, 40, 41]) {
        await zk.create(`/${size}`, "x".repeat(size));
        if (size > 4) await zk.create(`/${size}/${"c".repeat(size - 4)}`);
        reads.push({ get: `/${size}` }, { children: `/${size}` });
      }
      const seen = [];
      for (let round = 0; round < 100; round++) {
        const asked = Array.from({ length: random.below(9) }, () => random.pick(reads));
        const results = await zk.readMany(asked).catch((error) => {
          assert.equal(error.code, ErrorCode.BADARGUMENTS);
          return null;
        });
        const codes = asked.map(({ get }) => get === "/no" ? ErrorCode.NONODE : undefined);
        if (results !== null) assert.deepEqual(results.map(({ error }) => error?.code), codes);
        seen.push([
          results?.map(({ data, children }) => children ?? data?.length),
          (await counts()).multi_read,
        ]);
      }
      return seen;
    };
    assert.deepEqual(await on(OURS, settings, outcomes), await on("3.10.0", settings, outcomes));
  });
});

for (const release of rows(["3.9.7", "3.10.0"], ["3.10.0"])) {
  it(
    `a standalone server refuses the same texts of quotas as Java ${release}`,
    { skip },
    async () => {
      const outcomes = async (zk) => {
        const random = new Seeded(3);
        const pair = () =>
          random.pick(["count", "bytes", "byteHardLimit", "other", "count", "bytes", ""]) +
          random.pick(["=5", "=-1", "=+7", "=3=", "==2", "=", "", "=x", `=${2n ** 63n}`, "=40"]) +
          random.pick([",", ";", ",;", ",", ""]);
        const [limits, stats] = ["limits", "stats"].map((end) =>
          `/zookeeper/quota/a/zookeeper_${end}`
        );
        await zk.create("/zookeeper/quota/a");
        await zk.create(stats, "count=0,bytes=0");
        const seen = [];
        for (let round = 0; round < 300; round++) {
          const text = round === 0 ? null : Array.from({ length: random.below(3) }, pair).join("");
          const call = random.pick([
            () => zk.create(limits, text),
            () => zk.set(limits, text),
            () => zk.set(stats, text),
            () => zk.delete(limits),
          ]);
          seen.push([text, await call().then(() => 0, ({ code }) => code)]);
        }
        return seen;
      };
      const expected = await on(release, {}, outcomes);
      for (const code of [0, ErrorCode.BADARGUMENTS, ErrorCode.NODEEXISTS]) {
        assert.ok(expected.some(([, each]) => each === code), `Java answers ${code}`);
      }
      assert.deepEqual(await on(OURS, {}, outcomes), expected);
    },
  );

  it(`a SASL login may ask for the same identities as on Java ${release}`, { skip }, async () => {
    const jaas = join(root, "jaas.conf");
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    writeFileSync(jaas, `Server { ${module} user_ann="a" user_bob="b"; };`);
    const flags = [`-Djava.security.auth.login.config=${jaas}`, "-Dzookeeper.fips-mode=false"];
    const settings = {
      "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    };
    const accepted = async (_zk, _counts, { clientPort, clientHost }) => {
      const names = [];
      for (const authzid of [undefined, "ann", "bob", "super", "Ann", "ann@HOME", "ann ", ""]) {
        const raw = await RawClient.open(clientPort, clientHost);
        const step = async (token) => {
          const body = new Output();
          body.buffer(token);
          raw.send(frameOf(1, OpCode.sasl, body.take()));
          const [frame] = await raw.receive(1);
          if (frame === undefined) return null;
          const input = new Input(frame.subarray(12));
          return input.int() === 0 ? input.buffer() : null;
        };
        await raw.login({ lastZxidSeen: 0n, timeOut: 30_000, sessionId: 0n, passwd: null }, false);
        const login = { user: "ann", password: "a", authzid };
        const response = digestResponse(CLIENT_SERVICE, await step(new Uint8Array()), login);
        if (await step(response) !== null) names.push(authzid);
        raw.destroy();
      }
      return names;
    };
    for (const kind of [release, OURS]) {
      assert.deepEqual(await on(kind, settings, accepted, flags), [undefined, "ann"], kind);
    }
  });
}

it("op_count_* count as on Java 3.10", { skip }, async () => {
  const counted = async (zk, counts, server) => {
    const calls = [
      (path) => zk.create(path),
      (path) => zk.create(path, null, { container: true }),
      (path) => zk.delete(path),
      (path) => zk.set(path, "x"),
      (path) => zk.get(path),
      (path) => zk.exists(path, { watch: true }),
      (path) => zk.children(path),
      (path) => zk.getAcl(path),
      (path) => zk.setAcl(path, OPEN_ACL),
      (path) => zk.sync(path),
      (path) => zk.transaction([part.check(path, -1), part.set(path, "y")]),
      (path) => zk.readMany([{ get: path }]),
      (path) => zk.countDescendants(path),
      (path) => zk.ephemerals(path),
      (path) => zk.addWatch(path),
      (path) => zk.hasWatches(path),
      (path) => zk.removeWatches(path),
      () => zk.whoAmI(),
    ];
    const random = new Seeded(2);
    for (let step = 0; step < 500; step++) {
      await random.pick(calls)(random.pick(["/a", "/b", "/c"])).catch((error) => {
        if (error.code === undefined) throw error;
      });
    }
    const other = connect(`127.0.0.1:${server.clientPort}`);
    await other.connected();
    await other.close();
    // A client pings when it has nothing else to send.
    const { ping, total, ...others } = await counts();
    return { ...others, total: total - ping };
  };
  const expected = await on("3.10.0", {}, counted);
  const idle = Object.keys(expected).filter((name) => expected[name] === 0);
  assert.deepEqual(idle.sort(), ["check", "reconfig", "set_watches"]);
  assert.deepEqual(await on(OURS, {}, counted), expected);
});

it("we lead a reconfig of members with TLS ports in their lines", { skip }, async () => {
  const authority = issue({ name: "Root", isCa: true });
  const tls = {
    keyStore: pemStore(join(root, "own.pem"), issue({ issuer: authority, hosts: ["127.0.0.1"] })),
    trustStore: pemTrust(join(root, "ca.pem"), authority),
  };
  const settings = {
    reconfigEnabled: "true",
    skipACL: "yes",
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "ssl.keyStore.location": tls.keyStore,
    "ssl.trustStore.location": tls.trustStore,
  };
  const host = "127.0.0.1";
  const options = { host, settings, keepsCfg: true };
  await using(await MixedEnsemble.lay(["3.10.0", OURS, OURS], options), async (mixed) => {
    const [spare, ...securePorts] = await freePorts(4);
    const line = (sid, hasPlain = true, secure = securePorts[sid - 1]) => {
      const { quorumPort, electionPort, clientPort } = mixed.seat(sid);
      const clients = `${hasPlain ? `${host}:${clientPort}` : ""};${host}:${secure}`;
      return `server.${sid}=${host}:${quorumPort}:${electionPort}:participant;${clients}`;
    };
    for (const { dir, dataDir } of mixed.seats) {
      const all = { ...settings, dataDir, tickTime: 500, initLimit: 60, syncLimit: 60 };
      const lines = Object.entries({ ...all, "admin.enableServer": false }).map((p) => p.join("="));
      mkdirSync(dir, { recursive: true });
      writeFileSync(
        join(dir, "zoo.cfg"),
        [...lines, ...mixed.sids.map((sid) => line(sid))].join("\n"),
      );
    }
    await mixed.startFirst(3, 1, 2);
    await mixed.serving();
    await mixed.lead(3);
    const zk = mixed.client([3]);
    const reconfig = async (change) =>
      textOf((await zk.reconfig(change)).data).split("\n").slice(0, -1);
    const secured = hostRemote(tls);
    const serves = (port, remote) =>
      exchange(remote, { host, port }, "srvr", 30_000)
        .then(({ bytes }) => textOf(bytes).includes("Mode: "), () => false);
    const becomes = (wanted, port, remote = hostRemote()) =>
      eventually(
        async () => await serves(port, remote) === wanted,
        `port ${port} serves: ${wanted}`,
      );

    // A Java member and one of ours each give up their plain port.
    for (const sid of [1, 2]) {
      assert.ok((await reconfig({ add: [line(sid, false)] })).includes(line(sid, false)));
      await becomes(false, mixed.seat(sid).clientPort);
      await becomes(true, securePorts[sid - 1], secured);
    }
    const moved = line(2, true, spare);
    assert.deepEqual(await reconfig({ add: [moved] }), [line(1, false), moved, line(3)]);
    await becomes(true, spare, secured);
    await becomes(false, securePorts[1], secured);
    await becomes(true, mixed.seat(2).clientPort);
    await mixed.become(2, OURS);
    assert.deepEqual(await mixed.serving([2]), ["follower"]);
    assert.deepEqual(await reconfig({ remove: [1] }), [moved, line(3)]);

    // Java starts from the files that we have written.
    await mixed.become(2, "3.10.0");
    await becomes(true, spare, secured);
    assert.match(readFileSync(join(mixed.seat(2).dir, "zoo.cfg"), "utf8"), /^dynamicConfigFile=/m);
  });
});
