// How a client keeps its session while nothing happens, and how it ends it. The session timeouts are
// short, and each limit leaves a second or more for a slow machine.

import {
  answered,
  type ClientCase,
  connects,
  DROPS_SESSION,
  harm,
  leaves,
  mute,
  NEVER_RETURNS,
  pause,
  pings,
  recovers,
  release,
  resumed,
  sends,
  serve,
  session,
  stays,
  tell,
  works,
} from "../case.ts";
import { OpCode } from "../../../../codec/txn/opcodes.ts";

const TIMEOUT_MS = 6_000;
/** Clients leave after two thirds of the timeout. */
const SILENT_MS = 4_500;
const EXPIRES = harm("its session expires while it is idle");

export const SILENCE: readonly ClientCase[] = [
  {
    id: "client/16",
    level: "must",
    title: "a client with nothing to do pings before the session timeout is over",
    see: "client.md 7.5",
    start: { timeoutMs: TIMEOUT_MS },
    steps: [...session, ...works, EXPIRES, pings(TIMEOUT_MS), pings(TIMEOUT_MS)],
  },
  {
    id: "client/17",
    level: "must",
    title: "a client leaves a silent server before the session timeout is over",
    see: "client.md 7.5",
    start: { timeoutMs: SILENT_MS },
    steps: [
      ...session,
      ...works,
      mute,
      harm("its callers go on with locks that may have expired"),
      leaves(SILENT_MS),
      pause(500), // a program that crashes closes its connection too
    ],
  },
  {
    id: "client/18",
    level: "must",
    title: "a client that gets a shorter session timeout than it asked for uses that one",
    see: "client.md 2.2",
    start: { timeoutMs: 60_000 },
    steps: [serve({ timeoutMs: TIMEOUT_MS }), ...session, ...works, EXPIRES, pings(TIMEOUT_MS)],
  },
  {
    id: "client/19",
    level: "must",
    title: "a client that is closed ends its session and waits a moment for the answer",
    see: "client.md 7.6",
    steps: [
      ...session,
      ...works,
      serve({ held: [OpCode.closeSession] }),
      harm("its locks may stay until its session expires"),
      tell("close"),
      sends(OpCode.closeSession),
      stays(200),
      release,
      answered("close"),
    ],
  },
  {
    id: "client/35",
    level: "must",
    title: "after a silent server, a client resumes its session and works again",
    see: "client.md 2.6",
    // With the short timeout of client/17, a sound client's pause would outlast its session.
    steps: [
      ...session,
      ...works,
      mute,
      DROPS_SESSION,
      connects(resumed),
      NEVER_RETURNS,
      recovers,
    ],
  },
];
