// Cases about the first packets between a learner and a new leader: who they are, and which epoch
// begins. In the first half the tested server leads, in the second half it follows.

import { zxidOf } from "../../../../base/ids.ts";
import { PacketType } from "../../../../codec/txn/opcodes.ts";
import { readLearnerInfo, readPayload } from "../../../../codec/wire/payloads.ts";
import type { PeerGroup } from "../case.ts";
import { check, same } from "../wrong.ts";

export const DISCOVERY: PeerGroup = {
  name: "discovery",
  about: "introductions, and the epoch of a new leader",
  cases: [
    {
      id: "discovery/1",
      level: "must",
      title: "a leader names the protocol version, and an epoch above all that a majority accepted",
      see: "quorum.md 5.4",
      async play(stage) {
        const { peerEpoch } = await stage.elects();
        const acceptedEpoch = peerEpoch + 7n;
        const learner = await stage.learner(stage.higher.name);
        learner.hello({ sid: stage.higher.sid, acceptedEpoch });
        const info = await learner.link.expect(PacketType.LEADERINFO);
        const least = zxidOf(acceptedEpoch + 1n, 0n);
        if (info.zxid < least) same("the epoch", info.zxid, least);
        const payload = readPayload(info, "leader");
        const version = payload.kind === "leaderInfo" ? payload.protocolVersion : 0;
        same("the protocol version", version, 0x10000);
      },
    },
    {
      id: "discovery/2",
      level: "should",
      title: "a leader closes a connection that does not begin with an introduction",
      see: "quorum.md 5.3",
      async play(stage) {
        await stage.leads();
        const learner = await stage.learner(stage.lower.name);
        learner.ack(1n);
        await learner.link.closes();
      },
    },
    {
      id: "discovery/3",
      level: "must",
      title: "a leader accepts introductions of 3.4, with 12 bytes, and of later releases, with 20",
      see: "quorum.md 5.3",
      async play(stage) {
        await stage.leads();
        for (const size of [12, 20] as const) {
          const learner = await stage.learner(stage.lower.name);
          learner.hello({ sid: stage.lower.sid, size });
          await learner.leaderInfo();
          learner.link.cut();
        }
      },
    },
    {
      id: "discovery/4",
      level: "should",
      since: "3.5",
      title: "a leader refuses a learner with a newer configuration than its own",
      see: "quorum.md 5.3",
      async play(stage) {
        await stage.leads();
        const learner = await stage.learner(stage.lower.name);
        learner.hello({ sid: stage.lower.sid, configVersion: zxidOf(0x7000n, 1n) });
        await learner.link.closes();
      },
    },
    {
      id: "discovery/5",
      level: "must",
      title: "a new leader refuses a learner with a newer history, and goes on with the others",
      see: "quorum.md 5.4",
      async play(stage) {
        const { peerEpoch } = await stage.elects();
        const ahead = await stage.learner(stage.higher.name);
        ahead.hello({ sid: stage.higher.sid });
        await ahead.leaderInfo();
        ahead.ackEpoch(zxidOf(peerEpoch + 1n, 5n), Number(peerEpoch + 1n));
        await ahead.link.closes();
        const learner = await stage.learner(stage.lower.name);
        await learner.joins({ sid: stage.lower.sid }, 0n);
        await learner.synced();
        await learner.confirms();
      },
    },
    {
      id: "discovery/6",
      level: "must",
      title: "a learner that has accepted the epoch before does not count towards the majority",
      see: "quorum.md 5.4",
      async play(stage) {
        await stage.elects();
        const known = await stage.learner(stage.higher.name);
        known.hello({ sid: stage.higher.sid });
        await known.leaderInfo();
        known.ackEpoch(0n, -1);
        await known.link.isQuiet("before a majority has accepted the epoch");
        const learner = await stage.learner(stage.lower.name);
        await learner.joins({ sid: stage.lower.sid }, 0n);
        await learner.synced();
        await known.synced();
      },
    },
    {
      id: "discovery/7",
      level: "must",
      since: "3.4.13, 3.5.4",
      title: "a learner that is no member is served, but does not count towards the majority",
      see: "quorum.md 5.4",
      async play(stage) {
        await stage.elects();
        const stranger = await stage.learner("a stranger");
        stranger.hello({ sid: 99n });
        await stranger.link.isQuiet("before a majority has introduced itself");
        const learner = await stage.learner(stage.lower.name);
        await learner.joins({ sid: stage.lower.sid }, 0n);
        await learner.synced();
        await learner.confirms();
        await stranger.leaderInfo();
      },
    },
    {
      id: "discovery/8",
      level: "must",
      title: "a follower introduces itself with its id and the protocol version",
      see: "quorum.md 5.3",
      async play(stage) {
        const leader = await stage.follows();
        const { data } = await leader.link.expect(PacketType.FOLLOWERINFO);
        const { info, size } = readLearnerInfo(data ?? new Uint8Array(8));
        same("the id", info.serverid, stage.ensemble.server.sid);
        same("the protocol version", info.protocolVersion, 0x10000);
        same("the length of the introduction", size, stage.isSince("3.5") ? 20 : 12);
      },
    },
    {
      id: "discovery/9",
      level: "must",
      title: "a follower has a new epoch on disk when it accepts it",
      see: "quorum.md 5.4",
      async play(stage) {
        const leader = await stage.follows();
        const { reported } = await leader.greets();
        check(
          reported >= 0,
          "ACKEPOCH has the epoch -1",
          "Java sends the current epoch",
          "ACKEPOCH",
        );
        await stage.restart();
        const accepted = await (await stage.follows()).hello();
        same("the accepted epoch after a restart", accepted, leader.epoch);
      },
    },
    {
      id: "discovery/10",
      level: "must",
      title: "a follower that gets the same epoch again says so with -1",
      see: "quorum.md 5.4",
      async play(stage) {
        await (await stage.follows()).greets();
        const leader = await stage.follows();
        leader.offers(await leader.hello());
        same("the epoch in ACKEPOCH", (await leader.epochAck()).reported, -1);
      },
    },
    {
      id: "discovery/11",
      level: "must",
      title: "a follower leaves a leader with an older epoch, and looks for another one",
      see: "quorum.md 5.4",
      async play(stage) {
        await (await stage.follows()).greets();
        const leader = await stage.follows();
        leader.offers(await leader.hello() - 1n);
        await leader.link.closes();
        await stage.looks();
      },
    },
    {
      id: "discovery/12",
      level: "must",
      isSlow: true,
      title: "a follower leaves a leader that is silent for initLimit",
      see: "quorum.md 5.2",
      async play(stage) {
        const leader = await stage.follows();
        await leader.hello();
        await leader.link.closes(stage.roleMs);
        await stage.looks();
      },
    },
  ],
};
