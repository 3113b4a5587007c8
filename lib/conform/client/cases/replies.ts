// How a client understands replies and events, and what its requests look like.

import { above } from "../../case.ts";
import {
  answered,
  ANY,
  ask,
  atMost,
  bytes,
  type ClientCase,
  CREATES,
  DATA,
  event,
  fails,
  pause,
  recovers,
  release,
  reply,
  reported,
  sameError,
  sends,
  sendsAs,
  serve,
  session,
  tell,
  text,
  works,
} from "../case.ts";
import { ErrorCode, OpCode } from "../../../txn/opcodes.ts";

const { NODEEXISTS, NONODE, RUNTIMEINCONSISTENCY, UNIMPLEMENTED } = ErrorCode;
const TEN = Array.from({ length: 10 }, (_, i) => `get /${i}`);
/** More than a socket takes at once. */
const LONG = "0123456789abcdef".repeat(20_000);

export const REPLIES: readonly ClientCase[] = [
  {
    id: "client/6",
    level: "must",
    title: "replies are understood byte by byte, and ten of them in one segment",
    see: "client.md 2.1",
    start: { timeoutMs: 60_000 }, // on a busy machine, the bytes of one reply take seconds
    steps: [
      ...session,
      serve({ isBytewise: true }),
      ...ask("create /a x", { path: "/a" }),
      ...ask("get /a", { data: DATA }),
      sends(OpCode.getData, { path: "/a" }),
      tell("children /a"),
      {
        ...answered("children /a", { children: ["one", "two"] }),
        tolerated: [{ children: ["two", "one"] }],
      },
      serve({ isBytewise: false, held: [OpCode.getData] }),
      ...TEN.map((command) => tell(command)),
      sends(OpCode.getData),
      pause(500), // a client may also send one request at a time
      serve({ held: [] }),
      release,
      ...TEN.map((command) => answered(command, { data: DATA })),
    ],
  },
  {
    id: "client/7",
    level: "must",
    title: "an event between a request and its reply is delivered, and so is the reply",
    see: "client.md 3.6",
    steps: [
      ...session,
      ...ask("get /a watch", { data: DATA }),
      serve({ held: [OpCode.setData] }),
      tell("set /b x"),
      sends(OpCode.setData, { path: "/b" }),
      event(3, "/a"),
      release,
      reported({ event: 3, path: "/a" }),
      answered("set /b x", { version: 0 }),
    ],
  },
  {
    id: "client/8",
    level: "should",
    title: "a client goes on after an empty frame, on this connection or on a new one",
    see: "client.md 2.1",
    steps: [
      ...session,
      bytes("00000000"),
      pause(300),
      ...ask("get /a"), // some clients look at a frame when more bytes have come
      recovers,
    ],
  },
  {
    id: "client/9",
    level: "must",
    title: "an error code that nobody knows is an error of that request only",
    see: "client.md 3.4",
    steps: [
      ...session,
      reply(OpCode.getData, { err: NONODE }),
      ...fails("get /b", NONODE),
      reply(OpCode.getData, { err: -999 }),
      ...ask("get /a", { error: ANY }),
      serve({ replies: {} }),
      ...works,
      atMost(0, "connect", 0),
    ],
  },
  {
    id: "client/10",
    level: "should",
    title: "an error is understood with and without a body",
    see: "client.md 3.1",
    steps: [
      ...session,
      reply(OpCode.getData, { err: NONODE, body: "00000004abcdef01" }),
      ...ask("get /a", { error: NONODE }),
      reply(OpCode.getData, { err: NONODE }),
      ...ask("get /b", { error: NONODE }),
      sameError("get /a", "get /b"),
      serve({ replies: {} }),
      ...works,
      atMost(0, "connect", 0),
    ],
  },
  {
    id: "client/21",
    level: "must",
    since: "3.5",
    title: "an operation that the server does not know fails once and is not repeated",
    see: "client.md 2.7",
    steps: [
      ...session,
      reply(OpCode.getData, { err: UNIMPLEMENTED, zxid: -1n, closes: true }),
      ...fails("get /a", UNIMPLEMENTED, ErrorCode.CONNECTIONLOSS),
      sends(OpCode.getData),
      serve({ replies: {} }),
      atMost(0, OpCode.getData, 1_500),
    ],
  },
  {
    id: "client/22",
    level: "must",
    since: "3.4",
    title: "the caller of a failed multi sees which part failed",
    see: "client.md 4.7",
    steps: [
      ...session,
      reply(OpCode.multi, { errors: [0, NODEEXISTS, RUNTIMEINCONSISTENCY] }),
      ...ask("multi create:/a create:/b delete:/c", { errors: [ANY, NODEEXISTS, ANY] }),
    ],
  },
  {
    id: "client/25",
    level: "must",
    title: "requests are whole and have the right length when the server reads slowly",
    see: "client.md 2.1",
    steps: [
      ...session,
      serve({ isSlow: true }),
      tell(`create /a ${LONG}`),
      sends(CREATES, { path: "/a", data: text(LONG) }),
      answered(`create /a ${LONG}`, { path: "/a" }),
      ...works,
    ],
  },
  {
    id: "client/26",
    level: "should",
    title: "the xids of requests are above 0 and count up",
    see: "client.md 3.2",
    steps: [
      ...session,
      ...ask("get /a", { data: DATA }),
      sendsAs("first", OpCode.getData, { header: { xid: above(0) } }),
      ...ask("exists /b", { exists: true }),
      sends(OpCode.exists, { header: { xid: above("first.header.xid") } }),
    ],
  },
];
