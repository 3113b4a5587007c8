// A Java leader changes the members of its ensemble by reconfig, and ours follow: other members are
// removed and added, ours are added, become voters or observers, and lose their leader.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { rows } from "../support/rows.ts";
import {
  fourLetter,
  javaTools,
  javaUnavailable,
  prepare,
  runJava,
} from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { eventually } from "../support/until.ts";

/** Reconfig exists since 3.5. 1 and 3 are Java servers, 3 is the leader; 2 and later 4 are ours. */
const VERSIONS = ["3.5.10", "3.9.6", "3.10.0"];
const SETTINGS = {
  tickTime: "500",
  initLimit: "60",
  syncLimit: "30",
  maxSessionTimeout: "10000",
  reconfigEnabled: "true",
  skipACL: "yes",
  standaloneEnabled: "false",
};

class Story {
  readonly mixed: MixedEnsemble;
  readonly dir: string;

  constructor(mixed: MixedEnsemble, dir: string) {
    this.mixed = mixed;
    this.dir = dir;
  }

  line(sid: number, role: "participant" | "observer"): string {
    const { host, quorumPort, electionPort, clientPort } = this.mixed.seat(sid);
    return `server.${sid}=${host}:${quorumPort}:${electionPort}:${role};${host}:${clientPort}`;
  }

  /** Sends a reconfig to a member with Java's command-line client. */
  async reconfig(at: number, ...order: string[]): Promise<void> {
    const { host, clientPort } = this.mixed.seat(at);
    const dist = await prepare("3.9.6");
    const args = ["-server", `${host}:${clientPort}`, "reconfig", ...order];
    const { stdout, stderr } = await runJava(dist, javaTools.cli, args);
    // A leader that removes itself closes the connection before it replies.
    assert.match(stdout + stderr, /Committed new configuration|ConnectionLoss|has closed socket/);
  }

  /** Waits until these members have these roles and a configuration of exactly these servers. */
  async settles(
    roles: Readonly<Record<number, string>>,
    servers: readonly number[],
  ): Promise<void> {
    const want = JSON.stringify([roles, servers]);
    let got = "";
    const isSettled = async () => {
      const current = await this.mixed.roles();
      const seen: Record<number, string> = {};
      const known = new Set<string>();
      for (const sid of Object.keys(roles).map(Number)) {
        seen[sid] = current.get(sid) ?? "";
        known.add(await this.#servers(sid).catch(String));
      }
      got = JSON.stringify([seen, [...known].flatMap((k) => k.split(",").map(Number))]);
      return got === want;
    };
    await eventually(isSettled, () => `wanted ${want}, got ${got}`, { limitMs: 180_000 });
  }

  /** The sids in /zookeeper/config, as a client of `sid` reads them. */
  async #servers(sid: number): Promise<string> {
    const client = this.mixed.client([sid], { timeoutMs: 10_000 });
    const ask = async (): Promise<string> => {
      const { data } = await client.get("/zookeeper/config");
      await client.close(); // otherwise its session would expire later, with a txn at a random time
      return new TextDecoder().decode(data ?? undefined);
    };
    try {
      const text = await Promise.race([ask(), wait(5000, "no answer in time")]);
      return [...text.matchAll(/^server\.(\d+)=/gm)].map((match) => match[1]).sort().join(",");
    } finally {
      client.abandon();
    }
  }

  /** Waits until a leader has no session left that could expire. */
  async isIdle(sid: number): Promise<void> {
    const { host, clientPort } = this.mixed.seat(sid);
    let dump = "";
    const hasNone = async () => {
      dump = await fourLetter(clientPort, "dump", host).catch(() => "0x1");
      return !/^\s*0x[0-9a-f]+$/m.test(dump);
    };
    await eventually(hasNone, () => `sessions do not end:\n${dump}`, { limitMs: 120_000 });
  }
}

for (const version of rows(VERSIONS, ["3.5.10"])) {
  const skip = javaUnavailable(version) ?? javaUnavailable("3.9.6") ?? false;
  describe(`members of ours follow a reconfig of a ${version} leader`, { skip }, () => {
    let story: Story;
    before(async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-reconfig-"));
      const specs = [version, OURS, version, OURS].map((kind, i) => ({
        version: kind,
        sid: i + 1,
        joinsLater: i === 3,
      }));
      const jvmArgs = ["-Dzookeeper.skipACL=yes"];
      const mixed = await MixedEnsemble.lay(specs, {
        dir,
        settings: SETTINGS,
        jvmArgs,
        keepsCfg: true,
      });
      story = new Story(mixed, dir);
      await mixed.start(1, 3); // so that the Java server with the highest sid leads
      await mixed.serving([1, 3]);
      await mixed.start(2);
      assert.deepEqual(await mixed.serving([1, 2, 3]), ["follower", "follower", "leader"]);
    });
    after(async () => {
      await story.mixed.close();
      rmSync(story.dir, { recursive: true });
    });

    it("another member is removed and added again", async () => {
      await story.reconfig(3, "-remove", "1");
      await story.settles({ 2: "follower", 3: "leader" }, [2, 3]);
      await story.reconfig(3, "-add", story.line(1, "participant"));
      await story.settles({ 1: "follower", 2: "follower", 3: "leader" }, [1, 2, 3]);
    });

    it("a new member joins, becomes a voter, then an observer", async () => {
      const four = (role: string) => ({ 2: "follower", 3: "leader", 4: role });
      await story.mixed.start(4);
      await story.mixed.serving([4]);
      await story.reconfig(3, "-add", story.line(4, "participant"));
      await story.settles(four("follower"), [1, 2, 3, 4]);
      await story.reconfig(3, "-add", story.line(4, "observer"));
      await story.settles(four("observer"), [1, 2, 3, 4]);
    });

    it("the leader is removed: they go directly to the leader it designates (quorum.md 8.6)", async () => {
      await story.reconfig(2, "-remove", "3");
      await story.settles({ 1: "leader", 2: "follower", 4: "observer" }, [1, 2, 4]);
      const [, since] = story.mixed.server(2).log().split("a reconfig designated another leader");
      assert.ok(since !== undefined, "it logs why it leaves its leader");
      assert.doesNotMatch(since, /New election/);
    });

    it("the files contain the current configuration, and a restart begins with it", async () => {
      const { dir } = story.mixed.seat(2);
      const text = readFileSync(join(dir, "zoo.cfg"), "latin1");
      const [, dynamic = ""] = /^dynamicConfigFile=(.*)$/m.exec(text) ?? [];
      assert.match(
        readFileSync(dynamic, "latin1"),
        /^server\.1=.*\nserver\.2=.*\nserver\.4=.*observer/,
      );
      // If a session expired now, only the leader would log it, and it would win the next election.
      await story.isIdle(1);
      // Java's dump omits a session before its end is proposed.
      await eventually(async () => (await story.mixed.gauges(2)).get("global_sessions") === "0");
      await story.mixed.kill(2);
      await story.mixed.start(2);
      await story.mixed.serving([2]);
      // Two voters need each other for a quorum, so there was an election, which the higher sid
      // wins.
      await story.settles({ 1: "follower", 2: "leader", 4: "observer" }, [1, 2, 4]);
    });
  });
}
