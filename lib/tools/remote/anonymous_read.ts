// Finds out what a member's client port does with a client that has no login and no certificate.
// A closed connection is not a refusal, because a member also closes it during an election.

import { silenceOfDial } from "../../server/admin/exchange.ts";
import { type Silence, TOO_SLOW } from "../../server/admin/silence.ts";
import type { Address } from "../../base/address.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { ZkError } from "../../client/client.ts";
import { part } from "../../client/parts.ts";
import { lossText } from "../../client/session_link.ts";
import type { Network } from "../../ports.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { clientOf, type Remote } from "./remote.ts";
import { withTlsCause } from "./tls_mismatch.ts";
import { exchange } from "./words.ts";

const ANSWER_MS: Millis = 5000;
/** Shorter, so that a firewall is told from a member that is slow. */
const DIAL_MS: Millis = 3000;
/** Older releases close the connection at `whoAmI`, and log a warning. */
const LACKS_WHO_AM_I = /^Zookeeper version: 3\.[0-6]\./;

export interface AnonymousPorts extends Pick<Remote, "plainNetwork" | "newClock" | "random"> {
  /** Speaks TLS without a certificate. */
  readonly tlsNetwork: Network;
}

/** What tells who has answered. */
export interface Answerer {
  readonly session: SessionId;
  /** As `srvr` says it, such as `follower`; null without an answer to that word. */
  readonly mode: string | null;
}

export type Reception =
  /** `address`: ours, as the member sees it; null if it does not tell. */
  | Answerer & { readonly state: "admitted"; readonly address: string | null }
  | Answerer & { readonly state: "needs-login" }
  | { readonly state: "needs-certificate" }
  | Silence;

/**
 * Tries one read, with TLS if the port takes nothing else. A session that is admitted then makes a
 * txn that changes nothing, because a local session has no other. `admitted` is called before that.
 */
export async function readAnonymously(
  { plainNetwork, tlsNetwork, newClock, random }: AnonymousPorts,
  port: Address,
  admitted: (session: SessionId) => void,
): Promise<Reception> {
  const plain = { network: plainNetwork, plainNetwork, newClock, random };
  const first = await read(plain, port, admitted);
  if (!("why" in first)) return first;
  const cause = await withTlsCause(plain, port, first, ANSWER_MS);
  if (cause.state !== "needs-tls") return cause;
  const secure = { ...plain, network: tlsNetwork };
  const second = await read(secure, port, admitted);
  if (second.state !== "closed") return second;
  // A member without a leader still answers this word.
  const { bytes, trouble } = await exchange(secure, port, "srvr", ANSWER_MS);
  const isCut = bytes.length === 0 && (trouble === null || trouble.state === "closed");
  return isCut ? { state: "needs-certificate" } : second;
}

async function read(
  remote: Remote,
  port: Address,
  admitted: (session: SessionId) => void,
): Promise<Reception> {
  let silence = TOO_SLOW;
  const network: Network = {
    listen: (...args) => remote.network.listen(...args),
    dial: (to, _within, ...rest) => remote.network.dial(to, DIAL_MS, ...rest),
  };
  const zk = clientOf(
    { ...remote, network },
    {
      servers: [port],
      onLost: (why, fault) => {
        if (why === "unreachable" && fault !== null) silence = silenceOfDial(fault);
        else if (why !== "silent") silence = { state: "closed", why: lossText(why, fault) };
        zk.abandon();
      },
    },
  );
  const clock = remote.newClock();
  clock.wakeAt(clock.now().mono + ANSWER_MS, () => zk.abandon());
  try {
    const code = await zk.exists("/").then(() => ErrorCode.OK, codeOf);
    const needsLogin = code === ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH;
    // An ACL on the root refuses the same clients at every server, because it is part of the tree.
    if (!needsLogin && code !== ErrorCode.OK && code !== ErrorCode.NOAUTH) return silence;
    const srvr = new TextDecoder().decode((await exchange(remote, port, "srvr", ANSWER_MS)).bytes);
    const answerer = { session: zk.sessionId, mode: /^Mode: (.*)$/m.exec(srvr)?.[1] ?? null };
    if (needsLogin) return { ...answerer, state: "needs-login" };
    admitted(zk.sessionId);
    await zk.multi([part.check("/", -1)]).catch(codeOf);
    const ids = LACKS_WHO_AM_I.test(srvr) ? [] : await zk.whoAmI().catch(() => []);
    const address = ids.find(({ scheme }) => scheme === "ip")?.user ?? null;
    return { ...answerer, state: "admitted", address };
  } finally {
    await zk.close();
    clock.wakeAt(null, () => {});
  }
}

function codeOf(error: unknown): number {
  if (!(error instanceof ZkError)) throw error;
  return error.code;
}
