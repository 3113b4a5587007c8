// The exit code and the message of `zkpeer step-down` for each outcome. The members are mocks, so
// that the test decides who wins. system/cli/step_down_test.ts has real members.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { selfTestLine } from "../../lib/server/admin/self_test_report.ts";
import { adminAnswer, httpAnswer, srvrAnswer } from "../support/fakes/answers.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { selfTestReport } from "../support/fakes/self_test_reports.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";
const MODES = { L: "leader", J: "leader", F: "follower", H: "follower", S: "standalone" };

/**
 * A letter for each member: a Leader, a Java leader, a Follower, one with too few Handles, a
 * Standalone server, l if it looks, or c if it closes each connection. They are as `after` says once
 * member 1 has got the request. It has its AdminServer on its client port.
 */
async function stepDown(before, args, { after = before, answer = { error: null }, interrupts }) {
  const interrupt = new AbortController();
  let [letters, requests] = [before, 0];
  const answerOf = (at, request) => {
    if (interrupts !== undefined && request.startsWith(interrupts)) interrupt.abort();
    if (request.startsWith("POST")) {
      [letters, requests] = [after, requests + 1];
      return httpAnswer(answer);
    }
    const [letter, sid] = [letters[at], at + 1];
    if (letter === "c") return "";
    const page = adminAnswer(request, { sid, port: ports[at], voters: [`127.0.0.1:${spare[0]}`] });
    if (page !== null) return page;
    if (letter === "l") return NOT_SERVING;
    if (request === "conf") {
      return `serverId=${sid}\nmembership: \n${lines.join("\n")}\nversion=0\n`;
    }
    if (!request.startsWith("srvr")) return "\n";
    if (letter === "J") return srvrAnswer("leader", "3.9.5-abc");
    const failures = letter === "H" ? ["few-handles"] : [];
    return srvrAnswer(MODES[letter]) + selfTestLine(selfTestReport({ failures }));
  };
  const listen = async (answer) => {
    const server = createServer((socket) =>
      socket.on("error", () => {}).once("data", (data) => socket.end(answer(`${data}`)))
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    return server;
  };
  const servers = await Promise.all(
    [...before].map((_, at) => listen((text) => answerOf(at, text))),
  );
  const others = await Promise.all([...before, ...before].map(() => listen(() => "")));
  const [ports, spare] = [servers, others].map((some) => some.map((one) => one.address().port));
  const lines = ports.map((port, at) =>
    `server.${at + 1}=127.0.0.1:${spare[2 * at]}:${spare[2 * at + 1]};${port}`
  );
  try {
    const target = before === "S" ? `127.0.0.1:${ports[0]}` : lines.join();
    const words = [target, "--timeout", "30", "--admin-port", `${ports[0]}`, ...args];
    const io = fakeIo({}, "/", false, interrupt.signal);
    return { ...await runHere(["step-down", ...words], io), requests };
  } finally {
    for (const server of [...servers, ...others]) server.close();
  }
}

describe("zkpeer step-down", () => {
  const TO_2 = ["--to", "2"];
  const ASKED = [
    ["another member wins", [], { after: "FFL" }, 0, /stepped down; member 3 leads/],
    ["the wanted member wins", TO_2, { after: "FLF" }, 0, /stepped down; member 2 leads/],
    ["another than the wanted member wins", TO_2, { after: "FFL" }, 1, /member 3 leads, not 2/],
    ["the leader wins again", [], {}, 1, /was elected again/],
    ["no leader is seen", [], { after: "lll", interrupts: "POST" }, 1, /no leader was seen/],
    ["the leader refuses", [], { answer: { error: "no" } }, 1, /did not step down: no\n/],
    ["the answer has no result", [], { after: "FLF", answer: {} }, 1, /may have stepped down/],
  ];
  const UNASKED = [
    ["the wanted member leads", "LFl", ["--to", "1"], 0, /member 1 leads already/],
    ["it leads without a quorum", "Lll", ["--to", "1"], 1, /no quorum was seen/],
    ["nobody leads", "lll", [], 1, /no single leader was found: .+; .+; see zkpeer status/],
    ["nobody leads, and one member is at fault", "lcl", [], 1, /leader was found: member 2 /],
    ["two members lead", "LLF", [], 1, /no single leader was found: members 1, 2/],
    ["the server stands alone", "S", [], 1, /stands alone/],
    ["the leader is a Java server", "JFF", [], 1, /still leads: it is a Java server/],
    ["the wanted member has no vote", "LFF", ["--to", "7"], 2, /the voters are 1, 2, 3/],
    ["the wanted member does not follow", "LlFFF", TO_2, 1, /2 was not seen to follow/],
    ["the others are no quorum", "LFl", [], 1, /could not take over: 1 of 3/],
    ["a follower fails a self-test", "LFH", [], 1, /could not take over: .*3: few-handles/],
    ["it is interrupted during its checks", "LFF", [], 1, /interrupted/, { interrupts: "srvr" }],
  ];
  const check = ({ code, out, err, requests }, wanted, text) => {
    const [said, other] = wanted.code === 0 ? [out, err] : [err, out];
    assert.deepEqual({ code, requests, other }, { ...wanted, other: "" }, out + err);
    assert.match(said, text);
  };
  for (const [when, args, story, code, text] of ASKED) {
    it(`ends with ${code} if ${when}`, async () =>
      check(await stepDown("LFF", args, story), { code, requests: 1 }, text));
  }
  for (const [when, letters, args, code, text, story = {}] of UNASKED) {
    it(`ends with ${code} and changes nothing if ${when}`, async () =>
      check(await stepDown(letters, args, story), { code, requests: 0 }, text));
  }
});
