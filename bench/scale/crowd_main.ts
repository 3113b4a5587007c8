// A process with many sessions, for sessions.ts and step_down.ts. They behave like Java's client:
// they ping after a third of their timeout, and wait up to a second before they try the next member.

import { setTimeout as wait } from "node:timers/promises";
import { Deque } from "../../lib/base/deque.ts";
import { writeExistsRequest } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { within } from "../../tests/support/until.ts";
import { type Ask, burstOf, LoadConnection, type Target } from "../support/load.ts";
import { times } from "../support/measures.ts";
import { answerWith, ownPlan } from "./client_process.ts";

export interface CrowdPlan {
  /** The first half of its own addresses, such as `127.1`. */
  readonly network: string;
  readonly targets: readonly Target[];
  readonly sessions: number;
  readonly timeoutMs: number;
  /** Each session watches this many paths of its own, on its first connection. */
  readonly watches?: number;
}

export interface SessionCounts {
  /** Sessions that have lost their first connection. */
  lost: number;
  /** Sessions that have lost their first connection, and are connected now. */
  back: number;
  expired: number;
}

const CONNECTING = 50;
/** With more at once, this process reads the answers so late that it gives up good connections. */
const RECONNECTING = 500;
const RETRY_MS = 1000;
/** Above the ports that Linux hands out. Its search for a free one takes milliseconds at this size. */
const [PORT_MIN, PORTS] = [61_000, 4500];
const PING = burstOf([{ op: OpCode.ping, write: () => {} }]);

const { network, targets, sessions, timeoutMs, watches = 0 } = ownPlan<CrowdPlan>();
const counts: SessionCounts = { lost: 0, back: 0, expired: 0 };
/** It starts anywhere, because the ports of an earlier run may still be blocked. */
let dials = Math.floor(Math.random() * 60_000) * PORTS;

const watchAsk = (session: number, n: number): Ask => ({
  op: OpCode.exists,
  write: (out) => writeExistsRequest(out, { path: `/${network}/${session}/${n}`, watch: true }),
});

async function pingUntilClosed(connection: LoadConnection): Promise<void> {
  const timer = setInterval(connection.timed(PING).send, timeoutMs / 3);
  await connection.closed;
  clearInterval(timer);
}

/** Half of the sessions try the members backwards, so the two survivors get equal shares. */
function targetOf(session: number, attempt: number): Target {
  const step = session % 2 === 0 ? 1 : targets.length - 1;
  const address = Math.floor(++dials / PORTS);
  return {
    ...targets[(session + attempt * step) % targets.length],
    localAddress: `${network}.${address >> 8}.${address & 255}`,
    localPort: PORT_MIN + dials % PORTS,
  };
}

let reconnecting = 0;
const waiting = new Deque<() => void>();

async function reconnect(
  target: Target,
  session: LoadConnection["session"],
): Promise<LoadConnection | null> {
  if (++reconnecting > RECONNECTING) await new Promise<void>((go) => waiting.push(go));
  const opening = LoadConnection.open(target, timeoutMs, session);
  try {
    return await within(opening, timeoutMs / targets.length, () => "a session");
  } catch {
    opening.then((late) => late.destroy(), () => null);
    return null;
  } finally {
    reconnecting -= 1;
    waiting.shift()?.();
  }
}

async function keep(index: number, first: LoadConnection): Promise<void> {
  const { session } = first;
  await pingUntilClosed(first);
  counts.lost += 1;
  for (let attempt = 1;; attempt++) {
    await wait(Math.random() * RETRY_MS);
    const connection = await reconnect(targetOf(index, attempt), session);
    if (connection === null) continue;
    if (connection.session.sessionId !== session.sessionId) {
      counts.expired += 1;
      return connection.destroy();
    } else {
      counts.back += 1;
      await pingUntilClosed(connection);
      counts.back -= 1;
    }
  }
}

await Promise.all(times(CONNECTING, async (lane) => {
  for (let i = lane; i < sessions; i += CONNECTING) {
    const connection = await LoadConnection.open(targetOf(i, 0), timeoutMs);
    if (watches > 0) await connection.once(burstOf(times(watches, (n) => watchAsk(i, n))));
    void keep(i, connection);
  }
}));
await answerWith(() => counts);
