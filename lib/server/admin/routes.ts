// What the AdminServer serves: a row for each page, with its names, method, guard and handler. A
// handler that needs the disk or the body of the request returns an order.

import type { Sid } from "../../base/ids.ts";
import { SECONDS_KEPT } from "../usage/report.ts";
import { eachMetric, type FourLetterWords } from "./four_letter.ts";
import { fields, fieldsOf, type Json } from "./json.ts";
import { type AccessOptions, type Guard, mayListRoot, type Sender } from "./page_auth.ts";
import {
  addConnections,
  addStats,
  addZabState,
  idKey,
  observerRow,
  PathRoom,
  votersRow,
} from "./page_rows.ts";
import type { PagesView, ServingPages } from "./page_views.ts";
import { LIVE, type Probe, readinessOf } from "./readiness.ts";

export interface PagesOptions extends AccessOptions {
  /** The path of the commands, for example `/commands`. */
  readonly commandUrl: string;
  readonly snapshotEnabled: boolean;
  readonly restoreEnabled: boolean;
  /** A snapshot without its zxid inside cannot be restored. */
  readonly serializeLastZxid: boolean;
  readonly rateLimitIntervalMs: number;
}

export interface PageRequest extends Sender {
  readonly method: string;
  /** Path and query as sent. */
  readonly target: string;
}

/** The result of a request: a response, or an order for the code that has the disk. */
export type Page =
  | { readonly kind: "json"; readonly status: number; readonly body: ReadonlyMap<string, Json> }
  | { readonly kind: "text"; readonly status: number; readonly type: string; readonly text: string }
  | { readonly kind: "snapshot"; readonly streams: boolean }
  | { readonly kind: "console" }
  | { readonly kind: "reload" }
  | { readonly kind: "restore" }
  | { readonly kind: "stepDown"; readonly successor: Sid | null }
  | { readonly kind: "shed" };

export interface Asked {
  readonly request: PageRequest;
  readonly parameters: ReadonlyMap<string, string>;
  readonly view: PagesView;
  readonly nowMono: number;
  readonly options: PagesOptions;
  readonly words: FourLetterWords;
  readonly limits: Record<"snapshot" | "restore", { allows(nowMono: number): boolean }>;
}

export interface Route {
  /** A name and its aliases, below `commandUrl`. One that begins with `/` is a whole path. */
  readonly names: readonly string[];
  /** Null: both. */
  readonly method: "GET" | "POST" | null;
  /** `standalone`: a serving server that is not a member of an ensemble. */
  readonly needs: "nothing" | "serving" | "standalone";
  /** Without one, anybody may ask. Then the page must show no path and change nothing. */
  readonly guard?: Guard;
  readonly answer: (asked: Asked) => Page;
}

export const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

/** A member with another tree than its leader's would serve old data, and give a lock two holders. */
export const NOT_STANDALONE = "this server is a member of an ensemble, and a restore would give " +
  "it other data than the others have; nothing was changed. To restore the ensemble from the " +
  'file that the command snapshot gave, run "zkpeer restore FILE --to latest --data-dir NEW_DIR", ' +
  "and follow the steps that it prints (docs/recover/snapshots.md)";

const route = (
  names: Route["names"],
  method: Route["method"],
  needs: Route["needs"],
  answer: Route["answer"],
): Route => ({ names, method, needs, answer });

const guarded = (guard: Guard) => (row: Route): Route => ({ ...row, guard });
/** Java gives these to anybody, so its callers send no login. */
const withPaths = guarded({ needsLogin: false, admitsLoopback: false, reach: "paths" });
const hidden = guarded({ needsLogin: false, admitsLoopback: false, reach: "all" });
const withLogin = guarded({ needsLogin: true, admitsLoopback: false, reach: "all" });
const withLoginForPast = guarded({ needsLogin: true, admitsLoopback: false, reach: "past paths" });
/** These show no data and change none, and whoever runs the server needs them. */
const withLoginOrLocal = guarded({ needsLogin: true, admitsLoopback: true, reach: "all" });

const getAlways = (names: string[], fill: (page: Map<string, Json>, view: PagesView) => void) =>
  route(names, "GET", "nothing", ({ view }) => {
    const page = fields();
    fill(page, view);
    return done(names[0], page);
  });

type Fill = (page: Map<string, Json>, view: PagesView, serving: ServingPages) => void;

const get = (names: string[], fill: Fill): Route => ({
  ...getAlways(names, (page, view) => view.serving && fill(page, view, view.serving)),
  needs: "serving",
});

export const ROUTES: readonly Route[] = [
  route(["/", "/console"], null, "nothing", () => ({ kind: "console" })),
  route([""], null, "nothing", index),
  route(["/health/live"], null, "nothing", () => probed(LIVE)),
  route(["/health/ready"], null, "nothing", ready),
  route(["get_trace_mask", "gtmk"], "GET", "nothing", getTraceMask),
  hidden(route(["set_trace_mask", "stmk"], "GET", "nothing", setTraceMask)),
  hidden(get(["connection_stat_reset", "crst"], (_page, _view, serving) => {
    serving.resetConnections();
  })),
  get(["configuration", "conf", "config"], (page, view) => {
    for (const [key, value] of view.configuration()) page.set(key, value);
  }),
  get(["connections", "cons"], (page, _view, serving) => addConnections(page, serving, false)),
  get(["hash"], (page, _view, serving) => {
    const row = ({ zxid, digest }: { zxid: bigint; digest: bigint }): Json =>
      fields(["zxid", zxid], ["digest", BigInt.asIntN(64, digest)], ["digest_version", 2]);
    page.set("digests", [...serving.digests()].map(row));
  }),
  get(["dirs"], (page, view) => {
    const { data, log } = view.sizes();
    page.set("datadir_size", data);
    page.set("logdir_size", log);
  }),
  withPaths(get(["dump"], (page, _view, serving) => {
    const expiries = fields();
    for (const [mono, ids] of serving.expiries()) expiries.set(String(Math.floor(mono)), ids);
    const ephemerals = fields();
    const room = new PathRoom(page);
    for (const [id, paths] of room.open(serving.ephemerals())) {
      ephemerals.set(idKey(id), paths.filter((path) => room.takes(path)));
    }
    page.set("expiry_time_to_session_ids", expiries);
    page.set("session_id_to_ephemeral_paths", ephemerals);
  })),
  getAlways(["environment", "env", "envi"], (page, view) => {
    for (const [key, value] of view.environment()) page.set(key, value);
  }),
  get(["initial_configuration", "icfg"], (page, view) => {
    page.set("initial_configuration", view.initialConfiguration());
  }),
  get(["is_read_only", "isro"], (page, _view, serving) => {
    page.set("read_only", serving.mode === "read-only");
  }),
  get(["last_snapshot", "lsnp"], (page, view) => {
    const last = view.lastSnapshot();
    page.set("zxid", BigInt.asUintN(64, last?.zxid ?? -1n).toString(16));
    page.set("timestamp", last?.seconds ?? -1);
  }),
  get(["leader", "lead"], (page, { member }) => {
    if (member === null) {
      page.set("error", "server is not initialized");
      return;
    }
    page.set("is_leader", member.isLeader);
    page.set("leader_id", member.leader ?? -1);
    page.set("leader_ip", member.leaderHosts.join("|"));
  }),
  // Java needs a serving server here and otherwise fails with a null pointer. We show what we have.
  route(["monitor", "mntr"], "GET", "nothing", ({ request, view, options }) => {
    const page = fields();
    page.set("version", view.version);
    page.set("server_state", view.serving?.mode ?? "not serving");
    const showsNames = mayListRoot(request, view.access(), options);
    eachMetric(view, showsNames, (name, value) => void page.set(name, value));
    if (view.serving === null) page.set("error", NOT_SERVING);
    return done("monitor", page);
  }),
  get(["observers", "obsr"], (page, { member }) => {
    const observers = [...member?.observers() ?? []];
    page.set("synced_observers", observers.filter(({ isSynced }) => isSynced).length);
    page.set("observers", observers.filter(({ isSynced }) => isSynced).map(observerRow));
  }),
  hidden(get(["observer_connection_stat_reset", "orst"], (_page, { member }) => {
    member?.resetObservers();
  })),
  withLoginOrLocal(route(["reload"], "POST", "nothing", () => ({ kind: "reload" }))),
  withLogin(route(["restore", "rest"], "POST", "standalone", restore)),
  get(["ruok"], () => {}),
  get(["server_stats", "srvr"], addStats),
  withLogin(route(["set_observer_master"], "POST", "serving", moveObserver)),
  withLogin(route(["shed_connections", "shed"], "POST", "serving", () => ({ kind: "shed" }))),
  withLogin(route(["snapshot", "snap"], "GET", "serving", snapshot)),
  withLoginOrLocal(route(["step_down"], "POST", "serving", stepDown)),
  get(["stats", "stat"], (page, view, serving) => {
    addStats(page, view, serving);
    addConnections(page, serving, true);
  }),
  // The word `srst` also resets metrics and proposal sizes; Java's page does not.
  hidden(get(["stat_reset", "srst"], (_page, _view, serving) => serving.resetCounts())),
  getAlways(["system_properties", "sysp"], (page, view) => {
    const sorted = [...view.properties()].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
    for (const [key, value] of sorted) page.set(key, value);
  }),
  withLoginForPast(route(["usage"], "GET", "serving", usage)),
  get(["voting_view"], (page, { member }) => void page.set("current_config", votersRow(member))),
  withPaths(get(["watches", "wchc"], (page, _view, serving) => {
    const bySession = fields();
    const room = new PathRoom(page);
    for (const [id, paths] of room.open(serving.watches())) {
      bySession.set(idKey(id), paths.filter((path) => room.takes(path)));
    }
    page.set("session_id_to_watched_paths", bySession);
  })),
  withPaths(get(["watches_by_path", "wchp"], (page, _view, serving) => {
    const byPath = new Map<string, Json[]>();
    const room = new PathRoom(page);
    for (const [id, paths] of room.open(serving.watches())) {
      for (const path of paths) {
        const ids = byPath.get(path);
        if (ids !== undefined) ids.push(id);
        else if (room.takes(path)) byPath.set(path, [id]);
      }
    }
    page.set("path_to_session_ids", byPath);
  })),
  get(["watch_summary", "wchs"], (page, _view, serving) => {
    const { connections, paths, total } = serving.watchCounts();
    page.set("num_connections", connections);
    page.set("num_paths", paths);
    page.set("num_total_watches", total);
  }),
  getAlways(["zabstate"], (page, view) => addZabState(page, view.serving && view.member)),
];

function index({ options }: Asked): Page {
  const names = ROUTES.map(({ names }) => names[0]).filter((name) => /^\w/.test(name)).sort();
  const links = names.map((name) => `<a href="${options.commandUrl}/${name}">${name}</a>\n<br/>\n`);
  return { kind: "text", status: 200, type: "text/html;charset=utf-8", text: links.join("") };
}

const probed = ({ isGood, line }: Probe): Page => text(isGood ? 200 : 503, line);

function ready({ view: { serving, member, diskObstacle, failures } }: Asked): Page {
  const [mode, zabState] = [serving?.mode ?? null, member?.zabState ?? null];
  return probed(readinessOf({ mode, zabState, disk: diskObstacle(), failures: failures() }));
}

function getTraceMask({ words }: Asked): Page {
  return done("get_trace_mask", fields(["tracemask", words.traceMask]));
}

function setTraceMask({ parameters, words }: Asked): Page {
  const given = parameters.get("traceMask");
  const needs = "setTraceMask requires long traceMask argument";
  const error = given === undefined ? needs : `${needs}, got ${given}`;
  const mask = given !== undefined && /^[+-]?\d{1,19}$/.test(given) ? BigInt(given) : null;
  if (mask === null || mask !== BigInt.asIntN(64, mask)) {
    return done("set_trace_mask", fields(["error", error]));
  }
  words.traceMask = mask;
  return done("set_trace_mask", fields(["tracemask", mask]));
}

function snapshot(asked: Asked): Page {
  const streams = (asked.parameters.get("streaming") ?? "true").toLowerCase() === "true";
  return disabled("snapshot", asked) ?? limited("snapshot", asked) ?? { kind: "snapshot", streams };
}

function restore(asked: Asked): Page {
  const { headers } = asked.request;
  const empty = headers.get("content-length") === "0" || !hasBody(headers)
    ? failed(400, "restore", "the body of the request must be a snapshot")
    : null;
  return disabled("restore", asked) ?? empty ?? limited("restore", asked) ?? { kind: "restore" };
}

function disabled(name: "snapshot" | "restore", { options }: Asked): Page | null {
  if (!options[`${name}Enabled`]) {
    return failed(503, name, `the command is disabled by admin.${name}.enabled=false`);
  }
  if (options.serializeLastZxid) return null;
  return failed(500, name, "the command needs serializeLastProcessedZxid.enabled=true");
}

function limited(name: "snapshot" | "restore", { limits, nowMono, view }: Asked): Page | null {
  if (limits[name].allows(nowMono)) return null;
  view.metrics.tally(`${name}_rate_limited_count`).add(1);
  const why = "called again too soon; admin.rateLimiterIntervalInMS sets the interval";
  return failed(429, name, why);
}

/** A page with its fields, then `command` and `error`, unless the page has set its own `error`. */
export function done(command: string, page: Map<string, Json>): Page {
  page.set("command", command);
  if (!page.has("error")) page.set("error", null);
  return { kind: "json", status: 200, body: page };
}

export const failed = (status: number, command: string, error: string): Page => ({
  kind: "json",
  status,
  body: fields(["command", command], ["error", error]),
});

/** Moves an observer to another master. In Java, only JMX can do this (`LearnerMaster`). */
function moveObserver({ parameters, view: { member } }: Asked): Page {
  const given = parameters.get("master");
  const command = "set_observer_master";
  const master = /^\d{1,18}$/.test(given ?? "") ? BigInt(given ?? "") : null;
  if (master === null) return failed(400, command, "name a voter by its id, as in ?master=2");
  if (member?.moveTo(master) === true) return done(command, fields(["master", master]));
  const needs = `this must be an observer with observerMasterPort, and server ${master} a voter`;
  return failed(409, command, needs);
}

function stepDown({ parameters }: Asked): Page {
  const to = parameters.get("to");
  if (to === undefined) return { kind: "stepDown", successor: null };
  if (/^\d{1,19}$/.test(to)) return { kind: "stepDown", successor: BigInt(to) };
  return failed(400, "step_down", "name the successor by its id, as in ?to=2");
}

function usage({ parameters, view }: Asked): Page {
  const seconds = parameters.get("seconds") ?? "10";
  if (!/^[1-9]\d?$/.test(seconds) || Number(seconds) > SECONDS_KEPT) {
    return failed(400, "usage", `seconds must be 1 to ${SECONDS_KEPT}, as in ?seconds=30`);
  }
  const report = view.serving?.usage(1000 * Number(seconds)) ?? null;
  if (report === null) return failed(503, "usage", "it is turned off by usage.enabled=false");
  return done("usage", fieldsOf(report));
}

export const text = (status: number, words: string): Page => ({
  kind: "text",
  status,
  type: "text/plain;charset=utf-8",
  text: words,
});

const hasBody = (headers: ReadonlyMap<string, string>): boolean =>
  headers.has("content-length") || headers.has("transfer-encoding");
