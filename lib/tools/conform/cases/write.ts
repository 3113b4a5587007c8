// setData and sync.

import {
  above,
  ask,
  create,
  exists,
  getData,
  type Group,
  ok,
  opened,
  ping,
  same,
  setData,
  sync,
  text,
} from "../case.ts";
import { ErrorCode, Xid } from "../../../codec/txn/opcodes.ts";

const { BADVERSION, NONODE } = ErrorCode;

export const WRITE: Group = {
  name: "write",
  about: "setData and sync",
  cases: [
    {
      id: "write/1",
      level: "must",
      title: "setData raises the version by one, and only the mzxid is that of the reply",
      see: "client.md 4.6",
      about: ["setData"],
      steps: [
        ok(create("$/a"), { as: "create" }),
        ask(setData("$/a", text("one")), {
          stat: {
            czxid: same("create.header.zxid"),
            mzxid: same("this.header.zxid"),
            pzxid: same("create.header.zxid"),
            version: 1,
            cversion: 0,
            aversion: 0,
            dataLength: 3,
          },
        }, { as: "first" }),
        ask(setData("$/a", text("two"), same("first.stat.version")), {
          stat: {
            ctime: same("first.stat.ctime"),
            mzxid: same("this.header.zxid"),
            mtime: above("first.stat.mtime", -1),
            version: 2,
          },
        }),
        ask(getData("$/a"), { data: text("two"), stat: { version: 2 } }),
      ],
    },
    {
      id: "write/2",
      level: "must",
      title: "a wrong version is an error that leaves the data; a missing node is an error too",
      see: "client.md 3.7",
      about: ["setData"],
      steps: [
        ok(create("$/a", { data: text("old") })),
        ask(setData("$/a", text("new"), 1), BADVERSION),
        ask(getData("$/a"), { data: text("old"), stat: { version: 0 } }),
        ask(setData("$/b", text("new")), NONODE),
      ],
    },
    {
      id: "write/3",
      level: "must",
      title: "data may be set to null",
      see: "client.md 1.1",
      about: ["setData"],
      steps: [
        ok(create("$/a", { data: text("x") })),
        ask(setData("$/a", null), { stat: { dataLength: 0, version: 1 } }),
        ask(getData("$/a"), { data: null }),
      ],
    },
    {
      id: "write/4",
      level: "must",
      title: "sync gives the path back, also that of a missing node",
      see: "client.md 3.7",
      about: ["sync"],
      steps: [ask(sync("$"), { path: "$" }), ask(sync("$/a"), { path: "$/a" })],
    },
    {
      id: "write/5",
      level: "must",
      needs: ["second"],
      title: "a read behind a sync at another member sees the write",
      see: "client.md 8.5",
      about: ["sync"],
      steps: [
        ok(create("$/a")),
        opened("b", {}, { at: "second" }),
        ok(setData("$/a", text("new"))),
        ask(sync("$/a"), { path: "$/a" }, { on: "b" }),
        ask(getData("$/a"), { data: text("new") }, { on: "b" }),
      ],
    },
    {
      id: "write/6",
      level: "should",
      title: "a write that fails takes a zxid as well",
      see: "client.md 3.8",
      about: ["setData"],
      steps: [
        ok(ping, { xid: Xid.ping, as: "before" }),
        ask(setData("$/a", text("x")), NONODE, { header: { zxid: above("before.header.zxid") } }),
        ask(exists("$/a"), NONODE),
      ],
    },
  ],
};
