// Walks a subtree level by level, with many requests in flight.

import { pipelined } from "./async/pipeline.ts";
import { childPath } from "./values.ts";

/** The paths of each level, from the top down. `visit` gives the names of a znode's children. */
export async function levelsOf(
  top: string,
  visit: (path: string) => Promise<readonly string[] | null>,
): Promise<string[][]> {
  const levels = [[top]];
  for (const level of levels) {
    const below: string[] = [];
    await pipelined(level, async (path) => {
      for (const name of await visit(path) ?? []) below.push(childPath(path, name));
    });
    if (below.length > 0) levels.push(below);
  }
  return levels;
}
