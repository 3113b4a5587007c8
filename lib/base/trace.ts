// The log, as the code that writes to it sees it.

/** How important a line of the log is. */
export type Level = "error" | "warn" | "info" | "debug";

/** Events as data; the shell prints them as log lines. */
export interface Trace {
  /** One line of the log. `area` is the part of the server that writes it. */
  note(level: Level, area: string, text: string, detail?: Readonly<Record<string, unknown>>): void;
}
