// Brings a part of the page up to date, and changes only what differs. So the user's selection, focus
// and scrolling stay. Handlers of events are not carried over to an element that is there already.

import { type Child, tag } from "../dom.ts";

export function update(parent: Element, ...children: Child[]): void {
  const fresh = [...tag("div", {}, ...children).childNodes];
  const unused = new Set(parent.childNodes);
  const take = (node: Node, names: readonly string[]): ChildNode | undefined => {
    const key = keyOf(node, names);
    for (const old of unused) if (keyOf(old, names) === key && unused.delete(old)) return old;
  };
  // `data-key` says which element is the same as before, and `data-detail` decides among several.
  const same = fresh.map((node) => take(node, ["key", "detail"]));
  const wanted = fresh.map((node, i) => {
    const old = same[i] ?? take(node, ["key"]);
    if (old instanceof Text && node instanceof Text) retype(old, node.data);
    if (old instanceof Element && node instanceof Element) {
      for (const { name, value } of node.attributes) old.setAttribute(name, value);
      update(old, ...node.childNodes);
    }
    return old ?? node;
  });
  for (const node of unused) node.remove();
  arrange(parent, wanted);
}

const keyOf = (node: Node, names: readonly string[]): string =>
  node instanceof HTMLElement ? `${node.nodeName} ${names.map((name) => node.dataset[name])}` : "";

/** A node that is moved loses its selection, so the others move around the selected one. */
function arrange(parent: Element, nodes: readonly ChildNode[]): void {
  const anchor = getSelection()?.anchorNode ?? null;
  for (const [i, node] of nodes.entries()) {
    while (parent.childNodes[i] !== node) {
      if (node.contains(anchor)) parent.childNodes[i].remove();
      else parent.insertBefore(node, parent.childNodes[i] ?? null);
    }
  }
}

/** Word by word, so that a path stays selected between numbers that change. */
function retype(node: Text, text: string): void {
  const old = node.data.split(/(?= )/);
  let at = 0;
  for (const [i, word] of text.split(/(?= )/).entries()) {
    if (word !== old[i]) node.replaceData(at, old[i]?.length ?? 0, word);
    at += word.length;
  }
  if (at < node.length) node.deleteData(at, node.length);
}
