// The colours of a terminal, and the same functions without colours.

export type Paint = (text: string) => string;

type Colour = "bold" | "dim" | "red" | "green" | "yellow" | "blue" | "magenta" | "cyan";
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

export const PAINTED = paletteOf((open, close) => (text) => `\x1b[${open}m${text}\x1b[${close}m`);
export const UNPAINTED = paletteOf(() => (text) => text);
