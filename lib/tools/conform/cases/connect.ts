// Connecting: the connect request and its response, timeouts, and sessions that are resumed.

import {
  above,
  absent,
  ask,
  atOnce,
  bytes,
  closed,
  closeSession,
  connect,
  create,
  cut,
  dial,
  events,
  exists,
  type Group,
  not,
  ok,
  opened,
  probes,
  resume,
  same,
  served,
  surplus,
  unique,
  wait,
} from "../case.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";

/** The session ids of members with an id above 127 are negative. */
const SESSION = { timeOut: above(0), sessionId: not("0x0") };
/** What a server sends when it does not know the session. */
const INVALID = { timeOut: 0, sessionId: "0x0" };
const WRONG_PASSWORD = "AQIDBAUGBwgJCgsMDQ4PEA==";
const FAR_ZXID = "0x7fffffff00000000";

/** Most servers allow fewer from one address. */
const CONNECTIONS_MAX = 400;
const SECOND_MS = 1_000;

/** Java accepts 60 connections from one address, and other cases run at the same time. */
const CROWD = Array.from({ length: 12 }, (_, i) => `client ${i + 1}`);

export const CONNECT: Group = {
  name: "connect",
  about: "connect requests, session timeouts, resumed sessions",
  cases: [
    {
      id: "connect/1",
      level: "must",
      title: "a new session gets an id, a timeout, a password of 16 bytes, and the read-only flag",
      see: "client.md 2.2",
      steps: [
        connect("a", {}, { protocolVersion: 0, ...SESSION, passwd: bytes(16), readOnly: false }),
      ],
    },
    {
      id: "connect/2",
      level: "must",
      title: "a client that does not send the read-only flag gets a response without it",
      see: "client.md 2.2",
      steps: [
        connect("a", {}, {
          ...SESSION,
          readOnly: absent,
        }, { readOnly: null }),
      ],
    },
    {
      id: "connect/3",
      level: "must",
      // Not with a null one: 3.4 throws an exception for it until the client leaves.
      title: "a new session may come with an empty password",
      see: "client.md 2.2",
      steps: [connect("a", { passwd: "" }, SESSION)],
    },
    {
      id: "connect/4",
      level: "must",
      title: "the timeout is kept within two limits that are the same for every connection",
      see: "client.md 2.3",
      steps: [
        connect("low", { timeOut: 1 }, { timeOut: above(1) }),
        connect("high", { timeOut: 2_000_000_000 }, { timeOut: above("low.timeOut") }),
        connect("negative", { timeOut: -5 }, { timeOut: same("low.timeOut") }),
        connect("higher", { timeOut: 2_000_000_001 }, { timeOut: same("high.timeOut") }),
      ],
    },
    {
      id: "connect/5",
      level: "should",
      title: "the protocol version of the client is ignored",
      see: "client.md 2.2",
      steps: [connect("a", { protocolVersion: 7 }, { protocolVersion: 0, ...SESSION })],
    },
    {
      id: "connect/6",
      level: "must",
      title: "a client that has seen more than the server is sent away without a response",
      see: "client.md 2.3",
      steps: [connect("a", { lastZxidSeen: FAR_ZXID }, "closed")],
    },
    {
      id: "connect/7",
      level: "must",
      title: "a session goes on after its connection was cut, with the same id and password",
      see: "client.md 2.6",
      steps: [
        opened("first"),
        cut("first"),
        resume("second", "first", {
          sessionId: same("first.sessionId"),
          passwd: same("first.passwd"),
          timeOut: above(0),
        }),
        served(exists("/"), { on: "second" }),
      ],
    },
    {
      id: "connect/8",
      level: "must",
      title: "a wrong password gets timeout 0 and session 0",
      see: "client.md 2.3",
      steps: [
        opened("first"),
        cut("first"),
        connect(
          "second",
          { sessionId: same("first.sessionId"), passwd: WRONG_PASSWORD },
          INVALID,
        ),
      ],
    },
    {
      id: "connect/9",
      level: "must",
      title: "an unknown session gets timeout 0, never a new session in its place",
      see: "client.md 2.3",
      steps: [
        connect("a", { sessionId: "0x123456789abcdef", passwd: WRONG_PASSWORD }, INVALID),
      ],
    },
    {
      id: "connect/10",
      level: "must",
      title: "a session that was closed cannot be resumed",
      see: "client.md 2.6",
      about: ["closeSession"],
      steps: [
        opened("first"),
        ok(closeSession, { on: "first" }),
        resume("second", "first", INVALID),
      ],
    },
    {
      id: "connect/11",
      level: "must",
      varies: true,
      title: "a session that moves to a new connection cannot write on the old one",
      see: "client.md 2.6",
      steps: [
        opened("old"),
        resume("new", "old", { sessionId: same("old.sessionId") }),
        // Behind a balancer, the old connection may be at another member, which keeps it open.
        ask(create("$/a"), ErrorCode.SESSIONMOVED, { on: "old", also: ["closed"] }),
        ask(exists("$/a"), ErrorCode.NONODE, { on: "new" }),
      ],
    },
    {
      id: "connect/13",
      level: "must",
      title: "requests in the segment of the connect request are answered after it, in order",
      see: "client.md 2.3",
      steps: [
        connect("a", {}, SESSION, {
          asks: [served(exists("/")), served(exists("/")), served(exists("/"))],
        }),
      ],
    },
    {
      id: "connect/14",
      level: "must",
      title: "a connect request may arrive byte by byte",
      see: "client.md 2.1",
      steps: [connect("a", {}, SESSION, { bytewise: true })],
    },
    {
      id: "connect/15",
      level: "must",
      title: "clients that connect at the same time get sessions of their own",
      see: "client.md 2.2",
      steps: [atOnce(CROWD.map((name) => connect(name, {}, { ...SESSION, sessionId: unique })))],
    },
    {
      id: "connect/16",
      level: "should",
      needs: ["second"],
      title: "a session goes on at another member of the ensemble",
      see: "client.md 2.6",
      steps: [
        opened("first"),
        cut("first"),
        resume("second", "first", { sessionId: same("first.sessionId") }, { at: "second" }),
        served(exists("/"), { on: "second" }),
      ],
    },
    {
      id: "connect/17",
      level: "must",
      title: "a client that accepts read-only servers gets an ordinary session with flag 0",
      see: "client.md 2.8",
      steps: [connect("a", {}, { ...SESSION, readOnly: false }, { readOnly: true }), events("a")],
    },
    {
      id: "connect/18",
      level: "must",
      needs: ["minority"],
      title: "a client that does not know read-only servers is sent away by one",
      see: "client.md 2.8",
      steps: [connect("a", {}, "closed", { readOnly: null, at: "minority" })],
    },
    {
      id: "connect/19",
      level: "should",
      needs: ["minority"],
      title: "a client that accepts read-only servers gets a session with flag 1, or is sent away",
      see: "client.md 2.8",
      steps: [
        connect("a", {}, { ...SESSION, readOnly: true }, {
          readOnly: true,
          at: "minority",
          mayClose: true,
        }),
      ],
    },
    {
      id: "connect/20",
      level: "must",
      title: "connections that end without a request harm nobody",
      see: "client.md 2.1",
      steps: [
        ok(exists("/")),
        // A busy server needs time to see their ends, or it reaches its limit for one address.
        ...Array.from({ length: 10 }, () => [probes(10), served(exists("/"))]).flat(),
        served(exists("/"), { on: "b" }),
      ],
    },
    {
      id: "connect/21",
      level: "should",
      needs: ["harm"],
      title: "only the connections above the limit for one address are closed",
      see: "client.md 9.5",
      steps: [ok(exists("/")), surplus(CONNECTIONS_MAX), served(exists("/"))],
    },
    {
      id: "connect/22",
      level: "should",
      since: "3.5",
      needs: ["slow"],
      title: "a connection without a request is kept for some seconds, then closed",
      see: "client.md 2.7",
      steps: [
        dial("late"),
        dial("silent"),
        wait(2, SECOND_MS),
        connect("late", {}, SESSION, { isDialled: true }),
        wait(25, SECOND_MS),
        closed("silent"),
      ],
    },
    {
      id: "connect/23",
      level: "must",
      needs: ["minority"],
      title: "a server without a majority closes the connection and never holds it open",
      see: "client.md 2.7",
      steps: [connect("a", {}, "closed", { at: "minority" })],
    },
    {
      id: "connect/24",
      level: "must",
      title: "clients that lose their connections at the same time resume their sessions",
      see: "client.md 2.6",
      steps: [
        atOnce(CROWD.map((name) => opened(name))),
        ...CROWD.map(cut),
        atOnce(
          CROWD.map((name) =>
            resume(`${name} again`, name, { sessionId: same(`${name}.sessionId`) })
          ),
        ),
      ],
    },
    {
      id: "connect/25",
      level: "should",
      title: "a refused session gets a password of 16 zero bytes, then the connection is closed",
      see: "client.md 2.6",
      steps: [
        opened("first"),
        ok(closeSession, { on: "first" }),
        opened("living"),
        cut("living"),
        ...[
          { sessionId: same("first.sessionId"), passwd: same("first.passwd") },
          { sessionId: same("living.sessionId"), passwd: WRONG_PASSWORD },
          { sessionId: "0x123456789abcdef", passwd: WRONG_PASSWORD },
        ].flatMap((session, i) => [
          connect(`refused ${i + 1}`, session, { ...INVALID, passwd: "AAAAAAAAAAAAAAAAAAAAAA==" }),
          closed(`refused ${i + 1}`),
        ]),
      ],
    },
  ],
};
