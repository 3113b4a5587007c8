// The order in which a search lists znodes. The children of a znode take turns with their subtrees,
// so a small subtree is searched to its end, however large its neighbours are.

export interface Branch {
  readonly path: string;
  /** The children whose subtrees may have znodes to list. Null until this znode is listed. */
  open: Branch[] | null;
}

/** At most `room` znodes to list next, and none at the end. List them before the next call. */
export function nextBatch(branch: Branch, room: number): Branch[] {
  const { open } = branch;
  if (open === null) return [branch];
  const batch: Branch[] = [];
  for (let left = open.length; left > 0 && batch.length < room; left--) {
    const [child] = open.splice(0, 1);
    const more = nextBatch(child, Math.ceil((room - batch.length) / left));
    // A znode with one open child is left out, so that a deep tree does not fill the stack.
    if (more.length > 0) open.push(child.open?.length === 1 ? child.open[0] : child);
    batch.push(...more);
  }
  return batch;
}
