// Counts the work that the runtime's event loop has to do soon. The epoll transport (epoll/poller.ts)
// may hold up that loop while it waits for its sockets, but only if nothing is counted here.

import { setImmediate } from "node:timers";

export const loopWork = {
  /** Tasks of {@link soon} that have not run yet. */
  tasks: 0,
  /** Things whose events come through the runtime: calls on files, and sockets of node:net. */
  awaited: 0,
  /** Called before a task is queued, so that the sockets which are ready can be read before it. */
  beforeTask: (): void => {},
};

/** Runs `task` after all events that are ready now. */
export function soon(task: () => void): void {
  loopWork.beforeTask();
  loopWork.tasks += 1;
  setImmediate(run, task);
}

function run(task: () => void): void {
  loopWork.tasks -= 1;
  task();
}

/** Counts a socket or an answer over HTTP until it is closed. */
export function awaitUntilClosed(stream: { once(event: "close", then: () => void): void }): void {
  loopWork.awaited += 1;
  stream.once("close", () => loopWork.awaited -= 1);
}
