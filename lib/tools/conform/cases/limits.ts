// Limits that clients run into in normal use.

import {
  ask,
  create,
  distinct,
  exists,
  getChildren,
  getData,
  type Group,
  hold,
  served,
} from "../case.ts";
import { multi, ok, post, remove, type Request, setData, type Step, text } from "../case.ts";
import { together } from "../case.ts";
import { ErrorCode } from "../../../codec/txn/opcodes.ts";

const { NODEEXISTS, QUOTAEXCEEDED } = ErrorCode;

const IN_FLIGHT = 500;
/** What the packet limit of 1048575 bytes leaves beside the path, the access list and the header. */
const LARGE = btoa("x".repeat(1_048_000));

const QUARTER = btoa("x".repeat(262_144));
/** Java stops reading from a client at 1000. */
const OUTSTANDING = 2_000;
const CHILDREN = 100_000;
const PART = 2_000;

/** Requests for all children, in multis. */
const parts = (request: (path: string) => Request): Step[] =>
  Array.from(
    { length: CHILDREN / PART },
    (_, part) =>
      ok(multi(...Array.from({ length: PART }, (_, i) => request(`$/${part * PART + i}`)))),
  );

/** A quota on the case's node. The kit removes what is below these nodes. */
const quota = (limits: string): Step[] => [
  served(create("/zookeeper/quota$root"), { also: [NODEEXISTS] }),
  served(create("/zookeeper/quota$")),
  served(create("/zookeeper/quota$/zookeeper_limits", { data: text(limits) })),
  served(create("/zookeeper/quota$/zookeeper_stats", { data: text("count=0,bytes=0") })),
];

export const LIMITS: Group = {
  name: "limits",
  about: "many requests at once, large data",
  cases: [
    {
      id: "limits/1",
      level: "should",
      title: `${OUTSTANDING} writes in flight are all done`,
      see: "client.md 8.7",
      about: ["setData"],
      steps: [
        ok(create("$/a")),
        together(...Array.from({ length: OUTSTANDING }, () => served(setData("$/a", text("x"))))),
        ask(getData("$/a"), { stat: { version: OUTSTANDING } }),
      ],
    },
    {
      id: "limits/2",
      level: "must",
      title: "a client that never reads its replies does not disturb others",
      see: "client.md 8.7",
      steps: [
        ok(create("$/a", { data: QUARTER })),
        ok(exists("/"), { on: "deaf" }),
        hold("deaf"),
        post(...Array.from({ length: 100 }, () => ok(getData("$/a"), { on: "deaf" }))),
        served(create("$/b")),
        served(getData("$/a"), { on: "b" }),
      ],
    },
    {
      id: "limits/3",
      level: "should",
      since: "3.5", // a busy Java 3.4 server stops reading from such a client
      title: `a client that counts its requests from 0 may have ${IN_FLIGHT} of them in flight`,
      see: "client.md 3.2",
      steps: [
        together(...Array.from({ length: IN_FLIGHT }, (_, xid) => served(exists("/"), { xid }))),
      ],
    },
    {
      id: "limits/4",
      level: "must",
      needs: ["slow"],
      title: `a node may have ${CHILDREN} children`,
      see: "client.md 3.3",
      about: ["getChildren"],
      steps: [
        ...parts((name) => create(name)),
        ask(getChildren("$"), { children: distinct(CHILDREN) }),
        ...parts((name) => remove(name)),
        ask(getChildren("$"), { children: [] }),
      ],
    },
    {
      id: "limits/5",
      level: "should",
      since: "3.7",
      needs: ["harm"],
      title: "a write above a hard quota is refused",
      see: "client.md 4.9",
      steps: [
        ...quota("countHardLimit=2"),
        ok(create("$/a")),
        ask(create("$/b"), QUOTAEXCEEDED, { unfit: { 0: "the server does not enforce quotas" } }),
      ],
    },
    {
      id: "limits/6",
      level: "should",
      needs: ["harm"],
      title: "a write above a quota that is not enforced is done",
      see: "client.md 4.9",
      steps: [
        ...quota("count=1,bytes=-1"),
        served(create("$/a")),
        served(create("$/b")),
      ],
    },
    {
      id: "limits/7",
      level: "must",
      title: "a node holds as much data as fits into a packet",
      see: "client.md 1.2",
      about: ["create", "getData"],
      steps: [
        served(create("$/a", { data: LARGE })),
        ask(getData("$/a"), { data: LARGE, stat: { dataLength: 1_048_000 } }),
      ],
    },
  ],
};
