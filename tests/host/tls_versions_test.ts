// Which versions of TLS a port accepts, by `protocol` and `enabledProtocols`. The caller is
// node:tls. Section 2 of docs/protocol/tls-sasl.md has what Java accepts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { connect } from "node:tls";
import { loadConfig } from "../../lib/server/config/config.ts";
import { serverSecurity } from "../../lib/host/wiring/tls_settings.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-tls-versions-"));
after(() => rmSync(dir, { recursive: true }));

const authority = issue({ name: "authority", isCa: true, days: [-1, 900] });
const own = issue({ name: "own", issuer: authority, days: [-1, 400] });
const keys = pemStore(join(dir, "keys.pem"), own);
const trust = pemTrust(join(dir, "trust.pem"), authority);

function securityOf(setting, note = () => {}) {
  const overrides = [
    `dataDir=${dir}`,
    "secureClientPort=2281",
    "initLimit=5",
    "syncLimit=5",
    "server.1=127.0.0.1:1:2",
    "server.2=127.0.0.1:3:4",
    "sslQuorum=true",
    "ssl.quorum.hostnameVerification=false",
    ...["ssl", "ssl.quorum"].flatMap((prefix) => [
      `${prefix}.keyStore.location=${keys}`,
      `${prefix}.trustStore.location=${trust}`,
    ]),
    ...setting === "no setting" ? [] : [setting],
  ];
  const result = loadConfig({ path: null, readFile: () => null, myid: "1", overrides });
  assert.ok(result.ok, JSON.stringify(result.complaints));
  return serverSecurity(result.config, note);
}

async function accepts(port, version) {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const pem = readFileSync(keys, "utf8");
  const caller = connect({
    host: "127.0.0.1",
    port: server.address().port,
    key: pem,
    cert: pem,
    rejectUnauthorized: false,
    minVersion: version,
    maxVersion: version,
  }).on("error", () => {});
  const [socket] = await once(server, "connection");
  try {
    return await new Promise((done) => {
      socket.on("close", () => done(false));
      port.accept(socket, () => done(true));
    });
  } finally {
    caller.destroy();
    socket.destroy();
    server.close();
  }
}

async function versionsAt(port) {
  const accepted = [];
  for (const version of ["1.2", "1.3"]) {
    if (await accepts(port, `TLSv${version}`)) accepted.push(version);
  }
  return accepted.join(" ");
}

const BOTH = "1.2 1.3";
const ROWS = [
  ["no setting", BOTH, BOTH],
  ["ssl.protocol=TLS", BOTH, BOTH],
  ["ssl.protocol=TLSv1.2", "1.2", BOTH],
  ["ssl.protocol=TLSv1.3", "1.3", BOTH],
  ["ssl.quorum.protocol=TLSv1.2", BOTH, "1.2"],
  // Between members, Java takes the protocol as the newest version.
  ["ssl.quorum.protocol=TLSv1.3", BOTH, BOTH],
  ["ssl.enabledProtocols=TLSv1.2, TLSv1.3", BOTH, BOTH],
  ["ssl.enabledProtocols=TLSv1.1,TLSv1.2", "1.2", BOTH],
  ["ssl.quorum.enabledProtocols=TLSv1.3", BOTH, "1.3"],
];

for (const [setting, ofClients, ofMembers] of ROWS) {
  it(`with ${setting}, clients may use ${ofClients}, and members ${ofMembers}`, async () => {
    const { secureClients, members } = securityOf(setting);
    assert.equal(await versionsAt(secureClients), ofClients);
    assert.equal(await versionsAt(members), ofMembers);
  });
}

it("an old version in a list gets a warning, and a list of only such versions is refused", () => {
  const notes = [];
  securityOf("ssl.enabledProtocols=TLSv1.1,TLSv1.2", (...note) => notes.push(JSON.stringify(note)));
  assert.match(notes.join("\n"), /"warn".*ssl\.enabledProtocols: .*not offered.*"TLSv1\.1"/);
  assert.throws(() => securityOf("ssl.enabledProtocols=TLSv1.1"), /no protocol that is offered/);
});
