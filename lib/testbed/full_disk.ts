// The disk of a member of a testbed. A test can make it look full; nothing is written for that. The
// server then does what it does on a disk that is really full (disks.md, "Disk space").

import { HostDisk } from "../host/disk/disk.ts";
import type { Later, LaterName } from "../ports.ts";

export class FillableDisk extends HostDisk {
  readonly #isFull: () => boolean;

  constructor(isFull: () => boolean) {
    super();
    this.#isFull = isFull;
  }

  override free(path: string): number | null {
    return this.#isFull() ? 0 : super.free(path);
  }

  override later<Name extends LaterName>(...[name, args, done]: Later<Name>): void {
    const isFull = name === "free" && this.#isFull();
    super.later(name, args, (result) => done(isFull ? 0 as typeof result : result));
  }
}
