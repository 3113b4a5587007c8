// Colours for people at terminals: never into a pipe or file, never with NO_COLOR set, always with
// FORCE_COLOR set (and not 0).

import { PAINTED, type Palette, UNPAINTED } from "../../base/text/palette.ts";
import type { CliIo } from "./io.ts";

/** The colours to use on one of the two streams. */
export function coloursFor(
  io: Pick<CliIo, "env" | "isTerminal">,
  stream: "stdout" | "stderr",
): Palette {
  const { NO_COLOR, FORCE_COLOR, TERM } = io.env;
  if (NO_COLOR !== undefined && NO_COLOR !== "") return UNPAINTED;
  if (FORCE_COLOR !== undefined && FORCE_COLOR !== "" && FORCE_COLOR !== "0") return PAINTED;
  return io.isTerminal[stream] && TERM !== "dumb" ? PAINTED : UNPAINTED;
}
