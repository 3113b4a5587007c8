// `restore --into` and `diff` on a server in this process. A copy of its data is the backup.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { parseTarget } from "../../../lib/cli/frame/moment.ts";
import { OPEN_ACL } from "../../../lib/client/values.ts";
import { subtreeOf } from "../../../lib/tools/undo/saved.ts";
import { undo } from "../../../lib/tools/undo/undo.ts";
import { readState } from "../../../lib/host/wiring/saved_state.ts";
import { connect, startServer } from "../../../mod.ts";
import { filesIn } from "../../cli/server_folders.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import {
  accidentIn,
  CONSUMED,
  contentOf,
  deleteAll,
  fill,
  itemPath,
  leaksTo,
  OWNER,
  PRIVATE,
  protectedIn,
  TOP,
} from "../../undo/accident.ts";

const SETTINGS = ["extendedTypesEnabled=true", "preAllocSize=64", "forceSync=no"];
/** After so many requests, a restore has created all znodes. */
const CREATED = 4;

function story(
  title: string,
  work,
  { items = 30, login = "", prepare = (_zk): unknown => null } = {},
): void {
  it(title, async () => {
    const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-undo-"));
    const server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
    const [zk, stranger] = [connect(server.connectString), connect(server.connectString)];
    const run = async (line: string): Promise<string> => {
      const { code, out, err } = await runHere(line.trim().split(" "), fakeIo({ HOME: dir }, dir));
      return `${code} ${out}${err}`;
    };
    try {
      await zk.auth("digest", OWNER);
      await fill(zk, items);
      await prepare(zk);
      const content = await contentOf(zk, "/prod");
      await deleteAll(zk, content);
      fs.cpSync(join(dir, "live"), join(dir, "backup"), { recursive: true });
      const zxid = BigInt(accidentIn(await run("inspect log backup")) ?? "no accident");
      const restore = (more = "") =>
        // A consumer has taken items just before the accident.
        run(
          `restore backup --before ${zxid} --confirm --path ${TOP} --into ${server.connectString} ${more}`,
        );
      /** Ends a restore without any cleanup after so many writes. False if it finishes before. */
      const dieAfter = async (writes: number, overwrites = false): Promise<boolean> => {
        const { signal } = new AbortController();
        const state = await readState("backup", {
          cwd: dir,
          signal,
          note() {},
          target: { kind: "before", zxid },
        });
        assert.ok(state !== null && "tree" in state);
        const real = connect(server.connectString);
        if (login !== "") await real.auth("digest", login);
        let left = Infinity;
        const dying = new Proxy(real, {
          get: (_, name) => (...args) => left-- > 0 ? real[name](...args) : Promise.reject("dead"),
        });
        const options = {
          overwrites,
          isDry: () => false,
          password: () => "pw",
          progress() {},
          planned: () => void (left = writes),
          interrupted: assert.fail,
        };
        await undo(dying, subtreeOf(state.tree, TOP, true).znodes, options).catch((error) =>
          assert.equal(error, "dead")
        );
        await real.close();
        return left < 0;
      };
      const servers = server.connectString;
      await work({ zk, stranger, run, restore, dieAfter, content, dir, zxid, servers });
    } finally {
      await Promise.all([zk.close(), stranger.close()]);
      await server.stop();
      fs.rmSync(dir, { recursive: true });
    }
  });
}

story("restore brings back parents, kinds, lists and counters, but no ephemeral", async (t) => {
  assert.match(
    await t.restore(),
    /^0 from: .*create 33 znodes.*leave out 1 ephemeral\n.*\nrestored/s,
  );
  t.content.delete(`${TOP}/worker`);
  assert.deepEqual(await contentOf(t.zk, "/prod"), t.content);
  assert.match(
    await t.run(`diff live --from ${t.zxid - 1n}`),
    /^0 - \S+worker no data \(ephemeral 0x\w+\)\n.* 1 deleted, 0 created, 0 changed/,
  );
  assert.match(await t.restore("--path /"), /^4 .*write nothing.*could not compare 4 znodes/s);
  assert.match(await t.restore(`--path ${TOP}/worker`), /^2 .*is ephemeral/);
  assert.equal(await t.zk.create(`${TOP}/queue/item-`, null, { sequential: true }), itemPath(30));
  assert.equal(fs.statSync(`${t.dir}/.local/state/zkpeer/restore-password`).mode & 0o77, 0);
}, { prepare: (zk) => zk.create(`${TOP}/worker`, null, { ephemeral: true }) });

for (const overwrites of [false, true]) {
  story(
    `a restore that dies after any write leaks nothing and can be finished${
      overwrites ? ", with --overwrite" : ""
    }`,
    async (t) => {
      const more = `--own-password pw ${overwrites ? `--overwrite --auth ${OWNER}` : ""}`;
      for (let writes = 0;; writes++) {
        if (overwrites) await t.zk.create(`${TOP}/vault`, "public", { parents: true });
        if (overwrites) await t.zk.set("/prod", "production");
        if (!await t.dieAfter(writes, overwrites)) return assert.ok(writes >= 8);
        for (const path of await leaksTo(t.stranger, protectedIn(t.content))) {
          assert.equal(await t.stranger.getText(path), "public");
        }
        // Without the owner's login, a finished protected znode cannot be compared.
        const isHidden = !overwrites &&
          (await leaksTo(t.zk, protectedIn(t.content))).length > 0;
        assert.match(await t.restore(more), isHidden ? /^4 / : /^0 /);
        assert.deepEqual(await contentOf(t.zk, "/prod"), t.content);
        await deleteAll(t.zk, t.content);
      }
    },
  );
}

story(
  "an unfinished queue gives out no number, and a restore with another password says so",
  async (t) => {
    await t.dieAfter(CREATED);
    await assert.rejects(t.zk.create(`${TOP}/queue/item-`, null, { sequential: true }), /NOAUTH/);
    assert.match(await t.restore(), /^2 .*another login has not finished/);
  },
);

story("znodes that another password has locked do not count as restored", async (t) => {
  await t.dieAfter(CREATED);
  const vault = `--path ${TOP}/vault`;
  assert.match(await t.restore(vault), /^4 .*\nnot confirmed: .*could not compare 2 znodes/s);
  assert.match(await t.restore(`${vault} --dry-run`), /^4 /);
  assert.match(await t.restore(`${vault}/open`), /^4 .*could not compare 1 znode/s);
  assert.match(await t.restore(`${vault} --own-password pw`), /^0 /);
  assert.match(await t.restore(`${vault} --auth ${OWNER}`), /^0 .*write nothing/s);
});

story("a second run with another moment names the znodes that stay locked", async (t) => {
  await t.dieAfter(CREATED);
  assert.match(
    await t.restore(`--own-password pw --before ${t.zxid - 2n}`),
    /^1 .*has not finished \/prod\/billing\/late\/key, which this state lacks/s,
  );
  assert.match(await t.restore(`--own-password pw --auth ${OWNER}`), /^0 /);
  assert.deepEqual(await contentOf(t.zk, "/prod"), t.content);
}, {
  async prepare(zk) {
    await zk.create(`${TOP}/late`);
    await zk.create(`${TOP}/late/key`, null, PRIVATE);
  },
});

story("restore refuses a state that was saved during another restore", async (t) => {
  await t.dieAfter(CREATED);
  await using other = await startServer({ settings: SETTINGS });
  assert.match(
    await t.run(`restore live --to latest --path ${TOP} --into ${other.connectString}`),
    /^2 .*in this state, a restore had not finished/,
  );
});

story("restore writes below a root path, and can skip the counters", async (t) => {
  await using other = await startServer({ settings: SETTINGS });
  await using zk = connect(other.connectString);
  const more = `--into ${other.connectString}/scratch --skip-counters`;
  assert.match(await t.restore(more), /^2 .*root path/);
  await zk.create("/scratch");
  assert.match(
    await t.restore(more),
    /^0 .*\nrestored: \/scratch\/prod\/billing; this is another place/s,
  );
  assert.equal(await zk.getText(`/scratch${TOP}/config`), "grüße");
  assert.equal((await zk.get(`/scratch${TOP}/queue`)).stat.cversion, 30 - CONSUMED);
  assert.equal(await zk.exists("/prod"), null);
});

it("the last line names the ephemerals of live sessions, and the versions that begin again", async () => {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-undo-"));
  await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
  const open = () => connect(server.connectString);
  const clients = { lost: open(), ended: open(), left: open(), back: open() };
  await using operator = open();
  for (const [name, zk] of Object.entries(clients)) {
    await zk.create(`/registry/${name}`, null, { parents: true, ephemeral: true });
  }
  const { mzxid } = await operator.set("/registry", "epoch 1");
  await clients.left.delete("/registry/left");
  await operator.deleteTree("/registry");
  await clients.ended.close();
  const restore = async (...more) => {
    const line = `restore live --to ${mzxid} --path /registry --into ${server.connectString}`;
    const { code, out } = await runHere([...line.split(" "), ...more], fakeIo({ HOME: dir }, dir));
    assert.equal(code, 0, out);
    return [
      out.trimEnd().split("\n").at(-1),
      [...out.matchAll(/registry\/(\w+) of session/g)].map((m) => m[1]),
    ];
  };
  const rest = (count) =>
    `; not back: ${count}, whose clients need a restart` +
    "; not back: the versions of 1 znode, which begin again at 0";
  const two = rest("2 ephemerals of 2 live sessions");
  assert.deepEqual(await restore("--dry-run"), [`dry run: no znode was changed${two}`, [
    "back",
    "lost",
  ]]);
  assert.deepEqual(await restore(), [`restored: /registry${two}`, ["back", "lost"]]);
  await clients.back.create("/registry/back", null, { ephemeral: true });
  assert.deepEqual(await restore(), [
    `restored: /registry${rest("1 ephemeral of 1 live session")}`,
    ["lost"],
  ]);
  await Promise.all(Object.values(clients).map((zk) => zk.close()));
  await server.stop();
  fs.rmSync(dir, { recursive: true });
});

story("restore keeps later writes unless it is told to overwrite them", async (t) => {
  await t.zk.create(`${TOP}/config`, "newer", { parents: true });
  await t.zk.create(`${TOP}/queue/item-`, "new job", { parents: true, sequential: true });
  assert.match(await t.restore(), /^4 .*with other content.*config.*\nnot restored: /s);
  assert.equal(await t.zk.getText(`${TOP}/config`), "newer");
  assert.match(await t.restore("--overwrite"), /^2 .*may not read/);
  assert.match(await t.restore(`--overwrite --auth ${OWNER}`), /^0 /);
  assert.equal(await t.zk.getText(`${TOP}/config`), "grüße");
  assert.equal(await t.zk.getText(itemPath(0)), "new job");
  assert.equal(await t.zk.getText("/prod"), "");
  assert.ok(await t.zk.create(`${TOP}/queue/item-`, null, { sequential: true }) >= itemPath(30));
});

story("a dry run, a diff and each refusal change no znode and no byte", async (t) => {
  await t.zk.create(`${TOP}/vault`, null, { parents: true });
  await t.zk.setAcl(`${TOP}/vault`, PRIVATE.acl);
  const all = async () => [await contentOf(t.zk, "/"), filesIn(`${t.dir}/backup`)];
  const before = await all();
  assert.match(await t.restore(`--dry-run --auth ${OWNER}`), /^4 .*create 30 znodes.*dry run/s);
  assert.deepEqual(fs.readdirSync(t.dir).sort(), ["backup", "live"]);
  assert.match(await t.restore(), /^2 .*may not create children of \/prod\/billing\/vault; log in/);
  assert.match(await t.restore("--path /prod/biling"), /^2 .*no znode.*try \/prod\/billing/);
  assert.match(await t.restore("--path prod"), /^2 .*--path wants/);
  assert.match(await t.restore("--path /zookeeper/quota"), /^2 .*never restored/);
  assert.match(await t.restore(`--before ${t.zxid + 1n}`), /^2 .*does not have the state before/);
  assert.match(
    await t.run(`diff backup --from ${t.zxid - 1n} --exit-code`),
    /^4 - \/prod "production"\n.*33 deleted/s,
  );
  assert.match(await t.run("diff backup backup --exit-code"), /^0 0x/);
  assert.match(await t.run("diff backup"), /^2 .*--from/);
  assert.match(await t.run("diff backup live --path /typo"), /^2 .*neither state/);
  assert.match(await t.run("diff backup/version-2/snapshot.0 live"), /^0 \+ \/prod .*3 created/s);
  assert.match(await t.run("inspect log backup --full"), /\[delete \/prod\]/);
  assert.deepEqual(await all(), before);
});

story("the owner's application cannot write below an unfinished queue", async (t) => {
  await t.dieAfter(CREATED);
  await assert.rejects(t.zk.create(`${TOP}/queue/item-`, null, { sequential: true }), /NOAUTH/);
  await assert.rejects(t.zk.delete(itemPath(CONSUMED)), /NOAUTH/);
}, { login: OWNER });

story("the owner finishes a restore whose password is lost", async (t) => {
  await t.dieAfter(1);
  assert.match(await t.restore(`--auth ${OWNER} --own-password other`), /^0 .*finish \d+ znode/s);
  assert.deepEqual(await contentOf(t.zk, "/prod"), t.content);
}, { login: OWNER });

story("restore works on a server that makes another hash of a password", async (t) => {
  const settings = [...SETTINGS, "DigestAuthenticationProvider.digestAlg=SHA-256"];
  await using other = await startServer({ settings });
  assert.match(await t.restore(`--into ${other.connectString}`), /^0 /);
});

story("restore names each saved item whose number a new one has taken", async (t) => {
  for (let n = 0; n < CONSUMED + 2; n++) {
    await t.zk.create(`${TOP}/queue/item-`, "new", { parents: true, sequential: true });
  }
  const taken = [0, 1].map((n) => `    ${itemPath(CONSUMED + n)}\n`).join("");
  const text = await t.restore();
  assert.match(text, /^4 .*\nnot restored: \/prod\/billing; kept \d+ znodes with other content/s);
  assert.ok(text.includes(taken), text);
  assert.match(text, /7 znodes that the saved state lacks/);
  assert.match(await t.restore("--dry-run"), /^4 /);
  assert.match(await t.restore(`--overwrite --auth ${OWNER}`), /^4 .*name of a saved item/s);
  for (const n of [0, 1]) assert.equal(await t.zk.getText(itemPath(CONSUMED + n)), "new");
});

story("restore does not trust a znode that a lock may have made as a container", async (t) => {
  await t.zk.create(TOP, "", { parents: true });
  await t.zk.create(`${TOP}/config`, null, { container: true });
  const lock = await t.zk.lock(`${TOP}/config`);
  const more = `--overwrite --auth ${OWNER}`;
  const doubt = /^4 .*perhaps as a container.*config\n.*\nnot confirmed/s;
  assert.match(await t.restore(`--auth ${OWNER}`), /^4 .*a container.*other data.*not restored/s);
  assert.match(await t.restore(more), doubt);
  await lock.release();
  assert.match(await t.restore(more), doubt);
  assert.equal((await t.zk.get(`${TOP}/config`)).stat.cversion, 2, "it is the same znode");
  await t.zk.delete(`${TOP}/config`);
  assert.match(await t.restore(more), /^0 /);
  assert.match(await t.restore(more), /^0 .*write nothing/s);
  assert.match(await t.run(`diff live --from ${t.zxid - 1n} --path ${TOP} --exit-code`), /^0 /);
});

story("restore finds a loop that has a session for each deletion", async (t) => {
  await t.restore();
  for (const name of ["config", "notice"]) {
    await using zk = connect(t.servers);
    await zk.delete(`${TOP}/${name}`);
  }
  const steps = /^0 the last .* and others .*then .* 1 znode, such as \S+config.*then .*notice/s;
  assert.match(await t.run(`restore live --path ${TOP}`), steps);
});

story("restore names a parent that has lost its access list", async (t) => {
  await t.zk.create(`${TOP}/vault`, "secret", { parents: true });
  for (const more of ["--dry-run", ""]) {
    assert.match(
      await t.restore(`--path ${TOP}/vault/key ${more}`),
      /^0 .*above the subtree, with another access list.*\n {4}\/prod\/billing\/vault\n/s,
    );
  }
});

story("diff compares a saved state with a running ensemble", async (t) => {
  await t.restore();
  const diff = (more = "", root = "") =>
    t.run(`diff backup ${t.servers}${root} --from ${t.zxid - 1n} --path ${TOP} ${more}`);
  const owner = `--auth ${OWNER} --exit-code`;
  assert.match(await diff(owner), /^0 .* 0 deleted, 0 created, 0 changed, 32 unchanged\n$/);
  assert.match(await diff(), /^1 \? .*\? \S+\/vault\n.*could not compare 3 znodes/s);
  await t.zk.set(`${TOP}/config`, "x");
  await t.zk.delete(`${TOP}/notice`);
  await t.zk.create(`${TOP}/worker`, null, { ephemeral: true });
  assert.match(
    await diff(owner),
    /^4 ~ \S+config "grüße" -> "x"\n- \S+notice .*\n\+ \S+worker .*eph/,
  );
  assert.match(await diff("--to 5"), /^2 .*only its latest state/);
  assert.match(await diff("", "/typo"), /^2 .*root path/);
});

story("diff shows other data, another list and another kind", async (t) => {
  await t.zk.create(`${TOP}/vault/key`, "x\u202e", {
    parents: true,
    ttlMs: 900_000,
    acl: OPEN_ACL,
  });
  const line = `diff live --from ${t.zxid - 1n} --path ${TOP}/vault/key`;
  assert.match(
    await t.run(line),
    /^0 ~ \S+ base64:AP8= -> "x[ -~]+"; acl digest.* -> acl world.*; persistent -> ttl 900000\n/,
  );
  const { fields, from, to } = JSON.parse((await t.run(`${line} -j`)).slice(2).split("\n")[0]);
  assert.deepEqual([fields, from.dataBase64, to.data], [
    ["data", "acl", "kind"],
    "AP8=",
    "x\u202e",
  ]);
});

story("restore fits a lower packet limit, and refuses what a server cannot store", async (t) => {
  const rows: [string[], RegExp, boolean][] = [
    [[], /^2 .*does not support znodes with a TTL/, false],
    [[...SETTINGS, "jute.maxbuffer=8000"], /^2 .*9000 bytes exceeds/, false],
    [[...SETTINGS, "jute.maxbuffer=16000"], /^0 .*comparing again/s, true],
  ];
  for (const [settings, expected, isWritten] of rows) {
    await using other = await startServer({ settings });
    await using zk = connect(other.connectString);
    await zk.auth("digest", OWNER);
    assert.match(await t.restore(`--into ${other.connectString}`), expected);
    if (isWritten) assert.deepEqual(await contentOf(zk, "/prod"), t.content);
    else assert.equal(await zk.exists("/prod"), null);
  }
}, { items: 200, prepare: (zk) => zk.set(TOP, new Uint8Array(9000)) });

it("a moment can be some time ago", () => {
  const rows = {
    "10 minutes ago": 6e5,
    "1 hour ago": 36e5,
    "90s ago": 9e4,
    "2 months ago": null,
    "5ms ago": null,
  };
  for (const [text, ago] of Object.entries(rows)) {
    assert.deepEqual(parseTarget(text, new Date(1e12)), ago && { kind: "time", time: 1e12 - ago });
  }
});
