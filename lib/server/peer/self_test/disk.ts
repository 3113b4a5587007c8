// Does in each data folder what a new epoch file or a new log needs: it creates a file, writes,
// flushes and renames it. The calls are asynchronous, so a disk that hangs does not stop the server.

import type { SelfTestFailure } from "../../admin/self_test_report.ts";
import { plainReason } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock, Disk } from "../../../ports.ts";
import type { DataDirs } from "../../store/data_dirs.ts";
import { join } from "../../store/names.ts";
import type { Result, Test } from "./routine.ts";

/** No server reads files with these names. The next run removes what a crash has left. */
const [WRITTEN, RENAMED] = [".zkpeer-test.new", ".zkpeer-test"];
/** Clients and probes wait for the end of a fault. */
const WHILE_FAILING: Millis = 1000;

export class DiskTest implements Test {
  readonly about = { code: "disk-fails", other: null } as const;
  /** When the run in progress began. */
  began: Millis | null = null;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #dirs: readonly (readonly [key: string, dir: string])[];

  constructor(disk: Disk, clock: Clock, { snapshots, logs }: DataDirs) {
    this.#disk = disk;
    this.#clock = clock;
    this.#dirs = [
      ["dataDir", snapshots],
      ...logs === snapshots ? [] : [["dataLogDir", logs] as const],
    ];
  }

  run(done: (result: Result) => void): void {
    this.began = this.#clock.now().mono;
    this.#testFrom(0, (failure) => {
      this.began = null;
      done(failure === null ? { failure } : { failure, restMs: WHILE_FAILING });
    });
  }

  /** One folder after the other, because each flush that hangs keeps one of the few threads. */
  #testFrom(index: number, done: (failure: SelfTestFailure | null) => void): void {
    if (index === this.#dirs.length) return done(null);
    const [key, dir] = this.#dirs[index];
    const [written, renamed] = [join(dir, WRITTEN), join(dir, RENAMED)];
    this.#disk.write(written, 0, Uint8Array.of(10));
    this.#disk.rename(
      written,
      renamed,
      (fault) =>
        this.#disk.discard(fault === null ? renamed : written, () => {
          if (fault === null) return this.#testFrom(index + 1, done);
          // The text of a failed rename has the path.
          const reason = plainReason(fault).replaceAll(dir, key);
          const isUnwritable = fault.code === "DISK_FULL" || fault.detail.system === "EROFS";
          const code = isUnwritable ? "disk-unwritable" : "disk-fails";
          done({ code, other: null, why: `it cannot write a new file in ${key}: ${reason}` });
        }),
    );
  }
}
