// What a client remembers when its connection is cut: its session, its login and its watches.

import { above, having, same } from "../../case.ts";
import {
  answered,
  ask,
  atMost,
  type ClientCase,
  connects,
  cut,
  event,
  forget,
  pause,
  reconnects,
  reply,
  reported,
  sends,
  serve,
  session,
  SET_WATCHES,
  tell,
  text,
} from "../case.ts";
import { ErrorCode, OpCode } from "../../../txn/opcodes.ts";

const { CONNECTIONLOSS, NONODE, OPERATIONTIMEOUT } = ErrorCode;
const resumed = { sessionId: same("server.sessionId"), passwd: same("server.passwd") };
const keepsZxid = connects({ lastZxidSeen: above(0) }, { sessionId: "0x0" });
/** 200 KiB of paths. */
const MANY = Array.from({ length: 400 }, (_, i) => `get /${`${i}-`.padEnd(511, "x")} watch`);

export const RECONNECTING: readonly ClientCase[] = [
  {
    id: "client/11",
    level: "must",
    title: "the next connect request carries the highest zxid of ordinary replies",
    see: "client.md 3.5",
    steps: [
      ...session,
      ...ask("create /a x", { path: "/a" }),
      ...ask("get /a watch"),
      ...ask("auth digest user:secret"),
      sends(OpCode.auth),
      event(3, "/a", -1n),
      { ...reported({ event: 3, path: "/a" }), silence: "allowed" }, // it has read the event then
      cut,
      connects({ lastZxidSeen: same("server.zxid") }),
    ],
  },
  {
    id: "client/12",
    level: "must",
    title: "a write whose connection is cut has an unknown outcome and is not repeated",
    see: "client.md 2.7",
    steps: [
      ...session,
      serve({ held: [OpCode.setData] }),
      tell("set /a x"),
      sends(OpCode.setData, { path: "/a" }),
      cut,
      {
        ...answered("set /a x", { error: CONNECTIONLOSS }),
        tolerated: [{ error: OPERATIONTIMEOUT }],
      },
      serve({ held: [] }),
      ...reconnects,
      atMost(0, OpCode.setData, 1_500),
    ],
  },
  {
    id: "client/13",
    level: "must",
    title: "a client that reconnects resumes its session, logs in again, then sets its watches",
    see: "client.md 6.4",
    steps: [
      ...session,
      ...ask("get /a watch"),
      ...ask("children /c watch"),
      reply(OpCode.exists, { err: NONODE }),
      ...ask("exists /b watch", { exists: false }),
      ...ask("auth digest user:secret"),
      sends(OpCode.auth),
      cut,
      connects(resumed),
      // Before the login, a missed event of a protected node would be lost (client.md 6.4).
      sends(OpCode.auth, { scheme: "digest", auth: text("user:secret") }),
      {
        ...sends(SET_WATCHES, {
          relativeZxid: same("server.zxid"),
          dataWatches: having("/a"),
          existWatches: having("/b"),
          childWatches: having("/c"),
        }),
        isDivisible: true,
      },
    ],
  },
  {
    id: "client/14",
    level: "must",
    since: "3.6",
    title: "a client that reconnects sets its persistent watches again, with setWatches2",
    see: "client.md 6.4",
    steps: [
      ...session,
      ...ask("watch /a persistent", {}),
      ...ask("watch /b recursive", {}),
      cut,
      connects(resumed),
      {
        ...sends(OpCode.setWatches2, {
          persistentWatches: ["/a"],
          persistentRecursiveWatches: ["/b"],
        }),
        isDivisible: true,
      },
    ],
  },
  {
    id: "client/15",
    level: "should",
    title: "more than 128 KiB of watched paths are set again in several requests",
    see: "client.md 6.4",
    steps: [
      ...session,
      ...MANY.map((command) => tell(command)),
      ...MANY.map((command) => answered(command)),
      cut,
      connects(resumed),
      sends(SET_WATCHES),
      sends(SET_WATCHES),
    ],
  },
  {
    id: "client/20",
    level: "must",
    title: "a refused login is reported, and the client does not repeat it for ever",
    see: "client.md 5.7",
    steps: [
      ...session,
      reply(OpCode.auth, { err: ErrorCode.AUTHFAILED, closes: true }),
      tell("auth digest user:wrong"),
      sends(OpCode.auth),
      reported({ state: "authFailed" }, { error: ErrorCode.AUTHFAILED }),
      atMost(3, OpCode.auth, 2_000),
    ],
  },
  {
    id: "client/27",
    level: "must",
    title: "a client that is turned away does not ask for its session with a lower zxid",
    see: "client.md 2.3",
    start: { timeoutMs: 30_000 },
    steps: [
      ...session,
      ...ask("create /a x", { path: "/a" }),
      forget,
      keepsZxid,
      { ...keepsZxid, isOptional: true }, // it may give up, or have a new session by now
    ],
  },
  {
    id: "client/28",
    level: "should",
    title: "a client whose server has lost its data reports an expiry or opens a new session",
    see: "client.md 2.3",
    start: { timeoutMs: 3_000 },
    steps: [
      ...session,
      ...ask("create /a x", { path: "/a" }),
      forget,
      pause(3_000),
      { ...reported({ state: "expired" }, { state: "connected" }), silence: "if it works" },
    ],
  },
  {
    id: "client/30",
    level: "should",
    since: "3.5",
    title: "a removed watch is taken from the server, and is not set again",
    see: "client.md 6.5",
    steps: [
      ...session,
      ...ask("get /a watch"),
      ...ask("get /b watch"),
      ...ask("unwatch /a", {}),
      sends(OpCode.removeWatches, { path: "/a" }),
      cut,
      connects(resumed),
      // Whether it sets the other watch again is the subject of client/13.
      { ...sends(SET_WATCHES, { dataWatches: ["/b"] }, { dataWatches: [] }), isOptional: true },
    ],
  },
];
