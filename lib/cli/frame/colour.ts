// Colours for people at terminals: never into a pipe or file, never with NO_COLOR set, always with
// FORCE_COLOR set (and not 0).

import { type Palette, UNPAINTED } from "../../capture/output/output.ts";
import type { CliIo } from "./io.ts";

export type Paint = (text: string) => string;

/** The same that the decoder paints its lines with. */
export type Colours = Palette;

const code = (open: number, close: number): Paint => (text) => `\x1b[${open}m${text}\x1b[${close}m`;

const PAINTED: Colours = {
  bold: code(1, 22),
  dim: code(2, 22),
  red: code(31, 39),
  green: code(32, 39),
  yellow: code(33, 39),
  blue: code(34, 39),
  magenta: code(35, 39),
  cyan: code(36, 39),
};

/** The colours to use on one of the two streams. */
export function coloursFor(
  io: Pick<CliIo, "env" | "isTerminal">,
  stream: "stdout" | "stderr",
): Colours {
  const { NO_COLOR, FORCE_COLOR, TERM } = io.env;
  if (NO_COLOR !== undefined && NO_COLOR !== "") return UNPAINTED;
  if (FORCE_COLOR !== undefined && FORCE_COLOR !== "" && FORCE_COLOR !== "0") return PAINTED;
  return io.isTerminal[stream] && TERM !== "dumb" ? PAINTED : UNPAINTED;
}
