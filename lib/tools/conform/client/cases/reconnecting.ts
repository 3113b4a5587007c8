// What a client remembers when its connection is cut: its session, its login and its watches.

import { hex } from "../../../../base/ids.ts";
import { above, having, not, same } from "../../case.ts";
import {
  answered,
  ask,
  atMost,
  type ClientCase,
  type ClientStep,
  connects,
  cut,
  DROPS_SESSION,
  eachTime,
  event,
  fails,
  harm,
  LOSES_EVENT,
  LOSES_WATCHES,
  NEVER_RETURNS,
  pause,
  reconnects,
  recovers,
  reply,
  reported,
  resumed,
  sends,
  serve,
  session,
  SET_WATCHES,
  setsWatches,
  tell,
  text,
  works,
} from "../case.ts";
import { ErrorCode, OpCode } from "../../../../codec/txn/opcodes.ts";

const { CONNECTIONLOSS, NONODE } = ErrorCode;
const READS_OLDER = harm("a server that lags may show it older data than it has seen");
/** It may also give up its session. */
const KEEPS_ZXID = [{ ...resumed, lastZxidSeen: above(0) }, { sessionId: "0x0" }];
/** Above the zxids of all replies. */
const EVENT_ZXID = 0x1_0000_1000n;
const NOT_OF_EVENT = not(hex(EVENT_ZXID));
const SETS_THREE_WATCHES = [
  ...ask("get /a watch"),
  ...ask("children /c watch"),
  reply(OpCode.exists, { err: NONODE }),
  ...ask("exists /b watch", { exists: false }),
];
const SETS_THEM_AGAIN = setsWatches({
  relativeZxid: same("server.zxid"),
  dataWatches: having("/a"),
  existWatches: having("/b"),
  childWatches: having("/c"),
});
/** The write is for libraries that report an event only if the znode's Stat has changed. */
const deliversEvent = (zxid: bigint): readonly ClientStep[] => [
  ...ask("get /a watch"),
  ...ask("create /c x", { path: "/c" }),
  event(3, "/a", zxid),
  LOSES_EVENT,
  reported({ event: 3, path: "/a" }),
];
/** 200 KiB of paths. */
const MANY = Array.from({ length: 400 }, (_, i) => `get /${`${i}-`.padEnd(511, "x")} watch`);

export const RECONNECTING: readonly ClientCase[] = [
  {
    id: "client/11",
    level: "must",
    title: "after a login, the next connect request carries the highest zxid of ordinary replies",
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
      READS_OLDER,
      connects({ lastZxidSeen: same("server.zxid") }),
    ],
  },
  {
    id: "client/12",
    level: "must",
    title:
      "a write whose connection is cut has an unknown outcome and is not repeated; reads go on",
    see: "client.md 2.7",
    steps: [
      ...session,
      serve({ held: [OpCode.setData] }),
      tell("set /a x"),
      sends(OpCode.setData, { path: "/a" }),
      cut,
      harm("its callers do not learn that a write may have been executed"),
      fails("set /a x", CONNECTIONLOSS),
      serve({ held: [] }),
      NEVER_RETURNS,
      ...reconnects,
      harm("a write may be executed twice"),
      atMost(0, OpCode.setData, 1_500),
      NEVER_RETURNS,
      ...works,
    ],
  },
  {
    id: "client/13",
    level: "must",
    title: "a client that reconnects logs in again, and then sets its watches",
    see: "client.md 6.4",
    steps: [
      ...session,
      ...SETS_THREE_WATCHES,
      ...ask("auth digest user:secret"),
      sends(OpCode.auth),
      cut,
      DROPS_SESSION,
      connects(resumed),
      harm("it loses its rights with its connection"),
      sends(OpCode.auth, { scheme: "digest", auth: text("user:secret") }),
      // Before the login, a missed event of a protected node would be lost (client.md 6.4).
      LOSES_WATCHES,
      SETS_THEM_AGAIN,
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
      LOSES_WATCHES,
      setsWatches({ persistentWatches: ["/a"], persistentRecursiveWatches: ["/b"] }, [
        OpCode.setWatches2,
      ]),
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
      LOSES_WATCHES,
      sends(SET_WATCHES),
      harm("with very many watches it never connects again, because a server refuses the request"),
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
      harm("its callers do not learn that their login is wrong"),
      reported({ state: "authFailed" }, { error: ErrorCode.AUTHFAILED }),
      harm("it floods the servers with a wrong login"),
      atMost(3, OpCode.auth, 2_000),
    ],
  },
  {
    id: "client/27",
    level: "must",
    title: "a client that is turned away tries again, with its password and not with a lower zxid",
    see: "client.md 2.3",
    steps: [
      ...session,
      ...ask("create /a x", { path: "/a" }),
      serve({ isBehind: true }),
      cut,
      harm("a server that lags ends its session, or shows it older data than it has seen"),
      connects(...KEEPS_ZXID),
      serve({ isBehind: false }),
      recovers,
      eachTime("connect", 0, ...KEEPS_ZXID),
    ],
  },
  {
    id: "client/28",
    level: "should",
    title: "a client whose server has lost its data reports an expiry or a new session",
    see: "client.md 2.3",
    start: { timeoutMs: 3_000 },
    steps: [
      ...session,
      ...ask("create /a x", { path: "/a" }),
      serve({ isBehind: true }),
      cut,
      pause(3_000),
      harm("its callers do not learn that their session is gone"),
      reported({ state: "expired" }, { state: "connected" }),
    ],
  },
  {
    id: "client/30",
    level: "should",
    since: "3.5",
    title: "a removed watch is taken from the server, and only the others are set again",
    see: "client.md 6.5",
    steps: [
      ...session,
      ...ask("get /a watch"),
      ...ask("get /b watch"),
      harm("a removed watch stays on the server, or another one is lost"),
      ...ask("unwatch /a", {}),
      sends(OpCode.removeWatches, { path: "/a" }),
      cut,
      connects(resumed),
      setsWatches({ dataWatches: ["/b"] }),
    ],
  },
  {
    id: "client/31",
    level: "must",
    title: "a client asks for its watches, and sets them again when it has resumed its session",
    see: "client.md 6.4",
    steps: [
      ...session,
      ...SETS_THREE_WATCHES,
      LOSES_WATCHES,
      sends(OpCode.getData, { path: "/a", watch: true }),
      cut,
      DROPS_SESSION,
      connects(resumed),
      LOSES_WATCHES,
      SETS_THEM_AGAIN,
    ],
  },
  {
    id: "client/32",
    level: "must",
    title: "an event with the zxid -1 is delivered, and the client keeps the zxid of its replies",
    see: "client.md 3.5",
    steps: [
      ...session,
      ...deliversEvent(-1n),
      cut,
      READS_OLDER,
      connects({ lastZxidSeen: same("server.zxid") }),
    ],
  },
  {
    id: "client/33",
    level: "must",
    since: "3.9",
    title: "an event with a zxid is delivered, and the client does not take that zxid for its own",
    see: "client.md 3.5",
    steps: [
      ...session,
      ...ask("get /b watch"),
      ...deliversEvent(EVENT_ZXID),
      cut,
      harm("if a connection breaks between two events of one transaction, the second is lost"),
      connects({ lastZxidSeen: NOT_OF_EVENT }),
      eachTime(SET_WATCHES, 500, { relativeZxid: NOT_OF_EVENT }),
    ],
  },
];
