// Makes one self-contained HTML page. Its content security policy forbids requests to other hosts.
// Styles and scripts come from built.ts, which `deno task web` generates from browser/.

import { readableJson } from "../../base/text/safe.ts";
import { THEME_CSS } from "./built.ts";

export interface Page {
  readonly title: string;
  /** Markup. Foreign text in it must be {@link escaped}. */
  readonly body: string;
  readonly style: string;
  readonly script?: string;
  /** The script reads this value with `pageData()`. */
  readonly data?: unknown;
  /** The script may send requests to the server that the page came from. */
  readonly isLive?: boolean;
}

/** Text that stands for itself in XML and HTML. */
export const escaped = (text: string): string =>
  text.replace(/[<>&"']/g, (letter) => `&#${letter.charCodeAt(0)};`);

export function htmlPage({ title, body, style, script, data = null, isLive }: Page): string {
  const policy = "default-src 'none'; base-uri 'none'; form-action 'none'; " +
    `style-src 'unsafe-inline'; script-src '${script === undefined ? "none" : "unsafe-inline"}'` +
    (isLive === true ? "; connect-src 'self'" : "");
  const json = readableJson(data).replaceAll("<", "\\u003c");
  const scripts =
    `<script type="application/json" id="data">${json}</script><script>${script}</script>`;
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>${escaped(title)}</title>
<meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<style>${THEME_CSS}${style}</style></head>
<body>${body}${script === undefined ? "" : scripts}</body></html>\n`;
}
