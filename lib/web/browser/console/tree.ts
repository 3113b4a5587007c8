// Browses and searches the tree. The path is in the page's address; the login is only in memory.

import { readable } from "../../../text/safe.ts";
import type { Answers, ConsoleData, VisitorLogin } from "../../console_data.ts";
import { button, byId, type Child, pageData, tag } from "../dom.ts";
import { ask, count } from "./parts.ts";
import { znodeParts } from "./znode.ts";

const { treeRefusal } = pageData<ConsoleData>();
const field = byId<HTMLInputElement>;
let path = "/";
let login: VisitorLogin | null = null;
/** Counts the questions, so that a late answer does not replace a newer one. */
let asked = 0;

const hashOf = (path: string): string => `#tree${encodeURIComponent(path).replaceAll("%2F", "/")}`;
const link = (path: string, text: string): Child =>
  tag("a", { href: hashOf(path) }, readable(text));

export function openPath(wanted: string): void {
  if (treeRefusal !== null) {
    return byId("tree-view").replaceChildren(tag("p", { class: "panel" }, treeRefusal));
  }
  field("path").value = path = wanted;
  field("find").value = "";
  const names = path.split("/").filter(Boolean);
  const crumbs = names.flatMap((
    name,
    i,
  ) => [" / ", link(`/${names.slice(0, i + 1).join("/")}`, name)]);
  byId("crumbs").replaceChildren(link("/", "root"), ...crumbs);
  showZnode();
}

async function read<K extends "znode" | "search">(what: K, after = ""): Promise<Answers[K] | null> {
  const number = ++asked;
  byId("panes").ariaBusy = "true";
  const answer = await ask(what, { path, find: field("find").value, after, login });
  if (number !== asked) return null;
  const hasFailed = typeof answer === "string";
  Object.assign(byId("panes"), { ariaBusy: "false", hidden: hasFailed });
  byId("tree-error").textContent = hasFailed ? readable(answer) : "";
  if (!hasFailed) return answer;
  for (const id of ["znode", "children"]) byId(id).replaceChildren();
  return null;
}

/** `ends` has the last name of each earlier page of children. */
async function showZnode(ends: readonly string[] = []): Promise<void> {
  const znode = await read("znode", ends.at(-1));
  if (znode === null) return;
  const { children, skipped } = znode;
  const last = skipped + children.length;
  const range = `children ${count(skipped + 1)} to ${count(last)} of ${count(znode.count)}`;
  const none = field("find").value === "" ? "no children" : "no child matches";
  byId("znode").replaceChildren(...znodeParts(znode));
  showList(
    children.map((name) => link(`${path === "/" ? "" : path}/${name}`, name)),
    children.length === 0 ? none : range,
    ends.length > 0 ? button("", () => showZnode(ends.slice(0, -1)), "Previous") : "",
    last < znode.count ? button("", () => showZnode([...ends, ...children.slice(-1)]), "Next") : "",
  );
}

async function showSearch(): Promise<void> {
  const found = await read("search");
  if (found === null) return;
  showList(
    found.paths.map((path) => link(path, path)),
    `${found.paths.length} found`,
    found.shut > 0 ? `; ${count(found.shut)} protected and not searched` : "",
    found.isComplete ? "" : "; the search ended at its limit, so start deeper or type more",
  );
}

function showList(links: readonly Child[], ...head: Child[]): void {
  const list = byId("children");
  const hadFocus = list.contains(document.activeElement);
  list.replaceChildren(
    tag("div", { class: "row dim" }, ...head),
    tag("ul", {}, ...links.map((link) => tag("li", {}, link))),
  );
  if (hadFocus || document.activeElement === document.body) list.focus({ preventScroll: true });
}

function logIn(given: VisitorLogin | null): void {
  login = given;
  field("password").value = "";
  byId("who").textContent = login === null ? "Log in" : `Reading as ${login.user}`;
  showZnode();
}

byId("tree-view").onsubmit = (event) => event.preventDefault();
byId("go").onsubmit = () => {
  const wanted = `/${field("path").value.replace(/^\/|\/$/g, "")}`;
  if (wanted === path) openPath(path);
  else location.hash = hashOf(wanted);
};
byId("finder").onsubmit = ({ submitter }) =>
  submitter?.id === "search" ? showSearch() : showZnode();
byId("login").onreset = () => logIn(null);
byId("login").onsubmit = () => {
  const scheme = field("scheme").value === "sasl" ? "sasl" : "digest";
  logIn({ scheme, user: field("user").value, password: field("password").value });
};
