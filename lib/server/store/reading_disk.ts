// The part of a disk that only reads. Code that takes it cannot change a file.

import type { Disk } from "../../ports.ts";

export type ReadingDisk = Pick<Disk, "list" | "size" | "read" | "identity">;
