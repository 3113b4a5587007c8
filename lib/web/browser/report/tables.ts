// Draws the tables of state and of load. Each row has a bar, and leads to the messages of its path.

import type { BarRow, BarTable } from "../../report_data.ts";
import { button, byId, tag } from "../dom.ts";
import { data } from "./data.ts";
import { narrow, OPEN } from "./filter.ts";

export function drawTables(): void {
  byId("state").hidden = data.tables.length === 0;
  byId("tables").append(...data.tables.map(panelOf));
}

function panelOf({ title, heads, rows }: BarTable): HTMLElement {
  const head = tag("tr", {}, ...heads.map((text) => tag("th", { scope: "col" }, text)));
  const table = tag("table", { "aria-label": title }, head, ...rows.map(barRow));
  return tag("section", { class: "panel" }, tag("h3", {}, title), tag("div", {}, table));
}

function barRow({ name, note, cells, share, find, isNamed }: BarRow): HTMLElement {
  const show = (): void => {
    narrow({ ...OPEN, find });
    byId("scroll").focus();
  };
  const bar = tag("div", { class: "track" }, tag("i", { style: `width:${100 * share}%` }));
  return tag(
    "tr",
    { class: isNamed ? "named" : "" },
    tag("td", {}, button("link", show, name), tag("span", { class: "dim" }, ` ${note}`), bar),
    ...cells.map((text) => tag("td", {}, text)),
  );
}
