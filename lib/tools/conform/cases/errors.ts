// Which error is answered when two things are wrong at once, and that an error affects only its own
// request.

import {
  acl,
  ALL,
  ask,
  check,
  closed,
  create,
  exists,
  type Group,
  ok,
  OWNER,
  served,
} from "../case.ts";
import { connect, createContainer, rawRequest, sync, together } from "../case.ts";
import { READ, reconfig, remove, setACL, setData, text } from "../case.ts";
import { ErrorCode, OpCode } from "../../../codec/txn/opcodes.ts";

const {
  BADVERSION,
  INVALIDACL,
  NOAUTH,
  NONODE,
  NOTREADONLY,
  RECONFIGDISABLED,
  THROTTLEDOP,
  UNIMPLEMENTED,
} = ErrorCode;
const READ_ONLY = [acl(READ, "world", "anyone"), OWNER];

const RECONFIG_IS_ON = "the server has reconfig switched on";
const WITH_RECONFIG = {
  0: RECONFIG_IS_ON,
  [UNIMPLEMENTED]: RECONFIG_IS_ON,
  [NOAUTH]: RECONFIG_IS_ON,
};

export const ERRORS: Group = {
  name: "errors",
  about: "which of two errors is reported",
  cases: [
    {
      id: "errors/1",
      level: "must",
      title: "after an error the connection goes on",
      see: "client.md 3.1",
      steps: [
        ask(remove("$/a"), NONODE),
        ask(setData("$/a", text("x")), NONODE),
        ask(create("$/a"), { path: "$/a" }),
      ],
    },
    {
      id: "errors/2",
      level: "should",
      title: "create reports an invalid access list before a missing parent",
      see: "client.md 3.7",
      about: ["access lists"],
      steps: [ask(create("$/a/b", { acl: [acl(ALL, "world", "somebody")] }), INVALIDACL)],
    },
    {
      id: "errors/3",
      level: "should",
      title: "create reports missing rights before an existing path",
      see: "client.md 3.7",
      about: ["access lists"],
      steps: [
        ok(create("$/a")),
        ok(create("$/a/b")),
        ok(setACL("$/a", READ_ONLY)),
        ask(create("$/a/b"), NOAUTH),
      ],
    },
    {
      id: "errors/5",
      level: "should",
      title: "setData reports missing rights before a wrong version",
      see: "client.md 3.7",
      about: ["access lists"],
      steps: [ok(create("$/a", { acl: READ_ONLY })), ask(setData("$/a", text("x"), 9), NOAUTH)],
    },
    {
      id: "errors/6",
      level: "should",
      title: "delete reports a wrong version before children",
      see: "client.md 3.7",
      about: ["delete"],
      steps: [
        ok(create("$/a")),
        ok(create("$/a/b")),
        ask(remove("$/a", 9), BADVERSION),
        served(exists("$/a")),
      ],
    },
    {
      id: "errors/7",
      level: "should",
      since: "3.8.5, 3.9.3",
      title: "a check outside a multi is refused, then the connection is closed",
      see: "client.md 3.3",
      about: ["check"],
      steps: [ask(check("$", 0), UNIMPLEMENTED), closed("a")],
    },
    {
      id: "errors/8",
      level: "should",
      since: "3.8.7, 3.9.6",
      needs: ["harm"],
      title: "a client cannot use the request with which servers delete containers",
      see: "client.md 3.3",
      about: ["deleteContainer"],
      steps: [
        ok(createContainer("$/a")),
        ask({ ...sync("$/a"), op: OpCode.deleteContainer, recordOf: OpCode.sync }, UNIMPLEMENTED, {
          also: ["closed"],
        }),
        closed("a"),
        served(exists("$/a"), { on: "b" }),
      ],
    },
    {
      id: "errors/9",
      level: "must",
      since: "3.5.3",
      title: "reconfig is refused where it is switched off",
      see: "reconfig.md 2",
      about: ["reconfig"],
      steps: [ask(reconfig({ leave: "250" }), RECONFIGDISABLED, { unfit: WITH_RECONFIG })],
    },
    {
      id: "errors/10",
      level: "must",
      needs: ["minority"],
      title: "a write on a read-only server is an error",
      see: "client.md 2.8",
      steps: [
        connect("a", {}, { readOnly: true }, {
          readOnly: true,
          at: "minority",
          elseUnfit: "the server gives no read-only sessions",
        }),
        ask(remove("/zkpeer-conform-none"), NOTREADONLY),
        served(exists("/")),
      ],
    },
    {
      id: "errors/11",
      level: "should",
      since: "3.7",
      title: "a request that waits too long for its turn is an error, and the connection goes on",
      see: "client.md 8.7",
      steps: [
        together(
          ...Array.from({ length: 500 }, () => served(exists("/"), { also: [THROTTLEDOP] })),
        ),
        served(exists("/"), { also: [THROTTLEDOP] }),
      ],
    },
    {
      id: "errors/12",
      level: "should",
      since: "3.5.1",
      needs: ["harm"],
      java: "makes a session",
      title: "a client cannot use the request with which servers make sessions",
      see: "client.md 3.3",
      about: ["createSession"],
      steps: [ask(rawRequest(OpCode.createSession, "00002710"), UNIMPLEMENTED), closed("a")],
    },
  ],
};
