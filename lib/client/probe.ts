// Asks one server whether it serves, and how far its ensemble has come. The probe has a short
// session of its own, which has seen no zxid. So a server answers it also when it turns the client's
// session away without a word (client.md 2.3).

import type { Zxid } from "../base/ids.ts";
import type { Output } from "../codec/bytes/output.ts";
import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import { writeMultiRequest } from "../codec/wire/multi.ts";
import { part } from "./parts.ts";
import type { Candidate } from "./rotation.ts";
import type { ClientSession } from "./session.ts";
import { type LinkPorts, SessionLink } from "./session_link.ts";

export interface Finding {
  /**
   * True: a quorum has committed a check for the probe. Then `zxid` is above all that this ensemble
   * had committed before, however far the server lagged. False: the server is read-only.
   */
  readonly hasQuorum: boolean;
  readonly zxid: Zxid;
}

const writeCheck = (out: Output): void => writeMultiRequest(out, [part.check("/", -1)]);

/** Calls `done` once, with null if the server does not serve. The result ends the probe early. */
export function probe(
  ports: LinkPorts,
  own: ClientSession,
  { server, order }: Candidate,
  done: (finding: Finding | null) => void,
): () => void {
  let finding: Finding | null = null;
  let isOver = false;
  const close = (): void => {
    if (isOver) return;
    isOver = true;
    link.abandon();
  };
  const finish = (): void => {
    if (isOver) return;
    close();
    done(finding);
  };
  const ask = (): void =>
    session.request(OpCode.multi, writeCheck, ({ err, zxid, lost }) => {
      if (lost) return;
      if (err === ErrorCode.OK) finding = { hasQuorum: true, zxid };
      if (err === ErrorCode.NOTREADONLY) finding = { hasQuorum: false, zxid };
      session.close(finish, ports.clock.now());
    }, ports.clock.now());
  const session = own.sibling({
    event: () => {},
    authFailed: () => {},
    state: (state) => {
      if (state === "connected") ask();
      if (state === "expired" || state === "closed") finish();
    },
  });
  const link = new SessionLink(ports, session, { lost: finish });
  link.dial(server, own.patienceMs, order);
  return close;
}
