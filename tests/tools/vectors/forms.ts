// Names the form of a sample, and says with which types Java reads its bytes. Samples of one name
// become one vector. Our decoder chooses the types, and Fields.java refuses them if they do not fit.

import { errorName, opName, packetName } from "../../../lib/codec/txn/opcodes.ts";
import type { Txn, TxnBody } from "../../../lib/codec/txn/txn.ts";
import type { RequestBody, ResponseBody } from "../../../lib/codec/wire/client.ts";
import { NOTIFICATION_FIELDS, TXN_SHAPES } from "../../../lib/codec/wire/forms.ts";
import type { Message } from "../../../lib/codec/wire/message.ts";
import { partCodec, resultCodec } from "../../../lib/codec/wire/multi.ts";
import type { Payload } from "../../../lib/codec/wire/payloads.ts";
import type { Sample } from "./samples.ts";

/** `path:type`. The path `-` drops a length, and the empty path takes all fields of a record. */
export type Step = string;

export interface Form {
  readonly name: string;
  readonly kind: string;
  readonly steps: readonly Step[];
  /** For the data of a packet. */
  readonly payload?: readonly Step[];
}

const LENGTH = "-:int";
const EVENTS = ["", "created", "deleted", "data changed", "children changed"];
const NOTIFICATION =
  "state:int leader:long zxid:long electionEpoch:long peerEpoch:long version:int config:ustring";
const JAVA_NAMES: Record<string, string> = {
  SaslRequest: "GetSASLRequest",
  SaslResponse: "SetSASLResponse",
};
const classOf = ({ shape }: { shape: { name: string } }) => JAVA_NAMES[shape.name] ?? shape.name;
const listed = (...parts: (string | false)[]) => parts.filter((part) => part).join(", ");

/** Null: the sample gets no vector. */
export function formOf({ messages, answers, from, bytes }: Sample): Form | null {
  const [message] = messages;
  const { kind } = message;
  switch (message.kind) {
    case "connectRequest":
    case "connectResponse": {
      const { readOnly } = message;
      const isRequest = message.kind === "connectRequest";
      const name = listed(
        isRequest ? "connect request" : "connect response",
        isRequest
          ? message.request.sessionId !== 0n && "resumes"
          : message.response.timeOut === 0 &&
            "refused",
        readOnly === null ? "no read-only byte" : `read-only byte ${Number(readOnly)}`,
      );
      const record = isRequest ? ":ConnectRequest" : ":ConnectResponse";
      return {
        name,
        kind,
        steps: [LENGTH, record, ...readOnly === null ? [] : ["readOnly:boolean"]],
      };
    }
    case "request": {
      const { header, body } = message.request;
      const name = `request ${opName(header.type)}${partNames(body)}`;
      return { name, kind, steps: [LENGTH, "header:RequestHeader", ...bodySteps(body, partCodec)] };
    }
    case "reply": {
      const { reply } = message;
      const head = [LENGTH, "header:ReplyHeader"];
      if (reply.kind === "event") {
        const name = listed(
          `event ${EVENTS[reply.event.type]}`,
          reply.header.zxid >= 0n && "with zxid",
        );
        return { name, kind: "event", steps: [...head, "body:WatcherEvent"] };
      }
      if (typeof answers !== "number") return null; // the request was broken on purpose
      const name = reply.header.err === 0
        ? `reply ${opName(answers)}${partNames(reply.body)}`
        : `reply with the error ${errorName(reply.header.err)}`;
      return { name, kind, steps: [...head, ...bodySteps(reply.body, resultCodec)] };
    }
    case "word":
      return { name: "four-letter word", kind, steps: ["text:text"] };
    case "argument":
    case "text":
      return answers === "ruok" ? { name: "answer to ruok", kind, steps: ["text:text"] } : null;
    case "greeting": {
      const { version } = message.greeting;
      if (version === 0n) return { name: "greeting, only the sid", kind, steps: ["sid:long"] };
      const name = `greeting, ${version === -65536n ? "one address" : "several addresses"}`;
      return { name, kind, steps: ["protocolVersion:long", "sid:long", "addresses:ustring"] };
    }
    case "notification": {
      const { form } = message;
      const name = `notification, ${form} bytes${bytes.length > 48 ? " and a configuration" : ""}`;
      const steps = NOTIFICATION.split(" ").slice(0, NOTIFICATION_FIELDS[form]);
      return { name, kind, steps: [LENGTH, ...steps] };
    }
    case "auth": {
      const name = `SASL, ${["error", "in progress", "success"][message.auth.status + 1]}`;
      return { name, kind, steps: [":QuorumAuthPacket"] };
    }
    case "packet": {
      const [detail, payload] = payloadForm(message.payload);
      const isTwoWay = /PING|REVALIDATE/.test(packetName(message.packet.type));
      const name = listed(packetName(message.packet.type), isTwoWay && `of the ${from}`, detail);
      return { name, kind, steps: [":QuorumPacket"], payload };
    }
    case "snapshot": {
      const hasSession = messages.some((one) =>
        one.kind === "snapshot" && one.part.kind === "session"
      );
      return hasSession
        ? { name: "snapshot after SNAP", kind, steps: snapshotSteps(messages) }
        : null;
    }
  }
}

function partNames(body: RequestBody | ResponseBody): string {
  if (body.kind !== "multi") return "";
  const names = new Set(body.multi.parts.map(({ header }) => opName(header.type)));
  return `: ${[...names].sort().join(", ") || "no part"}`;
}

function bodySteps(body: RequestBody | ResponseBody, codecOf: typeof partCodec): Step[] {
  if (body.kind === "record") return [`body:${classOf(body.codec)}`];
  if (body.kind !== "multi") return [];
  const parts = body.multi.parts.flatMap(({ header }, at) => {
    const codec = codecOf(header.type);
    return [
      `parts.${at}.header:MultiHeader`,
      ...codec ? [`parts.${at}.body:${classOf(codec)}`] : [],
    ];
  });
  return [...parts, "end:MultiHeader"];
}

function payloadForm(payload: Payload): [detail: string, steps?: Step[]] {
  switch (payload.kind) {
    case "none":
    case "raw":
      return [""];
    case "learnerInfo": {
      const shorter = ["serverid:long", "protocolVersion:int"].slice(0, payload.size / 4 - 1);
      return [`${payload.size} bytes`, payload.size === 20 ? [":LearnerInfo"] : shorter];
    }
    case "leaderInfo":
      return ["", ["protocolVersion:int"]];
    case "ackEpoch":
      return ["", ["currentEpoch:int"]];
    case "config":
      return ["with a configuration", ["config:text"]];
    case "activate":
      return ["", ["designatedLeader:long"]];
    case "txn":
      return txnForm(payload.txn);
    case "activateTxn": {
      const [detail, steps] = txnForm(payload.txn);
      return [detail, ["designatedLeader:long", ...steps]];
    }
    case "touched": {
      const steps = payload.sessions
        .flatMap((_, at) => [`sessions.${at}.sessionId:long`, `sessions.${at}.timeout:int`]);
      return [steps.length > 0 ? "with sessions" : "no session", steps];
    }
    case "revalidate":
      return ["", ["sessionId:long", "timeout:int"]];
    case "revalidated":
      return [payload.reply.valid ? "valid" : "not valid", ["sessionId:long", "valid:boolean"]];
    case "request": {
      const head = ["sessionId:long", "cxid:int", "type:int"];
      return [opName(payload.header.type), [...head, ...bodySteps(payload.body, partCodec)]];
    }
  }
}

function txnForm({ header, body, digest }: Txn): [detail: string, steps: Step[]] {
  const detail = listed(
    opName(header.type),
    body.kind === "create" && body.beforeV34 && "no parentCVersion",
    body.kind === "closeSession" && body.paths !== null && "with paths",
    body.kind === "multi" && body.parts.some((part) => part.body.kind === "error") && "refused",
    digest !== null && "with digest",
  );
  return [detail, [
    "header:TxnHeader",
    ...txnSteps(body, ""),
    ...digest ? ["digest:TxnDigest"] : [],
  ]];
}

function txnSteps(body: TxnBody, at: string): Step[] {
  if (body.kind === "multi") {
    const parts = body.parts
      .flatMap((part, i) => [`parts.${i}.type:int`, LENGTH, ...txnSteps(part.body, `parts.${i}.`)]);
    return [LENGTH, ...parts];
  }
  if (body.kind === "closeSession" && body.paths === null) return [];
  const isOld = body.kind === "create" && body.beforeV34;
  return [`${at}body:${isOld ? "CreateTxnV0" : TXN_SHAPES[body.kind].name}`];
}

function snapshotSteps(messages: readonly Message[]): Step[] {
  const counts = { session: 0, acl: 0, node: 0 };
  return messages.flatMap((message) => {
    if (message.kind !== "snapshot") return [];
    const { part } = message;
    if (part.kind === "end") return ["end:ustring", "signature:ustring"];
    if ("count" in part) return [LENGTH];
    const at = `${part.kind}s.${counts[part.kind]++}`;
    if (part.kind === "session") return [`${at}.id:long`, `${at}.timeout:int`];
    if (part.kind === "acl") {
      return [
        `${at}.id:long`,
        LENGTH,
        ...(part.entry.acl ?? []).map((_, i) => `${at}.acl.${i}:ACL`),
      ];
    }
    return [
      `${at}.path:ustring`,
      `${at}.data:buffer`,
      `${at}.acl:long`,
      `${at}.stat:StatPersisted`,
    ];
  });
}
