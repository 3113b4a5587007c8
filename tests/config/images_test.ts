// The variables of Confluent's and Bitnami's images, as lines of zoo.cfg or as refusals.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complaintText } from "../../lib/server/config/config.ts";
import { Report } from "../../lib/server/config/entries.ts";
import { readVariables } from "../../lib/server/config/images/variables.ts";

function read(env, files = {}) {
  const report = new Report();
  const asked = readVariables(env, (path) => files[path] ?? null, report);
  const lines = [...asked.lines].map(([key, { value }]) => `${key}=${value}`);
  return { asked, lines, said: report.complaints.map(complaintText).join("\n") };
}

describe("a variable of Confluent's image", () => {
  const TLS = {
    CLIENT_AUTH: "clientAuth",
    KEYSTORE_LOCATION: "keyStore.location",
    KEYSTORE_PASSWORD: "keyStore.password",
    KEYSTORE_TYPE: "keyStore.type",
    TRUSTSTORE_LOCATION: "trustStore.location",
    TRUSTSTORE_PASSWORD: "trustStore.password",
    TRUSTSTORE_TYPE: "trustStore.type",
    ENABLED_PROTOCOLS: "enabledProtocols",
    CIPHER_SUITES: "ciphersuites",
    CONTEXT_SUPPLIER_CLASS: "context.supplier.class",
    HOSTNAME_VERIFICATION: "hostnameVerification",
    CRL: "crl",
    OCPS: "ocsp",
    HANDSHAKE_DETECTION_TIMEOUT_MILLIS: "handshakeDetectionTimeoutMillis",
  };
  const ROWS = [
    ...Object.entries(TLS).flatMap(([name, key]) => [
      [`SSL_${name}`, `ssl.${key}`],
      [`SSL_QUORUM_${name}`, `ssl.quorum.${key}`],
    ]),
    ["SSL_QUORUM", "sslQuorum"],
    ["SSL_AUTH_PROVIDER", "ssl.authProvider"],
    ["CLIENT_PORT_ADDRESS", "clientPortAddress"],
    ["CLIENT_PORT_UNIFICATION", "client.portUnification"],
    ["FSYNC_WARNING_THRESHOLDMS", "fsync.warningthresholdms"],
    ["AUTOPURGE_SNAP_RETAIN_COUNT", "autopurge.snapRetainCount"],
    ["JUTE_MAX_BUFFER", "jute.maxbuffer"],
    ["SKIP_ACL", "skipACL"],
    ["QUORUM_LISTEN_ON_ALL_IPS", "quorumListenOnAllIPs"],
    ["X509_AUTHENTICATION_PROVIDER_SUPER_USER", "X509AuthenticationProvider.superUser"],
    ["AUTH_PROVIDER_X509", "authProvider.x509"],
    ["ADMIN_COMMAND_URL", "admin.commandURL"],
    ["4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist"],
  ];
  it("sets the key that it sets there", () => {
    for (const [name, key] of ROWS) {
      const { lines, said } = read({ [`ZOOKEEPER_${name}`]: "x" });
      assert.deepEqual([lines, said], [[`${key}=x`], ""]);
    }
  });

  it("does not override the flag that replaces it there", () => {
    const KAFKA_OPTS = "-Dzookeeper.4lw.commands.whitelist=*";
    assert.deepEqual(read({ ZOOKEEPER_4LW_COMMANDS_WHITELIST: "ruok", KAFKA_OPTS }).lines, []);
  });
});

describe("the variables of the images", () => {
  const LINES = [
    [{ ZOO_SERVERS: "a:1:2;b:1:2, c:1:2:observer" }, [
      "server.1=a:1:2;2181",
      "server.2=b:1:2;2181",
      "server.3=c:1:2:observer;2181",
    ]],
    [{ ZOO_SERVERS: "a:1:2::4 b:1:2:observer::6 ", ZOO_PORT_NUMBER: "7" }, [
      "clientPort=7",
      "server.4=a:1:2;7",
      "server.6=b:1:2:observer;7",
    ]],
    [{ ZOO_SERVERS: "a:1:2::1" }, []],
    [
      { ZOOKEEPER_SERVER_ID: "1", ZOOKEEPER_SERVERS: "a:1:2;b:1:2", ZOOKEEPER_GROUPS: "1:2" },
      ["server.1=a:1:2", "server.2=b:1:2", "group.1=1:2"],
    ],
    [{ ZOO_RECONFIG_ENABLED: "Yes", ZOO_CFG_ssl_crl: "true" }, [
      "reconfigEnabled=true",
      "ssl.crl=true",
    ]],
    [{ ZOO_SNAPCOUNT: "5", ZOO_SNAPCOUNT_FILE: "file" }, ["snapCount=9"]],
    [{ ZOO_TLS_CLIENT_ENABLE: "true" }, ["secureClientPort=3181"]],
    [{ ZOO_TLS_CLIENT_ENABLE: "false", ZOO_TLS_PORT_NUMBER: "1", ZOO_DATA_LOG_DIR: "" }, []],
  ];
  for (const [env, wanted] of LINES) {
    it(`give lines for ${JSON.stringify(env)}`, () => {
      const { lines, said } = read(env, { file: "9\n" });
      assert.deepEqual([lines, said], [wanted, ""]);
    });
  }

  const COMPLAINTS = [
    [{ ZOO_SERVERS: "a:1:2::1,b:1:2" }, /^error: ZOO_SERVERS: member 2 has a wrong form/],
    [{ ZOO_SERVERS: "a,b" }, /^error: ZOO_SERVERS: member 1 has a wrong form/],
    [{ ZOOKEEPER_SERVERS: "a:1:2;b:1:2", ZOO_SERVERS: "a:1:2,c:1:2" }, /^error: .* also names/],
    [{ ZOOKEEPER_SERVER_ID: "1", ZOO_SERVER_ID: "2" }, /^error: .* another id/],
    [{ ALLOW_ANONYMOUS_LOGIN: "no" }, /^error: .* everybody gets in/],
    [
      { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "a,b", ZOO_SERVER_PASSWORDS: "p" },
      /^error: .*2 u/,
    ],
    [{ ZOO_ENABLE_QUORUM_AUTH: "yes" }, /error: .* has no login/],
    [{ ZOO_SERVER_PASSWORDS_FILE: "gone" }, /^error: .*gone cannot be read/],
    [{ ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME: "sasl" }, /^error: .* no such variable/],
    [{ ZOOKEEPER_SASL_ENABLED: "false", ZOO_COLOUR: "red" }, /^warning: .*\nwarning: .*no effect$/],
    [{ ZOO_TLS_QUORUM_ENABLE: "on" }, /^error: .*on is neither yes nor no/],
    [{ ZOOKEEPER_SERVERS: "a:2181,b:2181" }, /^warning: .* names no members/],
  ];
  for (const [env, why] of COMPLAINTS) {
    it(`cause a complaint for ${JSON.stringify(env)}`, () => assert.match(read(env).said, why));
  }

  it("are not confused with those that Kubernetes makes for a service", () => {
    const services = ["", "_CLIENT", "_QUORUM", "_ADMIN_SERVER", "_TLS", "_CFG", "_SECURE_CLIENT"];
    const env = { ZOOKEEPER_HOME: "/opt", ZOOKEEPER_ENV_ZOO_SERVERS: "a:1:2", ZOO_LOG_FILE: "a" };
    for (const name of services.flatMap((end) => [`ZOO${end}`, `ZOOKEEPER${end}`])) {
      Object.assign(env, {
        [`${name}_SERVICE_HOST`]: "10.0.0.1",
        [`${name}_SERVICE_PORT`]: "2181",
        [`${name}_SERVICE_PORT_TCP_CLIENT_TLS`]: "3181",
        [`${name}_PORT`]: "tcp://10.0.0.1:2181",
        [`${name}_PORT_2181_TCP`]: "tcp://10.0.0.1:2181",
        [`${name}_PORT_2181_TCP_PROTO`]: "tcp",
        [`${name}_PORT_2181_TCP_PORT`]: "2181",
        [`${name}_PORT_2181_TCP_ADDR`]: "10.0.0.1",
      });
    }
    const { asked, lines, said } = read(env);
    assert.deepEqual([lines, said, asked.marks.size], [[], "", 0]);
  });
});
