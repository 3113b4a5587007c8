// A server with little memory, and clients that stop reading.

import type { Output } from "../../lib/codec/bytes/output.ts";
import * as records from "../../lib/codec/records/client.ts";
import { type FakeClient, OPEN } from "../support/fakes/server.ts";

/** Connections are closed at about 64 MiB of unsent bytes. */
export const LITTLE_MEMORY = { budgetBytes: 8 << 20, inTransitBytes: 28 << 20 };

export const writeCreate = (path: string, data: Uint8Array | null = null) => (out: Output) =>
  records.writeCreateRequest(out, { path, data, acl: OPEN, flags: 0 });

/** From now on, the socket takes nothing until {@link drained}. */
export function stall(client: FakeClient): void {
  const send = client.send.bind(client);
  client.send = (bytes) => (client.queued += bytes.length, send(bytes));
}
