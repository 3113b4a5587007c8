// Decides which names share a row when there are too many. Names and their wider names form a tree.
// Its deepest and fullest branches are folded first, and folding stops as soon as the rows fit. So a
// name that is alone on its branch stays as it is.

interface Branch {
  readonly name: string;
  readonly up: Branch | null;
  readonly depth: number;
  /** How many rows it has, with those below it. */
  rows: number;
  isFolded: boolean;
}

/** A name for each of `names`, wide enough that at most `rowsMax` differ, if `wider` allows that. */
export function foldedNames(
  names: readonly string[],
  rowsMax: number,
  wider: (name: string) => string,
): string[] {
  const branches = new Map<string, Branch>();
  const levels: Branch[][] = [];
  const branchOf = (name: string): Branch => {
    const known = branches.get(name);
    if (known !== undefined) return known;
    const wide = wider(name);
    const up = wide === name ? null : branchOf(wide);
    const branch = { name, up, depth: up === null ? 0 : up.depth + 1, rows: 0, isFolded: false };
    branches.set(name, branch);
    (levels[branch.depth] ??= []).push(branch);
    return branch;
  };
  const leaves = names.map(branchOf);
  for (const leaf of leaves) leaf.rows = 1;
  let excess = names.length - rowsMax;
  for (const level of levels.reverse()) {
    for (const branch of level.filter(({ rows }) => rows > 1).sort((a, b) => b.rows - a.rows)) {
      if (excess <= 0) break;
      excess -= branch.rows - 1;
      branch.rows = 1;
      branch.isFolded = true;
    }
    for (const { up, rows } of level) if (up !== null) up.rows += rows;
  }
  return leaves.map(({ name, up }) => {
    for (let branch = up; branch !== null; branch = branch.up) {
      if (branch.isFolded) name = branch.name;
    }
    return name;
  });
}
