// A screen of its own in the terminal, for commands that redraw their output.

import process from "node:process";

/** Switches to the alternate screen, and hides the cursor. */
export const ENTER = "\x1b[?1049h\x1b[?25l";
export const LEAVE = "\x1b[?25h\x1b[?1049l";

/** The current height; 24 if the terminal does not report it. */
export const screenRows = (): number => process.stdout.rows || 24;
