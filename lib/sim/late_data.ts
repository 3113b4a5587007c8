// Stories in which the best data comes late (quorum.md 9.5): on a volume that is mounted after the
// start, or on a restored member among emptied ones. Members start at any time, and their first
// messages are late. Some disk keeps each acknowledged write, so none may be lost.
//
// A story that is ended early still mounts its volumes, so that the ensemble can heal.

import { hex } from "../base/ids.ts";
import { MARK } from "../server/store/mark.ts";
import { type History, isAhead } from "../server/zab/leader/discovery.ts";
import type { Cluster, Node } from "./cluster.ts";
import type { SimFile } from "./file.ts";
import { type Story, until } from "./story.ts";
import type { SimRandom } from "./world.ts";

const MARK_PATH = `/data/version-2/${MARK}`;
export const LOGS = /\/log\.[^/]+$/;

/** Only a zkpeer's stop that has ended well notes the last zxid (storage.md 7.6). */
export const hasMarkedAll = ({ isUp, kind, lastKind, storage }: Node): boolean =>
  !isUp && kind === "zkpeer" && lastKind === "zkpeer" &&
  storage.text(MARK_PATH)?.includes(`=${hex(storage.durable)}\n`) === true;

/** The voter that an election would choose. */
export function bestVoter(cluster: Cluster): Node {
  const historyOf = (node: Node): History => ({
    currentEpoch: node.currentEpoch ?? 0n,
    lastZxid: node.durable,
  });
  return cluster.voters.filter(({ sid }) => cluster.hasWeight(sid))
    .reduce((best, one) => isAhead(historyOf(one), historyOf(best)) ? one : best);
}

export function start(node: Node): void {
  if (!node.isUp) node.start();
}

/** All voters stop. Any of them, also all, start before the volumes of their logs are mounted. */
export function* lateVolumes(cluster: Cluster, dice: SimRandom): Story {
  const { world, voters, tickMs } = cluster;
  if (cluster.files !== null) return;
  for (const node of voters) node.stop();
  yield* until(() => voters.every(({ isUp }) => !isUp));
  const late = voters.filter((node) =>
    !dice.oneIn(3) && hasMarkedAll(node) && !node.isEmpty &&
    node.storage.text(MARK_PATH)?.includes("by=member")
  );
  const isQuorum = cluster.isQuorum(late.map(({ sid }) => sid));
  if (late.length > 0) world.count(`the log volumes of ${isQuorum ? "a" : "no"} quorum are late`);
  const mounts = late.map((node) => unmount(cluster, node));
  try {
    yield* startLate(cluster, dice, voters);
    while (mounts.length > 0) {
      yield dice.below(4 * tickMs);
      mounts.splice(dice.below(mounts.length), 1)[0]();
    }
  } finally {
    for (const mount of mounts) mount();
  }
}

/** Returns the function that brings the logs back. */
function unmount({ world }: Cluster, node: Node): () => void {
  const { storage } = node;
  const before = new Set<SimFile>(storage.files.values());
  const logs = [...storage.files].filter(([path]) => LOGS.test(path));
  world.note(node.name, "lacks the volume of its logs");
  storage.lose((path) => LOGS.test(path));
  node.lacksLogs = true;
  const { wipes } = storage;
  return () => {
    // Once a leader has sent it data, the operator keeps the new volume.
    const isSynced = [...storage.files].some(([path, file]) =>
      !before.has(file) && /\/(log\.|snapshot\.|zkpeer\.mark)/.test(path)
    );
    if (isSynced || !node.lacksLogs || storage.wipes !== wipes) return;
    world.note(node.name, "gets the volume of its logs");
    node.crash();
    for (const [path, file] of logs) storage.files.set(path, file);
    storage.touched();
    node.lacksLogs = false;
    node.start();
  };
}

/**
 * One member gets the files of a backup, and the others are emptied. The backup has all writes of
 * the clients, but that member's mark remembers more: the accident that the restore undoes.
 */
export function* restoredDirectory(cluster: Cluster, dice: SimRandom): Story {
  const { world, voters, tickMs } = cluster;
  const isOurs = ({ kind, lastKind }: Node): boolean => kind === "zkpeer" && lastKind === "zkpeer";
  if (cluster.files !== null || voters.length === 1) return;
  if (voters.some((node) => node.isEmpty || !isOurs(node))) return;
  for (const node of voters) node.crash();
  const holder = bestVoter(cluster);
  world.count("a restored member is among emptied ones");
  world.note(holder.name, "is restored, and the other voters get empty disks");
  const mark = `zxid=${hex(holder.durable + 1000n)}\nepoch=${holder.currentEpoch}\nby=member\n`;
  holder.storage.put(MARK_PATH, mark);
  holder.lacksLogs = true;
  for (const node of voters) if (node !== holder) cluster.emptyDisk(node);
  try {
    yield* startLate(cluster, dice, [holder]);
    yield dice.below(6 * tickMs);
  } finally {
    // It has every write, so none may be lost after this either.
    if (holder.lacksLogs) holder.storage.put("/data/initialize", "");
  }
}

/** Starts the voters in any order. Just after each start, its messages to one of the `receivers` are held up. */
function* startLate(cluster: Cluster, dice: SimRandom, receivers: readonly Node[]): Story {
  const { world, internet, voters, tickMs } = cluster;
  for (const left = [...voters]; left.length > 0;) {
    const [node] = left.splice(dice.below(left.length), 1);
    start(node);
    yield dice.below(300) / 100;
    const { host } = dice.pick(receivers);
    if (!internet.isCut(node.host, host)) {
      internet.cut(node.host, host);
      world.after(dice.between(250, 2000), () => internet.heal(node.host, host));
    }
    yield dice.pick([0, 300, 2 * tickMs]);
  }
}
