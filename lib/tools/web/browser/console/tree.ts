// Browses and searches the tree. The path is in the page's address, and the place at that path is in
// the browser's history. A place has no answers: after "back", they are read again.

import { readable } from "../../../../base/text/safe.ts";
import type { Answers, ConsoleData, SearchResult, ZnodeView } from "../../console_data.ts";
import { byId, type Child, pageData, tag } from "../dom.ts";
import { login } from "./login.ts";
import { ask, count } from "./parts.ts";
import { znodeParts } from "./znode.ts";

const START = {
  find: "",
  isSearch: false,
  /** The last name of each earlier page of children. */
  ends: [] as readonly string[],
  /** How far the list and the data are scrolled. */
  listTop: 0,
  dataTop: 0,
  /** The form of the data, and the link that has the focus. */
  form: "",
  focus: "",
};
type Place = Readonly<typeof START>;

const { treeRefusal } = pageData<ConsoleData>();
const field = byId<HTMLInputElement>;
const [panes, names] = [byId("panes"), byId("names")];
let path = "/";
let place: Place = START;
/** Counts the questions, so that a late answer does not replace a newer one. */
let asked = 0;

const hashOf = (path: string): string => `#tree${encodeURIComponent(path).replaceAll("%2F", "/")}`;
const link = (path: string, text: string): Child =>
  tag("a", { href: hashOf(path) }, readable(text));
const shownData = (): HTMLElement | null => panes.querySelector("pre");

/** A user who comes from another view without a kept place continues at the last one. */
export async function openPath(
  wanted: string,
  kept: Place | null,
  isReturn: boolean,
): Promise<void> {
  if (treeRefusal !== null) {
    return byId("tree-view").replaceChildren(tag("p", { class: "panel" }, treeRefusal));
  }
  place = kept ?? (isReturn && wanted === path ? place : START);
  field("path").value = path = wanted;
  field("find").value = place.find;
  byId("tree-tab").setAttribute("href", hashOf(path));
  const parts = path.split("/").filter(Boolean);
  const crumbs = parts.flatMap((
    name,
    i,
  ) => [" / ", link(`/${parts.slice(0, i + 1).join("/")}`, name)]);
  byId("crumbs").replaceChildren(link("/", "root"), ...crumbs);
  await showTree();
}

/** Where the user is now. */
export function treePlace(): Place {
  if (panes.ariaBusy !== "false" || panes.hidden) return place;
  return place = {
    ...place,
    listTop: names.scrollTop,
    dataTop: shownData()?.scrollTop ?? 0,
    form: shownData()?.className ?? "",
    focus: names.querySelector<HTMLAnchorElement>(":focus")?.hash ?? "",
  };
}

/** Removes all that was read, and drops the answers that are under way. */
export function clearTree(): void {
  asked += 1;
  panes.hidden = true;
  for (const part of document.querySelectorAll("#tree-error, #znode, #names, #range")) {
    part.replaceChildren();
  }
}

export async function showTree(): Promise<void> {
  if (treeRefusal !== null) return;
  panes.ariaBusy = "true";
  const znode = await read("znode");
  if (znode === null) return;
  byId("znode").replaceChildren(...znodeParts(znode, place.form));
  shownData()?.scrollTo(0, place.dataTop);
  if (place.isSearch) {
    showList([], "searching…");
    const found = await read("search");
    if (found === null) return;
    showHits(found);
  } else showChildren(znode);
  panes.ariaBusy = "false";
}

async function read<K extends "znode" | "search">(what: K): Promise<Answers[K] | null> {
  const number = ++asked;
  const answer = await ask(what, { path, find: place.find, after: place.ends.at(-1), login });
  if (number !== asked) return null;
  const hasFailed = typeof answer === "string";
  if (hasFailed) {
    clearTree();
    panes.ariaBusy = "false";
  } else panes.hidden = false;
  byId("tree-error").textContent = hasFailed ? readable(answer) : "";
  return hasFailed ? null : answer;
}

function showChildren({ children, skipped, count: all }: ZnodeView): void {
  const { ends, find } = place;
  const last = skipped + children.length;
  const range = `children ${count(skipped + 1)} to ${count(last)} of ${count(all)}`;
  const none = all > 0 ? "no more children" : find === "" ? "no children" : "no child matches";
  showList(
    children.map((name) => link(`${path === "/" ? "" : path}/${name}`, name)),
    children.length === 0 ? none : range,
    ends.length > 0 ? ends.slice(0, -1) : null,
    last < all ? [...ends, ...children.slice(-1)] : null,
  );
}

function showHits({ paths, shut, isComplete }: SearchResult): void {
  const why = login === null ? "protected" : "not opened by this login,";
  showList(
    paths.map((path) => link(path, path)),
    `${paths.length} found` +
      (shut > 0 ? `; ${count(shut)} ${why} and not searched` : "") +
      (isComplete ? "" : "; the search ended at its limit, so start deeper or type more"),
  );
}

/** `pages` has the `ends` of the previous and of the next page, if there are such. */
function showList(links: Child[], head: string, ...pages: (readonly string[] | null)[]): void {
  byId("range").textContent = head;
  for (const [i, button] of [byId("previous"), byId("next")].entries()) {
    const ends = pages[i] ?? null;
    if (ends === null && button === document.activeElement) button.blur();
    button.hidden = ends === null;
    // While another list is being read, these pages are not its own.
    button.onclick = () => ends !== null && panes.ariaBusy === "false" && goTo({ ends });
  }
  names.replaceChildren(...links.map((link) => tag("li", {}, link)));
  names.scrollTop = place.listTop;
  if (![document.body, byId("children")].some((idle) => idle === document.activeElement)) return;
  const followed = [...names.querySelectorAll("a")].find(({ hash }) => hash === place.focus);
  (followed ?? byId("children")).focus({ preventScroll: true });
}

/** Shows another list at the same path. */
function goTo(change: Partial<Place>): void {
  place = { ...treePlace(), listTop: 0, focus: "", ...change };
  showTree();
}

byId("tree-view").onsubmit = (event) => event.preventDefault();
byId("go").onsubmit = () => {
  const wanted = `/${field("path").value.replace(/^\/|\/$/g, "")}`;
  if (wanted === path) openPath(path, null, false);
  else location.hash = hashOf(wanted);
};
byId("finder").onsubmit = ({ submitter }) =>
  goTo({ find: field("find").value, isSearch: submitter?.id === "search", ends: [] });
