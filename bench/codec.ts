// The cost of a message in the public codecs, beside Apache's Jute. Then that of the records that a
// server reads and writes, beside the npm package node-zookeeper-client. Records that it does not
// have are defined with its generic record class.

import { Buffer } from "node:buffer";
import process from "node:process";
import { Input } from "../lib/codec/bytes/input.ts";
import { Output } from "../lib/codec/bytes/output.ts";
import { type Codec, type FieldType, isShape, isVector } from "../lib/codec/bytes/shape.ts";
import { CreateRequestCodec, GetDataResponseCodec } from "../lib/codec/records/client.ts";
import { NotificationCodec } from "../lib/codec/records/election.ts";
import { QuorumPacketCodec } from "../lib/codec/records/quorum.ts";
import { TxnHeaderCodec } from "../lib/codec/records/txn.ts";
import { PacketReader } from "../lib/codec/wire/learner.ts";
import { besideJute } from "./codec/beside_jute.ts";
import { acl, notification, stat } from "./codec/messages.ts";
import { optionsOf } from "./support/options.ts";

optionsOf({
  name: "codec",
  summary: "The cost of a message beside Jute, and of a record beside node-zookeeper-client",
  options: {},
});

/** The part of the other package that is used here. */
interface OtherRecord {
  serialize(buffer: Buffer, offset: number): number;
  deserialize(buffer: Buffer, offset: number): number;
}
interface OtherSpecification {
  readonly name: string;
  readonly type: string;
}
type RecordClass = (this: OtherRecord, specification: OtherSpecification[], args: []) => void;
interface OtherJute {
  readonly protocol: Readonly<
    Record<string, (new () => OtherRecord) & { readonly super_: RecordClass }>
  >;
}

const isDeno = "Deno" in globalThis;
const other: OtherJute = (await import(
  `${isDeno ? "npm:node-zookeeper-client@^1.1.3" : "node-zookeeper-client"}/lib/jute/index.js`
)).default;

/** Returns a function that creates such records of the other package. */
function otherFactory(name: string, codec: Codec<unknown>): () => OtherRecord {
  const known = other.protocol[name];
  if (known !== undefined) return () => new known();
  const generic = other.protocol.ReplyHeader.super_;
  const specification = codec.shape.fields.map(([field, type]) => ({
    name: field,
    type: otherType(type),
  }));
  return () => {
    const record: OtherRecord = Object.create(generic.prototype);
    generic.call(record, specification, []);
    return record;
  };
}

function otherType(type: FieldType): string {
  if (isVector(type)) return `vector<${otherType(type.vector)}>`;
  return isShape(type) ? `data.${type.name}` : type;
}

const ROUND_MS = 5;
const ROUNDS = 120;

/** Nanoseconds per call: the best of many short rounds, so that a busy machine matters little. */
function measure(run: (times: number) => void): number {
  let times = 1000;
  for (;;) {
    const started = performance.now();
    run(times);
    const took = performance.now() - started;
    if (took > ROUND_MS) break;
    times = Math.ceil(times * Math.min(10, 1.2 * ROUND_MS / Math.max(took, 0.01)));
  }
  let best = Infinity;
  for (let round = 0; round < ROUNDS; round++) {
    const started = performance.now();
    run(times);
    best = Math.min(best, performance.now() - started);
  }
  return best * 1e6 / times;
}

/** Results are stored here, so that the compiler cannot remove the calls. */
let sink: unknown = null;

const ns = (value: number): string => value.toFixed(1).padStart(9);

function compare<T>(name: string, codec: Codec<T>, record: T): void {
  const out = new Output(4096);
  codec.write(out, record);
  const bytes = out.take();
  const input = new Input(bytes);
  const buffer = Buffer.from(bytes);
  const target = Buffer.alloc(bytes.length + 64);
  const make = otherFactory(name, codec);
  const filled = make();
  filled.deserialize(buffer, 0);
  filled.serialize(target, 0);
  if (!target.subarray(0, bytes.length).equals(buffer)) throw new Error(`${name}: bytes differ`);

  const decode = measure((times) => {
    for (let i = 0; i < times; i++) sink = codec.read(input.reset(bytes));
  });
  const otherDecode = measure((times) => {
    for (let i = 0; i < times; i++) {
      const each = make();
      each.deserialize(buffer, 0);
      sink = each;
    }
  });
  const encode = measure((times) => {
    for (let i = 0; i < times; i++) {
      out.reset();
      codec.write(out, record);
    }
  });
  const otherEncode = measure((times) => {
    for (let i = 0; i < times; i++) filled.serialize(target, 0);
  });
  const times = (a: number, b: number) => `${(b / a).toFixed(1)}x`.padStart(8);
  console.log(
    `${name.padEnd(24)}${ns(decode)}${ns(otherDecode)}${times(decode, otherDecode)}` +
      `${ns(encode)}${ns(otherEncode)}${times(encode, otherEncode)}`,
  );
}

const { v8, deno } = process.versions as Readonly<Record<string, string | undefined>>;
console.log(`${isDeno ? `Deno ${deno}` : `Node ${process.version}`}, V8 ${v8}`);
console.log(await besideJute());
console.log(
  `${"ns per record".padEnd(24)}   decode    other            encode    other`,
);
compare("TxnHeader", TxnHeaderCodec, {
  clientId: 0x0100001c59390000n,
  cxid: 7,
  zxid: 0x500000007n,
  time: 1795252542327n,
  type: 1,
});
compare("QuorumPacket", QuorumPacketCodec, {
  type: 2,
  zxid: 0x500000007n,
  data: new Uint8Array(120),
  authinfo: null,
});
compare("GetDataResponse", GetDataResponseCodec, { data: new Uint8Array(1024), stat });
compare("CreateRequest", CreateRequestCodec, {
  path: "/services/orders/member-",
  data: new Uint8Array(100),
  acl,
  flags: 3,
});
compare("Notification", NotificationCodec, notification);

/** The stream of a busy link: the time for one ACK, read by bare() and as a record. */
function compareLane(): void {
  const chunk = new Uint8Array(20 * 1000);
  const view = new DataView(chunk.buffer);
  for (let at = 0; at < chunk.length; at += 20) {
    view.setInt32(at, 3);
    view.setBigInt64(at + 4, 0x500000000n + BigInt(at));
    view.setBigInt64(at + 12, -1n);
  }
  const run = (take: (reader: PacketReader) => unknown) =>
    measure((times) => {
      for (let i = 0; i < times; i += 1000) {
        const reader = new PacketReader();
        reader.push(chunk);
        for (let n = 0; n < 1000; n++) sink = take(reader);
      }
    });
  const bare = run((reader) => reader.bare());
  const record = run((reader) => reader.next());
  console.log(`ACK in a stream: ${bare.toFixed(1)} by its lane, ${record.toFixed(1)} as a record`);
}
compareLane();
if (sink === undefined) console.log("never");
