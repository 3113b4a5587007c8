// Configuration files as editors save them and as people write them: accepted if there is only one
// meaning, otherwise rejected with a hint.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { complaintText, loadConfig, WITHOUT_FILE } from "../../lib/server/config/config.ts";

const MEMBERS = ["server.1=a:2888:3888", "server.2=b:2888:3888", "server.3=c:2888:3888"];
const MEMBER = ["tickTime=2000", "dataDir=/data", "clientPort=2181", "initLimit=10", "syncLimit=5"];

/** Loads files given as bytes, as `serve` does. */
function load(files, more = {}) {
  const readFile = (path) => files[path] === undefined ? null : files[path].toString("latin1");
  return loadConfig({ path: "zoo.cfg", readFile, ...more });
}

const told = (result) => (result.ok ? result.warnings : result.complaints).map(complaintText);

const ENCODINGS = {
  "UTF-8 with a mark": (text) => Buffer.from(`\ufeff${text}`, "utf8"),
  "UTF-16 of Windows": (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
  "UTF-16 without a mark": (text) => Buffer.from(text, "utf16le"),
  "big-endian UTF-16": (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
  "big-endian UTF-16 without a mark": (text) => Buffer.from(text, "utf16le").swap16(),
};

describe("a configuration file", () => {
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    it(`in ${name} is read correctly, whichever file it is`, () => {
      const result = load({
        "zoo.cfg": encode([...MEMBER, "dynamicConfigFile=m.dynamic", "superUser=漢é"].join("\r\n")),
        "m.dynamic": encode(MEMBERS.join("\r\n")),
        "/data/myid": encode("2\r\n"),
      });
      assert.ok(result.ok, told(result).join("\n"));
      const { tickTimeMs, sid, membership, superUser } = result.config;
      assert.deepEqual([tickTimeMs, sid, membership.members.size, superUser], [2000, 2n, 3, "漢é"]);
      const warnings = told(result).filter((line) => line.includes("which a Java server misreads"));
      assert.deepEqual(
        warnings.map((line) => line.split(" ")[1]).toSorted(),
        ["/data/myid:", "m.dynamic:", "zoo.cfg:"],
      );
    });
  }

  it("with the line ends of any system is read in the same way", () => {
    for (const end of ["\n", "\r\n", "\r"]) {
      const text = ["# a comment", ...MEMBER, ...MEMBERS, ""].join(end);
      const result = load({ "zoo.cfg": Buffer.from(text), "/data/myid": Buffer.from(`3${end}`) });
      assert.ok(result.ok);
      assert.deepEqual([result.config.sid, result.config.tickTimeMs, told(result)], [3n, 2000, []]);
    }
  });

  it("that names a file without members does not give a standalone server", () => {
    const files = {
      "zoo.cfg": Buffer.from([...MEMBER, "dynamicConfigFile=m.dynamic"].join("\n")),
      "m.dynamic": Buffer.from("\n"),
      "/data/myid": Buffer.from("1"),
    };
    assert.match(told(load(files))[0], /^error: zoo.cfg:6: m.dynamic names no members; restore/);
  });

  it("named myid that is empty is reported as empty", () => {
    for (const content of ["", "\n", " \r\n"]) {
      const files = {
        "zoo.cfg": Buffer.from([...MEMBER, ...MEMBERS].join("\n")),
        "/data/myid": Buffer.from(content),
      };
      assert.match(
        told(load(files))[0],
        /^error: \/data\/myid: .*there is none; write this server's/,
      );
    }
  });

  it("with a comment or quotes around a number is rejected with a hint", () => {
    const refused = (line) => told(load({ "zoo.cfg": Buffer.from(`dataDir=/d\n${line}`) }))[0];
    assert.match(refused("tickTime=2000 # ms"), /put the comment on a line of its own$/);
    assert.match(refused('clientPort="2181"'), /remove the quotes$/);
  });
});

describe("a dataDir", () => {
  const of = (value, files = {}, more = {}) =>
    load({ "zoo.cfg": Buffer.from(`clientPort=2181\ndataDir=${value}`), ...files }, more);

  const REFUSED = [
    ["/data # the big disk", /has a comment after the value .*; put the comment on a line/],
    ["~/data", /begins with ~/],
    ["${ZOO_DATA_DIR}", /has a variable/],
    ["$HOME/data", /has a variable/],
    ["%ProgramData%/zookeeper", /has a variable/],
    ["C:\\zookeeper\\data", /has lost its backslashes .*; write \\\\ or \//],
    ["C:\\\\zookeeper\\\\data", /is a Windows path/],
    ["/data\\new", /has a control character/],
    ["file:///data", /is a URL/],
  ];
  for (const [value, why] of REFUSED) {
    it(`${value} does not start an empty server in a folder of that name`, () => {
      const result = of(value, {}, { platform: "linux" });
      assert.ok(!result.ok && result.exitCode === 2);
      assert.match(told(result)[0], why);
      assert.match(told(result)[0], /^error: zoo\.cfg:2: dataDir /);
    });
  }

  it("in quotes is the folder inside the quotes", () => {
    for (const value of ['"/data"', "'/data'"]) {
      const result = of(value);
      assert.ok(
        result.ok && result.config.dataDir === "/data" && result.config.dataLogDir === "/data",
      );
      assert.match(told(result)[0], /dataDir has quotes around it; \/data is used/);
    }
  });

  it("with non-ASCII characters is the folder that a Java server uses, which is logged", () => {
    const result = of("/dätä");
    assert.ok(result.ok && result.config.dataDir === "/dÃ¤tÃ¤");
    assert.match(told(result)[0], /as by Java, and counts as \/dÃ¤tÃ¤; write .* as \\uXXXX/);
    const escaped = of("/d\\u00e4ta");
    assert.ok(escaped.ok && escaped.config.dataDir === "/däta");
  });

  it("that is odd, but in which a Java server has worked, is used as it is", () => {
    const result = of("/data # old", { "/data # old/myid": Buffer.from("1") });
    assert.ok(result.ok && result.config.dataDir === "/data # old");
  });

  it("that looks wrong but has the data of an earlier start is used with a warning", () => {
    const existing = (there) => ({
      existing: (path) => path === there ? `/home/me/${path}` : null,
    });
    const home = of("~/zk", {}, existing("~/zk/version-2"));
    assert.ok(home.ok && home.config.dataDir === "~/zk");
    assert.match(
      told(home)[0],
      /the folder \/home\/me\/~\/zk, .*; write dataDir=\/home\/me\/~\/zk$/,
    );
    const advised = of("/home/me/~/zk");
    assert.ok(advised.ok && told(advised).length === 0);
    const quoted = of('"/data"', {}, existing('"/data"/version-2'));
    assert.ok(quoted.ok && quoted.config.dataDir === '"/data"');
    assert.match(told(quoted)[0], /write dataDir=/);
    const variable = of("$HOME/zk", {}, existing("$HOME/zk/version-2"));
    assert.match(told(variable)[0], /^warning: .*; rename the folder, and write its whole path$/);
  });

  it("that begins with ~ is refused, and the hint says where older data is", () => {
    const result = of("~/zk");
    assert.ok(!result.ok);
    assert.match(told(result)[0], /its data is in a folder named ~ inside the folder in which/);
  });

  it("of Windows is accepted on Windows, and if the system is unknown", () => {
    for (const more of [{ platform: "win32" }, {}]) {
      const result = of("C:\\\\zookeeper\\\\data", {}, more);
      assert.ok(result.ok && result.config.dataDir === "C:\\zookeeper\\data");
    }
  });
});

describe("a member without a file", () => {
  it("has the client port of its own line, not the built-in default", () => {
    const env = Object.fromEntries(
      [1, 2, 3].map((
        sid,
      ) => [`ZKPEER_SERVER_${sid}`, `127.0.0.1:${sid}1:${sid}2;127.0.0.1:218${sid}`]),
    );
    const limits = { ZKPEER_INITLIMIT: "5", ZKPEER_SYNCLIMIT: "2", ZKPEER_MYID: "3" };
    const input = { path: null, readFile: () => null, defaults: WITHOUT_FILE };
    const result = loadConfig({ ...input, env: { ...env, ...limits } });
    assert.ok(result.ok, told(result).join("\n"));
    assert.deepEqual(result.config.client, { host: "127.0.0.1", port: 2183 });
    const shown = result.config.effective.find(({ key }) => key.name === "clientPort");
    assert.deepEqual([shown?.value, shown?.source], ["2183", "server.3"]);
    const set = loadConfig({ ...input, env: { ...env, ...limits }, overrides: ["clientPort=9"] });
    assert.match(told(set)[0], /is different from client address/);
  });
});

describe("a value of zoo.cfg", () => {
  const withLines = (lines: string, env = {}) => {
    const text = `dataDir=/data\nclientPort=2181\n${lines}\n`;
    return loadConfig({
      path: "zoo.cfg",
      readFile: (path) => path === "zoo.cfg" ? text : null,
      env,
    });
  };

  it("is not set if a template has left it empty", () => {
    const keys = [
      ...["ssl.keyStore.type", "ssl.quorum.trustStore.location", "ssl.clientAuth"],
      ...["ssl.authProvider", "superUser", "superUser.2", "authProvider.1", "snapCount"],
    ];
    const { config, warnings, complaints } = withLines(keys.map((key) => `${key}=`).join("\n"));
    assert.deepEqual(complaints ?? warnings, []);
    assert.deepEqual(config.effective, withLines("").config.effective);
    assert.equal(config.superUsers.size, 0);
  });

  it("that is empty allows no more than in Java", () => {
    assert.equal(withLines("sslQuorum=").complaints[0].key, "sslQuorum");
    const { config, warnings } = withLines("clientPortAddress=\nadmin.restore.enabled=");
    assert.deepEqual(
      [config.client.host, config.adminRestoreEnabled, warnings.length],
      ["127.0.0.1", false, 2],
    );
  });

  it("never removes a security setting in silence by being empty", () => {
    assert.equal(withLines("ssl.crl=true", { ZKPEER_SSL_CRL: "" }).config.tls.crl, true);
    const { warnings } = withLines("ssl.crl=", { JVMFLAGS: "-Dzookeeper.ssl.crl=true" });
    assert.match(warnings[0].message, /an empty value overrides it/);
    const { complaints } = withLines("audit.enable=", {
      JVMFLAGS: "-Dzookeeper.audit.enable=true",
    });
    assert.match(complaints[0].message, /an empty value overrides it/);
  });

  it("causes a warning if it has bytes beyond ASCII, which shows no secret", () => {
    const said = (line: string) => withLines(line).warnings.map(({ message }) => message);
    assert.deepEqual(said("superUser=zo\xc3\xab"), [
      "superUser is read as ISO-8859-1, as by Java, and counts as zoÃ«",
    ]);
    assert.deepEqual(said("ssl.keyStore.password=a\\\n\xc3\xab"), [
      "ssl.keyStore.password is read as ISO-8859-1, as by Java",
    ]);
    assert.deepEqual(said("# \xc3\xab\nsuperUser=zo\\u00eb"), []);
  });
});
