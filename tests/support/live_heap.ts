// Tells what is alive in this process. The bytes show any leak that is large enough. The number of
// streams also shows a single socket, with or without a handle.

import process from "node:process";
import { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { collect } from "./collect.ts";

export interface Weight {
  readonly bytes: number;
  readonly streams: number;
}

/** Counts the streams that get a listener from now on. */
export function watchHeap(): () => Promise<Weight> {
  const seen = new WeakSet<Readable>();
  let streams: WeakRef<Readable>[] = [];
  const { on } = Readable.prototype;
  Readable.prototype.on = function (this: Readable, ...given: unknown[]) {
    if (!seen.has(this)) streams.push(new WeakRef(this));
    seen.add(this);
    return Reflect.apply(on, this, given);
  };
  return async () => {
    // The runtime releases the objects of a collected handle in a later turn.
    for (let i = 0; i < 3; i++) {
      await nextTurn();
      collect();
      streams = streams.filter((stream) => stream.deref() !== undefined);
    }
    const { heapUsed, external } = process.memoryUsage();
    return { bytes: heapUsed + external, streams: streams.length };
  };
}
