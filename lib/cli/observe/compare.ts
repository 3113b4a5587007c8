// `zkpeer observe --compare`: compares the members once, prints the result and ends. If the leader
// changes meanwhile, it begins again.

import { ExitCode } from "../../base/errors.ts";
import { compareMembers } from "../../tools/observe/comparison.ts";
import type { Members } from "../../tools/observe/members.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { View, ViewContext } from "./observation.ts";

const CODES = { equal: ExitCode.done, partial: ExitCode.doubt, failed: ExitCode.unexpected };

export class CompareView implements View {
  readonly ownsOutput = true;
  readonly #context: ViewContext;
  readonly #members: Members;
  readonly #znodesMax: number;
  #running: AbortController | null = null;

  constructor(context: ViewContext, members: Members, znodesMax: number) {
    this.#context = context;
    this.#members = members;
    this.#znodesMax = znodesMax;
  }

  joined({ unlistedObserver, tree }: Peer): void {
    if (unlistedObserver === null || tree === null) return;
    const { io, end } = this.#context;
    if (this.#running !== null) io.stdout.write("the leader was lost: comparing again\n");
    this.#running = new AbortController();
    const { signal } = this.#running;
    const say = (line: string): void => {
      if (!signal.aborted) io.stdout.write(`${line}\n`);
    };
    compareMembers({
      unlistedObserver,
      tree,
      members: this.#members,
      znodesMax: this.#znodesMax,
      signal,
      say,
    })
      .then((outcome) => signal.aborted || end(CODES[outcome]));
  }

  left(): void {
    this.#running?.abort();
  }

  committed(): void {}
}
