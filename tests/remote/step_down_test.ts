// To which AdminServer a request to step down goes, with which login, and who leads afterwards
// (leader_changes.md, "Move the leadership").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { askToStepDown, nextLeader } from "../../lib/tools/remote/step_down.ts";
import { adminAnswer, httpAnswer, srvrAnswer } from "../support/fakes/answers.ts";
import { fakeNetwork, REFUSED } from "../support/fakes/network.ts";
import { FakeTime } from "../support/fakes/time.ts";

const placeOf = (sid, host = `h${sid}`) => ({ sid, client: { host, port: 2181 }, admin: null });
const VOTERS = ["h1:2888", "h2:2888", "other:2888"];
const DONE = httpAnswer({ error: null });
const admin = ({ port = 2181, voters = VOTERS, answer = DONE } = {}) => (request) =>
  adminAnswer(request, { sid: 1, port, voters }) ?? answer;
const PASSWORD = { user: "ann", password: "secret" };

/** `plain` and `tls` have the sides of the ports. Without `tls`, the caller has no stores. */
async function ask({ plain = {}, tls, digest, sasl, host = "h1", ...asked }) {
  const time = new FakeTime();
  const plainNetwork = fakeNetwork(time, ({ port }) => plain[port] ?? REFUSED);
  const network = tls ? fakeNetwork(time, ({ port }) => tls[port] ?? (() => "")) : plainNetwork;
  const remote = { network, plainNetwork, digest, sasl, newClock: time.newClock };
  const { kind, why } = await time.finish(askToStepDown(remote, {
    leader: placeOf(1n, host),
    adminPorts: [8080],
    quorumPorts: ["h1:2888", "other:2888"],
    successor: null,
    hasCertificate: false,
    within: 2000,
    ...asked,
  }));
  const posts = [...new Set([...network.dials, ...plainNetwork.dials])].flatMap(({ to, link }) => {
    const [, page, login] = /^POST \/commands\/(\S+)[^]*Authorization: (.*)/.exec(link.written) ??
      [];
    return page === undefined ? [] : `${to.port} ${page} ${login}`;
  });
  return { text: `${kind}: ${why}`, posts };
}

describe("a request to step down", () => {
  const own = { 8080: admin() };
  const SENT = [
    ["names the successor", { plain: own, successor: 2n }, "8080 step_down?to=2 ip"],
    ["has the password", { plain: own, digest: PASSWORD }, "8080 step_down digest ann:secret"],
    ["has the certificate over TLS", { tls: own, hasCertificate: true }, "8080 step_down x509"],
    [
      "has the address without TLS",
      { plain: own, tls: {}, hasCertificate: true },
      "8080 step_down ip",
    ],
    [
      "has the password over TLS",
      { tls: own, digest: PASSWORD },
      "8080 step_down digest ann:secret",
    ],
    ["has the password without TLS on this machine", {
      ...{ plain: own, tls: {}, digest: PASSWORD, host: "127.0.0.1" },
    }, "8080 step_down digest ann:secret"],
    [
      "has the SASL password over TLS",
      { tls: own, sasl: PASSWORD },
      "8080 step_down digest ann:secret",
    ],
    [
      "has the SASL password on this machine",
      { plain: own, sasl: PASSWORD, host: "127.0.0.1" },
      "8080 step_down digest ann:secret",
    ],
    [
      "never has the SASL password in the clear",
      { plain: own, sasl: PASSWORD },
      "8080 step_down ip",
    ],
    ["has no SASL password that a header cannot hold", {
      tls: own,
      sasl: { user: "ann", password: "a b" },
    }, "8080 step_down ip"],
    ["prefers the certificate to the SASL password", {
      tls: own,
      sasl: PASSWORD,
      hasCertificate: true,
    }, "8080 step_down x509"],
    ["prefers the digest password to the SASL one", {
      tls: own,
      sasl: { user: "bob", password: "b" },
      digest: PASSWORD,
    }, "8080 step_down digest ann:secret"],
    ["goes to the port that is the leader's", {
      plain: { 1: admin({ port: 2182 }), 2: admin({ voters: [] }), ...own },
      adminPorts: [1, 2, 8080],
    }, "8080 step_down ip"],
  ];
  for (const [claim, options, post] of SENT) {
    it(claim, async () => {
      assert.deepEqual(await ask(options), { text: "done: undefined", posts: [post] });
    });
  }

  const at = (side) => ({ plain: { 8080: side } });
  const UNSENT = [
    ["no port is known", { adminPorts: [] }, /is off, by the zoo.cfg.*enableServer=true/],
    ["nothing listens", {}, /off or out of reach.*enableServer=true/],
    ["the AdminServer is silent", at(() => null), /did not answer in time; raise --timeout/],
    ["it takes only TLS", at(() => ""), /not at h1:8080.*needs --trust-store/],
    ["it is another member's", at(admin({ port: 2182 })), /another server.*--admin-port$/],
    ["it is another ensemble's", at(admin({ voters: ["h1:2888"] })), /another ensemble/],
    ["it hides its voters", at((text) => /voting/.test(text) ? null : admin()(text)), /in time/],
    ["the password would be in the clear", { plain: own, tls: {}, digest: PASSWORD }, /the clear/],
    ["the password would break the request", {
      plain: own,
      digest: { user: "ann", password: "a\r\nb" },
    }, /printable ASCII/],
  ];
  for (const [when, options, why] of UNSENT) {
    it(`is not sent if ${when}`, async () => {
      const { text, posts } = await ask(options);
      assert.match(text, new RegExp(`^refused: .*${why.source}`));
      assert.deepEqual(posts, []);
    });
  }

  const ANSWERS = [
    ["the leader's reason", httpAnswer({ error: "no quorum" }), /^refused: no quorum$/],
    ["a wrong login", httpAnswer({ error: "no" }, 401), /^refused: no \(log in with --auth/],
    ["too few rights", httpAnswer({ error: "no" }, 403), /^refused: no \(log in with --auth/],
    ["an answer without a result", httpAnswer({}), /^unknown: its answer has no result/],
    ["a missing answer", null, /^unknown: .*in time/],
  ];
  for (const [what, answer, result] of ANSWERS) {
    it(`tells of ${what}`, async () =>
      assert.match((await ask(at(admin({ answer })))).text, result));
  }
});

describe("the search for the next leader", () => {
  /** Member 1 is silent, 2 follows, and 3 leads from that time on. */
  const ROWS = [
    ["finds it without waiting for a silent member", 200, Infinity, [3n, 200]],
    ["ends when its time is over", Infinity, Infinity, [null, 1000]],
    ["ends at an interrupt", 200, 120, [null, 150]],
  ];
  for (const [claim, leadsAt, abortsAt, wanted] of ROWS) {
    it(claim, async () => {
      const [time, interrupt] = [new FakeTime(), new AbortController()];
      if (abortsAt < Infinity) time.proc.after(abortsAt, () => interrupt.abort());
      const network = fakeNetwork(time, ({ host }) => () => {
        if (host === "h1") return null;
        return srvrAnswer(host === "h3" && time.now >= leadsAt ? "leader" : "follower");
      });
      const remote = { network, plainNetwork: network, newClock: time.newClock };
      const places = [1n, 2n, 3n].map((sid) => placeOf(sid));
      const found = await time.finish(nextLeader(remote, places, 1000, interrupt.signal));
      assert.deepEqual([found, time.now], wanted);
    });
  }
});
