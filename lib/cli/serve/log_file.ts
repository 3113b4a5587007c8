// Copies the log of a server to a file, with the limits of Java's sample logging configuration.

import { stripVTControlCharacters } from "node:util";
import type { Level } from "../../base/trace.ts";
import { callsOffTheLoop } from "../../host/disk/file_thread.ts";
import { RollingFile } from "../../host/disk/rolling_file.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import type { CliIo } from "../frame/io.ts";

const BYTES_MAX = 256 << 20;
const KEPT = 20;

export function withLogFile(io: CliIo, path: string | null): CliIo {
  if (path === null) return io;
  const file = new RollingFile(wholePath(io.cwd, path), {
    bytesMax: BYTES_MAX,
    kept: KEPT,
    calls: callsOffTheLoop("log file"),
    lost: (why) => io.stderr.write(`zkpeer serve: the log file misses lines: ${why}\n`),
  });
  const write = (line: string, level?: Level): void => {
    io.stderr.write(line, level);
    file.add(stripVTControlCharacters(line).trimEnd());
  };
  return { ...io, stderr: { write } };
}
