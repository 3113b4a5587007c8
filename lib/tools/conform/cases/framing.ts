// Frames and the encoding of records: lengths, segments, xids, and bytes that no client should send.
// Broken records are sent in reads only: some releases of Java stop all writes after a broken write.

import {
  ask,
  checkWatches,
  closed,
  create,
  exists,
  getChildren,
  getData,
  type Group,
  ok,
  rawRequest,
  refused,
  served,
  setUp,
  together,
} from "../case.ts";
import { ErrorCode, OpCode } from "../../../codec/txn/opcodes.ts";

const { BADARGUMENTS, MARSHALLINGERROR, NOWATCHER, UNIMPLEMENTED } = ErrorCode;
const DATA_WATCH = 2;
/** The record of getData with the path `/` and the watch flag 7. */
const ROOT_WITH_WATCH = "000000012f07";
const PACKET_MAX = 0xfffff;
const EVERY_BYTE = btoa(String.fromCharCode(...Array.from({ length: 256 }, (_, i) => i)));

export const FRAMING: Group = {
  name: "framing",
  about: "frames, segments, xids, unknown and broken requests, size limits",
  cases: [
    {
      id: "framing/1",
      level: "should",
      title: "a frame with a negative length closes the connection without an answer",
      see: "client.md 2.1",
      steps: [refused("a", "ffffff00")],
    },
    {
      id: "framing/2",
      level: "must",
      title: "a frame longer than the packet limit of 1048575 closes the connection",
      see: "client.md 1.2",
      steps: [refused("a", "00100000"), served(exists("/"), { on: "b" })],
    },
    {
      id: "framing/3",
      level: "should",
      title: "a request of exactly the packet limit is answered",
      see: "client.md 1.2",
      steps: [served({ ...exists("/"), paddedTo: PACKET_MAX })],
    },
    {
      id: "framing/4",
      level: "should",
      title: "a frame that is too short for a header closes the connection",
      see: "client.md 2.1",
      steps: [ok(exists("/")), refused("a", "0000000400000001"), served(exists("/"), { on: "b" })],
    },
    {
      id: "framing/5",
      level: "must",
      title: "a request may arrive in two segments",
      see: "client.md 2.1",
      steps: [served(exists("/"), { halves: true }), served(exists("/"))],
    },
    {
      id: "framing/6",
      level: "must",
      title: "200 requests in one segment get 200 replies in order",
      see: "client.md 3.6",
      steps: [together(...Array.from({ length: 200 }, () => served(exists("/"))))],
    },
    {
      id: "framing/7",
      level: "should",
      title: "bytes after the record of a request are ignored",
      see: "client.md 1.1",
      steps: [served({ ...exists("/"), raw: "0102030405060708" }), served(exists("/"))],
    },
    {
      id: "framing/8",
      level: "should",
      since: "3.5",
      title: "every boolean but 0 is true",
      see: "client.md 1.1",
      steps: [
        setUp(ask(checkWatches("/", DATA_WATCH), NOWATCHER)),
        served(rawRequest(OpCode.getData, ROOT_WITH_WATCH)),
        served(checkWatches("/", DATA_WATCH)),
      ],
    },
    {
      id: "framing/9",
      level: "should",
      title: "a read whose path is cut short is an error, and the connection goes on",
      see: "client.md 3.4",
      steps: [
        ask(rawRequest(OpCode.getData, "0000000a2f61"), MARSHALLINGERROR),
        served(exists("/")),
      ],
    },
    {
      id: "framing/10",
      level: "should",
      title: "a text with an impossible length is an error or closes the connection",
      see: "client.md 3.4",
      steps: ["fffffffe2f", "7fffffff2f"].map((raw, i) =>
        ask(rawRequest(OpCode.getChildren, raw), MARSHALLINGERROR, {
          on: `client ${i}`,
          also: ["closed"],
        })
      ),
    },
    {
      id: "framing/11",
      level: "must",
      title: "null data and empty data stay different, and both have length 0",
      see: "client.md 1.1",
      about: ["create", "getData"],
      steps: [
        served(create("$/null", { data: null })),
        served(create("$/empty", { data: "" })),
        ask(getData("$/null"), { data: null, stat: { dataLength: 0 } }),
        ask(getData("$/empty"), { data: "", stat: { dataLength: 0 } }),
      ],
    },
    {
      id: "framing/12",
      level: "must",
      title: "replies carry the xid of the request, also 0 and numbers below",
      see: "client.md 3.2",
      steps: [
        served(exists("/"), { xid: 0 }),
        served(exists("/"), { xid: -17 }),
        served(exists("/"), { xid: 0x7fffffff }),
      ],
    },
    {
      id: "framing/13",
      level: "must",
      title: "an unknown operation is answered with an error",
      see: "client.md 3.3",
      steps: [
        ask(rawRequest(999), UNIMPLEMENTED),
        ask(rawRequest(23), UNIMPLEMENTED, { on: "b" }),
      ],
    },
    {
      id: "framing/14",
      level: "should",
      title: "the answer to an unknown operation has the zxid -1, then the connection is closed",
      see: "client.md 3.5",
      steps: [999, 23].flatMap((op) => [
        ask(rawRequest(op), UNIMPLEMENTED, { on: `${op}`, header: { zxid: "0xffffffffffffffff" } }),
        closed(`${op}`),
      ]),
    },
    {
      id: "framing/15",
      level: "must",
      title: "paths may have characters of two and three bytes",
      see: "client.md 1.3",
      about: ["create"],
      steps: [
        ask(create("$/é€中"), { path: "$/é€中" }),
        ask(getChildren("$"), { children: ["é€中"] }),
      ],
    },
    {
      id: "framing/16",
      level: "must",
      title: "paths must not have characters of four bytes",
      see: "client.md 1.3",
      about: ["create"],
      steps: [ask(create("$/\u{1F600}"), BADARGUMENTS), served(exists("/"))],
    },
    {
      id: "framing/17",
      level: "must",
      title: "data of every byte value is given back unchanged",
      see: "client.md 1.1",
      about: ["create", "getData"],
      steps: [
        served(create("$/a", { data: EVERY_BYTE })),
        ask(getData("$/a"), { data: EVERY_BYTE, stat: { dataLength: 256 } }),
      ],
    },
  ],
};
