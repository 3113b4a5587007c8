// Where a member listens for clients after a reconfig has changed its line.

import assert from "node:assert/strict";
import { it } from "node:test";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import { Fault } from "../../lib/base/errors.ts";
import { ClientListener } from "../../lib/server/peer/links/clients.ts";

const ALL = "0.0.0.0";
const TAKEN = "10.0.0.9";

function addressOf(text) {
  const [host, port] = text.split(":");
  return { host, port: Number(port) };
}

/** The addresses that are bound after a move. Like a system, it refuses those that overlap. */
function boundAfter(before, line, hadHost) {
  const [open, binds] = [new Set(), []];
  const overlaps = (one, other) =>
    one.port === other.port && (one.host === other.host || [one.host, other.host].includes(ALL));
  const listen = (at, _accepted, bound) => {
    const isFree = at.host !== TAKEN && ![...open].some((other) => overlaps(at, other));
    if (isFree) open.add(at);
    binds.push(() => bound(isFree ? at : new Fault("PORT_IN_USE", "the address is in use")));
    return { close: () => open.delete(at) };
  };
  const settle = () => {
    while (binds.length > 0) binds.shift()();
  };
  const clock = { now: () => ({ mono: 0, wall: 0 }), wakeAt() {}, soon: (task) => task() };
  const listener = new ClientListener(
    { network: { listen }, note() {}, clock },
    { at: addressOf(before), backlog: -1, secure: false, auth: DEFAULT_AUTH, idleMs: 10_000 },
    { bound() {}, busy() {}, fatal: (fault) => assert.fail(fault) },
  );
  listener.listen();
  settle();
  listener.move(addressOf(line), hadHost);
  settle();
  return [...open].map(({ host, port }) => `${host}:${port}`);
}

// The listener before, the new line, whether the old line had a host, and the listener after.
const ROWS = [
  ["10.0.0.1:2181", "10.0.0.1:2181", true, "10.0.0.1:2181"],
  ["10.0.0.1:2181", "10.0.0.1:2182", true, "10.0.0.1:2182"],
  ["10.0.0.1:2181", "10.0.0.2:2181", true, "10.0.0.2:2181"],
  ["10.0.0.1:2181", `${ALL}:2181`, true, `${ALL}:2181`],
  // The host comes from clientPortAddress, and stays (ZOOKEEPER-2847).
  ["10.0.0.1:2181", `${ALL}:2181`, false, "10.0.0.1:2181"],
  [`${ALL}:2181`, "10.0.0.1:2181", false, "10.0.0.1:2181"],
  [`${ALL}:2181`, `${ALL}:2182`, false, `${ALL}:2182`],
  // An address that cannot be bound leaves the old one.
  ["10.0.0.1:2181", `${TAKEN}:2181`, true, "10.0.0.1:2181"],
  [`${ALL}:2181`, `${TAKEN}:2181`, false, `${ALL}:2181`],
];

for (const [before, line, hadHost, after] of ROWS) {
  const old = hadHost ? "a line with a host" : "a line without a host";
  it(`a listener at ${before} is at ${after} when ${line} replaces ${old}`, () =>
    assert.deepEqual(boundAfter(before, line, hadHost), [after]));
}
