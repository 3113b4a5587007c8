// Access lists: which right each operation needs, which lists are valid, and what getACL shows.

import {
  acl,
  ALL,
  ask,
  auth,
  create,
  exists,
  getACL,
  getData,
  type Group,
  ok,
  OPEN,
  OWNER,
  READ,
  remove,
  same,
  served,
  setACL,
  setData,
  since,
  text,
} from "../case.ts";
import { digestIdOf } from "../../../server/auth/mod.ts";
import { ErrorCode, Xid } from "../../../codec/txn/opcodes.ts";

const { BADVERSION, INVALIDACL, NOAUTH } = ErrorCode;
const WRITE = 2;
const ANY_IPV4 = [acl(ALL, "ip", "0.0.0.0/1"), acl(ALL, "ip", "128.0.0.0/1")];
const ANY_IP = since(
  "3.9.4",
  [...ANY_IPV4, acl(ALL, "ip", "::/1"), acl(ALL, "ip", "8000::/1")],
  ANY_IPV4,
);
const ANN = "ann:secret";
const ANN_ID = digestIdOf(ANN);
const READ_ONLY = [acl(READ, "world", "anyone"), OWNER];
const asAnn = (on: string) => ok(auth("digest", ANN), { on, xid: Xid.auth });

export const ACL: Group = {
  name: "acl",
  about: "access lists",
  cases: [
    {
      id: "acl/1",
      level: "must",
      title: "with the right to read, all changes are refused",
      see: "client.md 5.4",
      about: ["access lists"],
      steps: [
        ok(create("$/a")),
        ok(create("$/a/b")),
        ok(setACL("$/a", READ_ONLY)),
        served(getData("$/a")),
        ask(setData("$/a", text("x")), NOAUTH),
        ask(create("$/a/c"), NOAUTH),
        ask(remove("$/a/b"), NOAUTH),
        ask(setACL("$/a", OPEN), NOAUTH),
      ],
    },
    {
      id: "acl/2",
      level: "must",
      title: "the right to delete a node is that of its parent",
      see: "client.md 3.3",
      about: ["access lists"],
      steps: [
        ok(create("$/a", { acl: [OWNER] })),
        ask(getData("$/a"), NOAUTH),
        ask(remove("$/a"), null),
      ],
    },
    {
      id: "acl/3",
      level: "must",
      title: "the scheme auth is stored as the digest ids of the client",
      see: "client.md 5.3",
      about: ["access lists"],
      steps: [
        asAnn("a"),
        served(create("$/a", { acl: [acl(ALL, "auth", "")] })),
        ask(getACL("$/a"), { acl: [acl(ALL, "digest", ANN_ID)] }),
      ],
    },
    {
      id: "acl/4",
      level: "must",
      title: "the scheme auth is an error for a client without authentication",
      see: "client.md 5.3",
      about: ["access lists"],
      steps: [ask(create("$/a", { acl: [acl(ALL, "auth", "")] }), INVALIDACL)],
    },
    {
      id: "acl/5",
      level: "must",
      title: "a digest id opens a node to its user, and not with another password",
      see: "client.md 5.5",
      about: ["access lists"],
      steps: [
        ok(create("$/a", { acl: [acl(ALL, "digest", ANN_ID)] })),
        ask(getData("$/a"), NOAUTH),
        ok(auth("digest", "ann:wrong"), { xid: Xid.auth }),
        ask(getData("$/a"), NOAUTH),
        asAnn("b"),
        served(getData("$/a"), { on: "b" }),
      ],
    },
    {
      id: "acl/6",
      level: "must",
      title: "unknown schemes and malformed ids are errors",
      see: "client.md 5.2",
      about: ["access lists"],
      steps: [
        ask(create("$/a", { acl: [acl(ALL, "unknown", "x")] }), INVALIDACL),
        ask(create("$/a", { acl: [acl(ALL, "digest", "ann")] }), INVALIDACL),
        ask(create("$/a", { acl: [acl(ALL, "world", "somebody")] }), INVALIDACL),
      ],
    },
    {
      id: "acl/7",
      level: "must",
      since: "3.5",
      title: "the scheme ip names a range of addresses",
      see: "client.md 5.2",
      about: ["access lists"],
      steps: [
        served(create("$/all", { acl: ANY_IP })),
        served(getData("$/all")),
        served(create("$/none", { acl: [acl(ALL, "ip", "240.0.0.0/8")] })),
        ask(getData("$/none"), NOAUTH),
      ],
    },
    {
      id: "acl/8",
      level: "should",
      since: "3.9.4",
      title: "addresses of IPv6 are valid ids",
      see: "client.md 5.5",
      about: ["access lists"],
      steps: [served(create("$/a", { acl: [acl(ALL, "ip", "::1"), OWNER] }))],
    },
    {
      id: "acl/9",
      level: "must",
      title: "setACL raises aversion and nothing else; a wrong list version is an error",
      see: "client.md 4.6",
      about: ["setACL"],
      steps: [
        ok(create("$/a")),
        ok(exists("$/a"), { as: "before" }),
        ask(setACL("$/a", READ_ONLY, 0), {
          stat: {
            mzxid: same("before.stat.mzxid"),
            mtime: same("before.stat.mtime"),
            pzxid: same("before.stat.pzxid"),
            version: 0,
            aversion: 1,
          },
        }),
        ok(create("$/b")),
        ask(setACL("$/b", READ_ONLY, 7), BADVERSION),
      ],
    },
    {
      id: "acl/10",
      level: "must",
      title: "getACL answers with the list in its order, then the Stat",
      see: "client.md 3.3",
      about: ["getACL"],
      steps: [
        asAnn("a"),
        ok(create("$/a", {
          acl: [acl(ALL, "digest", ANN_ID), acl(READ, "world", "anyone"), acl(1, "ip", "10.0.0.1")],
        })),
        ask(getACL("$/a"), {
          acl: [acl(ALL, "digest", ANN_ID), acl(READ, "world", "anyone"), acl(1, "ip", "10.0.0.1")],
          stat: { aversion: 0 },
        }),
      ],
    },
    {
      id: "acl/11",
      level: "should",
      since: "3.4.14, 3.5.5",
      title: "getACL hides the hashes from clients that may not change the list",
      see: "client.md 3.7",
      about: ["getACL"],
      steps: [
        ok(create("$/a", { acl: [acl(READ, "world", "anyone"), acl(ALL, "digest", ANN_ID)] })),
        ask(getACL("$/a"), {
          acl: [acl(READ, "world", "anyone"), acl(ALL, "digest", "ann:x")],
        }),
      ],
    },
    {
      id: "acl/12",
      level: "should",
      title: "exists needs the right to read since 3.8.4 and 3.9.2",
      see: "client.md 3.3",
      about: ["access lists"],
      steps: [
        ok(create("$/a", { acl: [acl(WRITE, "world", "anyone"), OWNER] })),
        ask(exists("$/a"), since("3.8.4, 3.9.2", NOAUTH, { stat: { version: 0 } })),
      ],
    },
    {
      id: "acl/13",
      level: "must",
      since: "3.5",
      title: "no client can write to /zookeeper/config",
      see: "client.md 4.11",
      // A server that would write finds a wrong version.
      steps: [ask(setData("/zookeeper/config", text("x"), 1_000_000), NOAUTH)],
    },
  ],
};
