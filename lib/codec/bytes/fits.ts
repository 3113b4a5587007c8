// Whether a value of a program fits the bytes of a Jute type. Numbers may be signed or unsigned,
// since both say which bits are meant.

const isWhole = (value: unknown, end: number): boolean =>
  typeof value === "number" && Number.isInteger(value) && value >= -end / 2 && value < end;

/** `instanceof` fails for the values of another realm, as under Jest. */
export const isBytes = (value: unknown): boolean =>
  value instanceof Uint8Array || Object.prototype.toString.call(value) === "[object Uint8Array]";

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null;

export const byte = (value: unknown): boolean => isWhole(value, 2 ** 8);
export const boolean = (value: unknown): boolean => typeof value === "boolean";
export const int = (value: unknown): boolean => isWhole(value, 2 ** 32);
export const long = (value: unknown): boolean =>
  typeof value === "bigint" &&
  (BigInt.asIntN(64, value) === value || BigInt.asUintN(64, value) === value);
export const float = (value: unknown): boolean =>
  typeof value === "number" && Number.isFinite(Math.fround(value)) === Number.isFinite(value);
export const double = (value: unknown): boolean => typeof value === "number";
export const buffer = (value: unknown): boolean => value === null || isBytes(value);
export const ustring = (value: unknown): boolean => value === null || typeof value === "string";

/** Like {@link vector}, without a call for each item, because lists of names are long. */
export function ustrings(value: unknown): boolean {
  if (!Array.isArray(value)) return value === null;
  for (let at = 0; at < value.length; at++) if (!ustring(value[at])) return false;
  return true;
}

export function vector(value: unknown, itemFits: (item: unknown) => boolean): boolean {
  if (!Array.isArray(value)) return value === null;
  for (let at = 0; at < value.length; at++) if (!itemFits(value[at])) return false;
  return true;
}
