// A process with many sessions, for sessions.ts. They behave like Java's client: they ping after a
// third of their timeout, and wait up to a second before they try the next member.

import { setTimeout as wait } from "node:timers/promises";
import { OpCode } from "../../lib/txn/opcodes.ts";
import { within } from "../../tests/support/until.ts";
import { burstOf, LoadConnection, type Target } from "../support/load.ts";
import { times } from "../support/measures.ts";
import { answerWith, ownPlan } from "./client_process.ts";

export interface CrowdPlan {
  readonly targets: readonly Target[];
  readonly sessions: number;
  readonly timeoutMs: number;
}

export interface Census {
  /** Sessions that have lost their first connection, and are connected now. */
  back: number;
  expired: number;
}

const CONNECTING = 50;
const RETRY_MS = 1000;
const PING = burstOf([{ op: OpCode.ping, write: () => {} }]);

const { targets, sessions, timeoutMs } = ownPlan<CrowdPlan>();
const census: Census = { back: 0, expired: 0 };

async function pingUntilClosed(connection: LoadConnection): Promise<void> {
  const timer = setInterval(connection.timed(PING).send, timeoutMs / 3);
  await connection.closed;
  clearInterval(timer);
}

/** Half of the sessions try the members backwards, so the two survivors get equal shares. */
function targetOf(session: number, attempt: number): Target {
  const step = session % 2 === 0 ? 1 : targets.length - 1;
  return targets[(session + attempt * step) % targets.length];
}

async function keep(index: number, first: LoadConnection): Promise<void> {
  const { session } = first;
  await pingUntilClosed(first);
  for (let attempt = 1;; attempt++) {
    await wait(Math.random() * RETRY_MS);
    const opening = LoadConnection.open(targetOf(index, attempt), timeoutMs, session);
    const connection = await within(opening, timeoutMs / targets.length, () => "a session").catch(
      () => null,
    );
    if (connection === null) {
      opening.then((late) => late.destroy(), () => null);
    } else if (connection.session.sessionId !== session.sessionId) {
      census.expired += 1;
      return connection.destroy();
    } else {
      census.back += 1;
      await pingUntilClosed(connection);
      census.back -= 1;
    }
  }
}

await Promise.all(times(CONNECTING, async (lane) => {
  for (let i = lane; i < sessions; i += CONNECTING) {
    void keep(i, await LoadConnection.open(targetOf(i, 0), timeoutMs));
  }
}));
await answerWith(() => census);
