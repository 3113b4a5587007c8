// The table of the sessions that are connected.

import { rateText } from "../../../../server/usage/table.ts";
import { byId, tag } from "../dom.ts";
import { ask, count } from "./parts.ts";
import { update } from "./update.ts";

const TITLES = ["session", "client", "member", "reqs/s", "requests", "last", "latency", "timeout"];
const finder = byId<HTMLInputElement>("session-find");
finder.oninput = showSessions;

export async function showSessions(): Promise<void> {
  const find = finder.value;
  const answer = await ask("sessions", { find });
  if (find !== finder.value) return;
  const list = typeof answer === "string" ? { rows: [], count: 0, unknown: [answer] } : answer;
  const line = (cell: string, texts: string[]): HTMLElement =>
    tag("tr", { "data-key": texts[0] }, ...texts.map((text) => tag(cell, {}, text)));
  const lines = list.rows.map((row) =>
    line("td", [
      row.id,
      row.client,
      row.member,
      rateText(row.requestsPerSecond),
      count(row.received),
      row.lastOp,
      `${row.latencyMs} ms`,
      `${row.timeoutMs / 1000} s`,
    ])
  );
  const part = lines.length < list.count ? `; these are the ${lines.length} busiest` : "";
  update(byId("session-count"), `${count(list.count)} found${part}`);
  update(
    byId("session-unknown"),
    ...list.unknown.map((why) => tag("li", {}, `Incomplete: ${why}`)),
  );
  update(byId("session-table"), tag("table", {}, line("th", TITLES), ...lines));
}
