// The text of `zkpeer status`: the table of members, then the verdict with what to do.

import type { MemberStatus, Status } from "../../tools/status/status.ts";
import { sizeText } from "../../base/text/amounts.ts";
import type { Paint, Palette } from "../../base/text/palette.ts";
import { fitted, readable, widthOf } from "../../base/text/safe.ts";
import { wrapped } from "../../base/text/table.ts";

const CELLS: Readonly<Record<string, (member: MemberStatus) => string | number | null>> = {
  member: ({ id, address }) => id ?? address,
  address: ({ address }) => address,
  server: ({ server, version }) => server && `${server} ${version ?? "?"}`,
  role: ({ role, silence }) => silence === "slow" ? "too slow" : role,
  zxid: ({ zxid }) => zxid,
  lag: ({ lag }) => lag,
  sessions: ({ sessions }) => sessions,
  latency: ({ latencyMs }) => latencyMs && `${latencyMs.average.toFixed(1)} ms`,
  size: ({ dataBytes, znodes }) =>
    dataBytes === null ? znodes && `${znodes} znodes` : sizeText(dataBytes),
};
/** A narrow terminal loses columns in this order. */
const DISPENSABLE = ["address", "size", "latency", "sessions", "zxid", "server", "lag"];
const COLOURS = { healthy: "green", degraded: "yellow", down: "red" } as const;

export function statusLines(status: Status, width: number, colours: Palette): string[] {
  const { verdict, reason, findings, unknown, notes } = status;
  const paint = colours[COLOURS[verdict]];
  return [
    ...tableLines(status.members, width, colours),
    "",
    ...labelled(`${verdict}:`, reason, width, (text) => colours.bold(paint(text))),
    ...findings.flatMap(({ reason, ...step }, i) => [
      ...(i === 0 ? [] : labelled("also:", reason, width, paint)),
      ...adviceLines(step, width, colours),
    ]),
    ...(notes.length > 0 ? [""] : []),
    ...notes.flatMap(({ what, ...step }) => [
      ...labelled("note:", what, width, colours.bold),
      ...adviceLines(step, width, colours),
    ]),
    ...(unknown.length > 0 ? [""] : []),
    ...unknown.flatMap(({ what, advice }) =>
      labelled("unknown:", `${what}; ${advice}`, width, colours.dim)
    ),
  ];
}

/** A command gets a line of its own, however long, so that it can be pasted. */
function adviceLines(
  { advice, command }: { readonly advice: string; readonly command?: string },
  width: number,
  { bold }: Palette,
): string[] {
  if (command === undefined) return labelled("  to do:", advice, width, bold);
  const text = advice.slice(0, -command.length).trimEnd();
  return [...labelled("  to do:", text, width, bold), `         ${readable(command)}`];
}

/** A paragraph that hangs behind its label. */
export function labelled(label: string, text: string, width: number, paint: Paint): string[] {
  return wrapped(readable(text), width - label.length - 1)
    .map((line, i) => `${i === 0 ? paint(label) : " ".repeat(label.length)} ${line}`);
}

function tableLines(members: readonly MemberStatus[], width: number, colours: Palette): string[] {
  const columns = new Map(
    Object.entries(CELLS).map(([title, cell]) => {
      const cells = [title, ...members.map((member) => readable(String(cell(member) ?? "-")))];
      const widest = Math.max(...cells.map(widthOf));
      return [title, cells.map((text) => fitted(text, widest))];
    }),
  );
  const line = (row: number): string =>
    Array.from(columns.values(), (cells) => cells[row]).join("  ");
  if (members.every(({ id }) => id === null)) columns.delete("address");
  for (const title of DISPENSABLE) if (line(0).length > width) columns.delete(title);
  return [
    colours.dim(line(0).trimEnd()),
    ...members.map(({ role, findings }, i) => {
      const paint = role === "down" ? colours.red : findings.length > 0 ? colours.yellow : String;
      return paint(line(i + 1).trimEnd());
    }),
  ];
}
