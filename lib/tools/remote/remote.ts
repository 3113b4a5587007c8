// The means to reach running servers: networks, with or without TLS, and logins. They are ports, so
// this folder also runs in the simulator. wiring/connect.ts has those of this machine.

import type { Address } from "../../base/address.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { NONCE_BYTES, nonceText } from "../../server/auth/sasl.ts";
import { type ClientOptions, ZkClient } from "../../client/client.ts";
import type { Clock, Network } from "../../ports.ts";

export interface Login {
  readonly user: string;
  readonly password: string;
}

export interface Remote {
  /** Leads to client ports. It speaks TLS if it is not the same as `plainNetwork`. */
  readonly network: Network;
  readonly plainNetwork: Network;
  readonly newClock: () => Clock;
  readonly random: Random;
  readonly sasl?: Login;
  /** For the scheme `digest`. */
  readonly digest?: Login;
}

export const usesTls = ({ network, plainNetwork }: Remote): boolean => network !== plainNetwork;

/** A client that begins with any of its servers, so that clients spread over them. */
export function clientOf(remote: Remote, options: Omit<ClientOptions, "sasl">): ZkClient {
  const { network, random, sasl } = remote;
  const left = [...options.servers];
  const draw = (): Address => left.splice(random.below(left.length, "order of servers"), 1)[0];
  const nonce = (): string => nonceText(random.bytes(NONCE_BYTES, "SASL nonce"));
  const servers = options.servers.map(draw);
  return new ZkClient(network, remote.newClock(), {
    drawAddress: (count) => random.below(count, "order of addresses"),
    ...options,
    servers,
    sasl: sasl && { ...sasl, nonce },
  });
}

/** A client that is connected and has all logins. Rejects with a `ZkError`. */
export async function openSession(
  remote: Remote,
  options: Omit<ClientOptions, "sasl">,
  signal?: AbortSignal,
): Promise<ZkClient> {
  const client = clientOf(remote, options);
  const abandon = (): void => client.abandon();
  if (signal?.aborted) abandon();
  signal?.addEventListener("abort", abandon);
  try {
    await client.connected();
    const { digest } = remote;
    if (digest) {
      await client.auth("digest", new TextEncoder().encode(`${digest.user}:${digest.password}`));
    }
    return client;
  } catch (error) {
    abandon();
    throw error;
  } finally {
    signal?.removeEventListener("abort", abandon);
  }
}

/** Runs `work` in a session of its own. After `within`, its calls reject with a `ZkError`. */
export async function withSession<T>(
  remote: Remote,
  options: Omit<ClientOptions, "sasl">,
  within: Millis,
  work: (zk: ZkClient) => Promise<T>,
): Promise<T> {
  const clock = remote.newClock();
  const late = new AbortController();
  clock.wakeAt(clock.now().mono + within, () => late.abort());
  try {
    const zk = await openSession(remote, options, late.signal);
    late.signal.addEventListener("abort", () => zk.abandon());
    return await work(zk).finally(() => zk.close());
  } finally {
    clock.wakeAt(null, () => {});
  }
}

export function pause(ports: Pick<Remote, "newClock">, ms: Millis): Promise<void> {
  const clock = ports.newClock();
  return new Promise((done) => clock.wakeAt(clock.now().mono + ms, () => done()));
}
