// All unlisted observers greet a leader with one id. Every release serves several of them at once,
// also beside an observer master, and further runs leave no metrics in it.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect } from "../../mod.ts";
import { LAST_RELEASE, unpackLastRelease } from "../support/last_release.ts";
import { rows } from "../support/rows.ts";
import { compareVersions, freePorts, javaUnavailable } from "../support/servers/java.ts";
import { SUPPORTED_RELEASES } from "../support/servers/java_dist.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";

const RELEASED = `zkpeer ${LAST_RELEASE.version}`;

for (const name of rows([...SUPPORTED_RELEASES, OURS, RELEASED], ["3.9.6"])) {
  const kind = name === RELEASED ? OURS : name;
  const skip = (kind !== OURS && javaUnavailable(kind)) || false;
  it(
    `a leader of ${name} serves two unlisted observers at once, and keeps nothing of a run`,
    { skip },
    async () => {
      const checkout = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
      if (name === RELEASED) unpackLastRelease(checkout);
      const hasMasters = kind === OURS || compareVersions(kind, "3.6.0") >= 0;
      const [masterPort, ...ports] = await freePorts(3, "127.0.0.1");
      const made = await MixedEnsemble.lay([kind, kind, kind, kind], {
        observers: [4],
        ownHosts: true,
        settings: hasMasters ? { observerMasterPort: String(masterPort) } : {},
        launch: name === RELEASED ? { checkout } : {},
      });
      const observers = [];
      const list = made.seats.slice(0, 3)
        .map((seat) => `${seat.host}:${seat.quorumPort}:${seat.electionPort};${seat.clientPort}`);
      const observe = async (...args) => {
        const dir = mkdtempSync(join(made.dir, "unlisted-"));
        observers.push(await startObserver(dir, list.join(), "--changes", ...args));
        return observers.at(-1);
      };
      try {
        await made.startAll();
        const leader = await made.leader();
        const pair = [];
        for (const port of ports) pair.push(await observe("--client-port", String(port)));
        const [one, other] = ports.map((port) => made.adopt(connect(`127.0.0.1:${port}`)));
        const listed = made.client([4]);
        const write = async (zk, path) => {
          await zk.create(path, null, { ephemeral: true });
          await zk.sync(path);
          return (await zk.get(path)).stat.czxid;
        };
        await write(one, "/one");
        await write(other, "/other");
        const both = await write(listed, "/listed");
        for (const observer of pair) await observer.reached(both);
        const paths = (observer) => observer.changes().flatMap(({ path }) => path ?? []);
        for (const observer of pair) {
          assert.deepEqual(paths(observer), ["/one", "/other", "/listed"]);
        }

        await one.close();
        await pair[0].child.stop();
        const metrics = async () =>
          [...(await made.gauges(leader)).keys()].filter((key) => /\d{19}/.test(key));
        const before = await metrics();
        // `--after` also opens the short links for missed transactions.
        for (const args of [[], ["--after", `0x${(both - 1n).toString(16)}`]]) {
          const passing = await observe(...args);
          await passing.reached(await write(other, `/passing${args.length}`));
          assert.equal(paths(passing).includes("/listed"), args.length > 0);
          assert.equal((await passing.child.stop()).code, 0, passing.child.log());
        }
        assert.deepEqual(await metrics(), before);
        assert.equal(before.length > 0, hasMasters, "metrics by id came with observer masters");

        await pair[1].reached(await write(other, "/last"));
        assert.equal(pair[1].child.log().match(/joined server|left server/g).length, 1);
        assert.equal(await made.leader(), leader);
      } finally {
        for (const { child } of observers) await child.stop();
        await made.close();
        for (const dir of [made.dir, checkout]) rmSync(dir, { recursive: true });
      }
    },
  );
}
