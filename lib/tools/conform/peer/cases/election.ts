// Cases on the election port: who dials whom, which notifications are understood, and who wins. The
// tested server looks for a leader unless a case says otherwise.

import { type Address, addressText } from "../../../../base/address.ts";
import { type Sid, zxidOf } from "../../../../base/ids.ts";
import { Output } from "../../../../codec/bytes/output.ts";
import { GREETING_V1, GREETING_V2, writeInitialMessage } from "../../../../codec/wire/election.ts";
import type { PeerGroup } from "../case.ts";
import { check, same } from "../wrong.ts";
import { greetingBytes, type Seat } from "../seat.ts";
import { type Stage, State } from "../stage.ts";

/** An id that no member has. */
const STRANGER: Sid = 99n;

const bytesOf = (write: (out: Output) => void): Uint8Array => {
  const out = new Output();
  write(out);
  return out.take();
};

/** A greeting whose address text may be wrong. */
const greeting = (version: bigint, sid: Sid, length: number, text: string): Uint8Array =>
  bytesOf((out) => {
    out.long(version);
    out.long(sid);
    out.int(length);
    out.raw(new TextEncoder().encode(text));
  });

const frame = (length: number): Uint8Array => bytesOf((out) => out.int(length));

const ownGreeting = (seat: Seat): Uint8Array => greetingBytes(seat.sid, seat.electionAddress);

/** The member with the higher id connects with this greeting, and its vote is answered. */
async function isAccepted(stage: Stage, bytes: Uint8Array): Promise<void> {
  const { electionEpoch } = await stage.looks();
  const link = await stage.electionLink(stage.higher.name, bytes);
  link.say(stage.weakVote(electionEpoch - 1n));
  const { leader } = await link.vote(stage.patienceMs);
  same("the leader in its vote", leader, stage.ensemble.server.sid);
}

/** The server takes part in elections as before. */
const goesOn = async (stage: Stage): Promise<void> => void await stage.looks();

export const ELECTION: PeerGroup = {
  name: "election",
  about: "connections, notifications and votes",
  cases: [
    {
      id: "election/1",
      level: "must",
      since: "3.5",
      title: "a server that dials sends its id and its election address in one segment",
      see: "quorum.md 1.1",
      async play(stage) {
        const { server } = stage.ensemble;
        await stage.looks();
        await stage.lower.connected();
        const sent = stage.lower.greetings.at(-1);
        check(sent !== undefined, "it has not dialled the member with the lower id", "Java does");
        if (sent === undefined) return;
        same("the version", sent.version, GREETING_V1);
        same("the address", sent.addresses.map(addressText).join(), addressText(server.election));
        check(sent.isWhole, "the greeting came in several segments", "Java sends one");
      },
    },
    {
      id: "election/2",
      level: "must",
      title: "a member with a lower id that dials is dialled back on a new connection",
      see: "quorum.md 1.3",
      async play(stage) {
        await isDialledBack(stage, ownGreeting(stage.lower), "it does not dial back");
      },
    },
    {
      id: "election/3",
      level: "must",
      title: "a new connection of a member with a higher id replaces the old one",
      see: "quorum.md 1.3",
      async play(stage) {
        await stage.looks();
        const old = await stage.higher.connected();
        await isAccepted(stage, ownGreeting(stage.higher));
        await old.closes(stage.patienceMs);
      },
    },
    {
      id: "election/4",
      level: "must",
      title: "a server does not dial a member to which it has a working connection",
      see: "quorum.md 1.3",
      async play(stage) {
        await stage.looks();
        await stage.lower.connected();
        await stage.bell.pause(stage.quietMs); // at its start, both sides may have dialled
        const before = stage.lower.greetings.length;
        for (let rounds = 0; rounds < 3; rounds++) await stage.looks();
        await stage.bell.pause(stage.quietMs);
        same("the number of new connections", stage.lower.greetings.length - before, 0);
      },
    },
    {
      id: "election/5",
      level: "must",
      title: "a greeting that is only an id, as 3.4 sends it, is accepted",
      see: "quorum.md 1.2",
      play: (stage) => isAccepted(stage, bytesOf((out) => out.long(stage.higher.sid))),
    },
    {
      id: "election/6",
      level: "must",
      since: "3.6",
      title: "a greeting with several addresses is accepted",
      see: "quorum.md 1.2",
      play(stage) {
        const at = stage.higher.electionAddress;
        const addresses: Address[] = [at, { ...at, port: at.port + 1 }];
        const message = { sid: stage.higher.sid, version: GREETING_V2, addresses } as const;
        return isAccepted(stage, bytesOf((out) => writeInitialMessage(out, message)));
      },
    },
    {
      id: "election/7",
      level: "should",
      since: "3.5.1",
      title: "a greeting that no release sends is refused, and the server goes on",
      see: "quorum.md 1.2",
      async play(stage) {
        await stage.looks();
        const { sid } = stage.higher;
        const wrong = [
          greeting(-5n, sid, 14, "127.0.0.1:3888"),
          greeting(GREETING_V1, sid, 0, ""),
          greeting(GREETING_V1, sid, 3000, "127.0.0.1:3888".padEnd(3000)),
          greeting(GREETING_V1, sid, 9, "127.0.0.1"),
        ];
        for (const bytes of wrong) {
          await (await stage.electionLink(stage.higher.name, bytes)).closes(stage.patienceMs);
        }
        await goesOn(stage);
      },
    },
    {
      id: "election/8",
      level: "should",
      since: "3.5",
      harms: "3.5 to 3.9 take no further election connection",
      title: "a greeting with the port 70000 is refused, and the server goes on",
      see: "quorum.md 1.2",
      async play(stage) {
        await stage.looks();
        const bytes = greeting(GREETING_V1, stage.higher.sid, 15, "127.0.0.1:70000");
        await (await stage.electionLink(stage.higher.name, bytes)).closes(stage.patienceMs);
        stage.higher.link?.cut();
        await goesOn(stage);
      },
    },
    {
      id: "election/9",
      level: "must",
      isSlow: true,
      title: "a connection that says nothing keeps others out for syncLimit at most",
      see: "quorum.md 1.3",
      async play(stage) {
        await stage.looks();
        await stage.electionLink("a silent stranger", new Uint8Array(0));
        await stage.bell.pause(stage.quietMs); // now the server waits for its greeting
        await stage.higher.connected();
        stage.higher.link?.cut();
        await stage.looks(); // tries again until the limit is over
      },
    },
    {
      id: "election/10",
      level: "should",
      since: "3.5.8, 3.6.1",
      title: "a member whose greeting has the address 0.0.0.0 is dialled at its configured one",
      see: "quorum.md 1.2",
      async play(stage) {
        const nowhere = { host: "0.0.0.0", port: stage.ensemble.client.port };
        await isDialledBack(
          stage,
          greetingBytes(stage.lower.sid, nowhere),
          "it does not dial the configured address",
        );
      },
    },
    {
      id: "election/11",
      level: "should",
      title: "a connection that claims the server's own id does no harm",
      see: "quorum.md 1.2",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        const { sid, election } = stage.ensemble.server;
        const link = await stage.electionLink("its own id", greetingBytes(sid, election));
        link.say(stage.weakVote(electionEpoch));
        await goesOn(stage);
        await stage.bell.pause(SETTLED_MS);
        await goesOn(stage);
      },
    },
    {
      id: "election/12",
      level: "must",
      since: "3.5",
      title: "a notification contains the vote and the configuration",
      see: "quorum.md 2.1",
      async play(stage) {
        const vote = await stage.looks();
        check(
          vote.form === 44,
          `its length without the configuration is ${vote.form}`,
          "Java sends 44",
        );
        same("the version", vote.version, 2);
        same("the state", vote.state, State.looking);
        same("the leader", vote.leader, stage.ensemble.server.sid);
        check(
          /^server\.\d+=/m.test(vote.config ?? "") && /^version=/m.test(vote.config ?? ""),
          "the configuration lacks server.N or version lines",
          "Java sends them",
        );
      },
    },
    {
      id: "election/13",
      level: "must",
      title: "notifications of 28 and of 40 bytes, as older releases send them, are understood",
      see: "quorum.md 2.2",
      async play(stage) {
        for (const form of [28, 40] as const) {
          const { electionEpoch, peerEpoch } = await stage.looks();
          const epoch = peerEpoch + 1n;
          const better = {
            ...stage.weakVote(electionEpoch),
            zxid: zxidOf(epoch, 1n),
            peerEpoch: epoch,
          };
          await stage.higher.say(better, form);
          await adopts(stage, stage.lower.sid, `the better vote of ${form} bytes`);
        }
      },
    },
    {
      id: "election/14",
      level: "should",
      title: "a notification with an impossible length ends the connection, and the server goes on",
      see: "quorum.md 1.6",
      async play(stage) {
        for (const length of [0, -1, 600_000]) {
          await stage.looks();
          const link = await stage.electionLink(stage.higher.name, ownGreeting(stage.higher));
          link.raw(frame(length));
          await link.closes(stage.patienceMs);
        }
        await goesOn(stage);
      },
    },
    {
      id: "election/15",
      level: "should",
      harms: "3.5 to 3.9 hear no notification of that member any more",
      title: "a configuration that cannot be read is ignored, and the server goes on",
      see: "quorum.md 2.3",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        for (const config of ["version=zz", "server.1=127.0.0.1:1:99999\nversion=1"]) {
          await stage.higher.say({ ...stage.weakVote(electionEpoch), config });
        }
        await goesOn(stage);
      },
    },
    {
      id: "election/16",
      level: "should",
      title: "a notification with an unknown state is ignored",
      see: "quorum.md 2.2",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        const round = electionEpoch + 5n;
        await stage.higher.say({ ...stage.weakVote(round), state: 9 });
        await isNotTakenOver(stage, round, "from a member in the state 9");
        await goesOn(stage);
      },
    },
    {
      id: "election/17",
      level: "must",
      title: "a vote of an older round is answered with the own vote and round",
      see: "quorum.md 2.4",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        await stage.lower.connected();
        // The vote is also repeated from time to time, but then to both members.
        const look = (): true | null =>
          stage.higher.votes.length > stage.lower.votes.length ? true : null;
        let isAnswered: true | null = null;
        for (let tries = 0; tries < TRIES && isAnswered === null; tries++) {
          await stage.bell.pause(SETTLED_MS);
          stage.higher.votes = [];
          stage.lower.votes = [];
          await stage.higher.say(stage.weakVote(electionEpoch - 1n));
          await stage.bell.until(look, stage.patienceMs / TRIES);
          await stage.bell.pause(SETTLED_MS);
          isAnswered = look();
        }
        stage.log.judge(stage.higher.votes);
        const only = stage.higher.votes.length === 0
          ? ""
          : ", only the votes that every member gets";
        check(isAnswered !== null, `no answer came${only}`, "Java sends its vote");
        const vote = stage.higher.votes[0];
        same("the round", vote.electionEpoch, electionEpoch);
        same("the leader", vote.leader, stage.ensemble.server.sid);
      },
    },
    {
      id: "election/18",
      level: "must",
      title: "a newer round is taken over, with a vote for itself if the other one is weaker",
      see: "quorum.md 3.2",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        const round = electionEpoch + 3n;
        await stage.higher.say(stage.weakVote(round));
        const wanted = `its vote in round ${round}`;
        const vote = await stage.vote(stage.lower, (one) => one.electionEpoch === round, wanted);
        same("the leader", vote.leader, stage.ensemble.server.sid);
      },
    },
    {
      id: "election/19",
      level: "must",
      title: "a vote with a higher epoch, then a higher zxid, then a higher id is adopted",
      see: "quorum.md 3.3",
      async play(stage) {
        const { lower, higher } = stage;
        const first = await stage.looks();
        await higher.say({
          ...first,
          leader: lower.sid,
          peerEpoch: first.peerEpoch + 1n,
          zxid: 0n,
        });
        await adopts(stage, lower.sid, "the vote with the higher epoch");
        const second = await stage.looks();
        await higher.say({ ...second, leader: lower.sid, zxid: second.zxid + 1n });
        await adopts(stage, lower.sid, "the vote with the higher zxid");
        await higher.say({ ...await stage.looks(), leader: higher.sid });
        await adopts(stage, higher.sid, "the vote with the higher id");
      },
    },
    {
      id: "election/20",
      level: "must",
      title: "a vote with a lower epoch is not adopted, whatever its zxid is",
      see: "quorum.md 3.3",
      async play(stage) {
        const own = await stage.looks();
        const round = own.electionEpoch + 1n;
        await stage.higher.say({
          ...own,
          leader: stage.higher.sid,
          electionEpoch: round,
          peerEpoch: own.peerEpoch - 1n,
          zxid: own.zxid + 1000n,
        });
        const wanted = `its vote in round ${round}`;
        const vote = await stage.vote(stage.lower, (one) => one.electionEpoch === round, wanted);
        same("the leader", vote.leader, stage.ensemble.server.sid);
      },
    },
    {
      id: "election/21",
      level: "must",
      title: "a server that a majority votes for leads",
      see: "quorum.md 3.2",
      async play(stage) {
        await stage.elects();
        await stage.learner(stage.higher.name);
      },
    },
    {
      id: "election/22",
      level: "must",
      title: "a leader tells a looking member who leads, and in which epoch",
      see: "quorum.md 2.4",
      async play(stage) {
        const { epoch } = await stage.leads();
        await stage.writes(1); // it has begun the epoch
        await isTold(stage, stage.higher.name, ownGreeting(stage.higher), epoch);
      },
    },
    {
      id: "election/23",
      level: "must",
      title: "a leader also tells it to a server that is no member",
      see: "quorum.md 2.4",
      async play(stage) {
        const { epoch } = await stage.leads();
        const bytes = greetingBytes(STRANGER, stage.higher.electionAddress);
        await isTold(stage, "a stranger", bytes, epoch);
      },
    },
    {
      id: "election/24",
      level: "must",
      title: "repeated and outdated notifications do not disturb a leader",
      see: "quorum.md 1.7",
      async play(stage) {
        await stage.leads();
        await stage.writes(1);
        for (const state of [State.looking, State.following, State.leading]) {
          for (const round of [1n, 1n, 0n]) {
            await stage.higher.say({ ...stage.weakVote(round), state });
          }
        }
        await stage.writes(1);
      },
    },
    {
      id: "election/25",
      level: "should",
      since: "3.6",
      title: "a vote of a member that has lost its data, with the zxid -1, is not counted",
      see: "quorum.md 3.2",
      async play(stage) {
        const { electionEpoch } = await stage.looks();
        const round = electionEpoch + 5n;
        await stage.higher.say({ ...stage.weakVote(round), zxid: -1n });
        await isNotTakenOver(stage, round, "from a member without data");
      },
    },
    {
      id: "election/26",
      level: "must",
      title: "a leader that has lost its majority leads again after the next election",
      see: "quorum.md 7.6",
      async play(stage) {
        const { follower } = await stage.leads();
        follower.link.cut();
        await stage.leads();
        await stage.writes(1);
      },
    },
  ],
};

/** Longer than the time between two messages of the server that belong together. */
const SETTLED_MS = 30;
const TRIES = 5;

const adopts = async (stage: Stage, sid: Sid, what: string): Promise<void> =>
  void await stage.vote(stage.higher, ({ leader }) => leader === sid, `${what} to all members`);

async function isNotTakenOver(stage: Stage, round: bigint, whose: string): Promise<void> {
  const look = (): true | null =>
    stage.higher.votes.some(({ electionEpoch }) => electionEpoch === round) ? true : null;
  const isTaken = await stage.bell.until(look, stage.quietMs);
  check(isTaken === null, `it takes over a round ${whose}`, "Java ignores it");
}

/** The member with the lower id dials with this greeting. */
async function isDialledBack(stage: Stage, greeting: Uint8Array, seen: string): Promise<void> {
  await stage.looks();
  await stage.lower.connected();
  const before = stage.lower.greetings.length;
  const link = await stage.electionLink(stage.lower.name, greeting);
  await link.closes(stage.patienceMs);
  const look = (): true | null => stage.lower.greetings.length > before ? true : null;
  check(await stage.bell.until(look, stage.patienceMs) !== null, seen, "Java does");
}

async function isTold(
  stage: Stage,
  name: string,
  greeted: Uint8Array,
  epoch: bigint,
): Promise<void> {
  const link = await stage.electionLink(name, greeted);
  const ask = (): ReturnType<typeof link.vote> => {
    link.votes.length = 0;
    link.say(stage.weakVote(1n));
    return link.vote(stage.patienceMs, ({ state }) => state === State.leading);
  };
  let vote = await ask();
  // The first message on a new connection may be an old one (quorum.md 1.7).
  if (vote.peerEpoch !== epoch) vote = await ask();
  same("the leader", vote.leader, stage.ensemble.server.sid);
  same("the epoch", vote.peerEpoch, epoch);
}
