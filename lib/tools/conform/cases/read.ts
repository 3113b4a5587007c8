// Reads: exists, getData, getChildren, the counts, and every field of a Stat.

import {
  above,
  anyOrder,
  ask,
  auth,
  countChildren,
  create,
  EPHEMERAL,
  exists,
  getChildren,
  getChildren2,
  getData,
  getEphemerals,
  type Group,
  now,
  ok,
  remove,
  same,
  served,
  setData,
  text,
  whoAmI,
} from "../case.ts";
import { distinct, having, multi } from "../case.ts";
import { ErrorCode, Xid } from "../../../codec/txn/opcodes.ts";

const { NONODE } = ErrorCode;
const MANY = 10_000;
/** Together these names are longer than the packet limit. */
const longName = (at: number): string => `${"n".repeat(120)}${at}`;
const ephemeral = { flags: EPHEMERAL };

export const READ: Group = {
  name: "read",
  about: "exists, getData, getChildren, counts, the fields of a Stat",
  cases: [
    {
      id: "read/1",
      level: "must",
      title: "exists answers with all fields of the Stat",
      see: "client.md 1.4",
      about: ["exists"],
      steps: [
        ok(create("$/a", { data: text("hello") }), { as: "create" }),
        ok(create("$/a/b"), { as: "child" }),
        ask(exists("$/a"), {
          stat: {
            czxid: same("create.header.zxid"),
            mzxid: same("create.header.zxid"),
            ctime: above(1_000_000_000_000),
            mtime: same("this.stat.ctime"),
            version: 0,
            cversion: 1,
            aversion: 0,
            ephemeralOwner: "0x0",
            dataLength: 5,
            numChildren: 1,
            pzxid: same("child.header.zxid"),
          },
        }),
      ],
    },
    {
      id: "read/2",
      level: "must",
      title: "a missing node is an error",
      see: "client.md 3.7",
      about: ["exists", "getData", "getChildren"],
      steps: [
        ask(exists("$/a"), NONODE),
        ask(getData("$/a"), NONODE),
        ask(getChildren("$/a"), NONODE),
      ],
    },
    {
      id: "read/3",
      level: "must",
      title: "getData answers with the data and the same Stat as exists",
      see: "client.md 3.3",
      about: ["getData"],
      steps: [
        ok(create("$/a", { data: text("hello") })),
        ok(exists("$/a"), { as: "exists" }),
        ask(getData("$/a"), { data: text("hello"), stat: same("exists.stat") }),
      ],
    },
    {
      id: "read/4",
      level: "must",
      title: "getChildren answers with names without path, getChildren2 adds the Stat",
      see: "client.md 3.3",
      about: ["getChildren", "getChildren2"],
      steps: [
        ok(create("$/a")),
        ok(create("$/b")),
        ok(exists("$"), { as: "exists" }),
        ask(getChildren("$"), { children: anyOrder("a", "b") }),
        ask(getChildren2("$"), { children: anyOrder("a", "b"), stat: same("exists.stat") }),
        ask(getChildren("$/a"), { children: [] }),
      ],
    },
    {
      id: "read/5",
      level: "must",
      title: `${MANY} children come in one frame, also when that is longer than the packet limit`,
      see: "client.md 1.2",
      about: ["getChildren"],
      steps: [
        ...Array.from(
          { length: MANY / 1000 },
          (_, part) =>
            ok(
              multi(
                ...Array.from({ length: 1000 }, (_, i) => create(`$/${longName(1000 * part + i)}`)),
              ),
            ),
        ),
        ask(getChildren("$"), { children: distinct(MANY) }),
      ],
    },
    {
      id: "read/6",
      level: "should",
      title: "the empty path is the root for reads",
      see: "client.md 3.7",
      about: ["exists"],
      steps: [
        ok(exists("/"), { as: "root" }),
        ask(exists(""), {
          stat: { czxid: same("root.stat.czxid"), ctime: same("root.stat.ctime") },
        }),
      ],
    },
    {
      id: "read/7",
      level: "should",
      title: "a malformed path is a missing node for reads",
      see: "client.md 3.7",
      about: ["getData", "exists"],
      steps: [ok(create("$/a")), ask(getData("$/a/"), NONODE), ask(exists("no-slash"), NONODE)],
    },
    {
      id: "read/8",
      level: "must",
      title: "the root has the child zookeeper",
      see: "client.md 4.11",
      about: ["getChildren"],
      steps: [ask(getChildren("/"), { children: having("zookeeper") })],
    },
    {
      id: "read/9",
      level: "must",
      since: "3.5",
      title: "every client can read the membership in /zookeeper/config",
      see: "client.md 4.11",
      about: ["getData"],
      steps: [served(getData("/zookeeper/config"))],
    },
    {
      id: "read/10",
      level: "must",
      since: "3.6",
      title: "getAllChildrenNumber counts all nodes below a node, without itself",
      see: "client.md 3.7",
      about: ["getAllChildrenNumber"],
      steps: [
        ok(create("$/a")),
        ok(create("$/a/b")),
        ok(create("$/a/b/c")),
        ok(create("$/ab")),
        ask(countChildren("$/a"), { totalNumber: 2 }),
      ],
    },
    {
      id: "read/11",
      level: "must",
      since: "3.6",
      title: "getEphemerals lists this session's ephemeral nodes whose paths begin with a text",
      see: "client.md 3.7",
      about: ["getEphemerals"],
      steps: [
        ok(create("$/aa", ephemeral)),
        ok(create("$/ab", ephemeral)),
        ok(create("$/b", ephemeral)),
        ok(create("$/ac", ephemeral), { on: "b" }),
        ask(getEphemerals("$/a"), { ephemerals: anyOrder("$/aa", "$/ab") }),
        ask(getEphemerals("/"), { ephemerals: anyOrder("$/aa", "$/ab", "$/b") }),
      ],
    },
    {
      id: "read/12",
      level: "must",
      since: "3.7",
      title: "whoAmI names the address, and after an auth also the user",
      see: "client.md 5.5",
      about: ["whoAmI"],
      steps: [
        ask(whoAmI, { clientInfo: [{ authScheme: "ip" }] }),
        ok(auth("digest", "ann:secret"), { xid: Xid.auth }),
        ask(whoAmI, {
          clientInfo: anyOrder({ authScheme: "ip" }, { authScheme: "digest", user: "ann" }),
        }),
      ],
    },
    {
      id: "read/13",
      level: "must",
      title: "a change of a child's data changes nothing in the parent's Stat",
      see: "client.md 4.6",
      about: ["setData"],
      steps: [
        ok(create("$/a")),
        ok(exists("$"), { as: "before" }),
        served(setData("$/a", text("x"))),
        ask(exists("$"), { stat: same("before.stat") }),
      ],
    },
    {
      id: "read/14",
      level: "must",
      title: "cversion counts created and deleted children",
      see: "client.md 1.4",
      about: ["exists"],
      steps: [
        ...["a", "b", "c", "d", "e"].map((name) => ok(create(`$/${name}`))),
        ok(remove("$/a")),
        ask(exists("$"), { stat: { cversion: 6, numChildren: 4 } }),
      ],
    },
    {
      id: "read/15",
      level: "must",
      title: "the root exists",
      see: "client.md 1.4",
      about: ["exists"],
      steps: [served(exists("/"))],
    },
    {
      id: "read/16",
      level: "must",
      title: "the times of a node are milliseconds since 1970",
      see: "client.md 1.4",
      about: ["exists"],
      steps: [
        ok(create("$/a")),
        ask(exists("$/a"), { stat: { ctime: now, mtime: now } }),
        ok(setData("$/a", text("x"))),
        ask(exists("$/a"), { stat: { ctime: now, mtime: now } }),
      ],
    },
  ],
};
