// Shows one znode: its stat, owner and access list, and its data as text, JSON or hex.

import { sizeText } from "../../../../base/text/amounts.ts";
import { readable } from "../../../../base/text/safe.ts";
import type { ZnodeView } from "../../console_data.ts";
import { button, type Child, tag } from "../dom.ts";
import { ask, facts } from "./parts.ts";

const INDENT_MAX = 20;

/** `wanted` is the form of the data that the user has chosen before. */
export function znodeParts(znode: ZnodeView, wanted: string): Child[] {
  const moment = ({ zxid, time }: ZnodeView["created"]): string | null =>
    time === 0 ? null : `${new Date(time).toLocaleString("sv")}, zxid ${zxid}`;
  return [
    ...dataParts(znode, wanted),
    facts({
      size: sizeText(znode.dataLength),
      version: znode.version,
      created: moment(znode.created),
      changed: moment(znode.changed),
      "ephemeral of": znode.owner && ownerOf(znode.owner),
      access: tag(
        "ul",
        {},
        ...znode.acl.map(({ id, rights }) =>
          tag("li", {}, tag("b", {}, readable(id)), ` ${rights}`)
        ),
      ),
    }),
  ];
}

function ownerOf(session: string): Child {
  const shown = tag("span", {}, `session ${session}`);
  ask("sessions", { find: session }).then((list) => {
    const row = typeof list === "string" ? undefined : list.rows.find(({ id }) => id === session);
    if (row !== undefined) shown.append(`, from ${row.client} at member ${row.member}`);
  });
  return shown;
}

function dataParts({ base64, dataLength }: ZnodeView, wanted: string): Child[] {
  if (dataLength === 0) return [tag("p", { class: "dim" }, "no data")];
  const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  const forms: Record<string, () => string> = {
    text: () => text,
    ...(isJson(text) ? { JSON: () => indented(text) } : {}),
    hex: () => hexDump(bytes),
  };
  const shown = tag("pre", { tabindex: "0" });
  const buttons = Object.keys(forms).map((form) => button("", () => show(form), form));
  const show = (form: string): void => {
    shown.className = form;
    shown.textContent = forms[form]().replace(/[^\n\t]+/g, readable);
    for (const each of buttons) each.setAttribute("aria-pressed", `${each.textContent === form}`);
  };
  const usual = /\ufffd|[^\P{Cc}\s]/u.test(text) ? "hex" : "JSON" in forms ? "JSON" : "text";
  show(wanted in forms ? wanted : usual);
  const cut = bytes.length < dataLength ? `only the first ${sizeText(bytes.length)}` : "";
  return [tag("div", { class: "row" }, ...buttons, cut), shown];
}

function isJson(text: string): boolean {
  try {
    return JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

/** Changes only the white space. Parsing and printing would round numbers of 64 bits. */
function indented(json: string): string {
  let depth = 0;
  const newLine = (step: number): string => `\n${"  ".repeat(Math.min(depth += step, INDENT_MAX))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    return token === "," ? token + newLine(0) : token === ":" ? ": " : token.trim();
  });
}

function hexDump(bytes: Uint8Array): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
    const row = [...bytes.subarray(16 * line, 16 * line + 16)];
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    return `${hex(16 * line, 5)}  ${
      row.map((byte) => hex(byte, 2)).join(" ").padEnd(47)
    }  ${letters}`;
  }).join("\n");
}
