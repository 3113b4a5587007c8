// How `status` gets the results of self-tests, and when it waits for them (status.md, "Self-tests").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { selfTestLine } from "../../lib/server/admin/self_test_report.ts";
import { selfTestRequest } from "../../lib/server/admin/self_test_request.ts";
import { withSelfTestReports } from "../../lib/tools/remote/self_test_reports.ts";
import { seenMember, selfTestReport } from "../support/fakes/self_test_reports.ts";
import { FakeTime } from "../support/fakes/time.ts";

const REQUESTS = { [selfTestRequest(30_000)]: "repeat", [selfTestRequest(null)]: "tell" };
const BARE = "Mode: follower\n";
const tells = (told, head = BARE) => head + selfTestLine(selfTestReport(told));
const [PASSED, OPEN] = [tells(), tells({ doubts: ["few-handles"] })];
const FAILED = tells({ failures: ["few-handles"] });
const SLOW = { state: "slow", why: "" };

describe("a look with 200 ms for tests", () => {
  /** The member, its answers (the last one repeats), the requests to it, and the result. */
  const ROWS = [
    ["does not ask Java", "java", [], "", null],
    ["does not ask a member that is down", "unreachable", [], "", null],
    ["asks a zkpeer once", "zkpeer", [PASSED], "repeat", ""],
    ["waits for an open test", "zkpeer", [OPEN, FAILED], "repeat tell", "failures few-handles"],
    [
      "keeps a doubt when its time is over",
      "zkpeer",
      [OPEN],
      "repeat tell tell",
      "doubts few-handles",
    ],
    [
      "does not wait for the test of a member that is down",
      "zkpeer",
      [
        tells({ doubts: ["election 9"] }),
      ],
      "repeat",
      "doubts election-port-unreachable",
    ],
    ["asks again if the results are left out", "zkpeer", [BARE, PASSED], "repeat repeat", ""],
    ["gives up after three such answers", "zkpeer", [BARE], "repeat repeat repeat", null],
    ["repeats a request that was lost", "zkpeer", [SLOW, PASSED], "repeat repeat", ""],
    ["doubts a silent zkpeer", "zkpeer", [SLOW], "repeat repeat repeat", "doubts disk-fails"],
    [
      "doubts a zkpeer that has stopped serving",
      "zkpeer",
      [
        tells({}, ""),
      ],
      "repeat repeat repeat",
      "doubts disk-fails",
    ],
    [
      "takes only the failures of a member that looks",
      "looking",
      [
        tells({ failures: ["port-closed"], doubts: ["few-handles"] }, ""),
      ],
      "tell",
      "failures port-closed",
    ],
    ["has nothing from a silent member that looks", "looking", [SLOW], "tell", null],
  ];
  for (const [claim, kind, answers, requests, wanted] of ROWS) {
    it(claim, async () => {
      const [time, asked] = [new FakeTime(), []];
      const ask = (request, _within, { admin }) => {
        assert.equal(admin, null, "the page of an AdminServer has no results");
        return answers[asked.push(REQUESTS[request]) - 1] ?? answers.at(-1);
      };
      const probe = { place: { admin: {} }, ask };
      const member = seenMember(1, kind === "java" || kind === "zkpeer" ? "leader" : kind, {
        probe,
      });
      member.facts.isZkpeer = kind === "zkpeer";
      const rows = [member, seenMember(2, "follower")];
      const [{ selfTestReport }] = await time.finish(
        withSelfTestReports(time, rows, 30_000, () => 200 - time.now),
      );
      const found = selfTestReport &&
        ["failures", "doubts"].flatMap((key) =>
          selfTestReport[key].map(({ code }) => `${key} ${code}`)
        )
          .join();
      assert.deepEqual([asked.join(" "), found], [requests, wanted]);
    });
  }
});
