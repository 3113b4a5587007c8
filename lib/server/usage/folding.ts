// Decides which names share a row when there are too many. Names and their wider names form a tree.
// Its deepest and fullest branches are folded first, and folding stops as soon as the rows fit. So a
// name that is alone on its branch stays as it is. A branch with a large share of the names is never
// folded into a wider one, because it shows where the load is.

/** At most this share of the rows goes to such branches. */
const LARGE_SHARE = 1 / 4;

interface Branch {
  readonly name: string;
  readonly up: Branch | null;
  readonly depth: number;
  /** How many rows and names it has, with those below it that are not in a large branch. */
  rows: number;
  names: number;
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
    const depth = up === null ? 0 : up.depth + 1;
    const branch = { name, up, depth, rows: 0, names: 0, isFolded: false };
    branches.set(name, branch);
    (levels[branch.depth] ??= []).push(branch);
    return branch;
  };
  const leaves = names.map(branchOf);
  for (const leaf of leaves) leaf.rows = leaf.names = 1;
  const isLarge = (branch: Branch): boolean =>
    branch.isFolded && branch.names * rowsMax * LARGE_SHARE >= names.length;
  let excess = names.length - rowsMax;
  for (const level of levels.reverse()) {
    for (const branch of level.filter(({ rows }) => rows > 1).sort((a, b) => b.rows - a.rows)) {
      if (excess <= 0) break;
      excess -= branch.rows - 1;
      branch.rows = 1;
      branch.isFolded = true;
    }
    for (const branch of level) {
      if (branch.up === null || isLarge(branch)) continue;
      branch.up.rows += branch.rows;
      branch.up.names += branch.names;
    }
  }
  return leaves.map((leaf) => {
    let { name } = leaf;
    for (let branch: Branch | null = leaf; branch !== null; branch = branch.up) {
      if (branch.isFolded) name = branch.name;
      if (isLarge(branch)) break;
    }
    return name;
  });
}
