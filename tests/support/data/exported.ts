// What an export keeps of a subtree, in a form that JSON can hold.

/** The bytes and the access list of each znode, by its path. */
export async function exportedIn(zk, path: string): Promise<Record<string, unknown>> {
  const [{ data }, { acl }] = [await zk.get(path), await zk.getAcl(path)];
  const znodes = { [path]: { data: data && [...data], acl } };
  for (const name of await zk.children(path)) {
    Object.assign(znodes, await exportedIn(zk, `${path}/${name}`));
  }
  return znodes;
}
