// Shows one message with its fields and bytes, or one incident.

import { globOf } from "../../../capture/output/criteria.ts";
import type { IncidentRow, MessageRow } from "../../report_data.ts";
import { button, type Child, tag } from "../dom.ts";
import { byNumber, clock, data, duration, labelOf, type Row } from "./data.ts";
import { select, show, zoom } from "./filter.ts";

export const linkTo = (row: MessageRow): Child => button("link", () => select(row), labelOf(row));
const finder = (option: string, text: string | null): Child | null =>
  text && button("link", () => show(option, globOf(text)), text);
export const tableRow = (...cells: Child[]): HTMLElement =>
  tag("tr", {}, ...cells.map((cell) => tag("td", {}, cell)));

export function zoomTo(incident: IncidentRow): void {
  const margin = Math.max(2, (incident.time - incident.from) / 5);
  zoom(incident.from - margin, incident.time + margin);
  select(incident);
}

export function detailsOf(row: Row): Child[] {
  if ("words" in row) {
    const link = button("link", () => zoomTo(row), "zoom to it");
    return [tag("h2", {}, row.type), tag("p", {}, row.words), link, ...barsOf(row)];
  }
  const isEvent = row.kind === "event";
  const request = byNumber.get(row.about ?? 0);
  const answers = data.messages.filter(({ about }) => about === row.n);
  const [from, to] = row.addresses.map((address, i) => {
    const { name } = data.lanes[row.lanes[i]];
    return name === address ? name : `${address} (${name})`;
  });
  const facts: (readonly [string, Child | null | undefined])[] = [
    [row.kind, `#${row.n} at ${clock(row.time)}, +${(row.time / 1000).toFixed(6)} s`],
    ["from", from],
    ["to", to],
    ["connection", `${row.connection} (${row.protocol})`],
    ["session", finder("--session", row.session)],
    ["zxid", finder("--zxid", row.zxid)],
    ["path", row.parts.length > 0 ? row.target : finder("--path", row.target)],
    ...(["xid", "result", "note"] as const).map((key) => [key, row[key]?.toString()] as const),
    [isEvent ? "watch's age" : "latency", row.latency === null ? null : duration(row.latency)],
    [isEvent ? "armed by" : "answers", request && linkTo(request)],
    ...answers.map((answer) => [answer.kind, linkTo(answer)] as const),
    ["size", `${row.size} bytes${row.lost > 0 ? `, ${row.lost} of them lost` : ""}`],
  ];
  const write = row.write === undefined ? undefined : data.incidents[row.write];
  return [
    tag("h2", {}, row.name),
    tag("table", {}, ...facts.flatMap(([name, value]) => value ? [tableRow(name, value)] : [])),
    ...write === undefined ? [] : [tag("h3", {}, "the write, hop by hop"), ...barsOf(write)],
    fieldsOf(row),
  ];
}

function barsOf({ hops }: IncidentRow): Child[] {
  const start = Math.min(...hops.map(([, from]) => from));
  const percent = Math.max(0.001, ...hops.map(([, , to]) => to - start)) / 100;
  return hops.map(([name, from, to]) => {
    const style = `margin-left:${(from - start) / percent}%;width:${(to - from) / percent}%`;
    return tag(
      "div",
      { class: "hop" },
      name,
      tag("div", {}, tag("i", { style })),
      duration(to - from),
    );
  });
}

/** Pointing at a field marks its bytes, and the other way round. */
function fieldsOf({ spans, base64, size, lost }: MessageRow): Child {
  const rows = spans.map(([, , field, value]) =>
    tableRow(data.fields[field].replace(/^[a-z]+\./, ""), value)
  );
  rows.forEach((row, i) => row.dataset.s = String(i));
  const bytes = [...atob(base64)];
  const cell = (at: number, text: string): Child =>
    tag("span", { "data-s": String(spans.findIndex(([, end]) => at < end)) }, text);
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");
  const dump = tag("div", { id: "hex" });
  for (let at = 0; at < bytes.length; at += 8) {
    const line = bytes.slice(at, at + 8);
    const codes = line.flatMap((byte, i) => [cell(at + i, hex(byte.charCodeAt(0), 2)), " "]);
    const letters = line.map((byte, i) => cell(at + i, byte.replace(/[^ -~]/, "·")));
    dump.append(`${hex(at, 4)}  `, ...codes, " ".repeat(25 - 3 * line.length), ...letters, "\n");
  }
  if (size - lost > bytes.length) dump.append(`… ${size - lost - bytes.length} more bytes`);
  const all = tag("div", {}, tag("h3", {}, "fields and bytes"), tag("table", {}, ...rows), dump);
  all.onmouseover = all.onmouseleave = ({ target }) => {
    const span = (target as Element).closest<HTMLElement>("[data-s]")?.dataset.s;
    for (const one of all.querySelectorAll<HTMLElement>("[data-s]")) {
      one.classList.toggle("on", one.dataset.s === span);
    }
  };
  return all;
}
