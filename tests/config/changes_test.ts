// What a reload makes of an edited configuration. tests/system/cli/reload_test.ts has real servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { changesOf, lostKeys, placeText } from "../../lib/server/config/changes.ts";
import { dynamicFileText, loadConfig, parseMembership } from "../../lib/server/config/config.ts";
import { KEYS } from "../../lib/server/config/keys_access.ts";
import { staticFileText } from "../../lib/server/config/rewrite.ts";

const LINES = [1, 2, 3].map((sid) => `server.${sid}=zk${sid}:1:2;2181`).join("\n");
const BASE = `dataDir=/data\nclientPort=2181\ninitLimit=5\nsyncLimit=5\n${LINES}\n`;

const DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const withJaas = (jaas) => ({
  env: { JVMFLAGS: "-Djava.security.auth.login.config=jaas" },
  files: { jaas },
});
const users = (text) => withJaas(`Server { ${DIGEST} ${text}; };`);

const load = (text, { files = {}, ...more } = {}) =>
  loadConfig({
    path: "zoo.cfg",
    readFile: (path) => ({ "zoo.cfg": text, "/data/myid": "1", ...files })[path] ?? null,
    ...more,
  });

function changes(before, fresh, members = before.config.membership) {
  assert.ok(before.ok && fresh.ok, JSON.stringify([before.complaints, fresh.complaints]));
  return changesOf(before.config, members, fresh.config, fresh.warnings);
}

describe("a reload", () => {
  it("applies a change of a live key, and lists that of each other key for a restart", () => {
    const running = load(BASE);
    const TRIES = ["ruok", "7000", "3", "0.5", "true", "false", "yes", "no", "debug", "gz", "PEM"];
    const plain = (config) =>
      JSON.stringify(
        { ...config, effective: [], membership: null },
        (_, value) => typeof value === "bigint" ? `${value}` : value,
      );
    let count = 0;
    for (const { name, verdict, isLive } of KEYS) {
      // The role is that of the member's line.
      if (verdict !== "honoured" || name === "peerType") continue;
      const loadWith = (value) => load(BASE, { overrides: [`${name}=${value}`] });
      const differs = ({ ok, config }) => ok && plain(config) !== plain(running.config);
      const value = TRIES.find((value) => differs(loadWith(value)));
      assert.ok(value !== undefined || !isLive, `TRIES has no value for ${name}`);
      if (value === undefined) continue;
      const fresh = loadWith(value);
      count += 1;
      const { config, applied, needsRestart } = changes(running, fresh);
      assert.deepEqual(applied.map(({ key }) => key), isLive ? [name] : []);
      assert.equal(needsRestart.includes(name), !isLive, name);
      assert.equal(plain(config), plain((isLive ? fresh : running).config), name);
    }
    assert.ok(count > 130, `${count} keys`);
  });

  it("sees no change in comments, order, and defaults that are written out", () => {
    const text = `# new\nmaxClientCnxns=60\n${
      BASE.split("\n").reverse().join("\n")
    }\nsnapCount=100000`;
    const { applied, needsRestart, warnings } = changes(load(BASE), load(text));
    assert.deepEqual([applied, needsRestart, warnings], [[], [], []]);
  });

  it("lists passwords, members and settings without a row by their names", () => {
    const jaas = (password) =>
      withJaas(`QuorumServer { ${DIGEST} user_a="${password}"; };
        QuorumLearner { ${DIGEST} username="a" password="${password}"; };`);
    const base = `quorum.auth.enableSasl=true\n${BASE}`;
    const before = load(`${base}ssl.keyStore.password=old`, jaas("old"));
    const text = `${base.replace("zk3", "zk9")}ssl.keyStore.password=new\nmetricsProvider.a=b`;
    assert.deepEqual(
      changes(before, load(text, jaas("new"))).needsRestart,
      ["ssl.keyStore.password", "metricsProvider.*", "the JAAS file", "server.3"],
    );
  });

  const SUPER_KEYS = KEYS.map(({ name }) => name).filter((name) => /\bsuper[A-Z]/.test(name));
  for (const key of SUPER_KEYS) {
    it(`adds, changes and removes ${key}, and does not tell its value`, () => {
      const [none, old, fresh] = ["", `${key}=a:1`, `${key}=a:2`].map((line) => load(BASE + line));
      const ROWS = [[none, old, "", "***"], [old, fresh, "***", "***"], [old, none, "***", ""]];
      for (const [before, now, from, to] of ROWS) {
        const { applied, needsRestart } = changes(before, now);
        assert.deepEqual([applied, needsRestart], [[{ key, from, to }], []]);
        assert.deepEqual(lostKeys(before.config, before.config.membership, now.config), []);
      }
    });
  }

  it("applies superUser.N and the users of the JAAS file, and tells only their numbers", () => {
    const before = load(BASE, users('user_a="1" user_b="2"'));
    const ROWS = [
      ['user_a="1" user_b="2" user_c="3"', "3"],
      ['user_a="1"', "1"],
      ['user_a="1" user_b="new"', "2"],
    ];
    for (const [text, to] of ROWS) {
      const fresh = load(`${BASE}superUser.2=a`, users(text));
      const { config, applied, needsRestart } = changes(before, fresh);
      assert.deepEqual([applied, needsRestart], [[
        { key: "superUser.*", from: "0", to: "1" },
        { key: "the users of the JAAS file", from: "2", to },
      ], []]);
      assert.deepEqual([config.saslUsers, [...config.superUsers]], [fresh.config.saslUsers, ["a"]]);
    }
  });

  it("keeps the users until a restart if the JAAS file changes to or from Kerberos", () => {
    const passwords = load(BASE, users('user_a="1"'));
    const module = "com.sun.security.auth.module.Krb5LoginModule required";
    const kerberos = load(
      BASE,
      withJaas(`Server { ${module} useKeyTab=true storeKey=true keyTab="k" principal="zk/a@R"; };`),
    );
    for (const [before, now] of [[passwords, kerberos], [kerberos, passwords]]) {
      const { config, applied, needsRestart } = changes(before, now);
      assert.deepEqual([applied, needsRestart], [[], ["the JAAS file"]]);
      assert.equal(config.saslUsers, before.config.saslUsers);
      assert.deepEqual(lostKeys(before.config, before.config.membership, now.config), []);
    }
  });

  it("sees no change in the files that a reconfig has written", () => {
    const members = parseMembership(LINES.replace("zk3:1:2;", "zk3:1:2:observer;"), {});
    const files = { "zoo.cfg.dynamic.100000007": dynamicFileText(members) };
    const text = staticFileText(BASE, Object.keys(files)[0], members.members.get(1n));
    assert.deepEqual(changes(load(BASE), load(text, { files }), members).needsRestart, []);
  });

  it("warns of a line that an option or a variable overrides, and of a misspelt key", () => {
    const more = { env: { ZKPEER_LOG_LEVEL: "warn" }, overrides: ["maxClientCnxns=9"] };
    const fresh = load(`${BASE}log.level=debug\nmaxClientCnxns=5\nlog.levl=info`, more);
    const { applied, warnings } = changes(load(BASE, more), fresh);
    assert.deepEqual([applied, warnings], [[], [
      "zoo.cfg:8: log.level has no effect, because ZKPEER_LOG_LEVEL sets it",
      "zoo.cfg:9: maxClientCnxns has no effect, because --set sets it",
      "zoo.cfg:10: unknown key; did you mean log.level?",
    ]]);
  });

  it("tells no password, wherever a slip has put it", () => {
    const running = load(BASE);
    const starts = [...KEYS.map(({ name }) => name), "server.4", "group.1", "superUser.1", "other"];
    const slips = [
      ...starts.map((key) => `${key}=ruok,\\\nssl.keyStore.password=hunter2`),
      ...[
        "hunter2",
        "server.hunter2=x",
        "metricsProvider.hunter2=x",
        "ssl.keyStore.password=\nhunter2",
      ],
    ];
    for (const slip of slips) {
      const fresh = load(BASE + slip);
      const { config: _, ...told } = fresh.ok
        ? changes(running, fresh)
        : fresh.complaints.map(placeText);
      assert.doesNotMatch(JSON.stringify(told), /hunter2/, slip);
    }
  });
});
