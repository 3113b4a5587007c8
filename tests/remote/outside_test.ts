// Which ports `--may-stop` tries from the operator's machine, and what counts as closed
// (status.md, "May I stop a member?").

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { parseMembership } from "../../lib/server/config/dynamic_config.ts";
import { withOutside } from "../../lib/tools/remote/outside.ts";
import { SimRandom } from "../../lib/sim/world.ts";
import { DROPPED, fakeNetwork, REFUSED } from "../support/fakes/network.ts";
import { seenMember, selfTestReport } from "../support/fakes/self_test_reports.ts";
import { FakeTime } from "../support/fakes/time.ts";
import { issue } from "../support/pki/certificates.ts";

const ROLES = {
  L: "leader",
  F: "follower",
  R: "follower",
  Z: "follower",
  O: "observer",
  x: "unreachable",
};
const CLOSES = () => "";

/**
 * A letter for each member: Java's Leader, Follower and Observer, a Zkpeer, or x if it is down. An R
 * still follows, although a reconfig has removed it.
 * `sides` has what a port such as "h2 election" does at each try; the last entry repeats.
 */
async function check(letters, sides = {}, { ownHost = null, membersUseTls, anyHostOf } = {}) {
  const time = new FakeTime();
  const nameOf = ({ host, port }) => `${host} ${port === 3888 ? "election" : "quorum"}`;
  const plainNetwork = fakeNetwork(time, (to) => {
    const tries = sides[nameOf(to)] ?? [to.port === 3888 ? CLOSES : REFUSED];
    return tries[plainNetwork.dials.filter((one) => nameOf(one.to) === nameOf(to)).length] ??
      tries.at(-1);
  });
  plainNetwork.listen = (at, _accepted, ready) => {
    const isOwn = at.host === ownHost || at.host === "0.0.0.0";
    time.proc.after(0, () => ready(isOwn ? at : new Fault("LINK", "not our address")));
    return { close() {} };
  };
  const lines = [...letters].map((letter, i) => {
    if (letter === "R") return "";
    const host = anyHostOf === i + 1 ? "0.0.0.0" : `h${i + 1}`;
    return `server.${i + 1}=${host}:2888:3888${letter === "O" ? ":observer" : ""}\n`;
  });
  const rows = [...letters].map((letter, i) =>
    seenMember(i + 1, ROLES[letter], {
      probe: { place: { client: { host: `client${i + 1}` } } },
      selfTestReport: letter === "Z" ? selfTestReport() : null,
    })
  );
  const { newClock } = time;
  const target = { plainNetwork, newClock, random: new SimRandom(1, ""), membersUseTls };
  const found = await time.finish(withOutside(target, rows, parseMembership(lines.join(""))));
  return {
    tried: plainNetwork.dials.map(({ to }) => nameOf(to)).sort(),
    results: found.map(({ isTestedFromOutside, outside }) =>
      outside.map(({ code }) => code).join() || (isTestedFromOutside ? "open" : "unchecked")
    ),
  };
}

describe("a check from outside tries", () => {
  const ROWS = [
    ["all ports of Java but the leader's quorum port", "LF", [
      "h1 election",
      "h2 election",
      "h2 quorum",
    ]],
    ["no observer, and no member that is down", "LOx", ["h1 election"]],
    ["no server that is not a member", "LxR", ["h1 election"]],
    ["only the ports of the one zkpeer", "LFZ", ["h3 election", "h3 quorum"]],
    ["nothing where zkpeers test each other", "LZZ", []],
    ["the client's host for 0.0.0.0", "Lx", ["client1 election"], { anyHostOf: 1 }],
  ];
  for (const [claim, letters, tried, options] of ROWS) {
    it(claim, async () => assert.deepEqual((await check(letters, {}, options)).tried, tried));
  }
});

describe("a follower's port", () => {
  /** The first flight of a server with TLS 1.2, as far as it is read. */
  const showing = (days) => () => {
    const sized = (size, bytes) => {
      const length = Buffer.alloc(size);
      length.writeUIntBE(bytes.length, 0, size);
      return [...length, ...bytes];
    };
    const message = [11, ...sized(3, sized(3, sized(3, issue({ days }).der)))];
    return [22, 3, 3, ...sized(2, message)];
  };
  const TLS = { membersUseTls: true };
  const ROWS = [
    ["it refuses", "election", [REFUSED], "port-closed"],
    ["its listener hangs", "election", [() => null], "port-closed"],
    ["one packet is lost", "election", [DROPPED, CLOSES], "open"],
    ["it resets a caller without keys", "election", [() => new Fault("LINK", "reset")], "open"],
    ["the quorum port drops packets", "quorum", [DROPPED], "port-closed"],
    ["its certificate is valid", "election", [showing([-36_500, 365])], "open", TLS],
    [
      "its certificate has expired",
      "election",
      [showing([-36_500, -10_000])],
      "certificate-expired",
      TLS,
    ],
    ["it shows no certificate", "election", [CLOSES], "open", TLS],
    ["it refuses, with TLS too", "election", [REFUSED], "port-closed", TLS],
  ];
  for (const [when, port, tries, result, options] of ROWS) {
    it(`is ${result} if ${when}`, async () => {
      const { results } = await check("LFO", { [`h2 ${port}`]: tries }, options);
      assert.deepEqual(results, ["open", result, "unchecked"]);
    });
  }

  it("is not checked by a machine that reaches no such port, unless that is a member", async () => {
    const sides = { "h1 election": [DROPPED], "h2 election": [DROPPED] };
    const stranger = await check("LFx", sides, { anyHostOf: 3 });
    assert.deepEqual(stranger.results, ["unchecked", "unchecked", "unchecked"]);
    const member = await check("LF", sides, { ownHost: "h2" });
    assert.deepEqual(member.results, ["port-closed", "port-closed"]);
  });
});
