// Changes of the membership. The cases join servers that do not exist, and let them leave again.

import { type Ask, ask, authSuper, events, getData, type Group, ok, setUp } from "../case.ts";
import { type Membership, reconfig, says } from "../case.ts";
import { ErrorCode, Xid } from "../../../codec/txn/opcodes.ts";

const { BADARGUMENTS, BADVERSION, MARSHALLINGERROR, NEWCONFIGNOQUORUM, NOAUTH } = ErrorCode;
const { RECONFIGDISABLED, UNIMPLEMENTED } = ErrorCode;

const CONFIG = "/zookeeper/config";
const CHANGED = 3;
const UNFIT = {
  [RECONFIGDISABLED]: "the server has reconfig switched off",
  [UNIMPLEMENTED]: "the server has no ensemble",
};
const change = (membership: Membership, answer: Ask["answer"]): Ask =>
  ask(reconfig(membership), answer, { unfit: UNFIT });
const login = ok(authSuper, { xid: Xid.auth });

const observer = "server.250=127.0.0.1:2950:3950:observer;127.0.0.1:2150";
/** So many that those who are there can be no quorum. */
const strangers = Array.from(
  { length: 12 },
  (_, i) => `server.${230 + i}=127.0.0.1:${2930 + i}:${3930 + i};127.0.0.1:${2130 + i}`,
).join(",");
const EVERYBODY = Array.from({ length: 256 }, (_, sid) => sid).join(",");
const needs = ["super", "harm"] as const;
const joined = change({ join: observer }, { data: says("^server\\.250=.*:observer;") });
const left = change({ leave: "250" }, { data: says("^(?![^]*server\\.250=)[^]*^version=") });

export const RECONFIG: Group = {
  name: "reconfig",
  about: "changes of the membership",
  cases: [
    {
      id: "reconfig/1",
      level: "must",
      since: "3.5.3",
      title: "a client without rights on the membership cannot change it",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [change({ leave: "250" }, NOAUTH)],
    },
    {
      id: "reconfig/2",
      level: "must",
      since: "3.5.3",
      needs,
      title: "a reconfig without a change answers with the membership and a Stat",
      see: "reconfig.md 1",
      about: ["reconfig"],
      steps: [login, change({}, { data: says("^version="), stat: { ephemeralOwner: "0x0" } })],
    },
    {
      id: "reconfig/3",
      level: "must",
      since: "3.5.3",
      needs,
      title: "an observer that joins has a line in the answer",
      see: "reconfig.md 1",
      about: ["reconfig"],
      steps: [login, joined, left],
    },
    {
      id: "reconfig/4",
      level: "must",
      since: "3.5.3",
      needs,
      title: "a server that is no member may leave",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [login, left],
    },
    {
      id: "reconfig/5",
      level: "must",
      since: "3.5.3",
      needs,
      title: "the last voter cannot leave",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [login, change({ leave: EVERYBODY }, BADARGUMENTS)],
    },
    {
      id: "reconfig/6",
      level: "must",
      since: "3.5.3",
      needs,
      title: "a text that is no member is an error",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [login, change({ join: "server.250=nowhere" }, BADARGUMENTS)],
    },
    {
      id: "reconfig/7",
      level: "must",
      since: "3.5.3",
      needs,
      title: "a change of another version than the present one is an error",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [login, change({ join: observer, version: "0x7fffffff00000000" }, BADVERSION)],
    },
    {
      id: "reconfig/8",
      level: "must",
      since: "3.5.3",
      needs,
      title: "a watch on /zookeeper/config reports a change",
      see: "reconfig.md 4",
      about: ["reconfig"],
      steps: [
        ok(getData(CONFIG, true), { on: "b" }),
        login,
        setUp(joined),
        events("b", [CHANGED, CONFIG]),
        left,
      ],
    },
    {
      id: "reconfig/9",
      level: "should",
      since: "3.5.3",
      needs,
      title: "texts that are empty, not null, are an error",
      see: "reconfig.md 2",
      about: ["reconfig"],
      // An ensemble of one member sends the other error.
      steps: [
        login,
        ask(reconfig({ join: "", leave: "", members: "" }), BADARGUMENTS, {
          unfit: UNFIT,
          also: [MARSHALLINGERROR],
        }),
      ],
    },
    {
      id: "reconfig/10",
      level: "must",
      since: "3.5.3",
      needs,
      title: "new voters that are not connected are refused",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [login, change({ join: strangers }, NEWCONFIGNOQUORUM)],
    },
  ],
};
