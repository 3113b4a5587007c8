// Certificates that a responder knows as revoked: a Java server and ours with `ssl.ocsp=true` accept
// and refuse the same clients, whatever the responder and the revocation list say.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { connect } from "node:tls";
import { Purpose } from "../../lib/server/tls/certificate.ts";
import { issue, revoke } from "../support/pki/certificates.ts";
import { javaUnavailable, prepare, standalone } from "../support/servers/java.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { OcspResponder } from "../support/pki/ocsp_responder.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const JAVA = "3.9.6";
const skip = javaUnavailable(JAVA) ?? false;
const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
const other = issue({ name: "Other", isCa: true, keyType: "rsa" });
const signer = (purposes) => issue({ name: "signer", issuer: root, keyType: "rsa", purposes });

let dir = "";
let responder = null;
let listed = [];
const lists = createServer((_request, response) => response.end(revoke(root, listed)));
const servers = [];

before(async () => {
  if (skip) return;
  dir = mkdtempSync(join(tmpdir(), "zkpeer-ocsp-java-"));
  responder = await OcspResponder.open(root);
  await new Promise((done) => lists.listen(0, "127.0.0.1", done));
  const own = issue({ name: "server", issuer: root, hosts: ["127.0.0.1"], keyType: "rsa" });
  const settings = {
    "client.portUnification": "true",
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    "ssl.enabledProtocols": "TLSv1.2,TLSv1.3",
    "ssl.keyStore.location": pemStore(join(dir, "server.pem"), own),
    "ssl.trustStore.location": pemTrust(join(dir, "root.pem"), root),
    "ssl.ocsp": "true",
  };
  for (const name of ["java", "ours"]) mkdirSync(join(dir, name));
  const jvmArgs = ["-Dcom.sun.security.ocsp.timeout=1"];
  servers.push(
    await standalone(await prepare(JAVA), { dir: join(dir, "java"), settings, jvmArgs }),
    await standaloneZkpeer({ dir: join(dir, "ours"), settings }),
  );
});

after(async () => {
  responder?.close();
  lists.close();
  lists.closeAllConnections();
  await Promise.all(servers.map((server) => server.stop()));
  if (dir !== "") rmSync(dir, { recursive: true, force: true });
});

/** Whether a server answers a client with this certificate. */
function isServed({ clientHost, clientPort }, { keyPem, pem }) {
  return new Promise((done) => {
    const socket = connect({
      host: clientHost,
      port: clientPort,
      key: keyPem,
      cert: pem,
      rejectUnauthorized: false, // the client is on trial, not the server
    }, () => socket.write("srvr"));
    socket.on("data", () => {
      socket.destroy();
      done(true);
    });
    socket.on("error", () => done(false));
    socket.on("close", () => done(false));
  });
}

const rows = [
  ["good", { good: true }, "accepted"],
  ["good, and revoked in the list", { good: true, list: "revoked" }, "accepted"],
  ["revoked", { revoked: true }, "refused"],
  ["revoked, and not in the list", { revoked: true, list: "clear" }, "refused"],
  ["unknown", {}, "refused"],
  ["unknown, and not in the list", { list: "clear" }, "accepted"],
  ["unknown, and revoked in the list", { list: "revoked" }, "refused"],
  ["good, signed by a responder of the authority", {
    good: true,
    signer: signer([Purpose.ocspSigning]),
  }, "accepted"],
  ["good, signed by another certificate of the authority", {
    good: true,
    signer: signer([Purpose.server]),
  }, "refused"],
  ["good, signed by a stranger", { good: true, signer: other }, "refused"],
  ["good, signed by a stranger, and not in the list", {
    good: true,
    signer: other,
    list: "clear",
  }, "accepted"],
  ["not asked, for want of a responder", { hasNone: true }, "refused"],
  ["not asked, for want of a responder, and not in the list", {
    hasNone: true,
    list: "clear",
  }, "accepted"],
  ["silent, and not in the list", { isSilent: true, list: "clear" }, "accepted"],
];
for (const [title, row, expected] of rows) {
  it(`a client whose certificate is ${title} is ${expected}`, { skip }, async () => {
    const { list, hasNone = false, isSilent = false, signer = root } = row;
    // Servers keep lists for a while, so each row has a URL of its own.
    const crlUrl = `http://127.0.0.1:${lists.address().port}/${encodeURIComponent(title)}`;
    const client = issue({
      name: "client",
      issuer: root,
      keyType: "rsa",
      ...(hasNone ? {} : { ocspUrl: responder.url }),
      ...(list ? { crlUrl } : {}),
    });
    listed = list === "revoked" ? [client] : [];
    const states = { good: row.good ? [client] : [], revoked: row.revoked ? [client] : [] };
    responder.state = { signer, isSilent, ...states };
    const served = await Promise.all(servers.map((server) => isServed(server, client)));
    assert.deepEqual(served, Array(2).fill(expected === "accepted"), "[Java, ours]");
  });
}
