// The tables of `zkpeer top`: who does what.

import { readable } from "../../../../base/text/safe.ts";
import { cellText, type Table } from "../../../../server/usage/table.ts";
import { byId, tag } from "../dom.ts";
import { login } from "./login.ts";
import { ask } from "./parts.ts";
import { update } from "./update.ts";

export function clearTop(): void {
  for (const id of ["top-summary", "top-gaps", "top-tables"]) update(byId(id));
}

export async function showTop(): Promise<void> {
  const asker = login;
  const answer = await ask("usage", { login });
  if (asker !== login) return;
  const { summary, gaps, tables } = typeof answer === "string"
    ? { summary: [], gaps: [readable(answer)], tables: [] }
    : answer;
  update(
    byId("top-summary"),
    ...summary.map((line) => tag("li", { "data-key": line.replace(/[\d.,]/g, "") }, line)),
  );
  update(byId("top-gaps"), ...gaps.map((gap) => tag("li", {}, gap)));
  update(byId("top-tables"), ...tables.filter(({ rows }) => rows.length > 0).map(panelOf));
}

function panelOf({ title, numbers: heads, name, note, rows }: Table): HTMLElement {
  const line = (cell: string, numbers: readonly string[], ...texts: string[]): HTMLElement =>
    tag(
      "tr",
      { "data-key": texts[0], "data-detail": texts[1] },
      ...numbers.map((text) => tag(cell, { class: "number" }, text)),
      ...texts.map((text) => tag(cell, {}, text)),
    );
  const lines = rows.map((row) =>
    line("td", row.numbers.map((value, i) => cellText(value, heads[i])), row.name, row.note)
  );
  return tag(
    "div",
    { class: "panel", tabindex: "0", role: "group", "aria-label": title, "data-key": title },
    tag("table", {}, tag("caption", {}, title), line("th", heads, name, note), ...lines),
  );
}
