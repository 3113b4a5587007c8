// `zkpeer observe` with ensembles of Java servers whose configuration does not name it. It joins,
// prints every transaction once, whatever fails in the meantime, and leaves.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect } from "../../mod.ts";
import { startChild } from "../../lib/host/launch/child.ts";
import { rows } from "../support/rows.ts";
import { compareVersions, fourLetter, javaUnavailable } from "../support/servers/java.ts";
import { ensemble, type Member } from "../support/servers/java_ensemble.ts";
import { loggedAfter, startObserver } from "../support/servers/observer.ts";
import { Folder } from "../support/safety/folders.ts";
import { eventually, fourTimes, unbroken } from "../support/until.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { Samples } from "../support/samples.ts";

/** Sessions that outlive the starts of servers on a busy machine. */
const LASTING = { timeoutMs: 120_000 };
const SETTINGS = { maxSessionTimeout: "120000" };

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const mntrOf = async ({ clientPort, host }: Member, name: string) =>
  new RegExp(`^zk_${name}\t(\\d+)`, "m").exec(await fourLetter(clientPort, "mntr", host))?.[1];

/** How many learners a leader has. */
const learners = async (leader: Member) =>
  await mntrOf(leader, "learners") ?? await mntrOf(leader, "followers");

async function becomes(expected: string, ask: () => Promise<string | undefined>, what: string) {
  await eventually(async () => await ask() === expected, what, { everyMs: 1 });
}

for (const version of rows(["3.10.0", "3.9.6", "3.6.4", "3.4.14"], ["3.9.6"])) {
  const title =
    `prints what an ensemble of Java ${version} logs, despite a lost leader, a TRUNC and restarts`;
  it(title, { skip: javaUnavailable(version) ?? false }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-java-"));
    const java = await ensemble([version, version, version], { dir, settings: SETTINGS });
    try {
      const leader = await java.leader();
      assert.ok(leader !== null, "an ensemble has a leader");
      const others = java.members.filter(({ sid }) => sid !== leader);
      const zk = connect(
        fourTimes(others.map((m) => `${m.host}:${m.clientPort}`)).join(","),
        LASTING,
      );
      await zk.create("/a", bytes("before"));
      const write = async (name: string, count = 20) => {
        for (let i = 0; i < count; i++) await unbroken(() => zk.set("/a", bytes(`${name} ${i}`)));
        return (await unbroken(() => zk.get("/a"))).stat.mzxid;
      };
      const list = java.members.map((m) =>
        `${m.host}:${m.quorumPort}:${m.electionPort};${m.clientPort}`
      ).join(",");
      const observe = (name: string) => {
        mkdirSync(join(dir, name));
        const source = name === "first" ? list : java.connectString;
        const args = [source, "--changes", "--data", "--data-dir", join(dir, "observer")];
        return startObserver(join(dir, name), ...args);
      };
      const first = await observe("first");
      await write("joined");
      await java.stop(leader, "SIGKILL");
      await write("without the leader");
      await java.start(leader);
      await first.reached(await write("with it again"));
      const next = java.member(await java.leader() ?? 0);
      // A member comes back with a write that nobody else has: the leader has it truncate its log.
      const truncated = others.find(({ sid }) => sid !== next.sid) ?? others[0];
      await java.stop(truncated.sid);
      await new Folder(truncated.dataDir).create("/ghost").close();
      const server = await java.start(truncated.sid);
      assert.match(server.log(), /Truncating log to get in sync with the leader/);
      // The process stands still until the leader gives up on it.
      first.child.kill("SIGSTOP");
      await becomes("2", () => learners(next), "the leader loses the observer");
      const still = await write("while it stands still");
      first.child.kill("SIGCONT");
      await first.reached(still);
      assert.equal((await first.child.stop()).code, 0, first.child.log());
      await write("while it is away", 200);
      const second = await observe("second");
      const last = await write("after its return");
      await zk.close();
      await second.reached(last + 1n); // the end of the session
      assert.equal((await second.child.stop()).code, 0, second.child.log());
      const changes = [...first.changes(), ...second.changes()];
      assert.ok(changes.length > 300, `${changes.length} changes`);
      assert.deepEqual(changes, loggedAfter(first.from, truncated.dataDir));
      await becomes("2", () => learners(next), "the leader has no observer");
    } finally {
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}

for (const version of rows(["3.8.6", "3.5.10"], ["3.5.10"])) {
  const title = `finds the member of Java ${version} whose data was altered`;
  it(title, { skip: javaUnavailable(version) ?? false }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-compare-java-"));
    const java = await ensemble([version, version, version], { dir, settings: SETTINGS });
    try {
      const leader = await java.leader();
      const [altered, sound] = java.members.filter(({ sid }) => sid !== leader);
      const zk = connect(fourTimes(`${sound.host}:${sound.clientPort}`).join(","), LASTING);
      for (const path of ["/app", "/app/a", "/app/a/b", "/other"]) {
        await zk.create(path, bytes("1"));
      }
      const list = java.members.map((m) => `${m.host}:${m.quorumPort}:${m.electionPort}`).join(",");
      const compare = async (name: string) => {
        const args = ["observe", list, "--compare", "--ask", java.connectString];
        const child = startChild([...zkpeerCommand(), ...args], { logFile: join(dir, name) });
        const { code } = await child.exited;
        return { code, log: child.log() };
      };
      const before = await compare("before");
      assert.equal(before.code, 0, before.log);
      assert.equal(before.log.match(/no difference in 7 znodes read$/gm)?.length, 2, before.log);
      await java.stop(altered.sid);
      const folder = new Folder(altered.dataDir);
      await (await folder.alter("/app/a/b", bytes("2"))).close();
      await java.start(altered.sid);
      const found = new RegExp(
        `server ${altered.sid} .*: DIFFERS in 1 of .* at or below /app/a/b\n` +
          "  /app/a/b has other data from byte 0 on",
      );
      const read = await compare("read");
      assert.match(read.log, found);
      assert.equal(read.code, 1);
      for (let i = 0; i < 130; i++) await unbroken(() => zk.set("/other", bytes(`${i}`)));
      await zk.close();
      const { code, log } = await compare("digests");
      assert.match(log, found);
      assert.equal(code, 1);
      const hasDigests = compareVersions(version, "3.6.0") >= 0;
      const other = hasDigests ? "equal at zxid 0x\\w+, by its digest" : "no difference in";
      assert.match(log, new RegExp(`server ${sound.sid} .*: ${other}`));
      assert.equal(log.includes("DIFFERS: its digest at zxid"), hasDigests, log);
      if (hasDigests) {
        const linesOf = (sid) => log.match(new RegExp(`^server ${sid} .*(\n  .*)*`, "gm"));
        new Samples("docs/debug/observing.md").sample("DIFFERS").assertShows(
          [sound.sid, altered.sid, leader].flatMap(linesOf).join("\n"),
          { names: { "/app/a/b": "/app/config" }, varying: [/\d \(\S+\)/g, /\d+(?= znodes)/g] },
        );
      }
    } finally {
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}
