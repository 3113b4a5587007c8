// The kinds of values that options of several commands take. A kind that one command uses stands
// beside that command.

import { type Address, parseAddress } from "../address.ts";
import { parseId } from "../ids.ts";
import { parseDuration, parseSize, parseZxidRange } from "./amounts.ts";

export interface Kind<T> {
  /** The name of a value in the help. */
  readonly value: string;
  /** The middle of a refusal: `--port` "must be 0 to 65535" `, not x`. */
  readonly rule: string;
  /** Null if the text is not of this kind. */
  readonly read: (text: string) => T | null;
  /** A refusal does not repeat the text. */
  readonly isSecret?: true;
  /** The end of a warning about a valid text that is probably a mistake; otherwise null. */
  readonly doubt?: (text: string) => string | null;
}

/** `wanted` describes a right value: "a size such as 500M". */
export function kind<T>(value: string, wanted: string, read: Kind<T>["read"]): Kind<T> {
  return { value, rule: `wants ${wanted}`, read };
}

export const matching = (value: string, wanted: string, pattern: RegExp): Kind<string> =>
  kind(value, wanted, (text) => pattern.test(text) ? text : null);

export const whole = (min: number, max: number, value = "N"): Kind<number> => ({
  value,
  rule: `must be ${min} to ${max}`,
  read: (text) => /^\d+$/.test(text) && +text >= min && +text <= max ? +text : null,
});

/** A time above 0, in milliseconds. A number without a unit counts seconds. */
export const timeUpTo = (secondsMax: number): Kind<number> =>
  kind("TIME", `a time such as 500ms or 2m, or seconds above 0; at most ${secondsMax}s`, (text) => {
    const millis = parseDuration(text) ?? Number(text) * 1000;
    return millis > 0 && millis <= secondsMax * 1000 ? millis : null;
  });

/** "a, b or c" */
export const oneOfText = (names: readonly string[]): string =>
  names.join(", ").replace(/, (?=[^,]*$)/, " or ");

export const oneOf = <const T extends string>(names: readonly T[], value = "NAME"): Kind<T> => ({
  value,
  rule: `must be ${oneOfText(names)}`,
  read: (text) => names.find((name) => name === text) ?? null,
});

/** Without `usualPort`, the text must have a port. */
export const address = (usualPort?: number): Kind<Address> =>
  kind("HOST:PORT", "HOST:PORT", (text) => parseAddress(text, usualPort));

/** For an option `[ADDR:]PORT`: a tool is open to the network only if the user names an address. */
export const withLoopback = (text: string): string =>
  /^\d+$/.test(text) ? `127.0.0.1:${text}` : text;

export const PORT = whole(0, 65535, "PORT");
/** A session id or a zxid. */
export const ID = kind("ID", "a number such as 0x100000002", parseId);
export const ZXID_RANGE = kind(
  "A..B",
  "a range such as 0x100000001..0x1000000ff, the lower zxid first",
  parseZxidRange,
);
/** In milliseconds. */
export const DURATION = kind("TIME", "a duration such as 50ms, 1.5s, 90m or 30d", parseDuration);
/** In bytes. */
export const SIZE = kind("SIZE", "a size such as 500M, 20G or 1T", parseSize);
export const SETTING = matching("KEY=VALUE", "KEY=VALUE", /^[^=\s]+=/);
export const LOGIN: Kind<{ user: string; password: string }> = {
  ...kind("USER:PASSWORD", "USER:PASSWORD", (text) => {
    const colon = text.indexOf(":");
    return colon < 0 ? null : { user: text.slice(0, colon), password: text.slice(colon + 1) };
  }),
  isSecret: true,
};

export const SID: Kind<bigint> = kind(
  "N",
  "the id of a member",
  (text) => /^\d{1,19}$/.test(text) ? BigInt(text) : null,
);
