// create in all forms: what is answered, what it changes on the parent, names, and refusals.

import {
  ask,
  create,
  create2,
  createContainer,
  createTTL,
  EPHEMERAL,
  exists,
  type Group,
  numbered,
  ok,
  remove,
  same,
  SEQUENTIAL,
  served,
} from "../case.ts";
import { OPEN, until } from "../case.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";

const {
  BADARGUMENTS,
  INVALIDACL,
  MARSHALLINGERROR,
  NOCHILDRENFOREPHEMERALS,
  NODEEXISTS,
  NONODE,
  UNIMPLEMENTED,
} = ErrorCode;
/** Servers look for such nodes once a minute. */
const CHECKS_SECONDS = 130;
const ephemeral = { flags: EPHEMERAL };
const sequential = { flags: SEQUENTIAL };
const WITH_TTL = { 0: "the server has TTL nodes switched on" };
const WITHOUT_TTL = { [UNIMPLEMENTED]: "the server has TTL nodes switched off" };
const ZXID = same("this.header.zxid");

export const CREATE: Group = {
  name: "create",
  about: "create, create2 and createContainer",
  cases: [
    {
      id: "create/1",
      level: "must",
      title: "create answers with the path and nothing else",
      see: "client.md 3.3",
      about: ["create"],
      steps: [ask(create("$/a"), { path: "$/a" })],
    },
    {
      id: "create/2",
      level: "must",
      since: "3.5",
      title: "create2 answers with the path and a Stat whose zxids are that of the reply",
      see: "client.md 3.3",
      about: ["create2"],
      steps: [
        ask(create2("$/a"), {
          path: "$/a",
          stat: {
            czxid: ZXID,
            mzxid: ZXID,
            pzxid: ZXID,
            mtime: same("this.stat.ctime"),
            version: 0,
            cversion: 0,
            aversion: 0,
            ephemeralOwner: "0x0",
            dataLength: 0,
            numChildren: 0,
          },
        }),
      ],
    },
    {
      id: "create/3",
      level: "must",
      title: "a path that exists is an error",
      see: "client.md 3.7",
      about: ["create"],
      steps: [ok(create("$/a")), ask(create("$/a"), NODEEXISTS)],
    },
    {
      id: "create/4",
      level: "must",
      title: "a missing parent is an error",
      see: "client.md 3.7",
      about: ["create"],
      steps: [ask(create("$/a/b"), NONODE)],
    },
    {
      id: "create/5",
      level: "must",
      title: "an ephemeral node has no children",
      see: "client.md 3.7",
      about: ["ephemeral nodes"],
      steps: [served(create("$/a", ephemeral)), ask(create("$/a/b"), NOCHILDRENFOREPHEMERALS)],
    },
    {
      id: "create/6",
      level: "must",
      title: "the owner of an ephemeral node is its session, that of another node is 0",
      see: "client.md 4.4",
      about: ["ephemeral nodes"],
      steps: [
        served(create("$/a", ephemeral)),
        ok(create("$/b")),
        ask(exists("$/a"), { stat: { ephemeralOwner: same("a.sessionId") } }),
        ask(exists("$/b"), { stat: { ephemeralOwner: "0x0" } }),
      ],
    },
    {
      id: "create/7",
      level: "should",
      title:
        "numbers of sequential nodes have ten digits and also count the parent's other children",
      see: "client.md 4.3",
      about: ["sequential nodes"],
      steps: [
        ask(create("$/n-", sequential), { path: "$/n-0000000000" }),
        ask(create("$/n-", sequential), { path: "$/n-0000000001" }),
        ok(create("$/other")),
        ask(create("$/n-", sequential), { path: "$/n-0000000003" }),
      ],
    },
    {
      id: "create/8",
      level: "must",
      title: "numbers of sequential nodes go on after all children were deleted",
      see: "client.md 4.3",
      about: ["sequential nodes"],
      steps: [
        ask(create("$/n-", sequential), { path: numbered("$/n-") }, { as: "first" }),
        ok(remove(same("first.path"))),
        ask(create("$/n-", sequential), { path: numbered("$/n-", "first.path") }),
      ],
    },
    {
      id: "create/9",
      level: "must",
      title: "the name of a sequential node may consist of its number",
      see: "client.md 4.3",
      about: ["sequential nodes"],
      steps: [ask(create("$/", sequential), { path: numbered("$/") })],
    },
    {
      id: "create/10",
      level: "must",
      title: "a create changes cversion, number of children and pzxid of the parent, nothing else",
      see: "client.md 4.2",
      about: ["create"],
      steps: [
        ok(exists("$"), { as: "before" }),
        served(create("$/a"), { as: "create" }),
        ask(exists("$"), {
          stat: {
            czxid: same("before.stat.czxid"),
            mzxid: same("before.stat.mzxid"),
            ctime: same("before.stat.ctime"),
            mtime: same("before.stat.mtime"),
            version: same("before.stat.version"),
            cversion: same("before.stat.cversion", 1),
            aversion: same("before.stat.aversion"),
            numChildren: same("before.stat.numChildren", 1),
            pzxid: same("create.header.zxid"),
          },
        }),
      ],
    },
    {
      id: "create/11",
      level: "must",
      title: "a path must not end in a slash, and no name may be . or ..",
      see: "client.md 4.1",
      about: ["create"],
      steps: [
        ok(create("$/a")),
        ask(create("$/a/"), BADARGUMENTS),
        ask(create("$/a/."), BADARGUMENTS),
        ask(create("$/a/.."), BADARGUMENTS),
      ],
    },
    {
      id: "create/12",
      level: "should",
      title: "an empty name within a path is a missing parent",
      see: "client.md 3.7",
      about: ["create"],
      steps: [ok(create("$/a")), ask(create("$/a//b"), NONODE)],
    },
    {
      id: "create/13",
      level: "should",
      title: "the root exists, // is no path, and a path of null is no request",
      see: "client.md 3.7",
      about: ["create"],
      steps: [
        ask(create("/"), NODEEXISTS),
        ask(create("//"), BADARGUMENTS),
        ask(
          { ...create(""), record: { path: null, data: "", acl: OPEN, flags: 0 } },
          MARSHALLINGERROR,
        ),
        served(exists("/")),
      ],
    },
    {
      id: "create/14",
      level: "must",
      since: "3.5",
      title: "control characters and private characters are not allowed in names",
      see: "client.md 4.1",
      about: ["create"],
      steps: ["\u0001", "\u001f", "\u007f", "\uf8ff"].map((character) =>
        ask(create(`$/x${character}`), BADARGUMENTS)
      ),
    },
    {
      id: "create/15",
      level: "must",
      title: "an empty access list is an error",
      see: "client.md 5.3",
      about: ["access lists"],
      steps: [ask(create("$/a", { acl: [] }), INVALIDACL), ask(exists("$/a"), NONODE)],
    },
    {
      id: "create/16",
      level: "should",
      title: "an unknown flag is an error",
      see: "client.md 3.7",
      about: ["create"],
      steps: [ask(create("$/a", { flags: 9 }), BADARGUMENTS)],
    },
    {
      id: "create/17",
      level: "must",
      since: "3.5.1",
      needs: ["slow"],
      title: "a container disappears some time after its last child",
      see: "client.md 4.10",
      about: ["createContainer"],
      steps: [
        served(createContainer("$/a")),
        ok(create("$/a/b")),
        ok(remove("$/a/b")),
        until(ask(exists("$/a"), NONODE), CHECKS_SECONDS),
      ],
    },
    {
      id: "create/18",
      level: "should",
      since: "3.5.1",
      title: "the owner of a container is 0",
      see: "client.md 4.4",
      about: ["createContainer"],
      steps: [ask(createContainer("$/a"), { path: "$/a", stat: { ephemeralOwner: "0x0" } })],
    },
    {
      id: "create/19",
      level: "must",
      since: "3.5.4",
      title: "createTTL is refused where TTL nodes are off, and the connection goes on",
      see: "client.md 3.7",
      about: ["createTTL"],
      steps: [ask(createTTL("$/a", 1000), UNIMPLEMENTED, { unfit: WITH_TTL }), served(exists("$"))],
    },
    {
      id: "create/20",
      level: "must",
      since: "3.5.4",
      needs: ["slow"],
      title: "a node with a time to live disappears after it",
      see: "client.md 4.10",
      about: ["createTTL"],
      steps: [
        ask(createTTL("$/a", 1_000), { path: "$/a" }, { unfit: WITHOUT_TTL }),
        until(ask(exists("$/a"), NONODE), CHECKS_SECONDS),
      ],
    },
    {
      id: "create/21",
      level: "must",
      since: "3.5.4",
      title: "a TTL must be above 0 and at most 1099511627775",
      see: "client.md 3.7",
      about: ["createTTL"],
      steps: [
        ask(createTTL("$/a", 0), BADARGUMENTS, { unfit: WITHOUT_TTL }),
        ask(createTTL("$/b", 1_099_511_627_776), BADARGUMENTS),
      ],
    },
    {
      id: "create/22",
      level: "must",
      since: "3.5.4",
      needs: ["harm", "restart"],
      java: "ends",
      title:
        "createTTL with the flag of another kind and ttl -1 is answered, and the server goes on",
      see: "client.md 4.4",
      about: ["createTTL"],
      steps: [
        ask(createTTL("$/a", -1, 0), BADARGUMENTS, { also: [0, UNIMPLEMENTED, MARSHALLINGERROR] }),
        served(create("$/b"), { on: "b" }),
      ],
    },
  ],
};
