// multi and multiRead: results part by part, all or nothing, one zxid, and watches.

import {
  absent,
  ask,
  check,
  create,
  create2,
  exists,
  getChildren,
  getData,
  type Group,
  multi,
  multiRead,
  numbered,
  ok,
  remove,
  same,
  SEQUENTIAL,
  served,
  setData,
  setUp,
  since,
  text,
  type Value,
} from "../case.ts";
import { above, EPHEMERAL, events, post, together } from "../case.ts";
import { ErrorCode, OpCode } from "../../../codec/txn/opcodes.ts";

const { BADVERSION, MARSHALLINGERROR, NONODE, RUNTIMEINCONSISTENCY } = ErrorCode;

const END = { type: -1, done: true, err: -1 };
const done = (type: number, fields: { readonly [field: string]: Value } = {}): Value => ({
  header: { type, done: false, err: 0 },
  ...fields,
});
const failed = (err: number): Value => ({ header: { type: -1, done: false, err }, err });
const sequential = { flags: SEQUENTIAL };

const CHANGE_BOTH = multi(setData("$/a", text("x")), setData("$/b", text("x")));
/** Two nodes that multis change together, while the connection `b` reads them. */
const CHANGING_PAIR = [
  ok(create("$/a")),
  ok(create("$/b"), { on: "b" }),
  ok(CHANGE_BOTH), // nobody reads the answers to the others
  post(
    ...Array.from(
      { length: 300 },
      () => ok(CHANGE_BOTH),
    ),
  ),
];

export const MULTI: Group = {
  name: "multi",
  about: "multi and multiRead",
  cases: [
    {
      id: "multi/1",
      level: "must",
      title: "every part has its result, and all share one zxid",
      see: "client.md 4.7",
      about: [
        "multi",
        "create in a multi",
        "setData in a multi",
        "check in a multi",
        "delete in a multi",
      ],
      steps: [
        ask(
          multi(
            create("$/a"),
            create("$/m"),
            setData("$/m", text("x")),
            check("$/m", 1),
            remove("$/m"),
          ),
          {
            parts: [
              done(OpCode.create, { path: "$/a" }),
              done(OpCode.create, { path: "$/m" }),
              done(OpCode.setData, { stat: { version: 1, mzxid: same("this.header.zxid") } }),
              done(OpCode.check),
              done(OpCode.delete),
            ],
            end: END,
          },
          { as: "multi" },
        ),
        ask(exists("$/a"), { stat: { czxid: same("multi.header.zxid") } }),
        ask(exists("$"), { stat: { pzxid: same("multi.header.zxid") } }),
      ],
    },
    {
      id: "multi/2",
      level: "must",
      title: "a part that fails undoes the others; each part has its code, the header has none",
      see: "client.md 4.7",
      about: ["multi", "check in a multi"],
      steps: [
        ok(create("$/b")),
        ask(multi(create("$/a"), check("$/b", 9), remove("$/b")), {
          parts: [failed(0), failed(BADVERSION), failed(RUNTIMEINCONSISTENCY)],
          end: END,
        }),
        ask(getChildren("$"), { children: ["b"] }),
      ],
    },
    {
      id: "multi/3",
      level: "must",
      title: "a part sees what the parts before it did",
      see: "client.md 4.7",
      about: ["multi", "create in a multi"],
      steps: [
        ask(multi(create("$/a"), create("$/a/b")), {
          parts: [
            done(OpCode.create, { path: "$/a" }),
            done(OpCode.create, { path: "$/a/b" }),
          ],
        }),
      ],
    },
    {
      id: "multi/4",
      level: "must",
      title: "an empty multi is answered with the end alone",
      see: "client.md 4.7",
      about: ["multi"],
      steps: [ask(multi(), { parts: absent, end: END })],
    },
    {
      id: "multi/5",
      level: "should",
      title: "a multi with a read among its writes is refused, and the connection goes on",
      see: "client.md 4.7",
      about: ["multi"],
      steps: [
        ask(multi(create("$/a"), getData("$")), MARSHALLINGERROR),
        ask(exists("$/a"), NONODE),
      ],
    },
    {
      id: "multi/6",
      level: "should",
      since: "3.5",
      title: "create2 in a multi is answered with path and Stat",
      see: "client.md 4.7",
      about: ["create2 in a multi"],
      steps: [
        ask(multi(create2("$/a")), {
          parts: [
            since(
              "3.7.2, 3.8.2",
              done(OpCode.create2, { path: "$/a", stat: { czxid: same("this.header.zxid") } }),
              done(OpCode.create, { path: "$/a" }),
            ),
          ],
        }),
      ],
    },
    {
      id: "multi/7",
      level: "must",
      title: "watches fire for the changes of a multi, once each",
      see: "client.md 6.3",
      about: ["multi"],
      steps: [
        ok(create("$/a")),
        ok(getData("$/a", true), { on: "b" }),
        setUp(ask(exists("$/c", true), NONODE, { on: "b" })),
        served(multi(setData("$/a", text("x")), setData("$/a", text("y")), create("$/c"))),
        events("b", [3, "$/a"], [1, "$/c"]),
      ],
    },
    {
      id: "multi/8",
      level: "must",
      title: "no watch fires for a multi that fails",
      see: "client.md 6.3",
      about: ["multi"],
      steps: [
        ok(create("$/a")),
        ok(getData("$/a", true), { on: "b" }),
        setUp(
          ask(multi(setData("$/a", text("x")), check("$/a", 9)), {
            parts: [failed(0), failed(BADVERSION)],
          }),
        ),
        events("b"),
      ],
    },
    {
      id: "multi/9",
      level: "must",
      title: "sequential nodes of one multi get rising numbers",
      see: "client.md 4.3",
      about: ["multi", "create in a multi"],
      steps: [
        ask(multi(create("$/n-", sequential), create("$/n-", sequential)), {
          parts: [
            done(OpCode.create, { path: numbered("$/n-") }),
            done(OpCode.create, { path: numbered("$/n-", "this.parts.0.path") }),
          ],
        }),
      ],
    },
    {
      id: "multi/10",
      level: "must",
      varies: true,
      title: "a reader sees all changes of a multi or none",
      see: "client.md 4.7",
      about: ["multi"],
      steps: [
        ...CHANGING_PAIR,
        together(
          ...Array.from({ length: 100 }, (_, i) => [
            served(getData("$/a"), { on: "b", as: `${i}` }),
            ask(getData("$/b"), { stat: { version: above(`${i}.stat.version`, -1) } }, { on: "b" }),
          ]).flat(),
        ),
      ],
    },
    {
      id: "multi/11",
      level: "must",
      since: "3.6",
      title: "a read that fails does not stop the other reads of a multiRead",
      see: "client.md 4.8",
      about: ["multiRead"],
      steps: [
        ok(create("$/a", { data: text("x") })),
        ask(multiRead(getData("$/a"), getData("$/missing"), getChildren("$")), {
          parts: [
            done(OpCode.getData, { data: text("x"), stat: { version: 0 } }),
            failed(NONODE),
            done(OpCode.getChildren, { children: ["a"] }),
          ],
          end: END,
        }),
      ],
    },
    {
      id: "multi/12",
      level: "should",
      since: "3.6",
      title: "a multiRead with a write is refused, and nothing is written",
      see: "client.md 4.8",
      about: ["multiRead"],
      steps: [
        ask(multiRead(getData("$"), create("$/a")), MARSHALLINGERROR),
        ask(exists("$/a"), NONODE),
      ],
    },
    {
      id: "multi/13",
      level: "must",
      varies: true,
      since: "3.6",
      title: "a multiRead sees all changes of a multi or none",
      see: "client.md 4.8",
      about: ["multiRead"],
      steps: [
        ...CHANGING_PAIR,
        together(
          ...Array.from({ length: 100 }, () =>
            ask(multiRead(getData("$/a"), getData("$/b")), {
              parts: [
                done(OpCode.getData, {}),
                done(OpCode.getData, {
                  stat: { version: same("this.parts.0.stat.version") },
                }),
              ],
            }, { on: "b" })),
        ),
      ],
    },
    {
      id: "multi/14",
      level: "must",
      title: "a multi creates an ephemeral node and sets its data, as a Kafka broker registers",
      see: "client.md 4.7",
      about: ["ephemeral nodes in a multi", "setData of a new ephemeral node in a multi", "multi"],
      steps: [
        ask(multi(create("$/a", { data: null, flags: EPHEMERAL }), setData("$/a", text("x"), 0)), {
          parts: [
            done(OpCode.create, { path: "$/a" }),
            done(OpCode.setData, { stat: { version: 1, czxid: same("this.header.zxid") } }),
          ],
        }),
        ask(getData("$/a"), { data: text("x"), stat: { ephemeralOwner: same("a.sessionId") } }),
      ],
    },
  ],
};
