// Stories of reconfigs for the stages of stages.ts. Each returns what an operator could see.

import { Buffer } from "node:buffer";
import { filesOf, LOG } from "../../../lib/server/store/names.ts";

const textOf = (disk, path) =>
  path === undefined || disk.size(path) === null ? "" : Buffer.from(disk.read(path)).toString();
const rolesIn = (text) =>
  [...text.matchAll(/^server\.(\d).*:(participant|observer)/gm)]
    .map(([, sid, role]) => `${sid} ${role}`).sort().join();

/** The membership in a server's files, and the version in the name of that file. */
function membershipOf(stage, sid) {
  const { disk, cfg } = stage.files(sid);
  const path = /^dynamicConfigFile=(.*)$/m.exec(textOf(disk, cfg))?.[1];
  return `${path?.split(".").at(-1)}: ${rolesIn(textOf(disk, path))}`;
}

function hasLogged(stage, sid, text) {
  const { disk, data } = stage.files(sid);
  return filesOf(disk, data, LOG)
    .some(({ path }) => Buffer.from(disk.read(path, 0, 100_000)).includes(text));
}

/** Waits until these servers have one membership, and serve in the roles that it gives them. */
async function settled(stage, sids) {
  await stage.until(async () => {
    const [membership, other] = new Set(sids.map((sid) => membershipOf(stage, sid)));
    const roles = await stage.roles();
    const fits = (sid) =>
      (roles.get(sid) === "observer") === membership.includes(`${sid} observer`);
    return other === undefined && sids.every((sid) => roles.has(sid) && fits(sid));
  });
}

async function look(stage, sids) {
  await settled(stage, sids);
  const seen = [];
  for (const sid of sids) {
    await using zk = stage.client(sid);
    const { disk, data, cfg } = stage.files(sid);
    const znode = await zk.getText("/zookeeper/config");
    seen.push({
      sid,
      role: (await stage.roles()).get(sid),
      epoch: textOf(disk, `${data}/currentEpoch`),
      files: membershipOf(stage, sid),
      // After a lost reconfig, Java puts the committed membership there. zkpeer removes the file.
      lastSeen: rolesIn(textOf(disk, `${cfg}.dynamic.next`) || znode),
      znode: `${/version=(.*)/.exec(znode)[1]}: ${rolesIn(znode)}`,
      children: (await zk.children("/")).sort().join(),
    });
  }
  return seen;
}

/** Server 3 leads. */
async function begin(stage) {
  await stage.start(2, 3);
  await settled(stage, [2, 3]);
  await stage.start(1, 4);
  await settled(stage, [1, 2, 3, 4]);
  const zk = stage.client(3);
  await zk.create("/first");
  return zk;
}

/** All voters die when only the leader has logged the reconfig. */
async function leaveOpen(stage, zk, change) {
  await zk.create("/last");
  await stage.until(() => [1, 2, 3].every((sid) => hasLogged(stage, sid, "/last")));
  for (const sid of [1, 2]) stage.pause(sid);
  const failed = zk.reconfig(change).catch((error) => error);
  await stage.until(() => hasLogged(stage, 3, ":participant"));
  await stage.kill(1, 2, 3);
  zk.abandon();
  await failed;
}

async function loseOpen(stage, change, beforeReturn = () => {}) {
  await leaveOpen(stage, await begin(stage), change);
  await stage.start(1, 2);
  const seen = await look(stage, [1, 2, 4]);
  beforeReturn(stage.files(3));
  await stage.start(3);
  return [seen, await look(stage, [1, 2, 3, 4])];
}

/** Returns the root's children on each server, after the promoted observer has won an election. */
export async function promoteLaggingObserver(stage) {
  const zk = await begin(stage);
  await using atObserver = stage.client(4);
  await atObserver.sync();
  await atObserver.close();
  await stage.kill(4);
  await leaveOpen(stage, zk, { add: [stage.line(4, "participant")], remove: [2] });
  await stage.start(2, 3, 4);
  await stage.until(() => membershipOf(stage, 4).includes("4 participant"), 0.2);
  await stage.kill(2, 3, 4);
  await stage.start(1, 4);
  return (await look(stage, [1, 4])).map(({ children }) => children);
}

export const STORIES = {
  async "roles change, a member misses a change, and the leader leaves"(stage) {
    const zk = await begin(stage);
    const seen = [];
    const change = async (options, sids) => {
      const before = membershipOf(stage, 3);
      const answer = await zk.reconfig(options).then(() => "done", ({ code }) => code);
      // zkpeer may reply before its files have changed. Then all files would still agree on the old
      // membership, and a look would open a session at a member that is about to change its role.
      if (answer === "done") await stage.until(() => membershipOf(stage, 3) !== before);
      seen.push(answer, await look(stage, sids));
    };
    await change({ add: [stage.line(4, "participant")] }, [1, 2, 3, 4]);
    await change({ remove: [1], version: 1n }, [3]);
    await change({ add: [stage.line(1, "observer")] }, [1, 2, 3, 4]);
    await change({ remove: [2, 3, 4] }, [3]);
    await stage.kill(2);
    await change({ add: [stage.line(2, "observer")] }, [1, 3, 4]);
    await stage.start(2);
    seen.push(await look(stage, [1, 2, 3, 4]));
    // A leader that leaves may close the connection before it replies.
    await zk.reconfig({ add: [stage.line(3, "observer")] }).catch((error) => error);
    await stage.until(async () => (await stage.roles()).get(4) === "leader");
    return [...seen, await look(stage, [1, 2, 3, 4])];
  },

  async "the next epoch puts an open reconfig into force"(stage) {
    await leaveOpen(stage, await begin(stage), { add: [stage.line(1, "observer")] });
    await stage.start(2, 3);
    await settled(stage, [2, 3, 4]);
    await stage.start(1);
    return await look(stage, [1, 2, 3, 4]);
  },

  "the others go on without an open reconfig": (stage) =>
    loseOpen(stage, { add: [stage.line(3, "observer")] }),

  // With that file, real Java stays outside, and the model does not (SIMULATION.md).
  "a lost reconfig has no quorum, and the operator removes its file": (stage) =>
    loseOpen(
      stage,
      { add: [stage.line(4, "participant")] },
      ({ disk, cfg }) => disk.remove(`${cfg}.dynamic.next`),
    ),
};
