// What the shell keeps from one command to the next: its session or saved state, the current znode,
// the history and the exit code.

import { hex } from "../../base/ids.ts";
import type { ZkClient } from "../../client/client.ts";
import type { Target } from "../../tools/remote/target.ts";
import type { CliIo } from "../frame/io.ts";
import { Failure } from "./failure.ts";
import { absolute, unescaped } from "./paths.ts";
import { Printer } from "./printer.ts";
import { liveReader, type Reader } from "./reader.ts";
import { Session, type SessionSettings, type WatchedEvent } from "./session.ts";

export interface Settings extends SessionSettings {
  /** Where the commands come from. */
  readonly input: "arguments" | "script" | "terminal";
  readonly isJson: boolean;
  readonly isStrict: boolean;
  /** Connections begin and end as those of zkCli do, with its messages. */
  readonly isZkCli: boolean;
  readonly targetOf: (servers: string) => Target;
}

export interface Saved {
  readonly name: string;
  readonly label: string;
  readonly reader: Reader;
}

export class ShellState {
  readonly io: CliIo;
  readonly settings: Settings;
  readonly out: Printer;
  readonly history: string[] = [];
  source: Session | Saved;
  /** Null in a script before its first `cd`: relative paths are errors then, as in zkCli. */
  current: string | null;
  previous = "/";
  /** The path of the running command, which an error of the connection names. */
  subject: string | null = null;
  printsWatches = true;
  exitCode = 0;
  isOver = false;

  /** A text names servers. */
  constructor(io: CliIo, settings: Settings, source: string | Saved) {
    this.io = io;
    this.settings = settings;
    this.out = new Printer(io);
    this.out.isJson = settings.isJson;
    this.current = settings.input === "terminal" ? "/" : null;
    this.source = typeof source === "string" ? this.open(source) : source;
  }

  open(servers: string): Session {
    const { settings } = this;
    return new Session(servers, settings.targetOf(servers), settings, (event) => this.#show(event));
  }

  get session(): Session | null {
    return this.source instanceof Session ? this.source : null;
  }

  /** As in zkCli, dropped input is no failure, and the exit code hides some failures. */
  get isLenient(): boolean {
    return this.settings.isZkCli && !this.settings.isStrict;
  }

  /** The session, for a command that cannot work without one. */
  get live(): Session {
    const { session } = this;
    if (session === null) {
      throw new Failure("a saved state can only be read; for a server, type connect HOST:PORT");
    }
    if (session.zk.state !== "closed") return session;
    throw new Failure("Not connected", { stream: "stdout", exitCode: session.wasClosed ? 0 : 1 });
  }

  get zk(): ZkClient {
    return this.live.zk;
  }

  reader(signal: AbortSignal, watch = false): Reader {
    const { source } = this;
    return source instanceof Session || watch ? liveReader(this.zk, signal, watch) : source.reader;
  }

  /** The path that a word stands for. It is not checked. */
  resolve(word: string, base: string | null = this.current): string {
    const path = this.settings.input === "terminal" ? unescaped(word) : word;
    return base === null ? path : absolute(base, path);
  }

  /** Whether a path is in the subtree that the servers keep for themselves. */
  isReserved(path: string): boolean {
    return (this.session?.seesWholeTree ?? true) && /^\/zookeeper(\/|$)/.test(path);
  }

  #show(event: WatchedEvent): void {
    const { state, type, path, zxid } = event;
    const { out } = this;
    out.aside(() => {
      if (type === "None" && !this.settings.isZkCli) {
        if (state === "Expired") out.note("the session has expired; connect opens a new one");
      } else if (this.printsWatches) {
        const line = `WatchedEvent state:${state} type:${type} path:${path} zxid: ${zxid}`;
        const json = { event: type, state, path, zxid: zxid < 0n ? null : hex(zxid) };
        out.result(json, ["", "WATCHER::", "", line]);
      }
    });
  }
}
