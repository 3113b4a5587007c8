// Cases about writes in a working ensemble. In the first half the tested server leads, in the second
// half it follows.

import type { SessionId, Zxid } from "../../../../base/ids.ts";
import { fromJson, isJsonObject, type Json } from "../../../../codec/bytes/json.ts";
import { Output } from "../../../../codec/bytes/output.ts";
import {
  type GetDataResponse,
  GetDataResponseShape,
  writeCreateRequest,
} from "../../../../codec/records/client.ts";
import { nodeDigest } from "../../../../server/tree/digest.ts";
import { ErrorCode, OpCode, PacketType } from "../../../../codec/txn/opcodes.ts";
import { decodeTxn, type Txn } from "../../../../codec/txn/txn.ts";
import { readForwarded, readPayload } from "../../../../codec/wire/payloads.ts";
import { ask, create, exists, getData, ok, setData, text, together } from "../../case.ts";
import { onlyOthers } from "../../transcript.ts";
import type { PeerGroup } from "../case.ts";
import { check, same } from "../wrong.ts";
import type { Learner } from "../learner.ts";
import type { Stage } from "../stage.ts";

const SESSION: SessionId = 0x0100_0000_0000_0077n;
/** What a follower may send at any time. */
const ROUTINE: readonly number[] = [PacketType.ACK, PacketType.PING, PacketType.REVALIDATE];
const OPEN_ACL = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

const createBody = (path: string): Uint8Array => {
  const out = new Output();
  writeCreateRequest(out, { path, data: new Uint8Array(0), acl: OPEN_ACL, flags: 0 });
  return out.take();
};

const timeoutBody = (): Uint8Array => {
  const out = new Output();
  out.int(30_000);
  return out.take();
};

/** The member with the lower id, synchronised. The case sees every packet that it gets. */
async function inStep(stage: Stage): Promise<Learner> {
  await stage.leads();
  const [last] = await stage.writes(1);
  const learner = await stage.learner(stage.lower.name);
  await learner.joins({ sid: stage.lower.sid }, last);
  await learner.synced();
  await learner.confirms();
  return learner;
}

async function proposal(learner: Learner): Promise<Txn> {
  const { data, zxid } = await learner.link.expect(PacketType.PROPOSAL);
  const txn = decodeTxn((data ?? new Uint8Array(0)).slice());
  same("the zxid in the transaction", txn.header.zxid, zxid);
  return txn;
}

const committed = async (learner: Learner, zxid: Zxid): Promise<void> =>
  same("the zxid of COMMIT", (await learner.link.expect(PacketType.COMMIT)).zxid, zxid);

/** Three writes at once, which the follower has not acknowledged. */
async function threeWrites(
  stage: Stage,
): Promise<{ follower: Learner; zxids: Zxid[]; answered: Promise<void> }> {
  const { follower, client } = await stage.leadsByHand();
  const writes = [1, 2, 3].map(() => ok(create(stage.newPath())));
  const answered = stage.meanwhile(client, [together(...writes)]);
  const zxids: Zxid[] = [];
  for (const _ of writes) zxids.push((await proposal(follower)).header.zxid);
  return { follower, zxids, answered };
}

/** A session of a client of this learner. */
async function session(learner: Learner): Promise<void> {
  learner.forwards({ sessionId: SESSION, cxid: 0, type: OpCode.createSession }, timeoutBody());
  const { header } = await proposal(learner);
  same("the type of the transaction", header.type, OpCode.createSession);
  await committed(learner, header.zxid);
}

/** How often a leader is killed, and how many writes are in flight then. */
const KILLS = 10;
const LOAD = 200;

/** The digest of a node, from the answer to getData. */
function digestOf(path: string, answer: Json | undefined): bigint {
  const { data = null, stat = null } = isJsonObject(answer) ? answer : {};
  const node = fromJson(GetDataResponseShape, { data, stat }) as GetDataResponse;
  return nodeDigest(path, node.data, node.stat);
}

export const BROADCAST: PeerGroup = {
  name: "broadcast",
  about: "proposals, acknowledgements and commits",
  cases: [
    {
      id: "broadcast/1",
      level: "must",
      title: "a leader proposes writes without gaps, and commits them in the same order",
      see: "quorum.md 7.1",
      async play(stage) {
        const { follower, zxids, answered } = await threeWrites(stage);
        same("the second zxid", zxids[1], zxids[0] + 1n);
        same("the third zxid", zxids[2], zxids[0] + 2n);
        for (const zxid of zxids) follower.ack(zxid);
        for (const zxid of zxids) await committed(follower, zxid);
        await answered;
      },
    },
    {
      id: "broadcast/2",
      level: "must",
      title: "a leader neither commits nor answers a write before a majority has acknowledged it",
      see: "quorum.md 7.4",
      async play(stage) {
        const { follower, client } = await stage.leadsByHand();
        const path = stage.newPath();
        const answered = stage.meanwhile(client, [ok(create(path), { as: path })]);
        const { header } = await proposal(follower);
        await follower.link.isQuiet("before a majority has acknowledged the write");
        check(
          client.answer(path) === undefined,
          "the client got its answer before a majority had the write",
        );
        follower.ack(header.zxid);
        await committed(follower, header.zxid);
        await answered;
      },
    },
    {
      id: "broadcast/3",
      level: "must",
      title: "the proposal for a forwarded request has the session and the xid of its client",
      see: "quorum.md 7.1",
      async play(stage) {
        const learner = await inStep(stage);
        await session(learner);
        const request = { sessionId: SESSION, cxid: 4711, type: OpCode.create };
        learner.forwards(request, createBody(stage.newPath()));
        const { header } = await proposal(learner);
        same("the session", header.clientId, SESSION);
        same("the xid", header.cxid, 4711);
        same("the type", header.type, OpCode.create);
        await committed(learner, header.zxid);
      },
    },
    {
      id: "broadcast/4",
      level: "must",
      title: "a forwarded request that fails is an error transaction with a zxid of its own",
      see: "quorum.md 7.3",
      async play(stage) {
        const learner = await inStep(stage);
        await session(learner);
        const before = (await stage.writes(1))[0];
        await proposal(learner);
        await committed(learner, before);
        const request = { sessionId: SESSION, cxid: 5, type: OpCode.create };
        learner.forwards(request, createBody("/zookeeper"));
        const { header, body } = await proposal(learner);
        same("the zxid", header.zxid, before + 1n);
        same("the type", header.type, OpCode.error);
        same("the error", body.kind === "error" ? body.record.err : 0, ErrorCode.NODEEXISTS);
        await committed(learner, header.zxid);
      },
    },
    {
      id: "broadcast/5",
      level: "should",
      harms: "3.9 commits no write any more",
      title: "a forwarded request that is cut short is an error with a zxid of its own",
      see: "quorum.md 7.3",
      async play(stage) {
        const learner = await inStep(stage);
        await session(learner);
        const before = (await stage.writes(1))[0];
        await proposal(learner);
        await committed(learner, before);
        const request = { sessionId: SESSION, cxid: 6, type: OpCode.create };
        learner.forwards(request, createBody(stage.newPath()).subarray(0, 9));
        const { header, body } = await proposal(learner);
        same("the zxid", header.zxid, before + 1n);
        same("the error", body.kind === "error" ? body.record.err : 0, ErrorCode.MARSHALLINGERROR);
        await committed(learner, header.zxid);
        await stage.writes(1);
      },
    },
    {
      id: "broadcast/6",
      level: "should",
      since: "3.5",
      harms: "3.5 to 3.9 commit only the first of the writes",
      title: "a leader commits all writes, in order, when their acknowledgements come reversed",
      see: "quorum.md 7.4",
      async play(stage) {
        const { follower, zxids, answered } = await threeWrites(stage);
        for (const zxid of zxids.toReversed()) follower.ack(zxid);
        for (const zxid of zxids) await committed(follower, zxid);
        await answered;
      },
    },
    {
      id: "broadcast/7",
      level: "must",
      isSlow: true,
      title: "a leader drops a learner that is silent for syncLimit",
      see: "quorum.md 7.6",
      async play(stage) {
        const learner = await inStep(stage);
        learner.link.reflex = () => true;
        await learner.link.closes(stage.roleMs);
        await stage.writes(1);
      },
    },
    {
      id: "broadcast/8",
      level: "must",
      title: "a leader without a majority serves no clients, and looks for a leader",
      see: "quorum.md 7.6",
      async play(stage) {
        const { follower, client } = await stage.leadsByHand();
        await follower.link.leave();
        await stage.bell.pause(2 * stage.ensemble.tickMs);
        const wrong = await client.run([ok(exists("/"))]);
        check(wrong.length > 0, "a client is still served", "Java closes its connection");
        await stage.looks();
      },
    },
    {
      id: "broadcast/9",
      level: "must",
      title: "a leader sends a PING again and again",
      see: "quorum.md 7.6",
      async play(stage) {
        const learner = await inStep(stage);
        const look = (): true | null => learner.pings.length >= 3 ? true : null;
        const isHeard = await stage.bell.until(look, stage.patienceMs + 3 * stage.ensemble.tickMs);
        check(isHeard !== null, `${learner.pings.length} PINGs came`, "Java sends two in a tick");
      },
    },
    {
      id: "broadcast/10",
      level: "must",
      title: "a leader tells a learner whether a session lives",
      see: "quorum.md 7.10",
      async play(stage) {
        const learner = await inStep(stage);
        await session(learner);
        // The living one comes last, because a leader may propose a txn for its move.
        for (const [id, isValid] of [[SESSION + 1n, false], [SESSION, true]] as const) {
          learner.revalidates(id);
          const reply = readPayload(await learner.link.expect(PacketType.REVALIDATE), "leader");
          if (reply.kind !== "revalidated") {
            return check(false, "REVALIDATE has no answer", undefined, "REVALIDATE");
          }
          same("the session", reply.reply.sessionId, id);
          const { valid } = reply.reply;
          check(valid === isValid, `whether it lives is ${valid}`, `Java sends ${isValid}`);
        }
      },
    },
    {
      id: "broadcast/11",
      level: "must",
      title: "a leader answers a forwarded sync after the commit of everything proposed before",
      see: "quorum.md 7.11",
      async play(stage) {
        const { follower, client } = await stage.leadsByHand();
        const answered = stage.meanwhile(client, [ok(create(stage.newPath()))]);
        const { header } = await proposal(follower);
        const out = new Output();
        out.ustring("/");
        follower.forwards({ sessionId: SESSION, cxid: 1, type: OpCode.sync }, out.take());
        await follower.link.isQuiet("before the write is committed");
        follower.ack(header.zxid);
        await committed(follower, header.zxid);
        await follower.link.expect(PacketType.SYNC);
        await answered;
      },
    },
    {
      id: "broadcast/12",
      level: "must",
      title: "an observer gets an INFORM with the bytes of the proposal",
      see: "quorum.md 7.2",
      async play(stage) {
        const learner = await inStep(stage);
        const observer = await stage.learner("an observer");
        await observer.joins({ sid: 99n, isObserver: true }, (await stage.writes(1))[0]);
        await proposal(learner);
        await learner.link.expect(PacketType.COMMIT);
        await observer.synced();
        await observer.confirms();
        await stage.writes(1);
        const proposed = await learner.link.expect(PacketType.PROPOSAL);
        const informed = await observer.link.expect(PacketType.INFORM);
        check(
          `${informed.data}` === `${proposed.data}`,
          "the INFORM has other bytes than the PROPOSAL",
          "Java sends the same",
        );
      },
    },
    {
      id: "broadcast/13",
      level: "should",
      since: "3.6",
      title: "the digest behind a transaction is that of the tree",
      see: "quorum.md 7.1",
      async play(stage) {
        const { follower, client } = await stage.leadsByHand();
        const path = stage.newPath();
        const digests: bigint[] = [];
        const nodes: bigint[] = [];
        const steps = [create(path), setData(path, text("one")), setData(path, text("two"))];
        for (const request of steps) {
          const answered = stage.meanwhile(client, [
            ok(request),
            ok(getData(path), { as: "node" }),
          ]);
          const { header, digest } = await proposal(follower);
          follower.ack(header.zxid);
          await committed(follower, header.zxid);
          await answered;
          if (digest === null) return; // it may be absent
          digests.push(digest.treeDigest);
          nodes.push(digestOf(path, client.answer("node")));
        }
        // Only this node has changed, so both differ by the same.
        same(
          "the change of the digest",
          BigInt.asUintN(64, digests[2] - digests[1]),
          BigInt.asUintN(64, nodes[2] - nodes[1]),
        );
      },
    },
    // ---- the server follows ---------------------------------------------------------------------
    {
      id: "broadcast/15",
      level: "must",
      title: "a follower acknowledges proposals in their order, and has them on disk by then",
      see: "quorum.md 7.1",
      async play(stage) {
        const leader = await stage.followsInStep();
        const zxids = [1, 2, 3].map(() => leader.propose(leader.next(stage.newPath())));
        for (const zxid of zxids) await leader.acked(zxid);
        await stage.restart();
        const { lastZxid } = await (await stage.follows()).greets();
        same("the last zxid after a restart", lastZxid, zxids[2]);
      },
    },
    {
      id: "broadcast/16",
      level: "must",
      title: "a follower shows a write when it is committed",
      see: "quorum.md 7.1",
      async play(stage) {
        const leader = await stage.followsInStep();
        const client = await stage.client();
        const path = stage.newPath();
        const zxid = leader.propose(leader.next(path));
        await leader.acked(zxid);
        await stage.asks(client, [ask(exists(path), ErrorCode.NONODE)]);
        leader.commit(zxid);
        await stage.sees(path);
      },
    },
    {
      id: "broadcast/17",
      level: "must",
      title: "a follower answers a PING with its zxid and a list of sessions, which is never null",
      see: "quorum.md 4",
      async play(stage) {
        const leader = await stage.followsInStep();
        leader.pongs.length = 0;
        const { last } = leader;
        leader.say(PacketType.PING, last);
        const look = () => leader.pongs.find(({ zxid }) => zxid === last) ?? null;
        const pong = await stage.bell.until(look, stage.patienceMs);
        stage.log.judge(pong === null ? leader.pongs : [pong]);
        const only = onlyOthers(leader.pongs);
        check(pong !== null, `no PING with that zxid came back${only}`, "Java sends it");
        check(
          pong?.data !== null,
          "the list of sessions is null",
          "Java sends an empty one",
          "the list of sessions",
        );
      },
    },
    {
      id: "broadcast/18",
      level: "must",
      title: "a follower forwards a write with its session, xid, operation, record and identities",
      see: "quorum.md 4",
      async play(stage) {
        const leader = await stage.followsInStep();
        const client = await stage.client();
        const path = stage.newPath();
        await stage.asks(client, [ok(create(path), { xid: 4711 })]);
        const request = leader.requests.at(-1);
        if (request === undefined) return check(false, "no REQUEST came", "Java sends one");
        const { header, body } = readForwarded(request.data);
        same("the xid", header.cxid, 4711);
        same("the operation", header.type, OpCode.create);
        check(
          `${body}` === `${createBody(path)}`,
          "the REQUEST has another record than its client sent",
          "Java sends that one",
        );
        const opened = leader.requests.map(({ data }) => readForwarded(data).header)
          .some(({ type, sessionId }) =>
            type === OpCode.createSession && sessionId === header.sessionId
          );
        check(opened, "the REQUEST has another session than its client's", "Java sends that one");
        const schemes = request.authinfo?.map(({ scheme }) => scheme) ?? [];
        check(schemes.includes("ip"), "the REQUEST lacks the client's address", "Java sends it");
      },
    },
    {
      id: "broadcast/19",
      level: "must",
      since: "3.9.4",
      title: "a follower applies nothing after a gap in the proposals",
      see: "quorum.md 7.9",
      async play(stage) {
        const leader = await stage.followsInStep();
        await stage.client();
        leader.next(stage.newPath()); // is never sent
        const zxid = leader.propose(leader.next(stage.newPath()));
        leader.link.reflex = ({ type }) => ROUTINE.includes(type);
        leader.commit(zxid);
        await leader.link.closes();
        await stage.stop(); // its log has a gap now
      },
    },
    {
      id: "broadcast/20",
      level: "should",
      title: "a follower leaves when a COMMIT is not for the oldest proposal",
      see: "quorum.md 7.1",
      async play(stage) {
        const leader = await stage.followsInStep();
        leader.propose(leader.next(stage.newPath()));
        const second = leader.propose(leader.next(stage.newPath()));
        leader.link.reflex = ({ type }) => ROUTINE.includes(type);
        leader.commit(second);
        await leader.link.closes();
        await stage.stop(); // Java ends its process
      },
    },
    {
      id: "broadcast/21",
      level: "must",
      isSlow: true,
      title: "a follower leaves a leader that is silent for syncLimit",
      see: "quorum.md 7.5",
      async play(stage) {
        const leader = await stage.follows();
        await leader.syncs(await leader.greets());
        await leader.link.closes(stage.roleMs);
        await stage.looks();
      },
    },
    {
      id: "broadcast/22",
      level: "must",
      isSlow: true,
      title: `no write is lost that was acknowledged before the leader was killed, ${KILLS} times`,
      see: "quorum.md 7.1",
      async play(stage) {
        const acknowledged: string[] = [];
        for (let kills = 0; kills < KILLS; kills++) {
          await stage.leads();
          const client = await stage.client();
          const paths = Array.from({ length: LOAD }, () => stage.newPath());
          const load = client.run([
            together(...paths.map((path) => ok(create(path), { as: path }))),
          ]);
          const isDone = (path: string): boolean => client.answer(path) !== undefined;
          let isOver = false;
          load.finally(() => isOver = true);
          while (!isDone(paths[LOAD / 4]) && !isOver) await stage.bell.pause(1);
          await stage.restart();
          await load;
          acknowledged.push(...paths.filter(isDone));
        }
        await stage.leads();
        const client = await stage.client();
        check(acknowledged.length > KILLS, "hardly a write was acknowledged");
        await stage.asks(client, [
          together(...acknowledged.map((path) => ask(exists(path), { stat: { version: 0 } }))),
        ]);
      },
    },
  ],
};
