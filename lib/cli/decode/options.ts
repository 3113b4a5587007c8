// The options that `decode` and `tap` share.

import { FORMATS } from "../../tools/capture/output/formats.ts";
import { KNOWN_PROTOCOLS } from "../../tools/capture/protocols/recognise.ts";
import { kind, oneOf, oneOfText, PORT, whole } from "../../base/text/kinds.ts";
import { type Options, read, type Values } from "../../base/text/options.ts";
import { FILTER_OPTIONS } from "../../tools/capture/output/filter_options.ts";

/** Protocols that have a port of their own. */
const PORT_NAMES = KNOWN_PROTOCOLS.filter(({ port }) => port !== undefined).map(({ name }) => name);

const PORT_HINT = kind("NAME=N", `NAME=N, where NAME is ${oneOfText(PORT_NAMES)}`, (text) => {
  const [, name, number = ""] = /^(\w+)=(\d+)$/.exec(text) ?? [];
  const [port, protocol] = [PORT.read(number), oneOf(PORT_NAMES).read(name)];
  return port === null || protocol === null ? null : [port, protocol] as const;
});
const FORMAT = kind("FORMAT", oneOfText([...FORMATS.keys()]), (name) => FORMATS.get(name) ?? null);

export const OUTPUT_OPTIONS = {
  format: {
    kind: FORMAT,
    fallback: "text",
    short: "f",
    help: "text, jsonl, summary, summary-json or html",
  },
  json: { excludes: "format", help: "the same as --format jsonl" },
  verbose: { short: "v", help: "text: the fields of each message, and connections" },
  hex: { short: "x", help: "text: every byte with its field" },
  "show-secrets": { help: "show passwords, their hashes and tokens in place of stars" },
  "hide-secrets": { excludes: "show-secrets", help: "hide them, which is the default" },
  limit: { kind: whole(1, 1e9), fallback: 5000, help: "html: how many messages at most" },
  ...FILTER_OPTIONS,
  port: { kind: PORT_HINT, many: true, help: "port N speaks client, quorum, election or http" },
} as const satisfies Options;

export type OutputOptions = Values<typeof OUTPUT_OPTIONS>;

export const formatOf = ({ json, format }: OutputOptions): OutputOptions["format"] =>
  json ? read("--json", FORMAT, "jsonl") : format;
