// The commands that print saved or observed transactions hide the hashes of passwords in each of
// their formats. tests/system/capture/secrets_test.ts has `decode`, whose outputs `tap` shares.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { withoutSecret } from "../../../lib/server/auth/secret_ids.ts";
import { COMMANDS } from "../../../lib/cli/main.ts";
import { connect, part, startEnsemble, startServer } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { listOf, startObserver } from "../../support/servers/observer.ts";

const ID = digestIdOf("ann:secret", "SHA1");
const HASH = ID.slice("ann:".length);
const HIDDEN = `ann:${"*".repeat(HASH.length)}`;
const acl = [{ perms: 31, id: { scheme: "digest", id: ID } }];

/** Puts the hash into each kind of transaction that has an access list. */
async function plant(connectString: string): Promise<bigint> {
  await using zk = connect(connectString);
  await zk.create("/changed");
  await zk.create("/created", null, { acl });
  await zk.multi([part.create("/part", null, { acl })]);
  await zk.setAcl("/changed", acl);
  await zk.create("/last");
  return (await zk.get("/last")).stat.czxid;
}

function assertHidden(hidden: string, shown: string): void {
  assert.ok(hidden.includes(HIDDEN) && !hidden.includes(HASH), hidden);
  assert.equal(shown.replaceAll(ID, HIDDEN), hidden);
  assert.ok(!shown.includes(HIDDEN), shown);
}

describe("the hash of a password in saved data", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-secrets-"));
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await runHere(line.split(" "), fakeIo({}, dir));
    assert.equal(code, 0, err);
    return out + err;
  };
  before(async () => {
    const server = await startServer({ dataDir: join(dir, "data") });
    await plant(server.connectString).finally(() => server.stop());
    await run("restore data --to latest --data-dir restored");
  });
  after(() => rmSync(dir, { recursive: true }));

  const LINES = ["inspect log data", "inspect snapshot restored", "diff data --from 0x2"];
  for (const line of [...LINES.flatMap((line) => [line, `${line} --json`]), `${LINES[0]} --full`]) {
    it(`is shown by ${line} only with --show-secrets`, async () =>
      assertHidden(await run(line), await run(`${line} --show-secrets`)));
  }

  it("is never shown by the commands that quote transactions", async () => {
    const log = readdirSync(join(dir, "data/version-2")).find((name) => name.startsWith("log."));
    const lines = [2, 3, 4].map((zxid) => `restore data --to 0x${zxid} --check`);
    for (const line of [...lines, `copy-log data/version-2/${log} --recover --verbose`]) {
      const said = await run(line);
      assert.ok(/\/(created|part|changed)/.test(said) && !said.includes(HASH), said);
    }
  });

  it("is shown by observe --changes only with --show-secrets", async () => {
    await using ensemble = await startEnsemble();
    const observe = (...more: string[]) =>
      startObserver(mkdtempSync(join(dir, "o")), listOf(ensemble), "--changes", "--data", ...more);
    const observers = [await observe(), await observe("--show-secrets")];
    try {
      const last = await plant(ensemble.connectString);
      for (const observer of observers) await observer.reached(last);
      const [hidden, shown] = observers.map((observer) =>
        JSON.stringify(observer.changes().filter(({ zxid }) => BigInt(zxid) <= last))
      );
      assertHidden(hidden, shown);
    } finally {
      for (const { child } of observers) await child.stop();
    }
  });
});

it("each command with --show-secrets is tested", async () => {
  const names = [];
  for (const [name, [, load]] of COMMANDS) {
    if ("show-secrets" in (await load()).syntax.options) names.push(name);
  }
  assert.deepEqual(names.sort(), ["decode", "diff", "inspect", "observe", "tap"]);
});

it("an id keeps all but its secret", () => {
  const own = digestIdOf("password", "SHA1");
  const ROWS = [
    ["digest", ID, HIDDEN],
    ["digest", own, "*".repeat(own.length)],
    ["auth", "ann:pass:word", "ann:*********"],
    ["digest", "password", "********"],
    ["auth", "", ""],
    ["auth", null, null],
    ["ip", "::1", "::1"],
  ];
  for (const [scheme, id, shown] of ROWS) assert.equal(withoutSecret({ scheme, id }).id, shown);
});
