// How a script says that the tested server does something else than Java.

import { hex } from "../../../base/ids.ts";
import { brokenRule, type Wrong } from "../wrong.ts";

/** The server did something else than Java. */
export class Failure extends Error {
  readonly wrong: Wrong;

  constructor(wrong: Wrong) {
    super(wrong.kind);
    this.wrong = wrong;
  }
}

/** What was seen, what Java does, and what has a wrong value. */
type Words = Parameters<typeof brokenRule>;

export const broken = (...words: Words): Failure => new Failure(brokenRule(...words));

/** The server has been started, and takes part in no election. */
export class NoStart extends Failure {
  /** It had no data, so the start was only the set-up of a case. */
  readonly isFresh: boolean;

  constructor(sentence: string, isFresh: boolean) {
    super(brokenRule(sentence));
    this.isFresh = isFresh;
  }
}

/** The server has data that the test has not made. No case may run, because cases replace data. */
export class ForeignData extends Error {}

/** The server has chosen another right way, about which the case says nothing. */
export class Unfit extends Error {}

/** Fails the case unless `isRight`. */
export function check(isRight: boolean, ...words: Words): void {
  if (!isRight) throw broken(...words);
}

type Plain = bigint | number | string;

const shown = (value: Plain): string => typeof value === "bigint" ? hex(value) : String(value);

/** Fails the case unless a field has this value. */
export function same(name: string, got: Plain, wanted: Plain): void {
  check(got === wanted, `${name} is ${shown(got)}`, `Java sends ${shown(wanted)}`, name);
}
