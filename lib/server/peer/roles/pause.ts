// The requests that reach a leader while it hands over. They are ordered if it goes on leading.

import type { Request } from "../../requests/request.ts";

/** Most requests that may wait. One more is dropped, and its client times out. */
const WAITING_MAX = 100_000;

export class Pause {
  readonly waiting: Request[] = [];

  hold(request: Request): void {
    if (this.waiting.length < WAITING_MAX) this.waiting.push(request);
  }
}
