// A codec writes what a program has changed in a decoded message. The judge of a changed field is
// the decoder, which the vectors hold to Java. The judge of changed bytes is those bytes.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { PAYLOAD_FORMS } from "../../lib/codec/wire/forms.ts";
import { decodeTxn, encodeMessage, makeTxn, quorumCodec } from "../../mod.ts";
import { Seeded } from "../support/generate.ts";
import { bytesOf, codecFor, vectors } from "./vectors.ts";

const decoded = (
  vector,
  bytes = bytesOf(vector.bytes),
) => [...codecFor(vector).decode(bytes, vector.from)];
const isLeaf = (value) => Object(value) !== value || value instanceof Uint8Array;
const get = (value, path) => path.reduce((inner, key) => inner[key], value);

/** These keys choose a layout. */
const LAYOUT = ["kind", "codec", "form", "size", "beforeV34"];
const pathsIn = (value) =>
  isLeaf(value) ? [[]] : Object.keys(value).filter((key) => !LAYOUT.includes(key))
    .flatMap((key) => pathsIn(value[key]).map((path) => [key, ...path]));

function deepCopy(value) {
  if (isLeaf(value)) return structuredClone(value);
  if (Array.isArray(value)) return value.map(deepCopy);
  if ("shape" in value) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, deepCopy(one)]));
}

function inPlace(message, path, value) {
  get(message, path.slice(0, -1))[path.at(-1)] = value;
  return message;
}
function spread(outer, [key, ...path], value) {
  const inner = path.length === 0 ? value : spread(outer[key], path, value);
  return Array.isArray(outer) ? outer.with(+key, inner) : { ...outer, [key]: inner };
}
const inDeepCopy = (message, path, value) => inPlace(deepCopy(message), path, value);
const withoutData = (message) => message.packet ? spread(message, DATA, null) : message;
const WAYS = [inPlace, spread, inDeepCopy, (...change) => withoutData(spread(...change))];
const [DATA, TXN, TXN_BYTES, CXID] = [
  "packet.data",
  "payload.txn",
  "payload.txn.bytes",
  "payload.txn.header.cxid",
].map((name) => name.split("."));

function another(value, random) {
  const step = 4 + random.below(60);
  if (typeof value === "number") return value ^ step;
  if (typeof value === "bigint") return value ^ BigInt(step);
  if (typeof value === "string") return value + step;
  return typeof value === "boolean" ? !value : random.bytes(value.length + step);
}

/** What a short form has no bytes for. */
function isLacked({ form, payload }, key) {
  const lacked = {
    28: ["peerEpoch", "version"],
    36: ["version"],
    8: ["protocolVersion", "configVersion"],
    12: ["configVersion"],
  };
  return lacked[form ?? payload?.size]?.includes(key) ||
    key === "parentCVersion" && payload.txn.body.beforeV34;
}

/** After a change of these, the bytes are read as another message. */
const STEERS =
  /(\.(type|done|xid|header\.err|count|magic|tail)|notification\.state|greeting\.version|^bytes)$/;
const fieldsOf = (message) =>
  message.payload?.txn ? spread(withoutData(message), TXN_BYTES, null) : withoutData(message);
const encode = (message) => quorumCodec().encode(message);
const dataIn = (bytes) => bytes.slice(16, 16 + Buffer.from(bytes).readInt32BE(12));

describe("a changed field is written", () => {
  for (const [seed, vector] of vectors.entries()) {
    it(`in each place of ${vector.port} port, ${vector.name}`, () => {
      const random = new Seeded(seed);
      const originals = decoded(vector);
      for (const [at, ...path] of pathsIn(originals)) {
        const [name, old] = [path.join("."), get(originals[at], path)];
        if (old === null || isLacked(originals[at], path.at(-1))) continue;
        if (name === "packet.data" || name === "payload.txn.bytes") continue;
        const value = another(old, random);
        for (const change of vector.kind === "snapshot" ? [random.pick(WAYS)] : WAYS) {
          const messages = decoded(vector);
          messages[at] = change(messages[at], path, value);
          const bytes = Buffer.concat(messages.map(encodeMessage));
          assert.notEqual(bytes.toString("hex"), vector.bytes, name);
          if (STEERS.test(name)) continue;
          assert.deepEqual(codecFor(vector).encode(messages[at]), encodeMessage(messages[at]));
          assert.deepEqual(fieldsOf(decoded(vector, bytes)[at]), fieldsOf(messages[at]), name);
        }
      }
    });
  }

  it("in the version of a decoded vote, unless its form changes too", () => {
    const [vote] = decoded(vectors.find(({ name }) => name === "notification, 44 bytes"));
    vote.notification.version = 0;
    const versionIn = (form) => Buffer.from(encodeMessage({ ...vote, form })).readInt32BE(40);
    assert.deepEqual([44, 40].map(versionIn), [0, 1]);
  });
});

const WITH_DATA = vectors.filter(({ kind, fields }) => kind === "packet" && fields.data);
const WITH_TXN = WITH_DATA.filter(({ fields }) => /txn/i.test(PAYLOAD_FORMS[fields.type]));

describe("changed bytes are written", () => {
  it("in a raw payload of the program's own, whatever became of the data", () => {
    for (const [message] of WITH_DATA.map((vector) => decoded(vector))) {
      const bytes = message.packet.data.fill(7).slice(1);
      assert.deepEqual(dataIn(encode({ ...message, payload: { kind: "raw", bytes } })), bytes);
    }
  });

  for (
    const [path, some, ways] of [[TXN_BYTES, WITH_TXN, WAYS], [DATA, WITH_DATA, [inPlace, spread]]]
  ) {
    it(`in ${path.join(".")}, whether they are valid or not`, () => {
      const random = new Seeded(1);
      for (let count = 0; count < 2000; count++) {
        const vector = random.pick(some);
        const [message] = decoded(vector);
        const own = get(message, path);
        const before = message.packet.data.slice(0, -own.length);
        const bytes = random.pick([own, own.slice(), own.slice(0, -1), Uint8Array.of(...own, 7)]);
        for (let flips = random.below(5); flips > 0; flips--) {
          bytes[random.below(bytes.length)] ^= 1 + random.below(255);
        }
        const written = encode(random.pick(ways)(message, path, bytes));
        assert.deepEqual(dataIn(written), Uint8Array.of(...before, ...bytes), vector.name);
      }
    });
  }
});

describe("a txn", () => {
  const PROPOSALS = WITH_TXN.filter(({ fields }) => PAYLOAD_FORMS[fields.type] === "txn");
  const SET = PROPOSALS.find((one) => decoded(one)[0].payload.txn.body.record?.data?.length > 0);
  const sent = (txn) => dataIn(encode(withoutData(spread(decoded(SET)[0], TXN, txn))));

  it("may be replaced by that of any other packet, as a payload, a txn or bytes", () => {
    const random = new Seeded(1);
    for (let count = 0; count < 500; count++) {
      const [[one], [other]] = [0, 1].map(() => decoded(random.pick(PROPOSALS)));
      const path = random.pick([["payload"], TXN, TXN_BYTES]);
      assert.deepEqual(
        dataIn(encode(random.pick(WAYS)(one, path, get(other, path)))),
        other.packet.data,
      );
    }
  });

  it("of makeTxn or decodeTxn is written with its changed fields or bytes", () => {
    const { header, body, digest, bytes } = decoded(SET)[0].payload.txn;
    const right = bytes.slice();
    right.set([0, 0, 0, 99], 8);
    for (
      const make of [
        () => makeTxn({ ...header }, { ...body }, digest),
        () => decodeTxn(bytes.slice()),
      ]
    ) {
      for (const change of [inPlace, spread]) {
        assert.deepEqual(sent(change(make(), ["header", "cxid"], 99)), right);
        assert.deepEqual(sent(change(make(), ["bytes"], right)), right);
      }
    }
  });

  it("may have only bytes, only fields, or malformed bytes beside any fields", () => {
    const { bytes, ...fields } = deepCopy(decoded(SET)[0].payload.txn);
    const short = bytes.slice(0, 9);
    assert.deepEqual([{ bytes }, fields, { ...fields, bytes: short }].map(sent), [
      bytes,
      bytes,
      short,
    ]);
  });

  it("keeps a change inside its data beside a longer path, and a later change too", () => {
    const [message] = decoded(SET);
    const { record } = message.payload.txn.body;
    for (let count = 0; count < 2; count++) {
      record.data[0] += 1;
      record.path += "/longer";
      assert.deepEqual(decoded(SET, encode(message))[0].payload.txn.body.record, record);
    }
  });

  it("is refused if its fields and bytes are changed in different ways", () => {
    for (const path of [TXN_BYTES, DATA]) {
      for (const change of [inPlace, spread]) {
        const message = change(decoded(SET)[0], CXID, 99);
        get(message, path)[0] ^= 1;
        assert.throws(() => encode(message), {
          name: "TypeError",
          message: /message\.payload.* differ/,
        });
      }
    }
  });

  it("is refused if a changed field does not fit", () => {
    assert.throws(
      () => encode(spread(decoded(SET)[0], CXID, 1n)),
      /txn\.header\.cxid must be a whole/,
    );
  });
});
