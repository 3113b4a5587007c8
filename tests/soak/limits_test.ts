// The limits of one member must not stop the others: its disk, its packet limit, its locale.
// Ensembles of real Java servers with some members of ours.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { ZkError } from "../../lib/client/client.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { mountProblem, onSmallDisk } from "../support/servers/small_disk.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const JAVA = "3.9.6";
const skip = javaUnavailable(JAVA) ?? false;

async function withEnsemble(made, work) {
  const ensemble = await made;
  try {
    await work(ensemble);
  } finally {
    await ensemble.close();
    rmSync(ensemble.dir, { recursive: true, force: true });
  }
}

describe("data of Java servers without a UTF-8 locale", { skip }, () => {
  /** Leaves an incomplete record at the end of the newest log, as a crash does. */
  function tear(dataDir) {
    const folder = join(dataDir, "version-2");
    const number = (name) => parseInt(name.split(".")[1], 16);
    const logs = readdirSync(folder).filter((name) => name.startsWith("log."));
    const path = join(folder, logs.toSorted((a, b) => number(a) - number(b)).at(-1));
    const reader = new LogReader(new HostDisk(), path);
    let end = 16;
    for (let record = reader.next(); record !== null; record = reader.next()) end = record.end;
    const bytes = readFileSync(path);
    writeFileSync(path, Buffer.concat([bytes.subarray(0, end), bytes.subarray(16, 60)]));
  }

  it("start on zkpeer, even if a log between two epochs ends in an incomplete record", async () => {
    const jvmArgs = ["-Dfile.encoding=US-ASCII"];
    await withEnsemble(MixedEnsemble.lay([JAVA, JAVA, JAVA], { jvmArgs }), async (mixed) => {
      await mixed.startAll();
      await mixed.persist([1], "/Müller");
      await mixed.kill(1, 2, 3);
      for (const { dataDir } of mixed.seats) tear(dataDir);
      await mixed.startAll();
      await mixed.persist([1], "/Müller/漢字");
      await mixed.become(2, OURS);
      await mixed.serving([2]);
      assert.match(mixed.server(2).log(), /a Java server whose locale is not UTF-8/);
      const client = mixed.client([2]);
      assert.deepEqual(await client.children("/Müller"), ["漢字"]);
      await client.create("/goes-on");
    });
  });
});

describe("a leader whose disk runs low", { skip: skip || mountProblem() }, () => {
  const codeOf = (error) => {
    if (error instanceof ZkError) return error.code;
    throw error;
  };

  /**
   * Writes until `isOver` returns true; returns the error codes and the longest time without
   * success. The pauses let half of the reserve last until the hand-over, also on a fast machine.
   */
  async function write(client, isOver) {
    const codes = new Set();
    let [last, longest, count] = [performance.now(), 0, 0];
    while (!isOver()) {
      const code = await client.create(`/n${count}`, new Uint8Array(1000)).then(() => 0, codeOf);
      const now = performance.now();
      if (code !== 0) codes.add(code);
      if (code === 0 || code === ErrorCode.NODEEXISTS) {
        count += 1;
        longest = Math.max(longest, now - last);
        last = now;
      }
      await wait(10);
    }
    return { codes, longest, count };
  }

  for (const others of [JAVA, OURS]) {
    it(`hands over to ${others} members that have room, and writes continue`, async () => {
      const settings = { diskReserveSize: "8192", preAllocSize: "64" };
      const made = MixedEnsemble.lay([others, others, OURS], { settings });
      await withEnsemble(made, async (mixed) => {
        const { dataDir } = mixed.seat(3);
        mkdirSync(dataDir, { recursive: true });
        await onSmallDisk(dataDir, "64m", () => story(mixed).finally(() => mixed.close()));
      });
    });
  }

  async function story(mixed) {
    await mixed.start(1, 3);
    await mixed.serving([1, 3]); // only now 2 starts, because 1 and 2 could elect without 3
    await mixed.start(2);
    await mixed.serving();
    assert.equal(await mixed.leader(), 3);
    const client = mixed.client([1, 2, 3]);
    await client.connected();
    let isOver = false;
    const written = write(client, () => isOver);
    const filler = join(mixed.seat(3).dataDir, "filler");
    writeFileSync(filler, new Uint8Array(58 << 20));
    const successor = () =>
      mixed.roles().then((roles) => {
        const [leader] = [...roles].find(([, role]) => role === "leader") ?? [];
        return leader !== undefined && leader !== 3;
      });
    await mixed.eventually("another leader", 20_000, successor);
    await mixed.serving();
    await wait(2000); // writes by the new leader
    isOver = true;
    const { codes, longest, count } = await written;
    assert.ok(longest < 10_000, `no write for ${longest} ms`);
    assert.ok(!codes.has(ErrorCode.SYSTEMERROR), "no write was refused");
    assert.match(mixed.server(3).log(), /a quorum without this server has room/);
    // It follows and votes, but is no candidate while its disk is low.
    const follower = mixed.client([3]);
    await follower.sync("/");
    assert.equal((await follower.children("/")).length, count + 1);
    await mixed.kill(await mixed.leader());
    await mixed.eventually("a third leader", 30_000, successor);
    await mixed.persist([1, 2, 3], "/goes-on");
  }
});

describe("writes that are larger than a server takes by default", { skip }, () => {
  const FLAGS = "-Djute.maxbuffer=8388608";
  const LARGE = new Uint8Array(3_000_000).fill(0x6c);

  /** Number of elections that a member took part in, according to its log. */
  const elections = (mixed, sid) => mixed.server(sid).log().match(/ LEADER ELECTION TOOK /g).length;

  async function withEach(mixed, work) {
    for (const sid of mixed.sids) {
      const client = mixed.client([sid], { frameLimit: 16 << 20 });
      await client.connected();
      await work(client, sid);
      await client.close();
    }
  }

  async function writeAtEach(mixed) {
    const before = mixed.sids.map((sid) => elections(mixed, sid));
    await withEach(mixed, async (client, sid) => {
      for (const turn of [1, 2, 3]) await client.create(`/from-${sid}-${turn}`, LARGE);
    });
    await withEach(mixed, async (client) => {
      await client.sync("/");
      assert.equal((await client.get("/from-1-1")).data.length, LARGE.length);
      const names = await client.children("/");
      assert.equal(names.filter((name) => name.startsWith("from-")).length, 9);
    });
    assert.deepEqual(mixed.sids.map((sid) => elections(mixed, sid)), before, "no election");
  }

  for (const seat of [1, 3]) {
    const role = seat === 3 ? "leader" : "follower";
    it(`continue when a ${role} of Java servers that accept them is replaced by ours`, async () => {
      const options = { jvmArgs: [FLAGS], env: { SERVER_JVMFLAGS: `"${FLAGS} -Xmx512m"` } };
      await withEnsemble(MixedEnsemble.lay([JAVA, JAVA, JAVA], options), async (mixed) => {
        await mixed.startAll();
        await mixed.become(seat, OURS);
        await mixed.serving();
        if (seat === 3) await mixed.lead(3);
        await writeAtEach(mixed);
      });
    });
  }

  it("are refused by our leader while a Java member cannot read them", async () => {
    const options = { env: { SERVER_JVMFLAGS: FLAGS } };
    await withEnsemble(MixedEnsemble.lay([JAVA, OURS, OURS], options), async (mixed) => {
      await mixed.startAll();
      const client = mixed.client([3]);
      const refused = (path) => client.create(path, LARGE).then(() => 0, (error) => error.code);
      assert.equal(await refused("/large"), ErrorCode.BADARGUMENTS);
      // Member 2 leads if member 3 starts too late for the election.
      assert.match(
        mixed.server(await mixed.leader()).log(),
        /not every member can read it .*members=1 .*jute.maxbuffer/,
      );
      await mixed.serving();
      const before = elections(mixed, 1);
      assert.equal(await refused("/large"), ErrorCode.BADARGUMENTS);
      await client.create("/small");
      const java = mixed.client([1]);
      await java.sync("/");
      assert.deepEqual((await java.children("/")).toSorted(), ["small", "zookeeper"]);
      assert.equal(elections(mixed, 1), before);
    });
  });

  it("are refused everywhere when only the shared zoo.cfg allows them", async () => {
    const settings = { "jute.maxbuffer": "8388608" };
    await withEnsemble(MixedEnsemble.lay([JAVA, OURS, OURS], { settings }), async (mixed) => {
      await mixed.startAll();
      assert.match(mixed.server(3).log(), /jute.maxbuffer has no effect .*as with Java/);
      const before = mixed.sids.map((sid) => elections(mixed, sid));
      for (const sid of mixed.sids) {
        const client = mixed.client([sid]);
        await client.connected();
        await assert.rejects(client.create("/large", LARGE));
        client.abandon();
      }
      assert.match(mixed.server(3).log(), /longer than 1048575.*jute.maxbuffer/);
      await mixed.persist([1, 2, 3], "/small");
      assert.deepEqual(mixed.sids.map((sid) => elections(mixed, sid)), before);
    });
  });
});

describe("a member that finds no data", { skip }, () => {
  it("says so when its ensemble has some, and only then", async () => {
    await withEnsemble(MixedEnsemble.lay([JAVA, JAVA, OURS]), async (mixed) => {
      const text = /WARN .*this server had no data, but its ensemble has some: .*dataDir=/;
      await mixed.startAll();
      assert.doesNotMatch(mixed.server(3).log(), text);
      await mixed.persist([1], "/n");
      await mixed.stop(3);
      rmSync(join(mixed.seat(3).dataDir, "version-2"), { recursive: true });
      await mixed.start(3);
      await mixed.serving([3]);
      assert.match(mixed.server(3).log(), text);
    });
  });
});

describe("a member whose quorum port another program has", { skip }, () => {
  it("never leads, so that the others have a leader at once", async () => {
    await withEnsemble(MixedEnsemble.lay([JAVA, JAVA, OURS]), async (mixed) => {
      const { host, quorumPort } = mixed.seat(3);
      const other = createServer();
      await new Promise((done) => other.listen(quorumPort, host, done));
      try {
        const began = performance.now();
        await mixed.startAll();
        const leader = await mixed.leader();
        const next = leader === 1 ? 2 : 1;
        assert.ok(leader < 3, `server ${leader} leads`);
        assert.ok(performance.now() - began < 20_000, "Java's own start included");
        assert.match(mixed.server(3).log(), /cannot lead: it cannot open its quorum port .*hint=/);
        await mixed.align("/same");
        await mixed.kill(leader);
        const leads = async () => await mixed.leader() === next;
        await mixed.eventually(`server ${next} leads`, 20_000, leads);
      } finally {
        other.close();
      }
    });
  });
});
