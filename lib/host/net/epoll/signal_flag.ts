// Tells the poller that a signal has come, which it cannot see while it holds up the runtime's loop.
// A thread with an idle loop of its own listens too, and sets a flag. It takes about 10 MiB.

import { Worker } from "node:worker_threads";
import { canStartThread } from "../../system/process.ts";

/** The flag is 0 while no thread listens. */
const [NO_SIGNAL, SIGNALLED] = [1, 2];
const flag = new Int32Array(new SharedArrayBuffer(4));

export const maySignalWait = (): boolean => flag[0] !== NO_SIGNAL;
export const clearSignalFlag = (): number => Atomics.compareExchange(flag, 0, SIGNALLED, NO_SIGNAL);

/** These signals then no longer end the process by themselves. */
export function flagSignals(signals: readonly string[]): void {
  const program = `
    import { parentPort, workerData as flag } from "node:worker_threads";
    for (const name of ${JSON.stringify(signals)}) {
      Deno.addSignalListener(name, () => Atomics.store(flag, 0, ${SIGNALLED}));
    }
    parentPort.on("message", () => {}); // keeps the thread alive
    Atomics.store(flag, 0, ${NO_SIGNAL});`;
  const url = new URL(`data:text/javascript,${encodeURIComponent(program)}`);
  if (canStartThread()) new Worker(url, { workerData: flag }).unref();
}
