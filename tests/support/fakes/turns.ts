// The real turns of a server, without an event loop: the test says when the next one comes.

import { type Allowances, Turns } from "../../../lib/server/requests/turns.ts";

export class ManualTurns extends Turns {
  /** False: the fakes leave the work that waits to {@link step}. */
  isAutomatic = true;
  /** False: the server is between two roles, where a peer does not end its turns. */
  flushes = true;
  readonly #tasks: (() => void)[];

  /** `flush` ends a turn. */
  constructor(mono: () => number, flush: () => void, allowances?: Allowances) {
    const tasks: (() => void)[] = [];
    const clock = {
      now: () => ({ mono: mono(), wall: 0 }),
      soon: (task: () => void) => void tasks.push(task),
    };
    super(clock, (work) => (work(), this.flushes && flush()), allowances);
    this.#tasks = tasks;
  }

  /** Runs one more turn. False: none was due. */
  step(): boolean {
    const task = this.#tasks.shift();
    task?.();
    return task !== undefined;
  }

  /** Runs turns until no work waits. */
  settle(): void {
    while (this.step());
  }
}
