// Draws the sequence diagram. Only the visible rows exist as elements. If the window is too narrow
// for all lanes, the clients share one.

import type { Lane, MessageRow } from "../../report_data.ts";
import { byId, colour, tag } from "../dom.ts";
import { clock, colourOf, data, isBad, labelOf, type Row } from "./data.ts";
import { select, view } from "./filter.ts";

const [ROW, HEADING, LANE_MIN, LABEL_MIN] = [26, 40, 56, 340];
/** The width of a character in a heading. */
const CHARACTER = 6.5;
const [scroller, headings, body] = ["scroll", "lanes", "rows"].map((id) => byId(id));
let [left, width, isNarrow] = [0, 0, false];
let xs = new Map<number, number>();

export function layOut(): void {
  body.style.height = `${view.rows.length * ROW}px`;
  isNarrow = scroller.clientWidth < 600;
  left = isNarrow ? 72 : 114;
  const room = scroller.clientWidth - left;
  const used = [...new Set(view.rows.flatMap((row) => "n" in row ? row.lanes : []))];
  const hosts = used.filter((lane) => data.lanes[lane].isClient)
    .map((lane) => data.lanes[lane].heading[0]);
  const count = hosts.length;
  const heading = new Set(hosts).size === 1
    ? [hosts[0], `${count} clients`] as const
    : [`${count}`, "clients"] as const;
  const shared: Lane = { name: "clients", heading, isClient: true };
  const longest = Math.max(...used.map((lane) => data.lanes[lane].heading[0].length));
  const isCrowded = count > 1 && used.length * (Math.max(LANE_MIN, longest * CHARACTER) + 8) > room;
  const laneOf = (at: number): Lane =>
    isCrowded && data.lanes[at].isClient ? shared : data.lanes[at];
  const lanes = [...new Set(used.sort((a, b) => a - b).map(laneOf))];
  const each = Math.max(LANE_MIN, Math.floor(room / lanes.length));
  width = left + Math.max(room, lanes.length * LANE_MIN);
  xs = new Map(used.map((at) => [at, left + each * (lanes.indexOf(laneOf(at)) + 0.5)]));
  body.style.width = headings.style.width = `${width}px`;
  headings.replaceChildren(
    tag("span", { class: "dim", style: `width:${left}px` }, "UTC"),
    ...lanes.map(({ name, heading }) =>
      tag("span", { title: name, style: `width:${each}px` }, heading.join("\n"))
    ),
  );
  drawRows();
}

export function revealSelected(): void {
  const y = view.rows.findIndex((row) => row === view.selected) * ROW;
  const { scrollTop, clientHeight } = scroller;
  const isOutside = y < scrollTop || y > scrollTop + clientHeight - HEADING - ROW;
  if (y >= 0 && isOutside) scroller.scrollTop = y - clientHeight / 2;
  scroller.setAttribute("aria-activedescendant", `row${y / ROW}`);
  drawRows();
}

function drawRows(): void {
  const first = Math.floor(scroller.scrollTop / ROW);
  const rows = view.rows.slice(first, first + scroller.clientHeight / ROW + 1);
  body.replaceChildren(
    ...[...new Set(xs.values())].map((x) => tag("i", { style: `left:${x}px` })),
    ...rows.map((row, i) => rowOf(row, first + i)),
    view.rows.length === 0 ? "No message matches." : "",
  );
}

function rowOf(row: Row, at: number): HTMLElement {
  const { selected } = view;
  const paint = `color:${colour(colourOf(row))}`;
  const made = tag(
    "div",
    { id: `row${at}`, role: "option", style: `top:${at * ROW}px` },
    tag("time", { class: "dim" }, isNarrow ? clock(row.time).slice(3, 12) : clock(row.time)),
    ..."n" in row
      ? arrowOf(row, paint)
      : [tag("span", { class: "words", style: `left:${left}px;${paint}` }, row.words)],
  );
  made.ariaSelected = String(row === selected);
  if (selected !== null && "n" in selected && "n" in row) {
    made.classList.toggle("related", row.n === selected.about || row.about === selected.n);
  }
  made.onclick = () => select(row);
  return made;
}

function arrowOf(message: MessageRow, paint: string): HTMLElement[] {
  const [from, to] = message.lanes.map((lane) => xs.get(lane) ?? left);
  const length = Math.max(20, Math.abs(to - from));
  const line = /reply|connected|text/.test(message.kind) ? "dashed" : "solid";
  const place = `left:${Math.min(from, to)}px;width:${length}px;scale:${to < from ? -1 : 1} 1`;
  const label = labelOf(message);
  const room = Math.min(Math.max(length, Math.min(LABEL_MIN, label.length * 9 + 20)), width - left);
  const x = Math.min(Math.max(left, (from + to - room) / 2), width - room);
  return [
    tag("i", { class: "arrow", style: `${place};border-top-style:${line};${paint}` }),
    tag("span", { style: `left:${x}px;width:${room}px;${isBad(message) ? paint : ""}` }, label),
  ];
}

scroller.onscroll = drawRows;
scroller.onkeydown = (event) => {
  const all = view.rows.length;
  const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: 20, PageUp: -20, End: all, Home: -all };
  const step = new Map(Object.entries(steps)).get(event.key);
  if (step === undefined) return;
  event.preventDefault();
  const at = view.rows.findIndex((row) => row === view.selected) + step;
  select(view.rows[Math.max(0, Math.min(all - 1, at))]);
};
