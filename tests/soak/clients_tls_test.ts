// Clients over TLS in an ensemble of Java's servers and ours. Unmodified ones are known by their
// certificates on every member. A server's certificate is renewed while clients write.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { promisify } from "node:util";
import { connect } from "../../lib/host/wiring/connect.ts";
import { issue } from "../support/pki/certificates.ts";
import { installTlsC } from "../support/clients/c_library.ts";
import { install, scripts } from "../support/clients/install.ts";
import { installed as kazoo } from "../support/clients/kazoo.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { until } from "../support/until.ts";

const JAVA = "3.9.6";
const skip = javaUnavailable(JAVA);

const rust = await install({
  name: "zookeeper-client-0.11.2",
  needs: [["cargo", "--version"], ["cc", "--version"]],
  steps: [
    ["cp", "-r", `${scripts}/rust/.`, "."],
    ["cargo", "build", "--quiet", "--target-dir", "target"],
    ["mv", "target/debug/tls", "."],
    ["rm", "-r", "target"],
  ],
  sources: ["rust/Cargo.toml", "rust/src/main.rs"],
});
const c = skip === null ? await installTlsC((await prepare(JAVA)).classpath) : { why: skip };

const clients = [
  { title: "kazoo", installed: kazoo, words: ["env/bin/python", join(scripts, "kazoo_tls.py")] },
  { title: "the C client", installed: c, words: ["tls"] },
  { title: "the Rust client zookeeper-client", installed: rust, words: ["tls"] },
];

const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
let dir = "";
let made = null;
const stores = {};

before(async () => {
  if (skip !== null) return;
  dir = mkdtempSync(join(tmpdir(), "zkpeer-clients-tls-"));
  made = await MixedEnsemble.lay([JAVA, OURS, OURS], {
    settings: {
      "client.portUnification": "true",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
      "ssl.keyStore.location": join(dir, "server.pem"),
      "ssl.trustStore.location": join(dir, "root.pem"),
    },
  });
  const other = issue({ name: "Other", isCa: true, keyType: "rsa" });
  stores.root = pemTrust(join(dir, "root.pem"), root);
  stores.other = pemTrust(join(dir, "other.pem"), other);
  const issuers = { server: root, alice: root, bob: root, stranger: other };
  for (const [name, issuer] of Object.entries(issuers)) {
    const own = issue({ name, issuer, hosts: [made.seat(1).host], keyType: "rsa" });
    stores[name] = pemStore(join(dir, `${name}.pem`), own);
  }
  await made.start(1);
  for (const [sid, version] of [[2, "TLSv1.2"], [3, "TLSv1.3"]]) {
    made.configure({ "ssl.enabledProtocols": version });
    await made.start(sid);
  }
  await made.serving();
});

after(async () => {
  await made?.close();
  for (const one of [made?.dir, dir]) if (one) rmSync(one, { recursive: true, force: true });
});

for (const { title, installed, words } of clients) {
  const why = skip ?? ("why" in installed ? installed.why : false);
  it(`${title} is known by its certificate over TLS 1.2 and 1.3`, { skip: why }, async () => {
    /** What the client prints that connects to a member; see `c/tls.c`. */
    const run = async (sid, who, path, { authority = stores.root, seconds = 30 } = {}) => {
      const { host, clientPort } = made.seat(sid);
      const [program, ...rest] = [join(installed.dir, words[0]), ...words.slice(1)];
      const target = [`${host}:${clientPort}`, authority, stores[who], String(seconds), path];
      const { stdout } = await promisify(execFile)(program, [...rest, ...target, "CN=alice"]);
      return stdout.trim();
    };
    const folder = `/${title.replaceAll(" ", "-")}`;
    for (const [setAt, ...others] of [[1, 2, 3], [2, 1], [3, 1]]) {
      const path = `${folder}-${setAt}`;
      assert.equal(await run(setAt, "alice", path), "reads secret");
      for (const sid of others) {
        await made.level(made.client([sid]), sid, "/");
        const seen = [await run(sid, "alice", path), await run(sid, "bob", path)];
        assert.deepEqual(seen, ["reads secret", "no rights"], `set at ${setAt}, read at ${sid}`);
      }
    }
    const short = { seconds: 2 };
    const refused = await Promise.all([
      run(2, "stranger", folder, short),
      run(3, "stranger", folder, short),
      run(2, "alice", folder, { ...short, authority: stores.other }),
      run(3, "alice", folder, { ...short, authority: stores.other }),
    ]);
    assert.deepEqual(refused, Array(4).fill("no session"));
    for (const sid of [2, 3]) {
      assert.match(
        made.server(sid).log(),
        /certificate of CN=stranger: no certificate of the trust/,
      );
    }
  });
}

/** The name in the certificate that a member shows. */
function shownBy({ host, clientPort }) {
  return new Promise((done, failed) => {
    const own = readFileSync(stores.alice); // key and certificate
    const options = { host, port: clientPort, key: own, cert: own, rejectUnauthorized: false };
    const socket = connectTls(options, () => {
      done(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    }).on("error", failed);
  });
}

it("a renewed certificate reaches new clients while others keep their connections", {
  skip: skip ?? false,
}, async () => {
  const members = [2, 3].map((sid) => made.seat(sid));
  const tls = { keyStore: stores.alice, trustStore: stores.root };
  const lost = [];
  let writes = 0;
  let isOver = false;
  const load = Array.from({ length: 20 }, async (_, i) => {
    const { host, clientPort } = members[i % 2];
    const onLost = (why) => lost.push(why);
    await using client = connect(`${host}:${clientPort}`, { tls, onLost });
    for (await client.create(`/load-${i}`, null); !isOver; writes++) {
      await client.set(`/load-${i}`, new Uint8Array(100));
    }
  });
  const writeMore = async () => {
    const enough = writes + 200;
    await until(() => writes >= enough, "clients write");
  };
  try {
    await writeMore();
    assert.deepEqual(await Promise.all(members.map(shownBy)), ["server", "server"]);
    const hosts = [members[0].host];
    const renewed = issue({ name: "renewed", issuer: root, hosts, keyType: "rsa" });
    renameSync(pemStore(join(dir, "renewed.pem"), renewed), stores.server);
    await made.eventually("both members show the new certificate", 30_000, async () => {
      const names = await Promise.all(members.map(shownBy));
      return names.every((name) => name === "renewed");
    });
    await writeMore();
    assert.deepEqual(lost, []);
  } finally {
    isOver = true;
    await Promise.all(load);
  }
});
