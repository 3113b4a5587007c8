// Reads the configuration of a server: at once for its start, and later without making the event
// loop wait. The loader asks for one file after another, and cannot wait. So a later reading runs it
// again and again, until it asks for no file that has not been fetched.

import { Buffer } from "node:buffer";
import { type FileHandle, open } from "node:fs/promises";
import { isAbsolute } from "node:path";
import process from "node:process";
import { Fault } from "../../base/errors.ts";
import type { ConfigInput, ConfigResult } from "../../server/config/config.ts";
import type { FileCalls } from "../../host/disk/file_calls.ts";
import { pooledCallsOf } from "../../host/disk/pool.ts";
import { call, type FileSteps, runLater, withFile } from "../../host/disk/steps.ts";
import { bothReadings, wholePath } from "../../host/system/whole_path.ts";
import { existingPath, missingOrFault, readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";

const FILES_MAX = 100;
const BYTES_MAX = 16 << 20;
const SLICE_BYTES = 64 << 10;

export type FileAccess = Pick<ConfigInput, "readFile" | "existing" | "bothReadings">;
type Content = string | null | Fault;

export class ConfigReader {
  readonly #io: CliIo;
  readonly #load: (files: FileAccess) => ConfigResult;
  /** What the start has found out about paths. To ask again could block. */
  readonly #whole = new Map<string, string>();
  readonly #existing = new Map<string, string | null>();
  readonly #readings = new Map<string, ReturnType<typeof bothReadings>>();
  /** A data disk that hangs is a reason to look closer, so `myid` is not read again. */
  readonly #ids = new Map<string, string | null>();

  constructor(io: CliIo, load: (files: FileAccess) => ConfigResult) {
    this.#io = io;
    this.#load = load;
  }

  now(): ConfigResult {
    const io = this.#io;
    return this.#load({
      readFile: (path) => {
        this.#whole.set(path, wholePath(io.cwd, path));
        const content = readLatin1(io, path);
        return path.endsWith("/myid") ? kept(this.#ids, path, content) : content;
      },
      existing: (path) => kept(this.#existing, path, existingPath(io, path)),
      bothReadings: (path) => kept(this.#readings, path, bothReadings(io.cwd, path)),
    });
  }

  /** `file`: the path of zoo.cfg. */
  async later(file: string): Promise<ConfigResult | Fault> {
    const fetched = new Map<string, Content>(this.#ids);
    while (fetched.size < FILES_MAX) {
      const { result, wanted } = this.#loadFrom(fetched);
      if (wanted.size === 0) {
        return fetched.get(file) === null ? new Fault("CONFIG", `${file} is missing`) : result;
      }
      for (const path of wanted) fetched.set(path, await this.#fetch(path));
    }
    return new Fault("CONFIG", `the configuration names more than ${FILES_MAX} files`);
  }

  #loadFrom(fetched: Map<string, Content>): { result: ConfigResult | Fault; wanted: Set<string> } {
    const wanted = new Set<string>();
    const readFile = (path: string): string | null => {
      const content = fetched.get(path);
      if (content instanceof Fault) throw content;
      if (content === undefined) wanted.add(path);
      return content ?? null;
    };
    try {
      const result = this.#load({
        readFile,
        existing: (path) => this.#existing.get(path) ?? null,
        bothReadings: (path) => this.#readings.get(path) ?? null,
      });
      return { result, wanted };
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      return { result: error, wanted };
    }
  }

  async #fetch(path: string): Promise<Content> {
    const whole = this.#whole.get(path) ?? (isAbsolute(path) ? path : `${this.#io.cwd}/${path}`);
    // The runtime throws for such a name before it makes a call.
    if (whole.includes("\0")) return null;
    try {
      return await runLater(withFile(whole, "r", latin1Of), readingCalls());
    } catch (error) {
      return missingOrFault(error, path);
    }
  }
}

/**
 * The calls for reading one file. They need no worker thread, whose start ends Deno when few file
 * handles are left. Deno's `fs.open` waits in the event loop, but its promise does not.
 */
function readingCalls(): FileCalls {
  const pooled = pooledCallsOf("configuration");
  if (process.versions.deno === undefined) return pooled;
  let file: FileHandle | undefined;
  return (name, args, ended) => {
    if (name !== "open" && name !== "close") return pooled(name, args, ended);
    const tell = ended as (error: unknown, handle?: number) => void;
    const begun = file?.close() ??
      open(String(args[0]), "r").then((opened) => void (file = opened));
    begun.then(() => tell(null, file?.fd), tell);
  };
}

function kept<T>(answers: Map<string, T>, path: string, answer: T): T {
  answers.set(path, answer);
  return answer;
}

function* latin1Of(handle: number): FileSteps<string> {
  let text = "";
  while (text.length <= BYTES_MAX) {
    const bytes = yield* call("read", handle, text.length, SLICE_BYTES);
    if (bytes.length === 0) return text;
    text += Buffer.from(bytes).toString("latin1");
  }
  throw Object.assign(new Error("the file is too large"), { code: "EFBIG" });
}
