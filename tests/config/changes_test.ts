// What a reload makes of an edited configuration. tests/cli/reload_test.ts has real servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { changesOf, placeText } from "../../lib/config/changes.ts";
import { dynamicFileText, loadConfig, parseMembership } from "../../lib/config/config.ts";
import { KEYS } from "../../lib/config/keys_access.ts";
import { staticFileText } from "../../lib/config/rewrite.ts";

const LINES = [1, 2, 3].map((sid) => `server.${sid}=zk${sid}:1:2;2181`).join("\n");
const BASE = `dataDir=/data\nclientPort=2181\ninitLimit=5\nsyncLimit=5\n${LINES}\n`;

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
    const jaas = (password) => ({
      env: { JVMFLAGS: "-Djava.security.auth.login.config=jaas" },
      files: {
        jaas:
          `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="${password}"; };`,
      },
    });
    const before = load(`${BASE}ssl.keyStore.password=old`, jaas("old"));
    const text = `${BASE.replace("zk3", "zk9")}ssl.keyStore.password=new\nsuperUser.2=ann`;
    assert.deepEqual(
      changes(before, load(text, jaas("new"))).needsRestart,
      ["ssl.keyStore.password", "superUser.*", "the JAAS file", "server.3"],
    );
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
