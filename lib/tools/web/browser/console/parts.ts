// What the views of the console share: the way to the server, and small pieces of the page.

import type { Answers, Question } from "../../console_data.ts";
import { type Child, tag } from "../dom.ts";

const ANSWER_MS = 60_000;

/** Resolves to the answer, or to the reason why there is none. */
export async function ask<K extends keyof Answers>(
  ask: K,
  details: Partial<Question> = {},
): Promise<Answers[K] | string> {
  try {
    const body = JSON.stringify({ ...details, ask });
    const response = await fetch(location.pathname, {
      method: "POST",
      body,
      signal: AbortSignal.timeout(ANSWER_MS),
    });
    return response.ok ? await response.json() : (await response.text()).trim();
  } catch {
    return "the server of this page does not answer";
  }
}

/** Names with their values; an unknown value is left out. */
export const facts = (rows: Record<string, Child | number | null>): HTMLElement =>
  tag(
    "dl",
    {},
    ...Object.entries(rows).flatMap(([name, value]) =>
      value === null
        ? []
        : [tag("dt", {}, name), tag("dd", {}, typeof value === "number" ? count(value) : value)]
    ),
  );

export const count = (value: number): string => value.toLocaleString("en");
