// Holds the codecs to docs/program/wire_vectors.json, whose bytes and fields come from Java.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { isShape, isVector } from "../../lib/codec/bytes/shape.ts";
import { REQUESTS, RESPONSES } from "../../lib/codec/wire/bodies.ts";
import { PAYLOAD_FORMS, TXN_SHAPES } from "../../lib/codec/wire/forms.ts";
import { partCodec, resultCodec } from "../../lib/codec/wire/multi.ts";
import { client, disk, makeTxn, OpCode, opName, PacketType, quorum, txn } from "../../mod.ts";
import { SUPPORTED_RELEASES } from "../support/servers/java_dist.ts";
import { readVectors } from "../support/wire_page.ts";
import { bytesOf, codecFor } from "./vectors.ts";

const { vectors, releases } = readVectors();
const NO_BYTES = new Uint8Array(0);

/** A record from the JSON of the file. Both must have the same fields. */
function valueOf(type, json) {
  if (json === null) return null;
  if (isVector(type)) return json.map((item) => valueOf(type.vector, item));
  if (!isShape(type)) {
    return type === "long" ? BigInt(json) : type === "buffer" ? bytesOf(json) : json;
  }
  assert.deepEqual(Object.keys(json), type.fields.map(([name]) => name), type.name);
  return Object.fromEntries(type.fields.map(([name, field]) => [name, valueOf(field, json[name])]));
}

const PART_KINDS = { create2: "create", createContainer: "create" };

function bodyOf({ body, parts = [], end }, codec, isRequest) {
  if (body !== undefined) return { kind: "record", codec, record: valueOf(codec.shape, body) };
  if (end === undefined) return { kind: "none" };
  const partOf = ({ header, body }) => {
    const name = opName(header.type);
    const codec = isRequest ? partCodec(header.type) : resultCodec(header.type);
    const record = body === undefined ? null : valueOf(codec.shape, body);
    return { kind: isRequest && PART_KINDS[name] || name, header, record };
  };
  return { kind: "multi", multi: { parts: parts.map(partOf), end } };
}

const TXN_KINDS = { create2: "create", deleteContainer: "delete", reconfig: "setData" };

function txnBodyOf(type, { body, parts }) {
  const kind = TXN_KINDS[opName(type)] ?? opName(type);
  if (kind === "multi") {
    return {
      kind,
      parts: parts.map((part) => ({ type: part.type, body: txnBodyOf(part.type, part) })),
    };
  }
  if (kind === "closeSession") return { kind, paths: body?.paths2Delete ?? null };
  if (kind !== "create") return { kind, record: valueOf(TXN_SHAPES[kind], body) };
  const record = valueOf(txn.CreateTxnShape, {
    ...body,
    parentCVersion: body.parentCVersion ?? -1,
  });
  return { kind, record, beforeV34: body.parentCVersion === undefined };
}

const txnOf = (fields) =>
  makeTxn(
    valueOf(txn.TxnHeaderShape, fields.header),
    txnBodyOf(fields.header.type, fields),
    valueOf(txn.TxnDigestShape, fields.digest ?? null),
  );

function payloadOf(type, fields, from) {
  const kind = fields === undefined ? "none" : PAYLOAD_FORMS[type];
  switch (kind) {
    case "learnerInfo": {
      const info = { serverid: "", protocolVersion: 1, configVersion: "0", ...fields };
      const size = [8, 12, 20][Object.keys(fields).length - 1];
      return { kind, info: valueOf(quorum.LearnerInfoShape, info), size };
    }
    case "config":
      return { kind, text: fields.config };
    case "txn":
      return { kind, txn: txnOf(fields) };
    case "activate":
      return { kind, leader: BigInt(fields.designatedLeader) };
    case "activateTxn":
      return { kind, leader: BigInt(fields.designatedLeader), txn: txnOf(fields) };
    case "touched":
      return {
        kind,
        sessions: valueOf({ vector: quorum.SessionTouchShape }, fields.sessions ?? []),
      };
    case "revalidate":
      return from === "learner"
        ? { kind, request: valueOf(quorum.RevalidateRequestShape, fields) }
        : { kind: "revalidated", reply: valueOf(quorum.RevalidateReplyShape, fields) };
    case "request": {
      const header = { sessionId: BigInt(fields.sessionId), cxid: fields.cxid, type: fields.type };
      return { kind, header, body: bodyOf(fields, REQUESTS[fields.type], true) };
    }
    default:
      return { kind, ...fields };
  }
}

/** The messages that the fields of a vector describe. It does not look at the bytes. */
function messagesOf({ kind, fields, from, answers }) {
  const { readOnly = null, payload, ...record } = fields;
  switch (kind) {
    case "connectRequest":
      return [{ kind, request: valueOf(client.ConnectRequestShape, record), readOnly }];
    case "connectResponse":
      return [{ kind, response: valueOf(client.ConnectResponseShape, record), readOnly }];
    case "request": {
      const body = bodyOf(fields, REQUESTS[fields.header.type], true);
      return [{ kind, request: { header: fields.header, body, tail: NO_BYTES } }];
    }
    case "reply":
    case "event": {
      const header = valueOf(client.ReplyHeaderShape, fields.header);
      const content = kind === "event"
        ? { event: fields.body }
        : { body: bodyOf(fields, RESPONSES[answers], false) };
      return [{ kind: "reply", reply: { kind, header, ...content, tail: NO_BYTES } }];
    }
    case "word":
    case "text":
      return [{ kind, bytes: new TextEncoder().encode(fields.text) }];
    case "greeting": {
      const addresses = (fields.addresses?.split("|") ?? []).map((text) => text.split(":"))
        .map(([host, port]) => ({ host, port: Number(port) }));
      const version = BigInt(fields.protocolVersion ?? 0);
      return [{ kind, greeting: { sid: BigInt(fields.sid), version, addresses } }];
    }
    case "notification": {
      const { state, version = 0, config = null } = fields;
      const [leader, zxid, electionEpoch] = [fields.leader, fields.zxid, fields.electionEpoch].map(
        BigInt,
      );
      const peerEpoch = BigInt(fields.peerEpoch ?? zxid >> 32n);
      const notification = { state, leader, zxid, electionEpoch, peerEpoch, version, config };
      return [{ kind, notification, form: [28, 36, 40, 44][Object.keys(fields).length - 4] }];
    }
    case "auth":
      return [{ kind, auth: valueOf(quorum.QuorumAuthPacketShape, fields) }];
    case "packet": {
      const packet = valueOf(quorum.QuorumPacketShape, record);
      return [{
        kind,
        packet,
        payload: payloadOf(packet.type, packet.data ? payload ?? {} : undefined, from),
      }];
    }
    case "snapshot":
      assert.deepEqual([fields.end, fields.signature], ["/", "BenWasHere"]);
      return [
        { kind: "sessionCount", count: fields.sessions.length },
        ...fields.sessions.map((one) => ({
          kind: "session",
          session: valueOf(disk.SnapshotSessionShape, one),
        })),
        { kind: "aclCount", count: fields.acls.length },
        ...fields.acls.map((one) => ({ kind: "acl", entry: valueOf(disk.AclEntryShape, one) })),
        ...fields.nodes.map((one) => ({
          kind: "node",
          node: valueOf(disk.SnapshotNodeShape, one),
        })),
        { kind: "end" },
      ].map((part) => ({ kind, part }));
  }
}

describe("the test vectors", () => {
  for (const vector of vectors) {
    it(`${vector.port} port, ${vector.name}: bytes give the fields, and fields the bytes`, () => {
      const messages = messagesOf(vector);
      const reader = codecFor(vector);
      assert.deepEqual([...reader.decode(bytesOf(vector.bytes), vector.from)], messages);
      if (vector.name !== "SNAP") reader.end(vector.from); // a snapshot must follow
      const writer = codecFor(vector);
      const written = Buffer.concat(messages.map((message) => writer.encode(message)));
      assert.equal(written.toString("hex"), vector.bytes);
    });
  }

  const ofKind = (kind) => vectors.filter((one) => one.kind === kind);
  const lacking = (table, found) =>
    Object.keys(table).filter((name) => !found.includes(table[name]));

  it("have a request and a reply for every op that a client sends", () => {
    // Only a multi has check, and only servers have the others.
    const others = ["notification", "check", "deleteContainer", "createSession", "error"];
    assert.deepEqual(
      lacking(OpCode, ofKind("request").map(({ fields }) => fields.header.type)),
      others,
    );
    const answered = ofKind("reply").filter(({ fields }) => fields.header.err === 0);
    assert.deepEqual(lacking(OpCode, answered.map(({ answers }) => answers)), others);
  });

  it("have every packet type, and a proposal for every txn", () => {
    const packets = ofKind("packet").map(({ fields }) => fields);
    assert.deepEqual(lacking(PacketType, packets.map(({ type }) => type)), []);
    const txns = packets.filter(({ type }) => type === PacketType.PROPOSAL)
      .flatMap(({ payload: { header, parts = [] } }) => [header, ...parts])
      .map(({ type }) => opName(type));
    assert.deepEqual(
      [...Object.keys(TXN_SHAPES), "multi"].filter((name) => !txns.includes(name)),
      [],
    );
  });

  it("have a number in `answers` for a reply, and the word for a text", () => {
    const types = vectors.filter((one) => "answers" in one).map(({ kind, answers }) =>
      `${kind} ${typeof answers}`
    );
    assert.deepEqual([...new Set(types)].sort(), ["reply number", "text string"]);
  });

  it("come from every release that we are compared with", () => {
    assert.deepEqual(SUPPORTED_RELEASES.filter((release) => !releases.includes(release)), []);
  });
});
