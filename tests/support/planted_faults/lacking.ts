// A server that lacks an operation: it does not carry out such a request, and says so in one of the
// ways in which real servers do.

import { type Operation, operationsOf } from "../../../lib/tools/conform/operations.ts";
import { GetDataRequestCodec } from "../../../lib/codec/records/client.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import type { RequestFrame } from "../../../lib/codec/wire/client.ts";
import type { Fault } from "./faulty_server.ts";

type Answer = number | "closes";

export function operationsIn({ header, body }: RequestFrame): Operation[] {
  const parts = body.kind !== "multi"
    ? []
    : body.multi.parts.map(({ header, record }) => ({ op: header.type, record }));
  const record = body.kind === "record" ? body.record : null;
  return operationsOf({ op: header.type, record, parts });
}

/** `answer`: the error that it sends, or that it closes the connection without a reply. */
export const lacking = (operation: Operation, answer: Answer = ErrorCode.UNIMPLEMENTED): Fault =>
  refusing((request) => operationsIn(request).includes(operation), answer);

/** For one connection. */
export function refusing(isRefused: (request: RequestFrame) => boolean, answer: Answer): Fault {
  const isMeant = (request) => request !== null && isRefused(request);
  let closes = false;
  return {
    // A read of a missing node keeps the place of the reply among the others.
    request: (request) =>
      !isMeant(request) ? undefined : {
        ...request,
        header: { ...request.header, type: OpCode.getData },
        body: {
          kind: "record",
          codec: GetDataRequestCodec,
          record: { path: "/no such node", watch: false },
        },
      },
    reply(reply, request) {
      closes = isMeant(request) && answer === "closes";
      if (!isMeant(request)) return [reply];
      return closes ? [] : [{ ...reply, header: { ...reply.header, err: answer } }];
    },
    closes: () => closes,
  };
}
