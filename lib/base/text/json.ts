// Reads JSON that comes from outside, and checks its form.

import type * as z from "zod/mini";

/** Undefined if the text is not JSON, or not of this form. */
export function readJson<T>(form: z.ZodMiniType<T>, text: string): T | undefined {
  try {
    return form.safeParse(JSON.parse(text)).data;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
