// Draws the tables of hosts, of state and of load. Each row leads to the messages of its host or path.

import type { BarRow, BarTable, HostsTable } from "../../report_data.ts";
import { button, byId, type Child, tag } from "../dom.ts";
import { data } from "./data.ts";
import { show } from "./filter.ts";

export function drawTables(): void {
  if (data.hosts !== null) drawHosts(data.hosts);
  byId("state").hidden = data.tables.length === 0;
  byId("tables").append(...data.tables.map(panelOf));
}

function drawHosts({ title, groups, heads, rows, notes }: HostsTable): void {
  const upper = groups.map(([name, columns]) => tag("th", { colspan: `${columns}` }, name));
  const lower = heads.map((text) => tag("th", { scope: "col" }, text));
  const body = rows.map(([host, ...cells]) =>
    tag(
      "tr",
      {},
      tag("td", {}, linkOf(host, ["--client", host])),
      ...cells.map((text) => tag("td", {}, text)),
    )
  );
  const head = tag("thead", {}, tag("tr", {}, ...upper), tag("tr", {}, ...lower));
  byId("hosts").append(
    tag("h3", {}, title),
    tag("div", {}, tag("table", { "aria-label": title }, head, tag("tbody", {}, ...body))),
    ...notes.map((note) => tag("p", { class: "dim" }, note)),
  );
  byId("hosts").hidden = false;
}

function linkOf(name: string, filter: readonly string[]): Child {
  const follow = (): void => {
    show(...filter);
    byId("scroll").focus();
  };
  return filter.length === 0 ? name : button("link", follow, name);
}

function panelOf({ title, heads, rows }: BarTable): HTMLElement {
  const head = tag("tr", {}, ...heads.map((text) => tag("th", { scope: "col" }, text)));
  const table = tag("table", { "aria-label": title }, head, ...rows.map(barRow));
  return tag("section", { class: "panel" }, tag("h3", {}, title), tag("div", {}, table));
}

function barRow({ name, note, cells, share, filter, isNamed }: BarRow): HTMLElement {
  const bar = tag("div", { class: "track" }, tag("i", { style: `width:${100 * share}%` }));
  return tag(
    "tr",
    { class: isNamed ? "named" : "" },
    tag("td", {}, linkOf(name, filter), tag("span", { class: "dim" }, ` ${note}`), bar),
    ...cells.map((text) => tag("td", {}, text)),
  );
}
