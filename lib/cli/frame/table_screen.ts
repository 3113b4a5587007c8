// The tables of `top` and `observe --top` in a terminal: it takes the screen, reads keys, and paints.

import type { Buffer } from "node:buffer";
import process from "node:process";
import { type Frame, TopScreen } from "../../server/usage/screen.ts";
import type { CliIo } from "./io.ts";
import { ENTER, LEAVE, screenRows } from "./screen.ts";

export interface TableSource {
  frame(): Frame;
  /** A line to show below the table. */
  message?(): string;
  /** The user has asked to quit. */
  quit(): void;
  /** The terminal has its ordinary screen again. */
  closed?(): void;
}

export class TableScreen {
  readonly #io: CliIo;
  readonly #source: TableSource;
  readonly #screen = new TopScreen();

  constructor(io: CliIo, source: TableSource) {
    this.#io = io;
    this.#source = source;
    const { stdin, stdout } = process;
    process.on("exit", this.#leave);
    io.stdout.write(ENTER);
    stdout.on("resize", this.paint);
    if (!stdin.isTTY) return;
    stdin.setRawMode(true);
    stdin.on("data", this.#typed);
    stdin.resume();
  }

  readonly paint = (): void => {
    const message = this.#source.message?.() ?? "";
    const lines = this.#screen.lines(this.#source.frame(), this.#io.columns, screenRows(), message);
    this.#io.stdout.write(`\x1b[H${lines.map((line) => `${line}\x1b[K`).join("\r\n")}\x1b[J`);
  };

  close(): void {
    process.stdin.off("data", this.#typed);
    process.stdout.off("resize", this.paint);
    process.off("exit", this.#leave);
    this.#leave();
    process.stdin.pause();
  }

  readonly #leave = (): void => {
    this.#io.stdout.write(LEAVE);
    if (process.stdin.isTTY) process.stdin.setRawMode(false);
    this.#source.closed?.();
  };

  readonly #typed = (keys: Buffer | string): void => {
    if (this.#screen.keys(String(keys), () => this.#source.frame())) this.#source.quit();
    else this.paint();
  };
}
