// A running `zkpeer observe` while Java members change their membership.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { connect } from "../../mod.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { loggedAfter, startObserver } from "../support/servers/observer.ts";
import { fourTimes, unbroken } from "../support/until.ts";

const version = "3.9.6";
const skip = javaUnavailable(version) ?? false;
const settings = {
  reconfigEnabled: "true",
  standaloneEnabled: "false",
  skipACL: "yes",
  maxSessionTimeout: "120000",
};
const placeOf = ({ host, quorumPort, electionPort }) => `${host}:${quorumPort}:${electionPort}`;
const lineOf = (m) => `server.${m.sid}=${placeOf(m)}:participant;${m.host}:${m.clientPort}`;

it(
  "an unlisted observer prints every change while reconfig replaces all Java members",
  { skip },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-reconfig-"));
    const java = await ensemble([version, version, { version, joinsLater: true }], {
      dir,
      settings,
    });
    const [first, , added] = java.members;
    let observer, zk;
    try {
      await java.start(added.sid, { wait: false });
      observer = await startObserver(dir, placeOf(first), "--changes", "--data");
      await added.server?.waitServing();
      zk = connect(fourTimes(`${added.host}:${added.clientPort}`).join(","), {
        timeoutMs: 120_000,
      });
      const write = async () => {
        await unbroken(() => zk.set("/", null));
        const { mzxid } = (await unbroken<{ stat }>(() => zk.get("/"))).stat;
        await observer.reached(mzxid);
        return mzxid;
      };
      await write();
      for (const members of [java.members, [added]]) {
        await unbroken(() => zk.reconfig({ members: members.map(lineOf) }));
        await write();
      }
      await Promise.all([1, 2].map((sid) => java.stop(sid, "SIGKILL")));
      const last = await write();
      const config = new TextDecoder().decode((await zk.get("/zookeeper/config")).data);
      assert.deepEqual(config.match(/^server.*/gm), [lineOf(added)]);
      await zk.close();
      await observer.reached(last + 1n); // the end of the session
      assert.equal((await observer.child.stop()).code, 0, observer.child.log());
      assert.match(observer.child.log(), /joined server [12] [^]*joined server 3 /);
      await java.stopAll();
      const logged = loggedAfter(observer.from, added.dataDir);
      assert.ok(logged.filter(({ type }) => type === "reconfig").length >= 2);
      assert.deepEqual(observer.changes(), logged);
    } catch (cause) {
      throw new Error(`${cause}\n${observer?.child.log()}`, { cause });
    } finally {
      zk?.abandon();
      await observer?.child.stop();
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  },
);
