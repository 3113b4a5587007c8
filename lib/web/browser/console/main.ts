// The console: chooses the view by the page's address, and keeps asking for the ensemble's state.

import { byId } from "../dom.ts";
import { addToCharts } from "./charts.ts";
import { showEnsemble, showVerdict } from "./ensemble.ts";
import { ask } from "./parts.ts";
import { showSessions } from "./sessions.ts";
import { showTop } from "./top.ts";
import { openPath } from "./tree.ts";

const LOOK_MS = 800;
const SESSIONS_MS = 3000;
/** An old verdict must not pass for the present one. A slow look takes two waits of 2 s. */
const STALE_MS = 5000;

function route(): void {
  const [, view = "ensemble", path = "/"] = /^#(sessions|top|tree)(\/.*)?$/.exec(location.hash) ??
    [];
  for (const section of document.querySelectorAll("section")) {
    section.hidden = section.id !== `${view}-view`;
  }
  for (const tab of document.querySelectorAll<HTMLAnchorElement>("header a")) {
    tab.ariaCurrent = `${tab.hash.startsWith(`#${view}`)}`;
  }
  if (view === "sessions") showSessions();
  if (view === "top") showTop();
  if (view === "tree") openPath(decoded(path));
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

addEventListener("hashchange", route);
route();
repeat(LOOK_MS, look);
repeat(SESSIONS_MS, async () => {
  if (!byId("sessions-view").hidden && !document.hidden) await showSessions();
  if (!byId("top-view").hidden && !document.hidden) await showTop();
});
