// The table of `zkpeer observe --top` as lines of text, and what its keys do. Its numbers come from
// a frame. During a pause the table keeps its frame, while counting continues.

import { hex, type Zxid } from "../base/ids.ts";
import type { Activity } from "./activity.ts";
import { type Rates, WINDOW_SECONDS } from "./rates.ts";
import { sizeText } from "../text/amounts.ts";
import { fitted, readable, widthOf } from "../text/safe.ts";
import type { Subtree } from "./subtrees.ts";

/** The numbers at one moment. */
export interface EnsembleFacts {
  /** Null while the observer looks for one. */
  readonly leader: string | null;
  readonly zxid: Zxid;
  readonly znodes: number;
  readonly bytes: number;
  readonly sessions: number;
  /** Local time, as text. */
  readonly time: string;
  /** For how many seconds changes were counted. */
  readonly seconds: number;
}

interface Row {
  readonly numbers: readonly number[];
  /** The name. The filter searches it and the note. */
  readonly name: string;
  readonly note: string;
}

interface Table {
  readonly title: string;
  readonly numbers: readonly string[];
  readonly name: string;
  readonly note: string;
  readonly rows: readonly Row[];
}

export interface Frame {
  readonly facts: EnsembleFacts;
  /** Two lines about all clients together. */
  readonly summary: readonly string[];
  readonly tables: readonly Table[];
}

/** A table has at most this many rows. */
const ROWS_MAX = 2000;
const NUMBER_COLUMNS = 8;
/** The width of a name that has a note beside it. */
const NAME_COLUMNS = 21;

/** `addressOf`: the client's address by session, if a member reports it. */
export function frameOf(
  facts: EnsembleFacts,
  activity: Activity,
  subtrees: readonly Subtree[],
  addressOf: (session: string) => string | undefined,
): Frame {
  const seconds = Math.max(1, Math.min(WINDOW_SECONDS, facts.seconds));
  const rows = (rates: Rates, name: (key: string) => string = readable): Row[] =>
    [...rates.entries()].filter(([, rate]) => rate.recent > 0)
      .sort(([, a], [, b]) => b.recent - a.recent).slice(0, ROWS_MAX)
      .map(([key, { recent, total, note }]) => ({
        numbers: [recent / seconds, total],
        name: name(key),
        note: readable(note),
      }));
  const count = (event: string): number => activity.sessionEvents.get(event)?.recent ?? 0;
  const kinds = rows(activity.kinds);
  const writes = kinds.reduce((sum, { numbers }) => sum + numbers[0], 0);
  const parts = kinds.map(({ name, numbers }) => `${name} ${rateText(numbers[0])}`);
  return {
    facts,
    summary: [
      `${rateText(writes)} writes/s${parts.length > 0 ? `: ${parts.join(", ")}` : ""}`,
      `${facts.sessions} sessions (${count("opened")} opened, ${count("closed")} closed, ` +
      `${count("expired")} expired in ${seconds} s), ${facts.znodes} znodes, ` +
      sizeText(facts.bytes),
    ],
    tables: [
      {
        title: "sessions",
        numbers: ["writes/s", "total"],
        name: "client",
        note: "last path",
        rows: rows(activity.sessions, (session) => addressOf(session) ?? session),
      },
      {
        title: "paths",
        numbers: ["writes/s", "total"],
        name: "path",
        note: "",
        rows: rows(activity.paths).map((row) => ({ ...row, note: "" })),
      },
      {
        title: "kinds",
        numbers: ["writes/s", "total"],
        name: "kind",
        note: "",
        rows: kinds,
      },
      {
        title: "subtrees",
        numbers: ["znodes", "KiB", "+/min"],
        name: "path",
        note: "",
        rows: subtrees.map(({ path, znodes, bytes, growth }) => ({
          numbers: [znodes, Math.ceil(bytes / 1024), growth],
          name: readable(path),
          note: "",
        })),
      },
      {
        title: "ephemerals",
        numbers: ["new/s", "total"],
        name: "created below",
        note: "",
        rows: rows(activity.ephemerals),
      },
    ],
  };
}

/** Small numbers have one decimal. A rate above 0 is never shown as 0. */
export function rateText(rate: number): string {
  if (rate === 0) return "0";
  if (rate < 0.05) return "<0.1";
  return rate < 1000 ? rate.toFixed(1) : String(Math.round(rate));
}

/** Fits a number into its column. Larger numbers are shortened. */
function numberText(value: number, head: string): string {
  const text = head.endsWith("/s")
    ? rateText(value)
    : head.startsWith("+") && value > 0
    ? `+${value}`
    : String(value);
  if (text.length <= NUMBER_COLUMNS) return text;
  return `${Math.round(value / 1e6)}M`;
}

export class TopScreen {
  #table = 0;
  /** The number that each table is sorted by. */
  readonly #sorts = [0, 0, 0, 0, 0];
  #filter = "";
  #isTyping = false;
  #paused: Frame | null = null;

  /** Handles one key, or several that arrived together. True: quit. */
  keys(text: string, frame: () => Frame): boolean {
    if (text === "\x1b[C" || text === "\x1b[D") { // right and left
      this.#table = (this.#table + (text === "\x1b[C" ? 1 : 4)) % 5;
      return false;
    }
    if (text.length > 1 && text.startsWith("\x1b")) return false;
    return [...text].some((key) => this.#key(key, frame));
  }

  #key(key: string, frame: () => Frame): boolean {
    if (key === "\x03") return true;
    if (this.#isTyping) {
      this.#type(key);
      return false;
    }
    if (key >= "1" && key <= "5") this.#table = Number(key) - 1;
    else if (key === "\t") this.#table = (this.#table + 1) % 5;
    else if (key === "s") this.#sorts[this.#table] += 1;
    else if (key === "/") this.#isTyping = true;
    else if (key === "\x1b") this.#filter = "";
    else if (key === " " || key === "p") this.#paused = this.#paused === null ? frame() : null;
    return key === "q";
  }

  #type(key: string): void {
    if (key === "\r" || key === "\n") this.#isTyping = false;
    else if (key === "\x1b") {
      this.#isTyping = false;
      this.#filter = "";
    } else if (key === "\x7f" || key === "\b") this.#filter = this.#filter.slice(0, -1);
    else if (key >= " ") this.#filter += key;
  }

  /** Exactly `height` lines of `width` columns. `message`: the latest log line. */
  lines(current: Frame, width: number, height: number, message = ""): string[] {
    const frame = this.#paused ?? current;
    const { facts } = frame;
    const table = frame.tables[this.#table];
    const leader = facts.leader === null ? "looking for a leader" : `${facts.leader} leads`;
    const state = this.#paused === null ? facts.time : `paused at ${facts.time}`;
    const tabs = frame.tables.map(({ title }, i) =>
      i === this.#table ? `[${i + 1} ${title}]` : ` ${i + 1} ${title} `
    ).join("");
    const room = Math.max(0, height - 7);
    const rows = this.#rowsOf(table);
    const body = rows.slice(0, room).map((row) => rowText(table, row, width));
    if (body.length === 0) {
      body.push(this.#filter === "" ? "nothing yet" : `nothing contains ${readable(this.#filter)}`);
    }
    while (body.length < room) body.push("");
    const keys = "1-5 table  s sort  / filter  space pause  q quit";
    const filter = `filter: ${readable(this.#filter)}`;
    const last = this.#isTyping
      ? `${filter}_  (enter: keep, esc: none)`
      : this.#filter !== ""
      ? `${filter}  (esc: none)  ${keys}`
      : keys;
    return [
      `${leader}  zxid ${hex(facts.zxid)}  ${state}`,
      ...frame.summary,
      tabs,
      headText(table, this.#sortOf(table), width),
      ...body.slice(0, room),
      message === "" ? "" : readable(message),
      last,
    ].slice(0, height).map((line) => widthOf(line) > width ? cutRight(line, width) : line);
  }

  #sortOf({ numbers }: Table): number {
    return this.#sorts[this.#table] % numbers.length;
  }

  #rowsOf(table: Table): readonly Row[] {
    const by = this.#sortOf(table);
    const filter = readable(this.#filter).toLowerCase();
    return table.rows
      .filter(({ name, note }) => `${name} ${note}`.toLowerCase().includes(filter))
      .sort((a, b) => b.numbers[by] - a.numbers[by]);
  }
}

function cutRight(line: string, width: number): string {
  let cut = line;
  while (widthOf(cut) >= width) cut = [...cut].slice(0, -1).join("");
  return `${cut}…`;
}

function headText(table: Table, sort: number, width: number): string {
  const heads = table.numbers.map((head, i) =>
    (i === sort ? `${head}↓` : head).padStart(NUMBER_COLUMNS + 1)
  );
  return heads.join("") + textColumns(table, table.name, table.note, width);
}

function rowText(table: Table, row: Row, width: number): string {
  const numbers = row.numbers.map((value, i) =>
    numberText(value, table.numbers[i]).padStart(NUMBER_COLUMNS + 1)
  );
  return numbers.join("") + textColumns(table, row.name, row.note, width);
}

function textColumns(table: Table, name: string, note: string, width: number): string {
  const room = Math.max(0, width - table.numbers.length * (NUMBER_COLUMNS + 1) - 2);
  if (table.note === "") return `  ${fitted(name, room)}`.trimEnd();
  const nameRoom = Math.min(room, Math.max(NAME_COLUMNS, Math.floor(room / 3)));
  return `  ${fitted(name, nameRoom)}  ${fitted(note, room - nameRoom - 2)}`.trimEnd();
}

/** The busiest rows of all tables as plain lines, for output that is not a terminal. */
export function plainLines({ facts, summary, tables }: Frame, rowsMax: number): string[] {
  const rows = tables.filter(({ title }) => title !== "kinds").flatMap((table) =>
    table.rows.slice(0, rowsMax).map(({ numbers, name, note }) => {
      const parts = numbers.map((value, i) =>
        `${table.numbers[i]} ${numberText(value, table.numbers[i])}`
      );
      return `${facts.time} ${table.title}: ${name}  ${parts.join(", ")}${note && `  ${note}`}`;
    })
  );
  return [`${facts.time} zxid ${hex(facts.zxid)}  ${summary.join("; ")}`, ...rows];
}
