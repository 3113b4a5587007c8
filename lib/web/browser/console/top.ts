// The tables of `zkpeer top`: who does what. The login is only in memory.

import { readable } from "../../../text/safe.ts";
import { cellText, type Table } from "../../../usage/table.ts";
import type { VisitorLogin } from "../../console_data.ts";
import { byId, tag } from "../dom.ts";
import { ask, update } from "./parts.ts";

const field = byId<HTMLInputElement>;
let login: VisitorLogin | null = null;

byId("top-login").onsubmit = (event) => {
  event.preventDefault();
  login = {
    scheme: "digest",
    user: field("top-user").value,
    password: field("top-password").value,
  };
  field("top-password").value = "";
  showTop();
};
byId("top-login").onreset = () => {
  login = null;
  update(byId("top-tables"));
  showTop();
};

export async function showTop(): Promise<void> {
  const asker = login;
  const answer = await ask("usage", { login });
  if (asker !== login) return;
  const { summary, gaps, tables } = typeof answer === "string"
    ? { summary: [], gaps: [readable(answer)], tables: [] }
    : answer;
  update(byId("top-summary"), ...summary.flatMap((line) => [line, tag("br", {})]));
  update(byId("top-gaps"), ...gaps.map((gap) => tag("li", {}, gap)));
  update(byId("top-tables"), ...tables.filter(({ rows }) => rows.length > 0).map(panelOf));
}

function panelOf({ title, numbers: heads, name, note, rows }: Table): HTMLElement {
  const line = (cell: string, numbers: readonly string[], ...texts: string[]): HTMLElement =>
    tag(
      "tr",
      {},
      ...numbers.map((text) => tag(cell, { class: "number" }, text)),
      ...texts.map((text) => tag(cell, {}, text)),
    );
  const lines = rows.map((row) =>
    line("td", row.numbers.map((value, i) => cellText(value, heads[i])), row.name, row.note)
  );
  return tag(
    "div",
    { class: "panel", tabindex: "0", role: "group", "aria-label": title },
    tag("table", {}, tag("caption", {}, title), line("th", heads, name, note), ...lines),
  );
}
