// Finds the line of a program's error output that says why it has ended. It reads the lines as they
// come, because a stack trace of any length may follow that line.

/** The rest of a longer line is not quoted. */
const QUOTE_MAX = 500;

/** How Go, Java, Node, Deno, Python and Rust begin the report of a crash, with its message. */
const CRASH = new RegExp(
  '^(panic: |fatal error: |SIG[A-Z]+: |Exception in thread "|FATAL ERROR: |error: Uncaught |' +
    "Fatal Python error: |fatal runtime error: |thread '.* panicked at ')",
);
/** The message is in the next line: Rust has named the place, or Node has underlined the source. */
const BEFORE_CRASH = /^thread '.* panicked at .*:$|^\s*\^+$/;
/** Python also prints this for errors that a program only logs. The message follows the frames. */
const TRACEBACK = "Traceback (most recent call last):";
const JAVA_CAUSE = "Caused by: ";
const NAMES_ERROR = /error|exception|panic|fatal/i;

export class LastWords {
  /** The first crash, since later ones are usually its effects. */
  #crash: string | null = null;
  /** The innermost cause of a crash in Java. */
  #cause: string | null = null;
  #isCrashOver = false;
  /** The last exception in Python. */
  #raised: string | null = null;
  #error: string | null = null;
  #last = "";
  /** What the next line without an indent is. */
  #next: "crash" | "raised" | null = null;

  add(whole: string): void {
    const line = whole.slice(0, QUOTE_MAX).trimEnd();
    if (this.#next === null && BEFORE_CRASH.test(line)) this.#next = "crash";
    else if (line === TRACEBACK) this.#next = "raised";
    else if (/^\S/.test(line)) {
      this.#note(line);
      this.#next = null;
    }
  }

  #note(line: string): void {
    this.#last = line;
    if (NAMES_ERROR.test(line)) this.#error = line;
    if (this.#next === "raised") this.#raised = line;
    if (this.#next === "crash" || CRASH.test(line)) {
      this.#isCrashOver = this.#crash !== null;
      this.#crash ??= line;
    } else if (this.#crash !== null && !this.#isCrashOver && line.startsWith(JAVA_CAUSE)) {
      this.#cause = line.slice(JAVA_CAUSE.length);
    }
  }

  /** The message of a crash or an exception; else the last line that names an error; else the last line. */
  get reason(): string {
    if (this.#crash === null) return this.#raised ?? this.#error ?? this.#last;
    return this.#cause === null ? this.#crash : `${this.#crash}, caused by ${this.#cause}`;
  }
}
