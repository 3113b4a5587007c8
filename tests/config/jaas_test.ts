// JAAS files, as Java 17 reads them: each row was given to it, too.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type ConfigInput, loadConfig } from "../../lib/server/config/config.ts";
import { parseJaas } from "../../lib/server/config/jaas.ts";

const property = (name) => name === "my.prop" ? "VAL" : null;

/** The options of the section Server, as `name=value` joined with `|`; null without the section. */
function optionsOf(text) {
  const modules = parseJaas(text, property).get("Server");
  return modules?.map(({ options }) => [...options].map((pair) => pair.join("=")).join("|"))
    .join(";") ?? null;
}

describe("a JAAS file", () => {
  const inServer = (options) => `Server { a.B required ${options}; };`;
  const rows: [what: string, text: string, want: string | null][] = [
    ["a quoted value", inServer('user_a="x"'), "user_a=x"],
    [
      "bare values",
      inServer("user_a=x user_b=y_-.$*z user_c=a-1.5"),
      "user_a=x|user_b=y_-.$*z|user_c=a-1.5",
    ],
    ["a flag in capitals", "Server { a.B REQUIRED user_a=x; };", "user_a=x"],
    ["spaces everywhere", 'Server\n{ a.B required user_a = "x" ; } ;', "user_a=x"],
    ["comments", "// c\nServer { /* x \n y */ a.B required user_a=x/z\n; };", "user_a=x"],
    ["slashes in quotes", inServer('user_a="x/y//z"'), "user_a=x/y//z"],
    [
      "escapes",
      inServer('user_a="a\\"b\\\\c\\td\\u0041\\101\\q\\\ne"'),
      'user_a=a"b\\c\tdu0041Aq\ne',
    ],
    [
      "properties",
      inServer('user_a="<${my.prop}>" user_b=$x user_c="a$"'),
      "user_a=<VAL>|user_b=$x|user_c=a$",
    ],
    [
      "what is not a property",
      inServer('user_a="${{x}}" user_b="a${my.prop"'),
      "user_a=${{x}}|user_b=a${my.prop",
    ],
    ["characters beyond ASCII", inServer('user_é="pä€"'), "user_é=pä€"],
    ["names in quotes", '"Server" { "a.B" "required" "user_a b"="x"; };', "user_a b=x"],
    ["an option twice: the last counts", inServer('user_a="x" user_a="y"'), "user_a=y"],
    ["an empty value", inServer('user_a=""'), "user_a="],
    [
      "two modules",
      "Server { a.B required user_a=x; c.D optional user_b=y; };",
      "user_a=x;user_b=y",
    ],
    ["another section", "server { a.B required user_a=x; };", null],
    ["a section without modules", "Server { };", null],
    ["nothing", "", null],
  ];
  for (const [what, text, want] of rows) {
    it(`can have ${what}`, () => assert.equal(optionsOf(text), want));
  }

  const bad: [what: string, text: string, why: RegExp, line: number][] = [
    [
      "no ; after a module",
      'Server {\n a.B required user_a="x"\n};',
      /expected an option, or ';'/,
      3,
    ],
    [
      "no ; after a section",
      "Server { a.B required user_a=x; }\n",
      /expected ';', but the file ends/,
      2,
    ],
    ["no flag", 'Server { a.B user_a="x"; };', /expected one of required/, 1],
    ["a # comment", "# c\nServer { a.B required user_a=x; };", /comments begin with \/\//, 1],
    ["a number without quotes", inServer("\nuser_a=12345"), /needs double quotes/, 2],
    ["a sign without quotes", inServer("user_a=p@ss"), /needs double quotes/, 1],
    ["single quotes", inServer("user_a='x'"), /needs double quotes/, 1],
    ["a comma between options", inServer('user_a="x", user_b="y"'), /needs double quotes/, 1],
    ["an open quote", inServer('user_a="x\n'), /a quote is not closed/, 1],
    ["an open comment", "Server /* {", /a comment is not closed/, 1],
    [
      "a module without ; before the next",
      inServer("user_a=x c.D optional user_b=y"),
      /expected '='/,
      1,
    ],
    ["the same section twice", "S { a.B required; };\nS { a.B required; };", /S comes twice/, 2],
    ["an unknown property", inServer('user_a="${none}"'), /none has no value|\$\{none\}/, 1],
    ["nothing after a name", "Server", /expected '\{', but the file ends/, 1],
  ];
  for (const [what, text, why, line] of bad) {
    it(`is refused with ${what}`, () => {
      assert.throws(() => parseJaas(text, property), (error) => {
        assert.match(error.message, why);
        assert.equal(error.detail.line, line);
        return true;
      });
    });
  }

  it("is read in a time that grows with its length", () => {
    const long = '"'.concat("a\\".repeat(200_000), '"');
    const began = performance.now();
    for (const empty of [" ", "/", "\n", "/**/"]) {
      assert.equal(parseJaas(empty.repeat(400_000), property).size, 0);
    }
    for (const open of [long, "/*".repeat(200_000)]) {
      assert.throws(() => parseJaas(open, property));
    }
    assert.ok(performance.now() - began < 5_000);
  });
});

describe("the users of SASL", () => {
  const DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule";
  const FILE = "/etc/jaas.conf";
  const load = (
    jaas: string | null,
    settings: readonly string[] = [],
    input: Partial<ConfigInput> = {},
  ) =>
    loadConfig({
      path: null,
      readFile: (path) =>
        path === FILE && jaas !== null ? Buffer.from(jaas).toString("latin1") : null,
      defaults: ["clientPort=2181", "dataDir=/data"],
      overrides: [`java.security.auth.login.config=${FILE}`, PROVIDER, ...settings],
      ...input,
    });
  const PROVIDER = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
  const usersOf = (result) => {
    assert.deepEqual(result.complaints ?? [], []);
    return result.config.saslUsers === null ? null : Object.fromEntries(result.config.saslUsers);
  };
  const server = (options: string, name = "Server") =>
    `${name} { ${DIGEST} required ${options}; };`;

  it("are those of the server's section, in UTF-8", () => {
    const jaas = server('user_ann="päss" user_zoë="x" other="y"') + server("user_bob=z", "Other");
    assert.deepEqual(usersOf(load(jaas)), { ann: "päss", zoë: "x" });
    assert.deepEqual(usersOf(load(jaas, ["sasl.serverconfig=Other"])), { bob: "z" });
  });

  it("come from the flags of a Java server, too", () => {
    const env = { SERVER_JVMFLAGS: `-Djava.security.auth.login.config=${FILE} -Dpw=secret` };
    const result = load(server('user_ann="${pw}"'), [], { env, overrides: [PROVIDER] });
    assert.deepEqual(usersOf(result), { ann: "secret" });
  });

  it("may be in the login modules of Kafka", () => {
    for (const module of ["plain.PlainLoginModule", "scram.ScramLoginModule"]) {
      const jaas = server("user_ann=x").replace(
        DIGEST,
        `org.apache.kafka.common.security.${module}`,
      );
      assert.deepEqual(usersOf(load(jaas)), { ann: "x" });
    }
  });

  it("may have an @, and then the default realm of krb5.conf counts", () => {
    const files = {
      [FILE]: server('"user_ann@EXAMPLE"=x'),
      "/etc/krb5.conf": "[libdefaults]\n# default_realm = OLD\n  default_realm = EXAMPLE\n",
    };
    const result = load(null, [], { readFile: (path) => files[path] ?? null });
    assert.deepEqual(usersOf(result), { "ann@EXAMPLE": "x" });
    assert.equal(result.config.saslUsersRealm, "EXAMPLE");
  });

  it("come from a file that a URL or a property names", () => {
    const names = ["file:/etc/jaas.conf", "=file:///etc/j%61as.conf", "${user.home}${/}jaas.conf"];
    for (const name of names) {
      const set = [`java.security.auth.login.config=${name}`];
      const result = load(server('user_ann="${user.home}"'), set, { env: { HOME: "/etc" } });
      assert.deepEqual(usersOf(result), { ann: "/etc" });
    }
  });

  it("do not depend on the properties of other sections", () => {
    const jaas = server("user_ann=x") + server('keyTab="${java.home}/k"', "Client");
    assert.deepEqual(usersOf(load(jaas)), { ann: "x" });
  });

  it("super has the password of superPassword, if it is a user", () => {
    const set = ["SASLAuthenticationProvider.superPassword=new"];
    assert.deepEqual(usersOf(load(server("user_super=old"), set)), { super: "new" });
    assert.deepEqual(usersOf(load(server("user_ann=old"), set)), { ann: "old" });
  });

  it("are none without a file, or without the section, which is reported", () => {
    assert.equal(usersOf(load(null, [], { overrides: [] })), null);
    const without = load(server("user_ann=x", "Client"));
    assert.equal(usersOf(without), null);
    assert.match(without.warnings[0].message, /no section Server in \/etc\/jaas\.conf/);
  });

  it("cannot be named in access lists without the provider, which is reported", () => {
    const overrides = [`java.security.auth.login.config=${FILE}`];
    const { warnings } = load(server("user_ann=x"), [], { overrides });
    assert.match(warnings[0].message, /access lists cannot have ids of the scheme sasl/);
  });

  it("cause a warning until fips-mode allows passwords", () => {
    assert.match(load(server("user_ann=x")).warnings[0].message, /Java 3.9.6 refuses by default/);
    assert.deepEqual(load(server("user_ann=x"), ["fips-mode=false"]).warnings, []);
  });

  const kerberos = (options: string) =>
    `Server { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`;

  it("come from Kerberos if the section has a principal", () => {
    const principal = "zookeeper/a.example@REALM";
    const result = load(kerberos(`useKeyTab=true keyTab="/k" principal="${principal}"`));
    assert.deepEqual(result.complaints ?? [], []);
    assert.equal(result.config.saslUsers, null);
    assert.deepEqual(result.config.saslService, { principal, keyTab: "/k", ticketCache: null });
  });

  const refused: [string, string | null, string[], RegExp][] = [
    ["a missing file", null, [], /the JAAS file \/etc\/jaas\.conf is missing/],
    ["a bad file", "Server {\n# };", [], /comments begin with/],
    ["no principal", kerberos("useKeyTab=true"), [], /section Server has no principal/],
    ["a person's principal", kerberos("principal=ann"), [], /ann, which is not that of a service/],
    ["no key table", kerberos('principal="a/b"'), [], /section Server has no key table/],
    ["an unknown module", "Server { a.B required user_ann=x; };", [], /login module a\.B/],
    ["no users", server('username="x"'), [], /section Server has no users/],
    ["FIPS mode", server("user_ann=x"), ["fips-mode=true"], /forbids DIGEST-MD5/],
    [
      "SASL required, no section",
      server("user_ann=x", "Client"),
      ["sessionRequireClientSASLAuth=true"],
      /clients must authenticate with SASL, but there are no users/,
    ],
    [
      "SASL enforced, no section",
      server("user_ann=x", "Client"),
      ["enforce.auth.enabled=true", "enforce.auth.schemes=sasl"],
      /clients must authenticate with SASL, but there are no users/,
    ],
  ];
  for (const [what, jaas, settings, why] of refused) {
    it(`refuse the start with ${what}`, () => {
      const result = load(jaas, settings);
      assert.equal(result.ok, false);
      assert.equal(result.exitCode, 2);
      assert.match(result.complaints[0].message, why);
      assert.ok(!JSON.stringify(result.complaints).includes("user_ann=x"));
    });
  }

  it("a bad file is named with its line", () => {
    const result = load("Server {\n# };");
    assert.equal(result.complaints[0].where, `${FILE}:2`);
  });
});

describe("the logins of members", () => {
  const FILE = "/etc/jaas.conf";
  const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const SERVER = `QuorumServer { ${MODULE} user_m="secret"; };`;
  const LEARNER = `QuorumLearner { ${MODULE} username="m" password="secret"; };`;
  const load = (jaas: string | null) =>
    loadConfig({
      path: null,
      readFile: (path) => path === FILE ? jaas : null,
      overrides: [
        "clientPort=2181",
        "dataDir=/data",
        "quorum.auth.enableSasl=true",
        "fips-mode=false",
        ...(jaas === null ? [] : [`java.security.auth.login.config=${FILE}`]),
      ],
    });

  it("are in two sections; clients need none", () => {
    const result = load(SERVER + LEARNER);
    assert.ok(result.ok);
    const { memberLogins, saslUsers } = result.config;
    const own = { user: "m", password: "secret" };
    assert.deepEqual(memberLogins, { users: new Map([["m", "secret"]]), own });
    assert.equal(saslUsers, null);
    assert.deepEqual(result.warnings, []);
  });

  const kerberos = "QuorumLearner { com.sun.security.auth.module.Krb5LoginModule required " +
    'useTicketCache=true principal="m/b"; };';
  const refused: [string, string | null, RegExp][] = [
    ["a JAAS file", null, /SASL between members needs a JAAS file/],
    ["the accepting side's section", LEARNER, /no section QuorumServer/],
    ["the dialling side's section", SERVER, /no section QuorumLearner/],
    ["a password", SERVER + LEARNER.replace(/password=\S+/, ";").replace(";;", ";"), /no password/],
    ["users", SERVER.replace("user_m", "m") + LEARNER, /section QuorumServer has no users/],
    ["Kerberos in both sections or in none", SERVER + kerberos, /only one of the sections/],
  ];
  for (const [what, jaas, why] of refused) {
    it(`need ${what}`, () => {
      const result = load(jaas);
      assert.equal(result.ok, false);
      assert.match(result.complaints[0].message, why);
    });
  }
});
