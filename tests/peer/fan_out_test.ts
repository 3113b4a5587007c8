import assert from "node:assert/strict";
import { it } from "node:test";
import { HostClock } from "../../lib/host/clock.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { frameOf } from "../support/planted_faults/faulty_client.ts";
import { until } from "../support/until.ts";
import { existsFrame, withClients } from "./socketless.ts";

const setRoot = frameOf((out) => {
  out.int(1);
  out.int(OpCode.setData);
  out.ustring("/");
  out.int(0); // no data
  out.int(-1);
});

it("an event for many watchers leaves in a few parts, with a timer between them", () => {
  let atTurn = () => {};
  class WatchedClock extends HostClock {
    override soon(task) {
      super.soon(() => (task(), atTurn()));
    }
  }
  const test = async (writer, ...watchers) => {
    await Promise.all(watchers.map((watcher) => watcher.ask(existsFrame("/", true))));
    for (const watcher of watchers) watcher.written = "";
    const isNotified = ({ written }) => written !== "";
    const [atTurns, atTimers] = [new Set(), []];
    const notified = () => watchers.filter(isNotified).length;
    atTurn = () => {
      atTurns.add(notified());
      setTimeout(() => atTimers.push(notified()), 0);
      // So the timer is due before the next part, on a machine of any speed.
      for (const end = performance.now() + 3; performance.now() < end;);
    };
    await writer.ask(setRoot);
    await until(() => watchers.every(isNotified), "the last event");
    atTurn = () => {};
    assert.equal(new Set(watchers.map(({ written }) => written)).size, 1);
    const isMidway = (count) => count > 0 && count < watchers.length;
    assert.ok(atTimers.some(isMidway), `timers rang after ${atTimers} events`);
    assert.ok(atTurns.size < watchers.length / 20, `${atTurns.size} parts`);
  };
  return withClients(test, 1500, () => new WatchedClock());
});
