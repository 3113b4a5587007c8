// Fast leader election and its links: the exact effects of single steps, and whole elections in a
// seeded simulation (quorum.md 1 to 3).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Notification } from "../../lib/codec/records/election.ts";
import { NO_HISTORY, UNKNOWN_HISTORY } from "../../lib/server/zab/election/empty_voter_check.ts";
import {
  beats,
  counts,
  Election,
  type ElectionEffect,
  type Electorate,
  isQuestion,
  NOBODY,
  ServerState,
  type Vote,
} from "../../lib/server/zab/election/election.ts";
import { notificationFrame, readNotification } from "../../lib/codec/wire/election.ts";
import { Mesh, MESH_DEFAULTS } from "../../lib/server/zab/election/mesh.ts";
import { ElectionWorld } from "./election_world.ts";

const at = (mono: number) => ({ mono, wall: mono });
const VOTERS = new Set([1n, 2n, 3n]);

const electorate = (sid: bigint, over: Partial<Electorate> = {}): Electorate => ({
  mayStandAlone: null,
  sid,
  voters: VOTERS,
  isVoter: true,
  isObserver: false,
  weightOf: () => 1n,
  isQuorum: (sids) => [...sids].filter((s) => VOTERS.has(s)).length >= 2,
  isLed: (sids) => [...sids].filter((s) => VOTERS.has(s)).length >= 2,
  configText: "version=0",
  configVersion: 0n,
  ...over,
});

const heard = (over: Partial<Notification>): Notification => ({
  state: ServerState.looking,
  leader: 3n,
  zxid: 0x100000005n,
  electionEpoch: 1n,
  peerEpoch: 1n,
  version: 2,
  config: "version=0",
  ...over,
});

const looking = (sid: bigint, over: Partial<Electorate> = {}): Election => {
  const election = new Election(electorate(sid, over));
  election.step({ type: "look", zxid: 0x100000005n, currentEpoch: 1n }, at(0));
  return election;
};

const vote = (over: Partial<Vote>): Vote => ({
  leader: 1n,
  zxid: 5n,
  round: 1n,
  peerEpoch: 1n,
  version: 2,
  state: ServerState.following,
  ...over,
});

describe("vote order", () => {
  const rows: [string, Partial<Vote>, Partial<Vote>, boolean][] = [
    ["a higher epoch beats a higher zxid", { peerEpoch: 2n, zxid: 1n }, { zxid: 9n }, true],
    ["in one epoch the higher zxid beats the higher sid", { zxid: 6n }, { leader: 9n }, true],
    ["otherwise the higher sid wins", { leader: 2n }, { leader: 1n }, true],
    ["an equal vote does not win", {}, {}, false],
    ["zxids are compared as signed numbers", { zxid: -1n }, { zxid: 0n }, false],
  ];
  for (const [title, a, b, expected] of rows) {
    it(title, () => assert.equal(beats(vote(a), vote(b), () => 1n), expected));
  }

  it("a server of weight 0 never wins", () => {
    assert.equal(beats(vote({ peerEpoch: 9n }), vote({}), () => 0n), false);
  });

  it("votes of settled servers are counted by leader and epoch, those of looking ones by all four fields", () => {
    assert.equal(counts(vote({ zxid: 1n, round: 7n }), vote({})), true);
    assert.equal(counts(vote({ peerEpoch: 2n }), vote({})), false);
    assert.equal(counts(vote({ version: 0, peerEpoch: 2n }), vote({})), true);
    const voter = { state: ServerState.looking };
    assert.equal(counts(vote({ ...voter, round: 2n }), vote(voter)), false);
    assert.equal(counts(vote({ ...voter, round: 2n }), vote({})), false);
  });
});

describe("a looking server", () => {
  it("sends its own vote to every voter, including itself", () => {
    const election = new Election(electorate(1n));
    const effects = election.step({ type: "look", zxid: 7n, currentEpoch: 0n }, at(0));
    assert.deepEqual(
      effects.map((e) => e.type === "vote" && [e.to, e.notification.leader, e.notification.state]),
      [[1n, 1n, 0], [2n, 1n, 0], [3n, 1n, 0]],
    );
  });

  it("adopts a better vote and sends it to all", () => {
    const election = looking(1n);
    const effects = election.step({ type: "notified", from: 3n, notification: heard({}) }, at(1));
    assert.deepEqual(
      effects.map((e) => e.type === "vote" && [e.to, e.notification.leader]),
      [[1n, 3n], [2n, 3n], [3n, 3n]],
    );
  });

  it("waits 200 ms with a minimal quorum, and not at all when all voters agree", () => {
    const election = looking(3n);
    election.step({ type: "notified", from: 3n, notification: heard({}) }, at(1));
    election.step({ type: "notified", from: 1n, notification: heard({}) }, at(10));
    assert.equal(election.deadline, 200);
    assert.deepEqual(
      election.step({ type: "time" }, at(209)).filter((e) => e.type === "decided"),
      [],
    );
    const all = election.step({ type: "notified", from: 2n, notification: heard({}) }, at(209));
    assert.equal(all.find((e) => e.type === "decided")?.state, ServerState.leading);

    const alone = looking(3n);
    alone.step({ type: "notified", from: 3n, notification: heard({}) }, at(1));
    alone.step({ type: "notified", from: 1n, notification: heard({}) }, at(10));
    const decided = alone.step({ type: "time" }, at(210));
    assert.equal(decided.find((e) => e.type === "decided")?.state, ServerState.leading);
  });

  it("does not wait for a voter that is gone after it was the leader, but does at a start", () => {
    const election = looking(2n);
    let mine = heard({ leader: 2n });
    const isDecided = (from: number): boolean => {
      election.step({ type: "notified", from: 2n, notification: mine }, at(from));
      election.step({ type: "notified", from: 1n, notification: mine }, at(from));
      const effects = election.step({ type: "absent", sid: 3n }, at(from));
      return effects.some((effect) => effect.type === "decided");
    };
    assert.equal(isDecided(1), false, "server 3 may be starting");
    election.step({ type: "time" }, at(201));
    assert.equal(election.state, ServerState.leading);
    election.step({ type: "established", epoch: 2n }, at(300));
    election.step({ type: "look", zxid: 0x100000005n, currentEpoch: 1n }, at(1000));
    mine = heard({ leader: 2n, electionEpoch: 2n });
    assert.equal(isDecided(1001), true);
  });

  describe("after the loss of a leader", () => {
    const vote = (election, from, now) => {
      const notification = heard({ leader: 2n, electionEpoch: election.round });
      election.step({ type: "notified", from, notification }, at(now));
    };
    const lose = (election, absent, now) => {
      election.step({ type: "look", zxid: 0x100000005n, currentEpoch: 1n }, at(now));
      vote(election, 2n, now);
      for (const sid of absent) election.step({ type: "absent", sid }, at(now));
    };

    it("keeps the final wait once an absent voter is back", () => {
      const election = looking(2n);
      election.step({ type: "established", epoch: 2n }, at(1));
      lose(election, [1n, 3n], 1000);
      vote(election, 1n, 5000);
      election.step({ type: "absent", sid: 3n }, at(5100));
      assert.equal(election.state, ServerState.looking);
      election.step({ type: "time" }, at(5200));
      assert.equal(election.state, ServerState.leading);
    });

    it("skips the final wait again if the absent voter came back after the last election", () => {
      const election = looking(2n);
      election.step({ type: "established", epoch: 2n }, at(1));
      for (const now of [1000, 2000]) {
        lose(election, [3n], now);
        vote(election, 1n, now);
        assert.equal(election.state, ServerState.leading);
        election.step({ type: "established", epoch: 3n }, at(now + 10));
        vote(election, 3n, now + 500);
      }
    });
  });

  it("counts the vote of a voter that lost the leader a moment earlier", () => {
    const lostLeader = (early: Partial<Notification>, later: number) => {
      const election = looking(1n);
      const leads = heard({ state: ServerState.leading });
      const follows = heard({ state: ServerState.following });
      election.step({ type: "notified", from: 3n, notification: leads }, at(1));
      election.step({ type: "notified", from: 2n, notification: follows }, at(1));
      assert.equal(election.state, ServerState.following);
      election.step({ type: "established", epoch: 2n }, at(2));
      const notification = heard({ leader: 2n, electionEpoch: 2n, peerEpoch: 2n, ...early });
      election.step({ type: "notified", from: 2n, notification }, at(1000));
      const look = { type: "look", zxid: 0x100000005n, currentEpoch: 2n };
      const effects = election.step(look, at(1000 + later));
      return new Set(effects.flatMap((e) => e.type === "vote" ? [e.notification.leader] : []));
    };
    assert.deepEqual(lostLeader({}, 5), new Set([1n, 2n]));
    assert.deepEqual(lostLeader({ zxid: 0x100000004n }, 5), new Set([1n]), "it has less history");
    assert.deepEqual(lostLeader({}, 500), new Set([1n]), "it may have a leader again");
  });

  it("forgets the final wait when a better vote arrives", () => {
    const election = looking(2n);
    const mine = heard({ leader: 2n });
    election.step({ type: "notified", from: 2n, notification: mine }, at(1));
    election.step({ type: "notified", from: 1n, notification: mine }, at(2));
    election.step(
      { type: "notified", from: 3n, notification: heard({ zxid: 0x100000009n }) },
      at(100),
    );
    const effects = election.step({ type: "time" }, at(202));
    assert.equal(effects.some((e) => e.type === "decided"), false);
  });

  it("answers an older round but does not count it", () => {
    const election = looking(1n);
    election.step({ type: "look", zxid: 1n, currentEpoch: 1n }, at(0)); // round 2
    const effects = election.step({ type: "notified", from: 3n, notification: heard({}) }, at(1));
    assert.deepEqual(
      effects.map((e) => e.type === "vote" && [e.to, e.notification.electionEpoch]),
      [[3n, 2n]],
    );
  });

  it("enters the later round of a voter that votes for nobody, because a reconfig is open", () => {
    const election = looking(3n);
    const notification = heard({ leader: -(1n << 63n), electionEpoch: 7n });
    const effects = election.step({ type: "notified", from: 2n, notification }, at(1));
    assert.equal(election.round, 7n);
    assert.deepEqual(
      effects.map((e) => e.type === "vote" && [e.to, e.notification.leader]),
      [[1n, 3n], [2n, 3n], [3n, 3n]],
    );
    assert.deepEqual(election.step({ type: "notified", from: 2n, notification }, at(2)), []);
  });

  it("starts a newer round from its own vote, not from what it had adopted", () => {
    const election = looking(2n);
    election.step(
      { type: "notified", from: 3n, notification: heard({ zxid: 0x900000000n }) },
      at(1),
    );
    const worse = heard({ leader: 1n, zxid: 1n, electionEpoch: 5n });
    const effects = election.step({ type: "notified", from: 1n, notification: worse }, at(2));
    const said = effects.find((e) => e.type === "vote");
    assert.equal(said?.notification.leader, 2n);
    assert.equal(said?.notification.electionEpoch, 5n);
  });

  it("joins an established ensemble only when the leader itself confirms it", () => {
    const election = looking(1n);
    const follows = heard({ state: ServerState.following, electionEpoch: 40n, leader: 2n });
    const first = election.step({ type: "notified", from: 3n, notification: follows }, at(1));
    assert.equal(first.some((e) => e.type === "decided"), false);
    const leads = { ...follows, state: ServerState.leading, zxid: 0n };
    const then = election.step({ type: "notified", from: 2n, notification: leads }, at(2));
    const decided = then.find((e) => e.type === "decided");
    assert.equal(decided?.state, ServerState.following);
    assert.equal(decided?.vote.leader, 2n);
    assert.equal(election.round, 40n);
  });

  it("joins an established ensemble also while it has no data and votes for nobody", () => {
    const election = new Election(electorate(1n));
    election.step({
      type: "look",
      zxid: 0n,
      currentEpoch: 0n,
      empty: { floor: UNKNOWN_HISTORY, kept: NO_HISTORY },
    }, at(0));
    assert.equal(election.abstains, true);
    for (const [from, state] of [[2n, ServerState.following], [3n, ServerState.leading]]) {
      election.step({ type: "notified", from, notification: heard({ state }) }, at(1));
    }
    assert.equal(election.state, ServerState.following);
  });

  it("ignores votes for the data that it had before it lost its disk", () => {
    const election = new Election(electorate(3n));
    const floor = { currentEpoch: 1n, lastZxid: 0x100000005n };
    election.step(
      { type: "look", zxid: 0n, currentEpoch: 0n, empty: { floor, kept: NO_HISTORY } },
      at(0),
    );
    for (const from of [1n, 2n]) {
      assert.deepEqual(
        election.step({ type: "notified", from, notification: heard({}) }, at(1)),
        [],
      );
    }
    assert.equal(election.state, ServerState.looking);
  });

  it("drops votes of and for servers that are not voters", () => {
    const election = looking(1n);
    const effects = election.step(
      { type: "notified", from: 2n, notification: heard({ leader: 9n, zxid: 1n << 60n }) },
      at(1),
    );
    assert.deepEqual(effects, []);
  });

  it("takes no part while its database is untrusted", () => {
    const election = new Election(electorate(1n));
    election.step({ type: "look", zxid: -1n, currentEpoch: 0n }, at(0));
    const effects = election.step({ type: "notified", from: 3n, notification: heard({}) }, at(1));
    assert.deepEqual(effects, []);
  });

  it("reports a newer configuration", () => {
    // It comes before the vote in the same message, which then does not decide anything (quorum.md
    // 2.3).
    const isQuorum = (sids: ReadonlySet<bigint>): boolean => sids.size === 2;
    const election = looking(1n, { voters: new Set([1n, 2n]), isQuorum });
    const own = heard({ leader: 1n });
    assert.deepEqual(election.step({ type: "notified", from: 1n, notification: own }, at(1)), []);
    const notification = heard({ leader: 1n, config: "server.1=a:1:2\nversion=10a" });
    const said = { type: "notified", from: 2n, notification } as const;
    assert.deepEqual(election.step(said, at(1)), [{ type: "newerConfig", from: 2n, notification }]);
    assert.equal(election.state, ServerState.looking);
    const refused = { ...said, isConfigRefused: true };
    assert.deepEqual(election.step(refused, at(1)).map(({ type }) => type), ["decided"]);
  });

  it("joins an established leader without a quorum of a membership that was only proposed", () => {
    const isQuorum = (): boolean => false;
    const election = looking(1n, { voters: new Set([1n, 2n, 3n, 4n, 5n]), isQuorum });
    const told = (from: bigint, state: ServerState) =>
      election.step(
        { type: "notified", from, notification: heard({ state, electionEpoch: 7n }) },
        at(1),
      );
    assert.deepEqual(told(2n, ServerState.following), []);
    assert.deepEqual(told(3n, ServerState.leading).map(({ type }) => type), ["decided"]);
    assert.equal(election.state, ServerState.following);
  });

  it("continues after the highest possible round, which any server may claim (quorum.md 3.3)", () => {
    const last = (1n << 63n) - 1n;
    const members = new Map([...VOTERS].map((sid) => [sid, looking(sid)]));
    const notification = heard({ leader: 1n, electionEpoch: last });
    for (const election of members.values()) {
      election.step({ type: "notified", from: 3n, notification }, at(1));
      assert.equal(election.round, last);
    }
    const decided: Vote[] = [];
    const mail: { readonly from: bigint; readonly effect: ElectionEffect }[] = [];
    const look = { type: "look", zxid: 5n, currentEpoch: 1n } as const;
    for (const [from, election] of members) {
      mail.push(...election.step(look, at(2)).map((effect) => ({ from, effect })));
    }
    for (let count = 0; count < 1000; count++) {
      const next = mail.shift();
      if (next === undefined) break;
      const { from, effect } = next;
      if (effect.type === "decided") decided.push(effect.vote);
      if (effect.type !== "vote") continue;
      const frame = notificationFrame(effect.notification, 44);
      const { notification } = readNotification(frame.subarray(4));
      const effects = members.get(effect.to)?.step({ type: "notified", from, notification }, at(3));
      mail.push(...(effects ?? []).map((e) => ({ from: effect.to, effect: e })));
    }
    assert.deepEqual(decided.map(({ leader, round }) => [leader, round]), [
      [3n, -last - 1n],
      [3n, -last - 1n],
      [3n, -last - 1n],
    ]);
  });

  it("repeats its vote with doubling delays up to a maximum", () => {
    const election = looking(1n);
    const waits: number[] = [];
    let now = 0;
    for (let i = 0; i < 6; i++) {
      const due = election.deadline ?? 0;
      waits.push(due - now);
      now = due;
      assert.equal(election.step({ type: "time" }, at(now)).length, 3);
    }
    assert.deepEqual(waits, [200, 400, 800, 1600, 2000, 2000]);
  });
});

describe("a settled server", () => {
  const settled = (): Election => {
    const election = looking(3n);
    for (const from of [1n, 2n, 3n]) {
      election.step({ type: "notified", from, notification: heard({}) }, at(1));
    }
    assert.equal(election.state, ServerState.leading);
    return election;
  };

  it("answers a looking voter with its current vote and that vote's round", () => {
    const election = settled();
    election.step({ type: "established", epoch: 2n }, at(2));
    const notification = heard({ electionEpoch: 77n });
    const effects = election.step({ type: "notified", from: 1n, notification }, at(3));
    assert.deepEqual(effects.map((e) => e.type), ["voterLooks", "vote"]);
    const answer = effects.find((e) => e.type === "vote")?.notification;
    assert.deepEqual(
      [answer?.state, answer?.leader, answer?.electionEpoch, answer?.peerEpoch],
      [ServerState.leading, 3n, 1n, 2n],
    );
  });

  it("answers an unknown server at once with its logical clock", () => {
    const election = settled();
    const effects = election.step({ type: "notified", from: 9n, notification: heard({}) }, at(3));
    assert.deepEqual(effects.map((e) => e.type === "vote" && e.to), [9n]);
  });

  it("does not repeat an answer to an unknown server at once", () => {
    const election = settled();
    const asked = { type: "notified", from: 9n, notification: heard({}) } as const;
    assert.equal(election.step(asked, at(3)).length, 1);
    assert.equal(election.step(asked, at(4)).length, 0);
    election.step({ type: "established", epoch: 2n }, at(5));
    assert.equal(election.step(asked, at(6)).length, 1);
    assert.equal(election.step(asked, at(300)).length, 1);
  });

  it("answers an unknown server that asks again too soon a little later, with its current vote", () => {
    const election = settled();
    const asked = { type: "notified", from: 9n, notification: heard({}) } as const;
    const told = (ms: number): unknown[] =>
      election.step({ type: "time" }, at(ms)).map((e) =>
        e.type === "vote" && [e.to, e.notification.peerEpoch]
      );
    assert.equal(election.step(asked, at(3)).length, 1);
    assert.equal(election.step(asked, at(4)).length, 0);
    assert.equal(election.step(asked, at(5)).length, 0);
    election.step({ type: "established", epoch: 2n }, at(6));
    assert.equal(election.deadline, 203);
    assert.deepEqual(told(202), []);
    assert.deepEqual(told(203), [[9n, 2n]]);
    assert.equal(election.deadline, null);
    assert.deepEqual(told(900), [], "once");
    const settledToo = { ...asked, notification: heard({ state: ServerState.following }) };
    assert.equal(election.step(settledToo, at(1000)).length, 1);
    assert.equal(election.step(settledToo, at(1001)).length, 0);
    assert.equal(election.deadline, null, "a settled server needs no answer");
  });

  it("sends a late answer only to the unknown server that has asked again", () => {
    const election = settled();
    for (const [ms, from] of [[3, 8n], [3, 9n], [4, 9n]]) {
      election.step({ type: "notified", from, notification: heard({}) }, at(ms));
    }
    assert.deepEqual(election.step({ type: "time" }, at(203)).map(({ to }) => to), [9n]);
  });

  it("remembers a limited number of unknown servers, and forgets the oldest", () => {
    const election = settled();
    const asks = (from: bigint): number =>
      election.step({ type: "notified", from, notification: heard({}) }, at(3)).length;
    const strangers = Array.from({ length: 64 }, (_, i) => BigInt(100 + i));
    for (const sid of strangers) assert.equal(asks(sid), 1);
    for (const sid of strangers) assert.equal(asks(sid), 0, `server ${sid} is remembered`);
    assert.equal(asks(1000n), 1);
    assert.equal(asks(101n), 0, "the second is still remembered");
    assert.equal(asks(100n), 1, "the first is not");
  });

  it("an observer does not answer voters of an older round", () => {
    const observer = new Election(electorate(9n, { isVoter: false, isObserver: true }));
    observer.step({ type: "look", zxid: 0n, currentEpoch: 0n }, at(0));
    observer.step({ type: "look", zxid: 0n, currentEpoch: 0n }, at(1));
    const effects = observer.step({ type: "notified", from: 1n, notification: heard({}) }, at(2));
    assert.deepEqual(effects, []);
  });

  it("ignores voters that are not looking", () => {
    const notification = heard({ state: ServerState.following });
    assert.deepEqual(settled().step({ type: "notified", from: 1n, notification }, at(3)), []);
  });
});

describe("links", () => {
  const isMember = (sid: bigint): boolean => sid <= 5n;
  const mesh = (sid: bigint): Mesh =>
    new Mesh({ sid, helloWithinMs: 1000, ...MESH_DEFAULTS, isMember });

  it("the smaller sid only asks to be dialled", () => {
    const m = mesh(1n);
    const said = m.step({ type: "say", to: 2n, notification: heard({}) }, at(0));
    assert.deepEqual(said, [{ type: "dial", sid: 2n, advertised: [] }]);
    const effects = m.step({ type: "dialled", link: 7, sid: 2n }, at(1));
    assert.deepEqual(effects.map((e) => e.type), ["introduce", "close"]);
    m.step({ type: "accepted", link: 8 }, at(2));
    const kept = m.step({ type: "introduced", link: 8, sid: 2n, addresses: [] }, at(3));
    assert.deepEqual(kept.map((e) => e.type), ["write"]);
  });

  it("it does not ask while a link works", () => {
    const m = mesh(1n);
    m.step({ type: "say", to: 2n, notification: heard({}) }, at(0));
    m.step({ type: "accepted", link: 8 }, at(1));
    m.step({ type: "introduced", link: 8, sid: 2n, addresses: [] }, at(1));
    const late = m.step({ type: "dialled", link: 7, sid: 2n }, at(2));
    assert.deepEqual(late.map((e) => e.type), ["close"]);
    assert.deepEqual(m.connected(), [2n]);
  });

  it("the larger sid then dials the advertised address", () => {
    const m = mesh(3n);
    m.step({ type: "accepted", link: 4 }, at(0));
    const addresses = [{ host: "10.0.0.1", port: 3888 }];
    const effects = m.step({ type: "introduced", link: 4, sid: 1n, addresses }, at(1));
    assert.deepEqual(effects.map((e) => e.type), ["close", "dial"]);
    assert.deepEqual(effects.at(-1), { type: "dial", sid: 1n, advertised: addresses });
  });

  it("a server that connects from another address, while it is being dialled, is dialled there next", () => {
    const m = mesh(3n);
    const introduce = (link: number, host: string) => {
      m.step({ type: "accepted", link }, at(link));
      const addresses = [{ host, port: 3888 }];
      return m.step({ type: "introduced", link, sid: 1n, addresses }, at(link));
    };
    m.step({ type: "say", to: 1n, notification: heard({}) }, at(0)); // dials the configured address
    assert.deepEqual(
      introduce(4, "10.0.0.8").map((e) => e.type),
      ["close"],
      "a dial is in progress",
    );
    const there = [{ host: "10.0.0.8", port: 3888 }];
    const next = m.step({ type: "dialFailed", sid: 1n }, at(5000));
    assert.deepEqual(next, [{ type: "dial", sid: 1n, advertised: there }]);
    introduce(5001, "10.0.0.8"); // the same address again
    assert.deepEqual(m.step({ type: "dialFailed", sid: 1n }, at(10_000)), [
      { type: "absent", sid: 1n },
    ]);
    const later = m.step({ type: "time" }, at(m.deadline ?? 0));
    assert.deepEqual(later, [{ type: "dial", sid: 1n, advertised: [] }]);
  });

  it("a server that accepts dials for a second and says nothing is absent, as behind a proxy", () => {
    for (const sid of [1n, 5n]) {
      const m = mesh(3n);
      const isAbsent = (link) =>
        m.step({ type: "dialled", link, sid }, at(link)).some(({ type }) => type === "absent");
      assert.deepEqual([1, 1000, 1001].map(isAbsent), [false, false, true]);
      const link = sid === 1n ? 1001 : 1002;
      if (sid === 5n) m.step({ type: "introduced", link, sid, addresses: [] }, at(1002));
      m.step({ type: "heard", link, notification: heard({}) }, at(1003));
      m.step({ type: "closed", link }, at(1004));
      assert.equal(isAbsent(5000), false);
    }
  });

  it("unknown servers with ever new sids are forgotten, oldest first; members are not", () => {
    const m = mesh(3n);
    const introduce = (link: number, sid: bigint): string[] => {
      m.step({ type: "accepted", link }, at(0));
      const effects = m.step({ type: "introduced", link, sid, addresses: [] }, at(0));
      return effects.map((effect) =>
        effect.type === "close" ? `close ${effect.link}` : effect.type
      );
    };
    const { unconfiguredMax } = MESH_DEFAULTS;
    assert.deepEqual(introduce(1, 5n), []);
    for (let i = 0; i < unconfiguredMax; i++) {
      assert.deepEqual(introduce(100 + i, BigInt(100 + i)), []);
    }
    assert.equal(m.connected().length, 1 + unconfiguredMax);
    for (let i = 0; i < 500; i++) {
      const oldest = i < unconfiguredMax ? 100 + i : 10_000 + i - unconfiguredMax;
      assert.deepEqual(introduce(10_000 + i, BigInt(10_000 + i)), [`close ${oldest}`]);
    }
    assert.equal(m.connected().length, 1 + unconfiguredMax);
    assert.ok(m.connected().includes(5n));
    assert.deepEqual(
      introduce(2, 4n),
      [],
      "a member is accepted, however many unknown servers there are",
    );
  });

  it("a link that claims this server's sid is closed", () => {
    const m = mesh(3n);
    m.step({ type: "accepted", link: 4 }, at(0));
    const effects = m.step({ type: "introduced", link: 4, sid: 3n, addresses: [] }, at(1));
    assert.deepEqual(effects.map((e) => e.type), ["close"]);
  });

  it("silent links are closed in time, and their number is limited", () => {
    const m = mesh(3n);
    for (let link = 0; link < 64; link++) {
      assert.deepEqual(m.step({ type: "accepted", link }, at(0)), []);
    }
    const one = m.step({ type: "accepted", link: 64 }, at(1));
    assert.deepEqual(one.map((e) => e.type === "close" && e.link), [0]);
    assert.equal(m.step({ type: "time" }, at(1001)).length, 64);
  });

  it("the last message is sent again on a new link", () => {
    const m = mesh(3n);
    m.step({ type: "say", to: 1n, notification: heard({ leader: 3n }) }, at(0));
    m.step({ type: "dialled", link: 1, sid: 1n }, at(1));
    m.step({ type: "heard", link: 1, notification: heard({ state: 1 }) }, at(2));
    m.step({ type: "closed", link: 1 }, at(3));
    m.step({ type: "accepted", link: 2 }, at(4));
    m.step({ type: "introduced", link: 2, sid: 1n, addresses: [] }, at(5));
    const effects = m.step({ type: "dialled", link: 3, sid: 1n }, at(6));
    assert.deepEqual(effects.map((e) => e.type), ["introduce", "write"]);
  });

  it("a server that accepts links and closes them is dialled less and less often", () => {
    const m = mesh(3n);
    const addresses = [{ host: "localhost", port: 3888 }];
    m.step({ type: "accepted", link: 1 }, at(0));
    m.step({ type: "introduced", link: 1, sid: 1n, addresses }, at(0));
    m.step({ type: "say", to: 1n, notification: heard({}) }, at(0));
    let now = 0;
    const waits: number[] = [];
    for (let link = 2; link < 10; link++) {
      m.step({ type: "dialled", link, sid: 1n }, at(now));
      m.step({ type: "closed", link }, at(now));
      assert.deepEqual(m.step({ type: "time" }, at(now)), []);
      waits.push((m.deadline ?? 0) - now);
      now = m.deadline ?? 0;
      const again = m.step({ type: "time" }, at(now));
      assert.deepEqual(again, [{ type: "dial", sid: 1n, advertised: [] }]);
    }
    assert.deepEqual(waits, [50, 100, 200, 400, 800, 1600, 2000, 2000]);
    m.step({ type: "dialled", link: 10, sid: 1n }, at(now));
    m.step({ type: "heard", link: 10, notification: heard({ state: 1 }) }, at(now));
    m.step({ type: "closed", link: 10 }, at(now));
    const said = m.step({ type: "say", to: 1n, notification: heard({}) }, at(now));
    assert.deepEqual(
      said.map((e) => e.type),
      ["dial"],
      "a server that has sent a message is dialled again soon",
    );
  });

  it("a link on which a question is not answered is replaced", () => {
    const m = mesh(3n);
    m.step({ type: "say", to: 1n, notification: heard({}) }, at(0));
    m.step({ type: "dialled", link: 1, sid: 1n }, at(1));
    assert.equal(m.deadline, 5001);
    const effects = m.step({ type: "time" }, at(5001));
    assert.deepEqual(effects.map((e) => e.type), ["close", "dial"]);
  });
});

describe("a server that stands aside", () => {
  const aside = (
    over: Partial<Electorate> = {},
  ): { election: Election; first: ElectionEffect[] } => {
    const election = new Election(electorate(3n, over));
    const event = {
      type: "look",
      zxid: 0x100000005n,
      currentEpoch: 1n,
      asideMs: 2000,
    } as const;
    return { election, first: [...election.step(event, at(0))] };
  };
  const said = (effects: readonly ElectionEffect[]) =>
    effects.flatMap((e) => {
      if (e.type !== "vote" || e.to !== 1n) return [];
      const { leader, zxid, peerEpoch } = e.notification;
      return [[leader, zxid, peerEpoch]];
    });

  it("asks for no votes, and votes for a smaller sid with the same history", () => {
    const { election, first } = aside();
    assert.deepEqual(said(first), [[3n, 0n, -1n]]);
    const other = heard({ leader: 1n });
    const effects = election.step({ type: "notified", from: 1n, notification: other }, at(1));
    assert.deepEqual(said(effects), [[1n, 0x100000005n, 1n]]);
  });

  it("never votes for a server with less history, and becomes a candidate after two seconds", () => {
    const { election } = aside();
    const behind = heard({ leader: 1n, zxid: 0x100000004n });
    assert.deepEqual(
      election.step({ type: "notified", from: 1n, notification: behind }, at(1)),
      [],
    );
    assert.deepEqual(said(election.step({ type: "time" }, at(1999))), [[3n, 0n, -1n]]);
    assert.deepEqual(said(election.step({ type: "time" }, at(2000))), [[3n, 0x100000005n, 1n]]);
  });

  it("is not elected by its own vote alone, and is a candidate at once if it is the only voter", () => {
    const alone = { voters: new Set([3n]), isQuorum: (sids: ReadonlySet<bigint>) => sids.has(3n) };
    const { first } = aside(alone);
    assert.deepEqual(first.map((e) => e.type === "vote" && e.notification.peerEpoch), [1n]);
    const { election } = aside({ isQuorum: (sids) => sids.has(3n) });
    const own = heard({ zxid: 0n, peerEpoch: -1n });
    assert.deepEqual(election.step({ type: "notified", from: 3n, notification: own }, at(1)), []);
  });
});

describe("whole elections", () => {
  it("500 seeds: three to seven servers, one best server, restarts and cuts", () => {
    let slowest = 0;
    for (let seed = 1; seed <= 500; seed++) {
      const size = 3 + (seed % 5);
      const servers = Array.from({ length: size }, (_, i) => ({
        sid: BigInt(i + 1),
        zxid: 0x100000000n + BigInt((seed * (i + 7)) % 11),
        currentEpoch: 1n,
      }));
      const world = new ElectionWorld(servers, seed);
      for (const { sid } of servers) {
        world.at((seed * Number(sid) * 37) % 400, () => world.start(sid));
      }
      for (let cut = 0; cut < seed % 6; cut++) world.at(50 + cut * 97, () => world.cutSomeLink());
      world.run(400);
      const decided = world.runUntilDecided(20_000);
      assert.ok(decided, `seed ${seed}: no decision in 20 s`);
      slowest = Math.max(slowest, world.now);
    }
    assert.ok(slowest < 10_000, `slowest election ${slowest} ms`);
  });

  it("started together, all follow the best server", () => {
    for (let seed = 1; seed <= 100; seed++) {
      const servers = [1n, 2n, 3n, 4n, 5n].map((sid) => ({
        sid,
        zxid: 0x100000000n + ((sid * BigInt(seed)) % 7n),
        currentEpoch: 1n,
      }));
      const world = new ElectionWorld(servers, seed);
      for (const { sid } of servers) world.start(sid);
      assert.ok(world.runUntilDecided(10_000));
      const best = servers.reduce((a, b) =>
        b.zxid > a.zxid || (b.zxid === a.zxid && b.sid > a.sid) ? b : a
      );
      for (const server of world.servers.values()) {
        assert.equal(server.decided?.leader, best.sid, `seed ${seed}, sid ${server.facts.sid}`);
      }
    }
  });

  it("a server that stands aside leads only if no quorum has its history without it", () => {
    for (let seed = 1; seed <= 300; seed++) {
      const servers = [1n, 2n, 3n, 4n, 5n].map((sid) => ({
        sid,
        zxid: 0x100000000n + ((sid * BigInt(seed)) % 3n),
        currentEpoch: 1n,
        asideMs: (seed >> Number(sid)) % 2 === 1 ? 2000 : 0,
      }));
      const world = new ElectionWorld(servers, seed);
      for (const { sid } of servers) world.start(sid);
      assert.ok(world.runUntilDecided(20_000), `seed ${seed}`);
      const leaders = new Set([...world.servers.values()].map(({ decided }) => decided?.leader));
      assert.equal(leaders.size, 1, `seed ${seed}`);
      const leader = servers.find(({ sid }) => leaders.has(sid));
      assert.ok(leader !== undefined);
      const upTo = (zxid: bigint) => servers.filter((server) => server.zxid <= zxid);
      assert.ok(
        upTo(leader.zxid).length >= 3,
        `seed ${seed}: a quorum has no more than the leader`,
      );
      const fit = servers.filter((s) => s.asideMs === 0 && upTo(s.zxid).length >= 3);
      if (fit.length > 0) assert.equal(leader.asideMs, 0, `seed ${seed}`);
    }
  });

  it("a server and an observer that start later join the existing leader", () => {
    const servers = [1n, 2n, 3n].map((sid) => ({ sid, zxid: 5n, currentEpoch: 0n }));
    const observer = { sid: 9n, zxid: 0n, currentEpoch: 0n, observer: true };
    for (let seed = 1; seed <= 50; seed++) {
      const world = new ElectionWorld([...servers, observer], seed);
      world.start(1n);
      world.start(2n);
      assert.ok(world.runUntilDecided(10_000));
      world.start(3n); // a larger sid, but too late
      world.start(9n);
      assert.ok(world.runUntilDecided(20_000), `seed ${seed}`);
      assert.equal(world.servers.get(3n)?.decided?.leader, 2n);
      assert.equal(world.servers.get(9n)?.decided?.leader, 2n);
      assert.equal(world.servers.get(9n)?.election.state, ServerState.observing);
    }
  });

  it("after the leader's death the others elect another one", () => {
    for (let seed = 1; seed <= 50; seed++) {
      const servers = [1n, 2n, 3n].map((sid) => ({ sid, zxid: 5n, currentEpoch: 0n }));
      const world = new ElectionWorld(servers, seed);
      for (const { sid } of servers) world.start(sid);
      assert.ok(world.runUntilDecided(10_000));
      world.stop(3n);
      world.lookAgain(1n);
      world.at(world.now + (seed * 31) % 500, () => world.lookAgain(2n));
      world.run(world.now + 600);
      assert.ok(world.runUntilDecided(20_000), `seed ${seed}`);
      assert.equal(world.servers.get(1n)?.decided?.leader, 2n);
      assert.equal(world.servers.get(2n)?.decided?.leader, 2n);
    }
  });
});

describe("a voter of two with an oracle", () => {
  const voters = new Set([1n, 2n]);
  const BEHIND = 0x100000004n;
  const LAST_WORDS = {
    "votes for itself with less history": heard({ leader: 2n, zxid: BEHIND }),
    "still follows it": heard({ state: ServerState.following, leader: 1n, zxid: BEHIND }),
    "leads": heard({ state: ServerState.leading, leader: 2n }),
  };

  /** When server 1 decides to lead, or null. Server 2 answers its votes until `diesAt`. */
  function leadsAt(answer, diesAt, isAllowed = true) {
    const election = new Election(electorate(1n, { voters, mayStandAlone: () => isAllowed }));
    let event = { type: "look", zxid: 0x100000005n, currentEpoch: 1n };
    for (let now = 0; now < 60_000; now = election.deadline, event = { type: "time" }) {
      const effects = [...election.step(event, at(now))];
      for (const { type, to, notification, state } of effects) {
        if (type === "decided") return state === ServerState.leading ? now : null;
        if (to === 2n && now >= diesAt) continue;
        const told = { from: to, notification: to === 1n ? notification : answer };
        effects.push(...election.step({ type: "notified", ...told }, at(now)));
      }
    }
    return null;
  }

  it("leads after a second if it never hears the other one", () => {
    assert.equal(leadsAt(null, 0), 1000);
  });

  for (const [what, answer] of Object.entries(LAST_WORDS)) {
    it(`leads alone soon after the death of a voter that ${what}`, () => {
      for (const diesAt of [1, 500, 2500, 20_000]) {
        const waitedMs = (leadsAt(answer, diesAt) ?? Infinity) - diesAt;
        assert.ok(waitedMs > 2000 && waitedMs <= 7000, `${waitedMs} ms after a death at ${diesAt}`);
        assert.equal(leadsAt(answer, diesAt, false), null);
      }
    });

    it(`does not lead alone beside a living voter that ${what}`, () => {
      assert.equal(leadsAt(answer, Infinity), null);
    });
  }
});

describe("a server whose leader is silent", () => {
  const notified = (election, from, over, now = 10) =>
    election.step({ type: "notified", from, notification: heard(over) }, at(now));
  const states = (effects) => effects.map(({ to, notification }) => [to, notification.state]);
  const QUESTION = { zxid: NOBODY, electionEpoch: NOBODY };
  const OBSERVER = { isVoter: false, isObserver: true };

  /** Server 3 leads. */
  function settled(sid, over = {}) {
    const election = looking(sid, over);
    for (const from of VOTERS) {
      notified(election, from, {
        state: from === 3n ? ServerState.leading : ServerState.following,
      });
    }
    assert.notEqual(election.state, ServerState.looking);
    return election;
  }

  it("asks with a vote of the lowest round, and withdraws it with its usual vote", () => {
    const election = settled(1n);
    const asked = election.step({ type: "ask", to: [2n] }, at(20));
    assert.deepEqual(asked, [{
      type: "vote",
      to: 2n,
      notification: heard({ ...QUESTION, peerEpoch: NOBODY }),
    }]);
    assert.ok(isQuestion(asked[0].notification));
    assert.deepEqual(notified(election, 2n, QUESTION), []);
    const usual = [[2n, ServerState.following]];
    assert.deepEqual(states(election.step({ type: "withdraw" }, at(30))), usual);
    assert.deepEqual(states(notified(election, 2n, QUESTION)), usual);
  });

  for (const [role, sid] of [["follower", 1n], ["leader", 3n]]) {
    it(`a ${role} names its old leader to nobody between two roles`, () => {
      const election = settled(sid);
      election.step({ type: "left" }, at(20));
      assert.deepEqual(notified(election, 2n, QUESTION, 30), []);
      assert.deepEqual(notified(election, 2n, { leader: 2n, electionEpoch: 2n }, 30), []);
      const [{ notification }] = notified(election, 9n, { leader: NOBODY }, 30);
      assert.deepEqual(notification, heard({ leader: sid, zxid: 0n, peerEpoch: -1n }));
      // The vote that came meanwhile counts in the next round.
      const effects = election.step({ type: "look", zxid: 1n, currentEpoch: 1n }, at(40));
      assert.equal(effects.at(-1).notification.leader, 2n);
    });
  }

  it("gets an answer of the leader, which does not take it for a voter that looks", () => {
    assert.deepEqual(states(notified(settled(3n), 1n, QUESTION)), [[1n, ServerState.leading]]);
  });

  it("gets an answer of a voter that looks, and changes no vote", () => {
    const effects = notified(looking(2n), 1n, { ...QUESTION, peerEpoch: 9n });
    assert.deepEqual(effects, [{ type: "vote", to: 1n, notification: heard({ leader: 2n }) }]);
  });

  it("as a listed or unlisted observer, gets an answer to each question at once", () => {
    for (const question of [QUESTION, { leader: NOBODY, zxid: NOBODY, electionEpoch: 0n }]) {
      const election = settled(1n);
      assert.deepEqual([10, 11].map((now) => notified(election, 9n, question, now).length), [1, 1]);
    }
  });

  it("as an observer, does not answer each answer of a Java voter that looks", () => {
    const election = settled(4n, OBSERVER);
    const answers = [10, 11, 12].map((now) => notified(election, 1n, {}, now).length);
    assert.deepEqual(answers, [1, 0, 0]);
  });

  it("as an observer, does not believe the old leader that Java voters name while they look", () => {
    const election = looking(4n, OBSERVER);
    for (const from of [1n, 2n]) notified(election, from, {});
    election.step({ type: "time" }, at(1000));
    assert.equal(election.state, ServerState.looking);
  });
});
