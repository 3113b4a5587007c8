// Objects that several pages contain: connections, observers, statistics, addresses. Names and
// order of the fields are Java's, even the odd ones, since dashboards read them (operations.md
// 3.4).

import type { ConnectionLine } from "../../base/connection_line.ts";
import { type Address, addressText } from "../../base/address.ts";
import { epochOf, hex, type SessionId } from "../../base/ids.ts";
import type { PathsBySession } from "./four_letter.ts";
import { fields, type Json } from "./json.ts";
import type { MemberView, ObserverView, PagesView, ServingPages } from "./page_views.ts";

export function connectionRow(line: ConnectionLine, isBrief: boolean): Json {
  const row = fields(
    ["remote_socket_address", addressText(line)],
    ["interest_ops", line.interest],
    ["outstanding_requests", line.queued],
    ["packets_received", line.received],
    ["packets_sent", line.sent],
  );
  if (isBrief) return row;
  const { session } = line;
  row.set("session_id", session?.id ?? 0);
  row.set("last_operation", session?.lastOp ?? "NA");
  row.set("established", line.establishedWall);
  row.set("session_timeout", session?.timeoutMs ?? 0);
  row.set("last_cxid", session?.lastCxid ?? -1);
  row.set("last_zxid", session?.lastZxid ?? -1);
  row.set("last_response_time", Math.floor(session?.lastResponseMono ?? 0));
  row.set("last_latency", session?.lastLatency ?? 0);
  row.set("min_latency", session?.minLatency ?? 0);
  row.set("avg_latency", Math.floor(session?.averageLatency ?? 0));
  row.set("max_latency", session?.maxLatency ?? 0);
  return row;
}

/** Adds the two lists of connections: those of the plain port and those of the secure port. */
export function addConnections(
  page: Map<string, Json>,
  serving: ServingPages,
  isBrief: boolean,
): void {
  const plain: Json[] = [];
  const secure: Json[] = [];
  for (const line of serving.connections()) {
    (line.secure ? secure : plain).push(connectionRow(line, isBrief));
  }
  page.set("connections", plain);
  page.set("secure_connections", secure);
}

const sizesRow = ({ last, min, max }: { last: number; min: number; max: number }): Json =>
  fields(["last_buffer_size", last], ["min_buffer_size", min], ["max_buffer_size", max]);

/** The rows of `server_stats`. */
export function addStats(page: Map<string, Json>, view: PagesView, serving: ServingPages): void {
  const { data, log } = view.sizes();
  const { latency } = serving;
  page.set("version", view.version);
  page.set("read_only", serving.mode === "read-only");
  page.set(
    "server_stats",
    fields(
      ["packets_sent", serving.sent],
      ["packets_received", serving.received],
      ["fsync_threshold_exceed_count", view.slowFlushes],
      ["client_response_stats", sizesRow(serving.responseSizes)],
      ["provider_null", false],
      ["server_state", serving.mode],
      ["outstanding_requests", serving.outstanding],
      ["min_latency", latency.min],
      ["avg_latency", { double: latency.average }],
      ["max_latency", latency.max],
      ["data_dir_size", data],
      ["log_dir_size", log],
      ["last_processed_zxid", serving.lastZxid],
      ["num_alive_client_connections", serving.connectionCount],
      ["uptime", serving.uptimeMs],
      ["auth_failed_count", serving.authFailed],
      ["non_mtlsremote_conn_count", serving.nonMtlsRemote],
      ["non_mtlslocal_conn_count", serving.nonMtlsLocal],
    ),
  );
  page.set("client_response", sizesRow(serving.responseSizes));
  if (serving.proposalSizes !== null) page.set("proposal_stats", sizesRow(serving.proposalSizes));
  page.set("node_count", serving.nodeCount);
}

/**
 * Characters of paths on one page. A string ends at 2^29, and escaping may make each 6 times
 * longer.
 */
const PATHS_MAX = 64 * 1024 * 1024;
const TOO_MANY = "there are more than one page can show";

/** Takes paths for a page until the page is full. Then the error of the page says so. */
export class PathRoom {
  #left = PATHS_MAX;
  readonly #page: Map<string, Json>;

  constructor(page: Map<string, Json>) {
    this.#page = page;
  }

  /** Returns the listing. If that is cut already, the page says so. */
  open(listing: PathsBySession): PathsBySession {
    if (listing.isCut) this.#page.set("error", TOO_MANY);
    return listing;
  }

  takes(path: string): boolean {
    this.#left -= path.length;
    if (this.#left >= 0) return true;
    this.#page.set("error", TOO_MANY);
    return false;
  }
}

/** A session id as a key. */
export const idKey = (id: SessionId): string => String(id);

export function observerRow(observer: ObserverView): Json {
  return fields(
    ["remote_socket_address", `/${observer.remote}`],
    ["sid", observer.sid],
    ["established", observer.established],
    // Our packets share a buffer, so only the number of bytes is known.
    ["queued_packets", observer.queuedBytes > 0 ? 1 : 0],
    ["queued_packets_size", observer.queuedBytes],
    ["packets_received", observer.received],
    ["packets_sent", observer.sent],
    ["requests", observer.requests],
    ["last_zxid", observer.lastZxid],
  );
}

/** Java shows its address object, which resolves each address. We resolve nothing for a page. */
function addressesRow(addresses: readonly Address[]): Json {
  const all = addresses.map(addressText);
  const one = all[0] ?? null;
  return fields(
    ["empty", all.length === 0],
    ["all_addresses", all],
    ["wildcard_addresses", addresses.map(({ port }) => `0.0.0.0:${port}`)],
    ["all_ports", addresses.map(({ port }) => port)],
    ["all_host_strings", addresses.map(({ host }) => host)],
    ["reachable_address", one],
    ["all_reachable_addresses", all],
    ["all_reachable_addresses_or_all", all],
    ["reachable_or_one", one],
    ["one", one],
  );
}

/** The rows of `zabstate`. */
export function addZabState(page: Map<string, Json>, member: MemberView | null): void {
  if (member === null) {
    page.set("voting", false);
    page.set("zabstate", "");
    return;
  }
  page.set("myid", member.sid);
  page.set("is_leader", member.isLeader);
  page.set("quorum_address", addressesRow(member.quorum));
  page.set("election_address", addressesRow(member.election));
  page.set("client_address", member.client === null ? null : addressText(member.client));
  page.set("voting", member.isVoter);
  page.set("last_zxid", hex(member.lastZxid));
  page.set("zab_epoch", epochOf(member.lastZxid));
  page.set("zab_counter", member.lastZxid & 0xffffffffn);
  page.set("zabstate", member.zabState);
}

/** The rows of `voting_view`. */
export function votersRow(member: MemberView | null): Json {
  const rows = fields();
  for (const voter of member?.voters() ?? []) {
    rows.set(
      String(voter.sid),
      fields(
        ["server_addresses", voter.quorum.map(addressText)],
        ["election_addresses", voter.election.map(addressText)],
        ["client_address", voter.client === null ? "" : addressText(voter.client)],
        ["learner_type", "participant"],
      ),
    );
  }
  return rows;
}
