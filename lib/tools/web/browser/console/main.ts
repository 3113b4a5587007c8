// The console: chooses the view by the page's address, and keeps asking for the ensemble's state.

import { byId } from "../dom.ts";
import { addToCharts } from "./charts.ts";
import { showEnsemble, showVerdict } from "./ensemble.ts";
import { onLogin } from "./login.ts";
import { ask } from "./parts.ts";
import { showSessions } from "./sessions.ts";
import { clearTop, showTop } from "./top.ts";
import { clearTree, openPath, showTree, treePlace } from "./tree.ts";

const LOOK_MS = 800;
const TABLES_MS = 3000;
/** An old verdict must not pass for the present one. A slow look takes two waits of 2 s. */
const STALE_MS = 5000;
const TABLES: Partial<Record<string, () => Promise<void>>> = {
  sessions: showSessions,
  top: showTop,
};

let view = "";
/** Counts the moves through the browser's history. The newest is under way until `arrived` is equal. */
let [moves, arrived] = [0, 0];

async function route(): Promise<void> {
  const [, wanted = "ensemble", path = "/"] = /^#(sessions|top|tree)(\/.*)?$/.exec(location.hash) ??
    [];
  const [move, isOtherView, { top, tree = null }] = [++moves, wanted !== view, history.state ?? {}];
  view = wanted;
  for (const section of document.querySelectorAll("section")) {
    section.hidden = section.id !== `${view}-view`;
  }
  for (const tab of document.querySelectorAll<HTMLAnchorElement>("header a")) {
    tab.ariaCurrent = `${tab.hash.startsWith(`#${view}`)}`;
  }
  // The tables of the last visit keep their scrolling, but must not pass for the present ones.
  byId(`${view}-view`).ariaBusy = `${view in TABLES}`;
  await (view === "tree" ? openPath(decoded(path), tree, isOtherView) : refresh());
  if (move !== moves) return;
  if (top !== undefined) scrollTo(0, top);
  arrived = move;
}

async function refresh(): Promise<void> {
  const section = byId(`${view}-view`);
  await TABLES[view]?.();
  section.ariaBusy = "false";
}

/** Writes the user's place into the present entry of the history, for "back" and for a reload. */
function remember(): void {
  if (arrived !== moves) return;
  history.replaceState({ top: scrollY, tree: view === "tree" ? treePlace() : null }, "");
}

function decoded(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path; // somebody typed a bare %
  }
}

async function look(): Promise<void> {
  const late = setTimeout(
    () => showVerdict("unknown", "waiting for the server of this page"),
    STALE_MS,
  );
  const status = await ask("status");
  clearTimeout(late);
  if (typeof status === "string") return showVerdict("unknown", status);
  showEnsemble(status);
  addToCharts(status);
}

function repeat(pauseMs: number, work: () => Promise<void>): void {
  work().finally(() => setTimeout(() => repeat(pauseMs, work), pauseMs));
}

history.scrollRestoration = "manual"; // the browser would scroll before the answer is there
addEventListener("popstate", route);
for (const type of ["click", "submit"]) addEventListener(type, remember);
addEventListener("scrollend", remember, { capture: true });
onLogin(() => {
  clearTop();
  clearTree();
  if (view === "tree") showTree();
  else refresh();
});
route();
repeat(LOOK_MS, look);
repeat(TABLES_MS, async () => {
  if (!document.hidden) await refresh();
});
