// A dry run beside a real member names the commands that close, and the swap then closes those.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { digestAcl } from "../../mod.ts";
import { LAST_RELEASE, unpackLastRelease } from "../support/last_release.ts";
import { Samples } from "../support/samples.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { using } from "../support/servers/secured.ts";
import { partOf, rehearsalOf } from "../support/servers/swaps.ts";

const JAVA = "3.9.5";
const old = mkdtempSync(join(tmpdir(), "zkpeer-last-release-"));
after(() => rmSync(old, { recursive: true }));

const RESTORE = "the AdminServer's restore";
const OF_ROOT = "the AdminServer's snapshot and other commands to digest:admin";
const OF_STRANGERS = [
  "the AdminServer's snapshot, dump, watches, set_trace_mask and resets",
  "the paths in the answer to dump, wchc, wchp",
];

async function swap(kind) {
  const host = await loopback();
  const [port] = await freePorts(1, host);
  const settings = {
    standaloneEnabled: "false",
    "admin.enableServer": "true",
    "admin.serverAddress": host,
    "admin.serverPort": `${port}`,
  };
  const launch = { checkout: old };
  if (kind === OURS) unpackLastRelease(old);
  await using(await MixedEnsemble.lay([kind], { host, settings, launch }), async (mixed) => {
    const rehearse = async () => {
      const { code, said } = await runCommand(rehearsalOf(join(mixed.seat(1).dir, "zoo.cfg")));
      assert.ok(code === 0 || code === 5, said);
      assert.doesNotMatch(said, /commands of the AdminServer .* not compared/);
      const lines = partOf(said, "close");
      return { lines, closed: lines.map((line) => line.trim().split(/ {2,}/)[0]) };
    };
    const statusOf = async (page, authorization, method = "GET") => {
      const headers = authorization ? { authorization } : {};
      const answer = await fetch(`http://${host}:${port}/commands/${page}`, { method, headers });
      await answer.arrayBuffer();
      return answer.status;
    };
    const statuses = async () => [
      await statusOf("dump"),
      await statusOf("snapshot", "digest admin:pw"),
    ];
    await mixed.startAll();
    const zk = mixed.client([1]);
    await zk.create("/app", null);
    assert.deepEqual((await rehearse()).closed, [RESTORE]);

    await zk.setAcl("/", [digestAcl("admin", "pw")]);
    await zk.close();
    const { lines, closed } = await rehearse();
    const [pages, words] = kind === OURS ? [] : OF_STRANGERS;
    assert.deepEqual(closed, [pages, OF_ROOT, RESTORE, words].filter(Boolean));
    if (kind !== OURS) {
      new Samples("docs/start/swapping.md").sample(RESTORE).assertShows(lines.join("\n"));
    }
    assert.deepEqual(await statuses(), [kind === OURS ? 401 : 200, 200]);

    launch.checkout = undefined;
    await mixed.become(1, OURS);
    await mixed.serving();
    assert.deepEqual(await statuses(), [401, 403]);
    assert.equal(await statusOf("restore", "digest admin:pw", "POST"), 409);
    assert.deepEqual((await rehearse()).closed, []);
  });
}

it(
  `a dry run names what a swap from Java ${JAVA} closes`,
  { skip: javaUnavailable(JAVA) ?? false },
  () => swap(JAVA),
);

it(`a dry run names what an upgrade from ${LAST_RELEASE.version} closes`, () => swap(OURS));
