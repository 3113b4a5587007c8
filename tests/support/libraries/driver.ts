// Runs the driver of a library: a small program that has any number of sessions, and only passes
// orders to the library and tells what it says. Every driver speaks this protocol, one line each:
//
//   in   SESSION open TIMEOUT_MS HOST:PORT      out   SESSION connected|disconnected|expired
//        SESSION take|read|write|watch N PATH         SESSION ok|failed N
//                                                     SESSION event PATH
//
// `take` creates an ephemeral, and `watch` reads with a watch. A driver ends with its input.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { adopt } from "../servers/child.ts";
import type { Library } from "./libraries.ts";

export type State = "connected" | "disconnected" | "expired";
export type Verb = "take" | "read" | "write" | "watch";

export interface Listener {
  state(state: State): void;
  event(path: string): void;
}

/** Sends a request of one session, and resolves to whether it has succeeded. */
export type Ask = (verb: Verb, path: string) => Promise<boolean>;

const ERRORS_KEPT_BYTES = 2000;

export class Driver {
  readonly library: Library;
  readonly #child;
  readonly #kill: (signal: NodeJS.Signals) => void;
  readonly #listeners: Listener[] = [];
  readonly #asked: ((isOk: boolean) => void)[] = [];
  #errors = "";
  #failure: string | null = null;

  constructor(library: Library) {
    this.library = library;
    const [program, ...args] = library.command;
    const child = this.#child = spawn(program, args, { stdio: "pipe" });
    this.#kill = adopt(child);
    child.stderr.on("data", (chunk) => {
      this.#errors = (this.#errors + chunk).slice(-ERRORS_KEPT_BYTES);
    });
    child.stdin.on("error", (error) => this.#failure ??= error.message);
    child.on("close", (code, signal) => this.#failure = `has ended with ${code ?? signal}`);
    createInterface(child.stdout).on("line", (line) => this.#hear(line));
  }

  open(address: string, timeoutMs: number, listener: Listener): Ask {
    const session = this.#listeners.push(listener) - 1;
    this.#child.stdin.write(`${session} open ${timeoutMs} ${address}\n`);
    return (verb, path) =>
      new Promise((done) => {
        this.#child.stdin.write(`${session} ${verb} ${this.#asked.push(done) - 1} ${path}\n`);
      });
  }

  /** Throws if the driver has failed. Its sessions would look equally bad at both servers. */
  check(): void {
    if (this.#failure === null) return;
    throw new Error(`the driver of ${this.library.name} ${this.#failure}:\n${this.#errors}`);
  }

  stop(): void {
    this.#kill("SIGKILL");
  }

  #hear(line: string): void {
    const [session, word, rest] = line.split(" ");
    const listener = this.#listeners[Number(session)];
    if (listener === undefined) this.#failure ??= `has printed "${line}"`;
    else if (word === "ok" || word === "failed") this.#asked[Number(rest)](word === "ok");
    else if (word === "event") listener.event(rest);
    else listener.state(word as State);
  }
}
