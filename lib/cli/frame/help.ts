// The text of `--help`, made from the syntax of a command.

import { columns, wrapped } from "../../base/text/table.ts";
import { type Syntax, usage, valueName, withHelp } from "../../base/text/options.ts";

/** Help fits a terminal of this width. */
const HELP_COLUMNS = 80;

export function helpText(syntax: Syntax): string {
  const rows = withHelp(syntax.options).map(([name, option]): [string, string] => {
    const { short, help, fallback, env, many } = option;
    const notes = [
      fallback !== undefined && `default ${fallback}`,
      env && `also $${env}`,
      many && "repeatable",
    ].filter(Boolean);
    return [
      `${short ? `-${short},` : "   "} --${name} ${valueName(option) ?? ""}`.trimEnd(),
      notes.length === 0 ? help : `${help} (${notes.join("; ")})`,
    ];
  });
  const head = wrapped(`Usage: ${usage(syntax)}`, HELP_COLUMNS).join("\n  ");
  const options = columns(rows, "  ", HELP_COLUMNS);
  const more = syntax.more === undefined ? "" : `\n${paragraphs(syntax.more)}\n`;
  return `${paragraphs(syntax.summary)}\n\n${head}\n\nOptions:\n${options}${more}`;
}

/**
 * Fits text to the width of the help. Empty and indented lines, such as examples, stay as they are.
 */
function paragraphs(text: string): string {
  const lines: string[] = [];
  let paragraph = "";
  for (const line of [...text.replace(/^\n+/, "").trimEnd().split("\n"), ""]) {
    if (line !== "" && !line.startsWith(" ")) {
      paragraph += `${line} `;
      continue;
    }
    if (paragraph !== "") lines.push(...wrapped(paragraph.trimEnd(), HELP_COLUMNS));
    paragraph = "";
    lines.push(line);
  }
  return lines.join("\n").trimEnd();
}
