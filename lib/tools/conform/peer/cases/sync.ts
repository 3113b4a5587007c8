// Cases about synchronisation: how a learner gets what it lacks. In the first half the tested server
// leads, in the second half it follows.

import { type Zxid, zxidOf } from "../../../../base/ids.ts";
import { ErrorCode, packetName, PacketType } from "../../../../codec/txn/opcodes.ts";
import { writeBare } from "../../../../codec/wire/payloads.ts";
import { ask, create, exists, ok } from "../../case.ts";
import type { PeerGroup } from "../case.ts";
import { check, same, Unfit } from "../wrong.ts";
import type { Learner, Synced } from "../learner.ts";
import type { Stage } from "../stage.ts";

/** The member with the lower id introduces itself with this last zxid, and is synchronised. */
async function joins(stage: Stage, lastZxid: Zxid): Promise<{ learner: Learner; synced: Synced }> {
  const learner = await stage.learner(stage.lower.name);
  await learner.joins({ sid: stage.lower.sid }, lastZxid);
  return { learner, synced: await learner.synced() };
}

const way = (synced: Synced, ...wanted: readonly Synced["way"][]): void =>
  check(
    wanted.includes(synced.way),
    `${packetName(synced.way)} came`,
    `Java sends ${wanted.map(packetName).join(" or ")}`,
  );

const texts = (zxids: readonly Zxid[]): string =>
  zxids.length === 0 ? "none" : zxids.map((zxid) => `0x${zxid.toString(16)}`).join(" ");

/** Every learner accepts a snapshot at any time, so a leader may always send one. */
function skipIfSnapshot(type: number): void {
  if (type === PacketType.SNAP) throw new Unfit("the leader sends a snapshot, which is right too");
}

/** A DIFF with these transactions and nothing else. */
function isDiff(synced: Synced, missing: readonly Zxid[]): void {
  skipIfSnapshot(synced.way);
  way(synced, PacketType.DIFF);
  same("the list of proposals", texts(synced.proposed), texts(missing));
  same("the list of commits", texts(synced.committed), texts(missing));
}

const STAT = {
  czxid: 0n,
  mzxid: 0n,
  ctime: 0n,
  mtime: 0n,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: 0n,
  pzxid: 0n,
};

/**
 * A learner that is no member. A leader may remember that a member had writes of a lost leader, and
 * treat it differently in later cases.
 */
const STRANGER = { sid: 98n };

/** A transaction that is in no log: epochs begin with 1. */
const NOWHERE: Zxid = 5n;

/** The nodes that every server has, and which a snapshot begins with. */
const FIRST_NODES = ["", "/zookeeper", "/zookeeper/quota"];

export const SYNC: PeerGroup = {
  name: "sync",
  about: "what a learner gets from its leader, and what it keeps",
  cases: [
    {
      id: "sync/1",
      level: "must",
      title: "a leader sends an empty DIFF to a learner that lacks nothing, then UPTODATE",
      see: "quorum.md 6.4",
      async play(stage) {
        await stage.leads();
        const last = (await stage.writes(2))[1];
        const { learner, synced } = await joins(stage, last);
        isDiff(synced, []);
        await learner.confirms();
      },
    },
    {
      id: "sync/2",
      level: "must",
      title: "a leader sends no PING before DIFF, TRUNC or SNAP, however late the learner answers",
      see: "quorum.md 6.4",
      async play(stage) {
        await stage.leads();
        const learner = await stage.learner(stage.lower.name);
        learner.link.reflex = () => false;
        learner.hello({ sid: stage.lower.sid });
        await learner.leaderInfo();
        await stage.bell.pause(2 * stage.ensemble.tickMs);
        learner.ackEpoch(0n, 0);
        await learner.link.expect(PacketType.DIFF, PacketType.TRUNC, PacketType.SNAP);
      },
    },
    {
      id: "sync/3",
      level: "must",
      title: "a leader sends a DIFF with exactly the writes that a learner lacks",
      see: "quorum.md 6.3",
      async play(stage) {
        await stage.leads();
        const [known, ...missing] = await stage.writes(4);
        const { learner, synced } = await joins(stage, known);
        isDiff(synced, missing);
        await learner.confirms();
      },
    },
    {
      id: "sync/4",
      level: "must",
      title: "a leader sends a TRUNC to its last write to a learner that has more",
      see: "quorum.md 6.2",
      async play(stage) {
        await stage.leads();
        const [last] = await stage.writes(1);
        const learner = await stage.learner(stage.lower.name);
        await learner.joins({ sid: stage.lower.sid }, last + 3n);
        const { type, zxid } = await learner.link.expect(PacketType.TRUNC, PacketType.SNAP);
        skipIfSnapshot(type);
        same("the zxid of TRUNC", zxid, last);
      },
    },
    {
      id: "sync/5",
      level: "must",
      title: "a leader sends no DIFF to a learner with a write of a lost leader",
      see: "quorum.md 6.3",
      async play(stage) {
        const { epoch } = await stage.leads();
        await stage.writes(1);
        const learner = await stage.learner("a stranger");
        await learner.joins(STRANGER, zxidOf(epoch - 1n, 77_777n));
        await learner.link.expect(PacketType.TRUNC, PacketType.SNAP);
      },
    },
    {
      id: "sync/6",
      level: "must",
      title: "a snapshot has every node, parents before their children",
      see: "quorum.md 6.6",
      async play(stage) {
        await stage.leads();
        const path = stage.newPath();
        await stage.create(path);
        await stage.create(`${path}/child`);
        const learner = await stage.learner("a stranger");
        await learner.joins(STRANGER, NOWHERE);
        await learner.link.expect(PacketType.SNAP);
        const { paths } = await learner.link.wholeSnapshot();
        same("the first node", paths[0], "");
        for (const node of [path, `${path}/child`]) {
          check(paths.includes(node), `the snapshot lacks ${node}`, "Java sends every node");
        }
        const orphan = paths.find((node, i) =>
          node !== "" && !paths.slice(0, i).includes(node.slice(0, node.lastIndexOf("/")))
        );
        check(
          orphan === undefined,
          `${orphan} comes before its parent`,
          "Java sends parents first",
        );
      },
    },
    {
      id: "sync/7",
      level: "should",
      since: "3.5",
      title: "a learner that has written nothing in this epoch gets a DIFF",
      see: "quorum.md 6.3",
      async play(stage) {
        const { follower } = await stage.leads();
        await stage.writes(1);
        follower.link.cut();
        const { epoch } = await stage.leads();
        const missing = await stage.writes(2);
        const { synced } = await joins(stage, zxidOf(epoch, 0n));
        way(synced, PacketType.DIFF);
        const last = synced.proposed.slice(-2);
        same("the last two proposals", texts(last), texts(missing));
      },
    },
    {
      id: "sync/8",
      level: "must",
      since: "3.5",
      title: "NEWLEADER contains the configuration",
      see: "quorum.md 6.4",
      async play(stage) {
        await stage.leads();
        const { synced } = await joins(stage, (await stage.writes(1))[0]);
        const text = new TextDecoder().decode(synced.newLeader.data ?? new Uint8Array(0));
        check(
          /^server\.\d+=/m.test(text),
          "NEWLEADER has no server.N line",
          "Java sends the lines",
          "NEWLEADER",
        );
      },
    },
    {
      id: "sync/9",
      level: "must",
      title: "a learner gets each write once that a client makes while it is synchronised",
      see: "quorum.md 6.5",
      async play(stage) {
        await stage.leads();
        const [last] = await stage.writes(1);
        const { learner, synced } = await joins(stage, last);
        isDiff(synced, []);
        const wanted = await stage.writes(2);
        learner.ack(zxidOf(learner.epoch, 0n));
        const came = { [PacketType.PROPOSAL]: [] as Zxid[], [PacketType.COMMIT]: [] as Zxid[] };
        for (let packets = 0; packets < 5; packets++) {
          const { PROPOSAL, COMMIT, UPTODATE } = PacketType;
          const { type, zxid } = await learner.link.expect(PROPOSAL, COMMIT, UPTODATE);
          if (type === PROPOSAL || type === COMMIT) came[type].push(zxid);
        }
        same("the list of proposals", texts(came[PacketType.PROPOSAL]), texts(wanted));
        same("the list of commits", texts(came[PacketType.COMMIT]), texts(wanted));
      },
    },
    {
      id: "sync/10",
      level: "should",
      java: "sends the COMMIT at once",
      title: "a COMMIT that is due while a learner is synchronised comes after UPTODATE",
      see: "quorum.md 6.8",
      async play(stage) {
        const { follower, client } = await stage.leadsByHand();
        const answered = stage.meanwhile(client, [ok(create(stage.newPath()))]);
        const { zxid } = await follower.link.expect(PacketType.PROPOSAL);
        const learner = await stage.learner(stage.lower.name);
        await learner.joins({ sid: stage.lower.sid }, zxid - 1n);
        await learner.synced();
        follower.ack(zxid);
        await follower.link.expect(PacketType.COMMIT);
        learner.ack(zxidOf(learner.epoch, 0n));
        const { UPTODATE, COMMIT, PROPOSAL } = PacketType;
        const came = [await learner.link.expect(UPTODATE, COMMIT, PROPOSAL)];
        while (came[0].type !== COMMIT) {
          came.unshift(await learner.link.expect(UPTODATE, COMMIT, PROPOSAL));
        }
        check(
          came.some(({ type }) => type === UPTODATE),
          "COMMIT came before UPTODATE; followers of 3.5.10 to 3.9.2 break the connection then",
        );
        same("the zxid of COMMIT", came[0].zxid, zxid);
        await answered;
      },
    },
    {
      id: "sync/11",
      level: "should",
      title: "an acknowledgement with another zxid than that of NEWLEADER is not counted",
      see: "quorum.md 6.4",
      async play(stage) {
        await stage.elects();
        const [wrong, right] = [
          await stage.learner(stage.higher.name),
          await stage.learner(stage.lower.name),
        ];
        await wrong.joins({ sid: stage.higher.sid }, 0n);
        await right.joins({ sid: stage.lower.sid }, 0n);
        await wrong.synced();
        await right.synced();
        wrong.ack(zxidOf(wrong.epoch - 1n, 0n));
        await wrong.link.isQuiet("before a majority has acknowledged NEWLEADER");
        await right.confirms();
      },
    },
    {
      id: "sync/21",
      level: "must",
      title: "an observer gets the missing writes as PROPOSAL and COMMIT, and later ones as INFORM",
      see: "quorum.md 6.4",
      async play(stage) {
        await stage.leads();
        const [known, ...missing] = await stage.writes(3);
        const observer = await stage.learner("an observer");
        await observer.joins({ sid: 99n, isObserver: true }, known);
        isDiff(await observer.synced(), missing);
        await observer.confirms();
        const [next] = await stage.writes(1);
        same("the zxid of INFORM", (await observer.link.expect(PacketType.INFORM)).zxid, next);
      },
    },
    // ---- the server follows ---------------------------------------------------------------------
    {
      id: "sync/12",
      level: "must",
      since: "3.8.5, 3.9.2",
      title: "a follower has a DIFF and the new epoch on disk when it acknowledges NEWLEADER",
      see: "quorum.md 6.7",
      async play(stage) {
        const leader = await stage.follows();
        await leader.greets();
        const txns = [1, 2, 3].map(() => leader.earlier(stage.newPath()));
        leader.say(PacketType.DIFF, leader.last);
        for (const txn of txns) leader.commit(leader.propose(txn));
        await leader.newLeader();
        await stage.restart();
        const again = await (await stage.follows()).greets();
        same("the last zxid after a restart", again.lastZxid, txns[2].header.zxid);
        same("the current epoch after a restart", again.reported, Number(leader.epoch));
      },
    },
    {
      id: "sync/13",
      level: "must",
      title: "a follower acknowledges NEWLEADER, UPTODATE and an open proposal, which it keeps",
      see: "quorum.md 6.7",
      async play(stage) {
        const leader = await stage.follows();
        await leader.greets();
        const path = stage.newPath();
        const txn = leader.earlier(path);
        const { zxid } = txn.header;
        leader.say(PacketType.DIFF, zxid);
        leader.propose(txn);
        leader.sayNewLeader();
        const begun = zxidOf(leader.epoch, 0n);
        // Releases differ in when they acknowledge the proposal (quorum.md 6.8).
        const acks = [(await leader.link.expect(PacketType.ACK)).zxid];
        if (acks[0] === zxid) acks.push((await leader.link.expect(PacketType.ACK)).zxid);
        leader.sayUpToDate();
        while (acks.length < 3) acks.push((await leader.link.expect(PacketType.ACK)).zxid);
        const wanted = [begun, begun, zxid];
        same("the list of acknowledgements", texts(acks.sort()), texts(wanted.sort()));
        leader.keepAlive(stage.ensemble.tickMs);
        leader.commit(zxid);
        await stage.sees(path);
      },
    },
    {
      id: "sync/14",
      level: "must",
      title: "a follower serves clients only after UPTODATE",
      see: "quorum.md 6.7",
      async play(stage) {
        const leader = await stage.follows();
        const { lastZxid } = await leader.greets();
        leader.say(PacketType.DIFF, lastZxid);
        await leader.newLeader();
        const early = stage.conversation(stage.quietMs);
        const refused = await early.run([ok(exists("/"))]);
        check(
          refused.length > 0,
          "a client is served before UPTODATE",
          "Java serves it afterwards",
        );
        await leader.upToDate();
        leader.keepAlive(stage.ensemble.tickMs);
        await stage.client();
      },
    },
    {
      id: "sync/15",
      level: "must",
      title: "a follower removes what lies above a TRUNC, also from its disk",
      see: "quorum.md 6.7",
      async play(stage) {
        const paths = [1, 2, 3].map(() => stage.newPath());
        const before = await stage.follows();
        await before.syncs(await before.greets());
        const zxids: Zxid[] = [];
        for (const path of paths) zxids.push(await before.write(path));
        before.link.cut();
        const leader = await stage.follows();
        const { lastZxid } = await leader.greets();
        same("the last zxid", lastZxid, zxids[2]);
        leader.say(PacketType.TRUNC, zxids[0]);
        await leader.newLeader();
        await leader.upToDate();
        leader.keepAlive(stage.ensemble.tickMs);
        const client = await stage.client();
        await stage.asks(client, [
          ok(exists(paths[0])),
          ask(exists(paths[1]), ErrorCode.NONODE),
          ask(exists(paths[2]), ErrorCode.NONODE),
        ]);
      },
    },
    {
      id: "sync/16",
      level: "must",
      title: "a follower that got half a snapshot keeps its old state or none",
      see: "quorum.md 6.7",
      async play(stage) {
        const before = await stage.follows();
        const path = stage.newPath();
        await before.syncs(await before.greets());
        const zxid = await before.write(path);
        before.link.cut();
        const cut = await stage.follows();
        await cut.greets();
        cut.halfSnapshot(zxidOf(cut.epoch - 1n, 9n), FIRST_NODES.map((each) => node(each)));
        await cut.link.leave();
        const { lastZxid } = await (await stage.follows()).greets();
        check(
          lastZxid === zxid || lastZxid === 0n,
          `its last zxid is 0x${lastZxid.toString(16)}`,
          "Java reports the one before the snapshot",
        );
      },
    },
    {
      id: "sync/17",
      level: "must",
      title: "a follower applies a write again that the snapshot contains",
      see: "quorum.md 6.6",
      async play(stage) {
        const leader = await stage.follows();
        await leader.greets();
        const path = stage.newPath();
        const txn = leader.earlier(path);
        leader.snapshot(txn.header.zxid - 1n, [...FIRST_NODES, path].map((each) => node(each)));
        leader.commit(leader.propose(txn));
        await leader.newLeader();
        await leader.upToDate();
        leader.keepAlive(stage.ensemble.tickMs);
        await stage.sees(path);
      },
    },
    {
      id: "sync/18",
      level: "should",
      title: "a follower refuses a snapshot with a wrong end, and uses nothing of it",
      see: "quorum.md 6.6",
      async play(stage) {
        const leader = await stage.follows();
        const { lastZxid } = await leader.greets();
        const path = stage.newPath();
        const nodes = [...FIRST_NODES, path].map((each) => node(each));
        leader.snapshot(zxidOf(leader.epoch - 1n, 9n), nodes, "BenWasThere");
        await leader.link.closes();
        const next = await stage.follows();
        const again = await next.greets();
        check(
          again.lastZxid <= lastZxid,
          "it reports the last zxid of the refused snapshot",
          "Java drops it",
        );
      },
    },
    {
      id: "sync/19",
      level: "should",
      since: "3.9.4",
      title: "a follower leaves a leader whose proposals have a gap",
      see: "quorum.md 6.7",
      async play(stage) {
        const leader = await stage.follows();
        await leader.greets();
        const first = leader.earlier(stage.newPath());
        leader.earlier(stage.newPath());
        const third = leader.earlier(stage.newPath());
        leader.say(PacketType.DIFF, leader.last);
        leader.commit(leader.propose(first));
        leader.commit(leader.propose(third));
        leader.sayNewLeader();
        await leader.link.closes();
        await stage.stop(); // its history has a gap now
      },
    },
    {
      id: "sync/20",
      level: "must",
      title: "a follower ignores a PING and an unknown packet before UPTODATE",
      see: "quorum.md 6.7",
      async play(stage) {
        const leader = await stage.follows();
        const { lastZxid } = await leader.greets();
        leader.say(PacketType.DIFF, lastZxid);
        leader.say(PacketType.PING, lastZxid);
        leader.link.send((out) => {
          writeBare(out, PacketType.SYNC, 0n);
        });
        await leader.newLeader();
        await leader.upToDate();
      },
    },
  ],
};

const node = (path: string) => ({ path, data: new Uint8Array(0), acl: -1n, stat: STAT });
