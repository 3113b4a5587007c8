// Sessions: pings, closing, ephemeral nodes, and what survives a cut connection.

import {
  above,
  ask,
  closed,
  closeSession,
  connect,
  create,
  cut,
  EPHEMERAL,
  exists,
  getChildren,
  type Group,
  multi,
  ok,
  oneOf,
  opened,
  ping,
  remove,
  restart,
  resume,
  same,
  served,
  setUp,
  setWatches,
  type Step,
  wait,
} from "../case.ts";
import { ErrorCode, Xid } from "../../../codec/txn/opcodes.ts";

const { EPHEMERALONLOCALSESSION, NONODE, SESSIONEXPIRED, SESSIONMOVED } = ErrorCode;
const CREATED = 1;
const ephemeral = { flags: EPHEMERAL };

/** Requests for three timeouts, with pauses of a third. */
const keptBy = (request: Step): readonly Step[] => [
  opened("a", { timeOut: 1 }, { as: "first" }),
  ...Array.from({ length: 9 }, () => [wait(1 / 3, "first.timeOut"), request]).flat(),
];

export const SESSION: Group = {
  name: "session",
  about: "pings, closing a session, ephemeral nodes",
  cases: [
    {
      id: "session/1",
      level: "must",
      title: "a ping is answered with xid -2, no body, and the last applied zxid",
      see: "client.md 7.5",
      about: ["ping"],
      steps: [
        ok(create("$/a"), { as: "create" }),
        ask(ping, null, { xid: Xid.ping, header: { zxid: above("create.header.zxid", -1) } }),
      ],
    },
    {
      id: "session/2",
      level: "should",
      title: "a ping with another xid is answered with xid -2",
      see: "client.md 3.2",
      about: ["ping"],
      steps: [ask(ping, null, { xid: 7, header: { xid: Xid.ping } })],
    },
    {
      id: "session/3",
      level: "must",
      title: "closeSession is answered, then the server closes the connection",
      see: "client.md 7.6",
      about: ["closeSession"],
      steps: [ask(closeSession, null), closed("a")],
    },
    {
      id: "session/4",
      level: "must",
      title: "ephemeral nodes are gone when closeSession has been answered",
      see: "client.md 7.6",
      about: ["closeSession", "ephemeral nodes"],
      steps: [
        ok(create("$/one", ephemeral)),
        ok(create("$/two", ephemeral)),
        ok(create("$/three", ephemeral)),
        ask(closeSession, null),
        ask(getChildren("$"), { children: [] }, { on: "b" }),
      ],
    },
    {
      id: "session/5",
      level: "must",
      needs: ["slow"],
      title: "a session whose client is silent ends after its timeout, with its ephemeral nodes",
      see: "client.md 7.2",
      about: ["ephemeral nodes"],
      steps: [
        opened("a", { timeOut: 1 }, { as: "first" }),
        ok(create("$/a", ephemeral)),
        wait(2.5, "first.timeOut"),
        closed("a"),
        ask(exists("$/a"), NONODE, { on: "b" }),
        resume("again", "first", { timeOut: 0 }),
      ],
    },
    {
      id: "session/6",
      level: "must",
      needs: ["slow"],
      title: "pings alone keep a session",
      see: "client.md 7.2",
      about: ["ping"],
      steps: keptBy(ask(ping, null, { xid: Xid.ping })),
    },
    {
      id: "session/7",
      level: "must",
      needs: ["slow"],
      title: "reads alone keep a session",
      see: "client.md 7.2",
      steps: keptBy(served(exists("/"))),
    },
    {
      id: "session/8",
      level: "must",
      title: "ephemeral nodes stay while a session has no connection",
      see: "client.md 2.6",
      about: ["ephemeral nodes"],
      steps: [
        ok(create("$/a", ephemeral)),
        cut("a"),
        ask(exists("$/a"), { stat: { ephemeralOwner: same("a.sessionId") } }, { on: "b" }),
        resume("again", "a", { sessionId: same("a.sessionId") }),
        ask(exists("$/a"), { stat: { ephemeralOwner: same("a.sessionId") } }, { on: "again" }),
      ],
    },
    {
      id: "session/9",
      level: "should",
      title: "all ephemeral nodes of a session are deleted under one zxid",
      see: "client.md 7.6",
      about: ["closeSession", "ephemeral nodes"],
      steps: [
        ok(create("$/one"), { on: "b" }),
        ok(create("$/two"), { on: "b" }),
        ok(create("$/one/a", ephemeral)),
        ok(create("$/two/a", ephemeral)),
        ask(closeSession, null, { as: "close" }),
        ask(exists("$/one"), { stat: { pzxid: same("close.header.zxid") } }, { on: "b" }),
        ask(exists("$/two"), { stat: { pzxid: same("close.header.zxid") } }, { on: "b" }),
        ask(exists("$/one/a"), NONODE, { on: "b" }),
      ],
    },
    {
      id: "session/10",
      level: "must",
      needs: ["second"],
      title: "a session that has moved to another member cannot write on its old connection",
      see: "client.md 2.6",
      steps: [
        ok(create("$/a")),
        setUp(resume("moved", "a", { sessionId: same("a.sessionId") }, { at: "second" })),
        served(create("$/b"), { on: "moved" }),
        ask(remove("$/a"), SESSIONMOVED, { also: ["closed"] }),
        served(exists("$/a"), { on: "moved" }),
      ],
    },
    {
      id: "session/11",
      level: "must",
      needs: ["restart"],
      title: "sessions and their ephemeral nodes outlive a restart of the server",
      see: "client.md 2.6",
      about: ["ephemeral nodes"],
      steps: [
        ok(create("$/a", ephemeral)),
        restart,
        closed("a"),
        resume("again", "a", { sessionId: same("a.sessionId") }),
        ask(exists("$/a"), { stat: { ephemeralOwner: same("a.sessionId") } }, { on: "again" }),
      ],
    },
    {
      id: "session/12",
      level: "should",
      title: "a session that is resumed with another timeout gets that one",
      see: "client.md 2.6",
      steps: [
        opened("low", { timeOut: 1 }),
        cut("low"),
        connect("high", {
          timeOut: 2_000_000_000,
          sessionId: same("low.sessionId"),
          passwd: same("low.passwd"),
        }, { timeOut: above("low.timeOut") }),
      ],
    },
    {
      id: "session/13",
      level: "must",
      since: "3.5",
      title: "a local session makes no ephemeral nodes, alone or in a multi",
      see: "client.md 7.4",
      about: ["ephemeral nodes"],
      steps: [
        ask(create("$/a", ephemeral), EPHEMERALONLOCALSESSION, {
          unfit: { 0: "the sessions of the server are not local, or are upgraded" },
        }),
        ask(multi(create("$/a", ephemeral)), {
          // A Java follower forwards the multi, and its leader does not know the session.
          parts: [{ header: { type: -1 }, err: oneOf(EPHEMERALONLOCALSESSION, SESSIONEXPIRED) }],
        }),
      ],
    },
    {
      id: "session/14",
      level: "should",
      since: "3.5",
      needs: ["second"],
      title: "a local session that makes an ephemeral node may move to another member",
      see: "client.md 7.4",
      about: ["ephemeral nodes"],
      steps: [
        ok(exists("/")),
        resume("early", "a", { timeOut: 0 }, {
          at: "second",
          elseUnfit: "the sessions of the server are not local",
        }),
        served(create("$/a", ephemeral), {
          unfit: { [EPHEMERALONLOCALSESSION]: "the server does not upgrade local sessions" },
        }),
        cut("a"),
        resume("moved", "a", { sessionId: same("a.sessionId") }, { at: "second" }),
      ],
    },
    {
      id: "session/15",
      level: "must",
      needs: ["restart"],
      title: "a client that resumes its session after a restart can set its watches again",
      see: "client.md 6.4",
      about: ["setWatches"],
      steps: [
        ok(create("$/a", ephemeral)),
        setUp(ask(exists("$/b", true), NONODE, { as: "seen" })),
        ok(remove("$/c"), { also: [NONODE], on: "b" }), // the server's zxid is higher now
        restart,
        setUp(resume("again", "a", { sessionId: same("a.sessionId") })),
        ask(setWatches(same("seen.header.zxid"), { existWatches: ["$/b"] }), null, {
          on: "again",
          xid: Xid.setWatches,
        }),
        ask(create("$/b"), { path: "$/b" }, { on: "again", events: [[CREATED, "$/b"]] }),
      ],
    },
  ],
};
