// The messages of `bench codec`, small and large, as a program would make them.

import * as zkpeer from "../../mod.ts";
import type { Message, PortCodec } from "../../mod.ts";

const { client, OpCode, PacketType } = zkpeer;

export interface Sample {
  readonly name: string;
  /** Its parts, by their names in JuteTimes.java. */
  readonly parts: string;
  readonly message: Message;
  readonly codec: PortCodec<Message, string>;
  readonly from: string;
  /** A reply is decoded only after its request, which is then timed too. */
  readonly asked?: Message;
}

const ZXID = 0x500000007n;
const SESSION = 0x0100001c59390000n;
const TIME = 1795252542327n;
const NO_TAIL = new Uint8Array();
const PATH = "/services/orders/member-0000000042";

export const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
export const stat = {
  ...{ czxid: ZXID, mzxid: ZXID + 2n, ctime: TIME, mtime: TIME + 72n, version: 2, cversion: 5 },
  ...{ aversion: 0, ephemeralOwner: SESSION, dataLength: 1024, numChildren: 3, pzxid: ZXID + 1n },
};
export const notification = {
  ...{ state: 0, leader: 3n, zxid: ZXID, electionEpoch: 9n, peerEpoch: 5n, version: 2 },
  config: `${
    [1, 2, 3].map((n) => `server.${n}=10.0.0.${n}:2888:3888:participant\n`).join("")
  }version=0`,
};

const asking = (type: number, body: zkpeer.RequestBody): Message => ({
  kind: "request",
  request: { header: { xid: 7, type }, body, tail: NO_TAIL },
});

const request = (name: string, part: string, message: Message): Sample => ({
  name,
  parts: `frame,RequestHeader,${part}`,
  message,
  codec: zkpeer.clientCodec({ connected: true }),
  from: "client",
});

const reply = (
  name: string,
  op: number,
  codec: zkpeer.Codec<unknown>,
  record: unknown,
): Sample => ({
  name,
  parts: `frame,ReplyHeader,${codec.shape.name}`,
  message: {
    kind: "reply",
    reply: {
      kind: "reply",
      header: { xid: 7, zxid: ZXID, err: 0 },
      body: { kind: "record", codec, record },
      tail: NO_TAIL,
    },
  },
  codec: zkpeer.clientCodec({ connected: true }),
  from: "server",
  asked: asking(op, { kind: "none" }),
});

const packet = (name: string, parts: string, type: number, payload: zkpeer.Payload): Sample => ({
  name,
  parts,
  message: { kind: "packet", packet: { type, zxid: ZXID, data: null, authinfo: null }, payload },
  codec: zkpeer.quorumCodec(),
  from: "leader",
});

const creating = (bytes: number) => ({ path: PATH, data: new Uint8Array(bytes), acl, flags: 0 });

const create = (name: string, bytes: number): Sample =>
  request(
    name,
    "CreateRequest",
    asking(OpCode.create, {
      kind: "record",
      codec: client.CreateRequestCodec,
      record: creating(bytes),
    }),
  );

const data = (name: string, bytes: number): Sample =>
  reply(name, OpCode.getData, client.GetDataResponseCodec, { data: new Uint8Array(bytes), stat });

const children = (name: string, length: number): Sample =>
  reply(name, OpCode.getChildren, client.GetChildrenResponseCodec, {
    children: Array.from({ length }, (_, at) => `member-${String(at).padStart(10, "0")}`),
  });

function multi(name: string, length: number): Sample {
  const part = { header: { type: OpCode.create, done: false, err: -1 }, record: creating(100) };
  const multi = { parts: Array(length).fill(part), end: { type: -1, done: true, err: -1 } };
  return request(name, "Multi", asking(OpCode.multi, { kind: "multi", multi }));
}

function proposal(name: string, bytes: number): Sample {
  const txn = zkpeer.makeTxn(
    { clientId: SESSION, cxid: 7, zxid: ZXID, time: TIME, type: OpCode.setData },
    { kind: "setData", record: { path: PATH, data: new Uint8Array(bytes), version: 3 } },
    { version: 2, treeDigest: 0x4b240e2a7n },
  );
  return packet(name, "Proposal", PacketType.PROPOSAL, { kind: "txn", txn });
}

export const SAMPLES: readonly Sample[] = [
  request(
    "getData",
    "GetDataRequest",
    asking(OpCode.getData, {
      kind: "record",
      codec: client.GetDataRequestCodec,
      record: { path: PATH, watch: true },
    }),
  ),
  create("create, 100 B", 100),
  create("create, 100 kB", 100_000),
  multi("multi of 10", 10),
  multi("multi of 100", 100),
  data("reply with 100 B", 100),
  data("reply with 100 kB", 100_000),
  children("reply with 100 names", 100),
  children("reply with 1,000 names", 1000),
  packet("COMMIT", "QuorumPacket", PacketType.COMMIT, { kind: "none" }),
  proposal("PROPOSAL, 100 B", 100),
  proposal("PROPOSAL, 100 kB", 100_000),
  {
    name: "notification",
    parts: "frame,Vote",
    message: { kind: "notification", notification, form: 44 },
    codec: zkpeer.electionCodec(),
    from: "acceptor",
  },
];
