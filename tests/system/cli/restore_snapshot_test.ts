// The way back from a file of the AdminServer's `snapshot`, as docs/recover/snapshots.md shows it.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it, mock } from "node:test";
import { offlineTreeOptions } from "../../../lib/tools/backup/rebuild.ts";
import { ADLER32_START } from "../../../lib/base/adler32.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { writeSnapshotHead, writeSnapshotTail } from "../../../lib/server/store/snapshot/writer.ts";
import { AclStore } from "../../../lib/server/tree/acl_store.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { connect, part, startEnsemble, startServer } from "../../../mod.ts";
import { http } from "../../support/clients/http.ts";
import { runHere } from "../../support/fakes/io.ts";
import { becomes, findableEnsemble } from "../../support/status.ts";
import { eventually } from "../../support/until.ts";

const ADMIN = [
  "admin.enableServer=true",
  "admin.serverPort=0",
  "admin.serverAddress=127.0.0.1",
  "admin.rateLimiterIntervalInMS=0",
];
const headers = { authorization: "digest a:b" };
const ZNODES = 1000;
const MIXED = /warning: without its logs, a snapshot may mix the states/;

const snapshotAt = async (port) =>
  (await http({ port, path: "/commands/snapshot", headers })).bytes;
const restoreAt = (port, body) =>
  http({ port, path: "/commands/restore", method: "POST", headers, body });

async function inDirectory(work) {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-restore-"));
  await work(dir).finally(() => fs.rmSync(dir, { recursive: true }));
}

/** Saves a snapshot that was taken while a client wrote, so that it is not that of one moment. */
async function saveMixedSnapshot(zk, adminPort, file) {
  await zk.create("/app");
  await zk.create("/app/lock", "", { ephemeral: true });
  const data = new Uint8Array(4000);
  await Promise.all(Array.from({ length: ZNODES }, (_, at) => zk.create(`/app/${at}`, data)));
  await eventually(async () => {
    let bytes = null;
    const taken = snapshotAt(adminPort).then((got) => bytes = got);
    while (bytes === null) {
      await zk.transaction([
        part.set("/app", "x"),
        part.create("/item-", "", { sequential: true }),
      ]);
    }
    fs.writeFileSync(file, await taken);
    const { err } = await runHere(["restore", file, "--to", "latest", "--check"]);
    return MIXED.test(err);
  }, "a snapshot that mixes states");
}

it("every member refuses a restore, and keeps its tree", async () => {
  const ensemble = await findableEnsemble(ADMIN);
  try {
    await becomes(ensemble.addresses.join(), "healthy");
    await using zk = connect(ensemble.addresses[0]);
    const old = await snapshotAt(ensemble.adminPorts[0]);
    await zk.create("/new");
    const addresses = [...ensemble.addresses, await ensemble.addUnlistedObserver()];
    for (const [at, address] of addresses.entries()) {
      await using reader = connect(address);
      await reader.sync("/");
      // The answer must also reach a caller that is still sending.
      for (const body of [old, new Uint8Array(20 << 20)]) {
        const { status, text } = await restoreAt(ensemble.adminPorts[at], body);
        assert.equal(status, 409, text);
        assert.match(text, /zkpeer restore FILE --to latest --data-dir NEW_DIR/);
      }
      assert.notEqual(await reader.exists("/new"), null);
    }
  } finally {
    await ensemble.close();
  }
});

it("an ensemble goes back to a snapshot that was taken under load, by the way that 409 names", () =>
  inDirectory(async (dir) => {
    const [file, dataDir, restored] = ["zk.backup", "data", "new"].map((name) => join(dir, name));
    let words, lastSeen, memberDirs;
    {
      await using ensemble = await startEnsemble({ dataDir, settings: ADMIN });
      const [{ adminPort, connectString }] = ensemble.members;
      await using zk = connect(connectString);
      await saveMixedSnapshot(zk, adminPort, file);
      await zk.create("/later");
      lastSeen = (await zk.exists("/later")).czxid;
      const { error } = JSON.parse((await restoreAt(adminPort, fs.readFileSync(file))).text);
      words = /"zkpeer (.*?)"/.exec(error)[1].split(" ");
      memberDirs = ensemble.members.map(({ peer }) => peer.store.dirs.snapshots);
    }
    const ran = await runHere(
      words.map((word) => ({ FILE: file, NEW_DIR: restored })[word] ?? word),
    );
    assert.equal(ran.code, 4, ran.err);
    assert.match(ran.err, /\nnot confirmed: .* a state that the ensemble never had/);
    assert.match(ran.out, /\nAn ensemble:\n {2}1\. Stop all members/);
    for (const files of memberDirs) {
      fs.renameSync(files, `${files}.old`);
      fs.cpSync(join(restored, "version-2"), files, { recursive: true });
    }

    const warnings = [];
    const note = (level, _area, text) => void (level === "error" && warnings.push(text));
    await using ensemble = await startEnsemble({ dataDir, settings: ADMIN, note });
    for (const { connectString } of ensemble.members) {
      await using zk = connect(connectString);
      assert.equal((await zk.children("/app")).length, ZNODES, "all but the ephemeral");
      assert.equal(await zk.exists("/later"), null);
      const item = await zk.create("/item-", "", { sequential: true });
      assert.ok((await zk.exists(item)).czxid > lastSeen, "no zxid is used twice");
    }
    await eventually(() =>
      new Set(ensemble.members.map(({ peer }) => peer.tree.digest())).size === 1
    );
    assert.deepEqual(warnings, []);
  }));

it("a snapshot that mixes states fails --check, and is refused beside its logs and for --into", () =>
  inDirectory(async (dir) => {
    await using server = await startServer({ settings: ADMIN });
    await using zk = connect(server.connectString);
    const [file, beside] = [join(dir, "zk.backup"), join(dir, "version-2", "snapshot.1")];
    await saveMixedSnapshot(zk, server.adminPort, file);
    fs.cpSync(file, beside);
    const into = ["--path", "/app", "--into", server.connectString];
    for (
      const args of [[file, "--check"], [beside, "--data-dir", join(dir, "new")], [file, ...into]]
    ) {
      const { code, err } = await runHere(["restore", ...args, "--to", "latest"]);
      assert.match(`${code} ${err}`, /^1 .*so it needs its logs/s);
    }
  }));

/** A snapshot as Java writes it if a new session creates /lock while it runs: its digest fits. */
function saveLateCreate(file, { lacksAcl }) {
  const acl = [{ perms: 31, id: { scheme: "ip", id: "127.0.0.1" } }];
  const tree = new Tree(offlineTreeOptions(() => {}));
  tree.apply({
    header: { clientId: 7n, cxid: 1, zxid: 1n, time: 1n, type: OpCode.create },
    body: {
      kind: "create",
      record: { path: "/lock", data: null, acl, ephemeral: true, parentCVersion: 1 },
    },
    digest: null,
  }, false);
  const lists = mock.method(AclStore.prototype, "entries", lacksAcl ? () => [] : undefined);
  const dump = tree.dump();
  lists.mock.restore();
  const out = new Output();
  writeSnapshotHead(out);
  assert.ok(dump.fill(out, 1 << 16));
  writeSnapshotTail(out, ADLER32_START, tree, { digest: true, lastZxid: true });
  fs.writeFileSync(file, out.view());
}

it("a snapshot that lacks an access list fails --check, although its digest fits", () =>
  inDirectory(async (dir) => {
    const file = join(dir, "zk.backup");
    for (const lacksAcl of [false, true]) {
      saveLateCreate(file, { lacksAcl });
      const { code, err } = await runHere(["restore", file, "--to", "latest", "--check"]);
      assert.equal(code, lacksAcl ? 1 : 0, err);
    }
  }));

it("--keep-sessions keeps no ephemeral whose session the snapshot lacks", () =>
  inDirectory(async (dir) => {
    const [file, dataDir] = [join(dir, "zk.backup"), join(dir, "new")];
    saveLateCreate(file, { lacksAcl: false });
    await runHere(["restore", file, "--to", "latest", "--data-dir", dataDir, "--keep-sessions"]);
    const count = async (source) =>
      /(\d+) znodes/.exec((await runHere(["restore", source, "--to", "latest", "--check"])).out)[1];
    assert.equal(await count(file) - await count(dataDir), 1);
  }));

/** Without a digest, nothing shows that the file is one state. */
const FORMATS = [
  ["snapshot.compression.method=gz", 0],
  ["snapshot.compression.method=snappy", 0],
  ["digest.enabled=false", 4],
];
for (const [setting, restoreCode] of FORMATS) {
  it(`the file may have any name, also with ${setting}`, () =>
    inDirectory(async (dir) => {
      const [file, dataDir] = [join(dir, "zk.backup"), join(dir, "new")];
      await using server = await startServer({ settings: [...ADMIN, setting] });
      await using zk = connect(server.connectString);
      await zk.create("/app");
      fs.writeFileSync(file, await snapshotAt(server.adminPort));
      const restore = ["restore", file, "--to", "latest", "--data-dir", dataDir];
      for (const args of [["inspect", "snapshot", "--quiet", file], restore]) {
        const { code, out, err } = await runHere(args);
        assert.equal(code, args === restore ? restoreCode : 0, out + err);
      }
      await using again = await startServer({ dataDir, settings: [setting] });
      await using reader = connect(again.connectString);
      assert.notEqual(await reader.exists("/app"), null);
    }));
}
