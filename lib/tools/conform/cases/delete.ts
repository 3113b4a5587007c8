// delete: its checks, and what it changes on the parent.

import { ask, create, exists, type Group, ok, OWNER, READ, remove, same } from "../case.ts";
import { acl, since } from "../case.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";

const { BADARGUMENTS, BADVERSION, NOAUTH, NONODE, NOTEMPTY } = ErrorCode;

const WRONG_VERSION = 1_000_000;

export const DELETE: Group = {
  name: "delete",
  about: "delete and its refusals",
  cases: [
    {
      id: "delete/1",
      level: "must",
      title: "delete is answered without a body, and the node is gone",
      see: "client.md 3.3",
      about: ["delete"],
      steps: [ok(create("$/a")), ask(remove("$/a"), null), ask(exists("$/a"), NONODE)],
    },
    {
      id: "delete/2",
      level: "must",
      title: "a missing node is an error",
      see: "client.md 3.7",
      about: ["delete"],
      steps: [ask(remove("$/a"), NONODE)],
    },
    {
      id: "delete/3",
      level: "must",
      title: "a wrong version is an error, the right one is not",
      see: "client.md 3.7",
      about: ["delete"],
      steps: [ok(create("$/a")), ask(remove("$/a", 1), BADVERSION), ask(remove("$/a", 0), null)],
    },
    {
      id: "delete/4",
      level: "must",
      title: "a node with children is not deleted",
      see: "client.md 3.7",
      about: ["delete"],
      steps: [ok(create("$/a")), ok(create("$/a/b")), ask(remove("$/a"), NOTEMPTY)],
    },
    {
      id: "delete/5",
      level: "must",
      title: "the root and /zookeeper cannot be deleted",
      see: "client.md 4.11",
      about: ["delete"],
      // A server that would delete them finds a wrong version.
      steps: [
        ask(remove("/", WRONG_VERSION), BADARGUMENTS),
        ask(remove("/zookeeper", WRONG_VERSION), BADARGUMENTS),
      ],
    },
    {
      id: "delete/6",
      level: "must",
      title: "a delete changes cversion, number of children and pzxid of the parent, nothing else",
      see: "client.md 4.5",
      about: ["delete"],
      steps: [
        ok(create("$/a")),
        ok(exists("$"), { as: "before" }),
        ask(remove("$/a"), null, { as: "delete" }),
        ask(exists("$"), {
          stat: {
            mzxid: same("before.stat.mzxid"),
            mtime: same("before.stat.mtime"),
            version: same("before.stat.version"),
            cversion: same("before.stat.cversion", 1),
            numChildren: same("before.stat.numChildren", -1),
            pzxid: same("delete.header.zxid"),
          },
        }),
      ],
    },
    {
      id: "delete/7",
      level: "should",
      title: "without the right to delete, a missing node is not told from another",
      see: "client.md 3.7",
      about: ["access lists"],
      steps: [
        ok(create("$/a", { acl: [acl(READ, "world", "anyone"), OWNER] })),
        ask(remove("$/a/b"), since("3.6", NOAUTH, NONODE)),
      ],
    },
  ],
};
