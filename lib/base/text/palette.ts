// The colours of a terminal, and the same functions without colours.

/** Gives a text one colour. */
export type Paint = (text: string) => string;

/** The colours and styles of a {@link Palette}. */
export type Colour = "bold" | "dim" | "red" | "green" | "yellow" | "blue" | "magenta" | "cyan";
/** A function for each colour. */
export type Palette = Readonly<Record<Colour, Paint>>;

const paletteOf = (code: (open: number, close: number) => Paint): Palette => ({
  bold: code(1, 22),
  dim: code(2, 22),
  red: code(31, 39),
  green: code(32, 39),
  yellow: code(33, 39),
  blue: code(34, 39),
  magenta: code(35, 39),
  cyan: code(36, 39),
});

/** Colours text with the escape codes of a terminal. */
export const PAINTED: Palette = paletteOf((open, close) => (text) =>
  `\x1b[${open}m${text}\x1b[${close}m`
);
/** Leaves text as it is. */
export const UNPAINTED: Palette = paletteOf(() => (text) => text);
