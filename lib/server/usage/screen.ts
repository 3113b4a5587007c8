// The tables of `zkpeer top` and `observe --top` as the lines of a screen, and what its keys do.
// During a pause the screen keeps its frame, while counting continues.

import { fitted, readable, widthOf } from "../../base/text/safe.ts";
import { wrapped } from "../../base/text/table.ts";
import { cellText, NUMBER_COLUMNS, type Row, type Table } from "./table.ts";

/** What the screen shows at one moment. All its text is safe to print. */
export interface Frame {
  readonly title: string;
  /** Local time. */
  readonly time: string;
  /** Lines about all clients together. */
  readonly summary: readonly string[];
  /** At most ten. The key of the tenth is 0. */
  readonly tables: readonly Table[];
}

/** The most room that a name takes from the note beside it. */
const NAME_SHARE = 0.58;
/** Title, tabs, heads, message and keys. */
const OTHER_LINES = 5;

export class TopScreen {
  #table = 0;
  /** How often `s` was pressed in each table. */
  readonly #sorts: number[] = new Array(10).fill(0);
  #filter = "";
  #isTyping = false;
  #paused: Frame | null = null;

  /** Handles one key, or several that arrived together. True: quit. */
  keys(text: string, frame: () => Frame): boolean {
    if (text === "\x1b[C" || text === "\x1b[D") { // right and left
      this.#turn(text === "\x1b[C" ? 1 : -1, frame());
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
    if (key >= "0" && key <= "9") {
      const index = (Number(key) + 9) % 10;
      if (index < frame().tables.length) this.#table = index;
    } else if (key === "\t") this.#turn(1, frame());
    else if (key === "s") this.#sorts[this.#table] += 1;
    else if (key === "/") this.#isTyping = true;
    else if (key === "\x1b") this.#filter = "";
    else if (key === " " || key === "p") this.#paused = this.#paused === null ? frame() : null;
    return key === "q";
  }

  #turn(by: number, { tables }: Frame): void {
    this.#table = (this.#table + by + tables.length) % tables.length;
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
    if (this.#table >= frame.tables.length) this.#table = 0;
    const table = frame.tables[this.#table];
    const state = this.#paused === null ? frame.time : `paused at ${frame.time}`;
    // A finding ends with its host, so it must not be cut while there is room.
    const whole = frame.summary.flatMap((line) => wrapped(line, width));
    const summary = whole.length <= height / 2 ? whole : frame.summary;
    const room = Math.max(0, height - OTHER_LINES - summary.length);
    const rows = this.#rowsOf(table).slice(0, room);
    const widths = {
      all: width,
      name: Math.max(...[table, ...rows].map(({ name }) => widthOf(name))),
    };
    const body = rows.map((row) => rowText(table, row, widths));
    if (body.length === 0) {
      body.push(this.#filter === "" ? "nothing yet" : `nothing contains ${readable(this.#filter)}`);
    }
    while (body.length < room) body.push("");
    const count = frame.tables.length;
    const choice = count > 9 ? "0-9 table  " : count > 1 ? `1-${count} table  ` : "";
    const keys = `${choice}s sort  / filter  space pause  q quit`;
    const filter = `filter: ${readable(this.#filter)}`;
    const last = this.#isTyping
      ? `${filter}_  (enter: keep, esc: none)`
      : this.#filter !== ""
      ? `${filter}  (esc: none)  ${keys}`
      : keys;
    return [
      `${frame.title}  ${state}`,
      ...summary,
      tabsText(frame.tables, this.#table, width),
      headText(table, this.#sortOf(table), widths),
      ...body.slice(0, room),
      message === "" ? "" : readable(message),
      last,
    ].slice(0, height).map((line) => widthOf(line) > width ? cutRight(line, width) : line);
  }

  /** −1: the table's own order. */
  #sortOf({ numbers, sort }: Table): number {
    const presses = this.#sorts[this.#table];
    return sort < 0 ? presses % (numbers.length + 1) - 1 : (sort + presses) % numbers.length;
  }

  #rowsOf(table: Table): readonly Row[] {
    const by = this.#sortOf(table);
    const filter = readable(this.#filter).toLowerCase();
    return table.rows
      .filter(({ name, note }) => `${name} ${note}`.toLowerCase().includes(filter))
      .sort((a, b) => by < 0 ? 0 : b.numbers[by] - a.numbers[by]);
  }
}

/** In a narrow window, the titles of the other tables are shortened. */
function tabsText(tables: readonly Table[], chosen: number, width: number): string {
  const text = (letters: number, gap: string): string =>
    tables.map(({ title }, i) => {
      const key = (i + 1) % 10;
      return i === chosen ? `[${key} ${title}]` : `${gap}${key} ${title.slice(0, letters)}${gap}`;
    }).join(gap === "" ? " " : "");
  const forms = [text(Infinity, " "), ...[Infinity, 8, 6, 5, 4].map((most) => text(most, ""))];
  return forms.find(({ length }) => length <= width) ?? text(3, "");
}

function cutRight(line: string, width: number): string {
  let cut = line;
  while (widthOf(cut) >= width) cut = [...cut].slice(0, -1).join("");
  return `${cut}…`;
}

/** Of the screen, and of the longest name on it. */
interface Widths {
  readonly all: number;
  readonly name: number;
}

function headText(table: Table, sort: number, widths: Widths): string {
  const heads = table.numbers.map((head, i) =>
    (i === sort ? `${head}↓` : head).padStart(NUMBER_COLUMNS + 1)
  );
  return heads.join("") + textColumns(table, table.name, table.note, widths);
}

function rowText(table: Table, row: Row, widths: Widths): string {
  const numbers = row.numbers.map((value, i) =>
    cellText(value, table.numbers[i]).padStart(NUMBER_COLUMNS + 1)
  );
  return numbers.join("") + textColumns(table, row.name, row.note, widths);
}

function textColumns(table: Table, name: string, note: string, widths: Widths): string {
  const room = Math.max(0, widths.all - table.numbers.length * (NUMBER_COLUMNS + 1) - 2);
  if (table.note === "") return `  ${fitted(name, room)}`.trimEnd();
  const nameRoom = Math.min(widths.name, Math.floor(room * NAME_SHARE));
  return `  ${fitted(name, nameRoom)}  ${fitted(note, room - nameRoom - 2)}`.trimEnd();
}
