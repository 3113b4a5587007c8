// The order of replies and of writes.

import {
  above,
  ask,
  create,
  exists,
  getData,
  type Group,
  ok,
  served,
  setData,
  text,
} from "../case.ts";
import { connect, same, type Step, sync, together } from "../case.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";

const { BADVERSION, NONODE } = ErrorCode;
const WRITES = 200;

export const ORDER: Group = {
  name: "order",
  about: "the order of replies and writes",
  cases: [
    {
      id: "order/1",
      level: "must",
      title: "replies to mixed reads and writes come in the order of the requests",
      see: "client.md 3.6",
      steps: [
        together(
          ask(exists("$/a"), NONODE),
          served(create("$/a")),
          served(exists("$/a")),
          served(create("$/b")),
          served(exists("$/b")),
          ask(exists("$/c"), NONODE),
        ),
      ],
    },
    {
      id: "order/2",
      level: "must",
      title: "a read sees the write that was sent just before it",
      see: "client.md 3.6",
      steps: [
        ok(create("$/a", { data: text("old") })),
        together(served(setData("$/a", text("new"))), ask(getData("$/a"), { data: text("new") })),
      ],
    },
    {
      id: "order/3",
      level: "must",
      title: `${WRITES} writes that are sent at once are done in their order`,
      see: "client.md 3.6",
      about: ["setData"],
      steps: [
        ok(create("$/a")),
        together(...Array.from(
          { length: WRITES },
          (_, i) => ask(setData("$/a", text(String(i))), { stat: { version: i + 1 } }),
        )),
      ],
    },
    {
      id: "order/4",
      level: "must",
      title: "the zxids of replies never fall",
      see: "client.md 3.5",
      steps: [
        ok(create("$/a"), { as: "0" }),
        together(
          ...Array.from(
            { length: 20 },
            (_, i) =>
              served(i % 2 === 0 ? exists("$/a") : setData("$/a", text("x")), {
                as: String(i + 1),
                header: { zxid: above(`${i}.header.zxid`, -1) },
              }),
          ),
        ),
      ],
    },
    {
      id: "order/5",
      level: "must",
      title: "of two changes with the same version, one is refused",
      see: "client.md 4.6",
      about: ["setData"],
      steps: [
        ok(create("$/a")),
        served(setData("$/a", text("one"), 0)),
        ask(setData("$/a", text("two"), 0), BADVERSION, { on: "b" }),
        served(setData("$/a", text("two"), 1), { on: "b" }),
      ],
    },
    {
      id: "order/6",
      level: "must",
      title: "a read behind a sync sees the write of another client",
      see: "client.md 8.5",
      about: ["sync"],
      steps: [
        ok(create("$/a")),
        ok(setData("$/a", text("new"))),
        together(
          served(sync("$/a"), { on: "b" }),
          ask(getData("$/a"), { data: text("new") }, { on: "b" }),
        ),
      ],
    },
    {
      id: "order/7",
      level: "must",
      needs: ["second"],
      title: "a client that moves to a member that lags behind never reads older data",
      see: "client.md 2.3",
      steps: [
        ok(create("$/a")),
        ...Array.from({ length: 20 }, (_, i): Step[] => [
          ok(setData("$/a", text("x")), { as: `write ${i}` }),
          connect("b", { lastZxidSeen: same(`write ${i}.header.zxid`) }, { timeOut: above(0) }, {
            at: "second",
            isPatient: true,
          }),
          ask(getData("$/a"), { stat: { version: i + 1 } }, { on: "b" }),
        ]).flat(),
      ],
    },
  ],
};
