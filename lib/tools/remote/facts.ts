// Reads the answers of Java 3.4 to 3.10 and of zkpeer, as text of a four-letter word or as a page of
// the AdminServer.

import { type MemberFacts, servingFacts } from "../status/facts.ts";
import { hex, parseId, type Zxid } from "../../base/ids.ts";
import { fieldsOf, pageOf, partsOf } from "./page.ts";
import type { Remote } from "./remote.ts";
import type { Place } from "./target.ts";
import { ANSWER_MS, askMember, countdown } from "./words.ts";

/** Asks `srvr` and `mntr`. Takes at most `within`, and never rejects. */
export async function factsOf(
  remote: Remote,
  place: Place,
  within = ANSWER_MS,
): Promise<MemberFacts> {
  const left = countdown(remote, within);
  const srvr = await askMember(remote, place, "srvr", within);
  if (typeof srvr !== "string") return srvr;
  const mntr = await askMember(remote, place, "mntr", left());
  return readFacts(srvr, typeof mntr === "string" ? mntr : "");
}

export function readFacts(srvr: string, mntr = ""): MemberFacts {
  const rows = rowsOf(srvr, /^([^:\n]+): (.*)$/gm);
  const row = (ofWord: string, ofPage: string): string | undefined =>
    rows.get(ofWord) ?? rows.get(ofPage);
  const mode = row("Mode", "server_state") ?? "";
  const lastZxid = parseId(row("Zxid", "last_processed_zxid") ?? "");
  const latencies = rows.get("Latency min/avg/max")?.split("/") ??
    ["min", "avg", "max"].map((name) => rows.get(`${name}_latency`));
  const [min, average, max] = latencies.map(Number);
  const counts = {
    nodeCount: Number(row("Node count", "node_count")),
    connectionCount: Number(row("Connections", "num_alive_client_connections")),
    received: Number(row("Received", "packets_received") ?? 0),
    outstanding: Number(row("Outstanding", "outstanding_requests")),
  };
  const numbers = [min, average, max, ...Object.values(counts)];
  if (!/^[\w-]+$/.test(mode) || lastZxid === null || !numbers.every(Number.isFinite)) {
    return { state: "foreign", why: "its answer is not that of a ZooKeeper server" };
  }
  const basics = { mode, lastZxid, latency: { min, average, max }, ...counts };
  return servingFacts(
    row("Zookeeper version", "version") ?? "",
    basics,
    gaugesOf(mntr),
  );
}

export const gaugesOf = (mntr: string): Map<string, string> => rowsOf(mntr, /^zk_(\S+)\t(.*)$/gm);

/** Names and values of a text with such a `line`, or of a page at any depth. */
function rowsOf(answer: string, line: RegExp): Map<string, string> {
  const page = pageOf(answer);
  if (page !== null) return new Map(partsOf(page).flatMap(fieldsOf));
  return new Map(Array.from(answer.matchAll(line), ([, name, value]) => [name, value]));
}

/** Names and values for each item of an answer: a line of a text, or an object of a page. */
function itemsOf(
  answer: string,
  read: (line: string) => Map<string, string>,
): Map<string, string>[] {
  const page = pageOf(answer);
  if (page === null) return answer.split("\n").map(read);
  return partsOf(page).map((part) => new Map(fieldsOf(part)));
}

export interface ConnectedSession {
  readonly id: string;
  readonly client: string;
  readonly timeoutMs: number;
  readonly received: number;
  readonly lastOp: string;
  readonly latencyMs: number;
}

/** The sessions in an answer to `cons`. */
export function sessionsOf(answer: string): ConnectedSession[] {
  const read = (line: string): Map<string, string> =>
    rowsOf(line, /[(,](\w+)=([^,)]*)/g).set("client", /\/(\S+?)\[\d+\]\(/.exec(line)?.[1] ?? "");
  return itemsOf(answer, read).flatMap((rows) => {
    const row = (ofWord: string, ofPage: string): string =>
      rows.get(ofWord) ?? rows.get(ofPage) ?? "";
    const id = row("sid", "session_id");
    const client = row("client", "remote_socket_address");
    if (client === "" || !/^(0x[\da-f]+|-?[1-9]\d*)$/.test(id)) return [];
    return {
      id: hex(BigInt(id)),
      client: client.replace(/^\//, ""),
      timeoutMs: Number(row("to", "session_timeout")),
      received: Number(row("recved", "packets_received")),
      lastOp: row("lop", "last_operation"),
      latencyMs: Number(row("avglat", "avg_latency")),
    };
  });
}

/** The clients in an answer to `cons`: address by session. */
export const clientsOf = (answer: string): Map<string, string> =>
  new Map(sessionsOf(answer).map(({ id, client }) => [id, client]));

/** The digests in an answer to `hash`, of the four-letter word or of the AdminServer. */
export function digestsOf(answer: string): Map<Zxid, bigint> {
  const digests = new Map<Zxid, bigint>();
  for (const [, zxid, digest] of answer.matchAll(/^([0-9a-f]+): (-?\d+)$/gm)) {
    digests.set(BigInt(`0x${zxid}`), BigInt.asUintN(64, BigInt(digest)));
  }
  for (const { zxid, digest } of partsOf(pageOf(answer) ?? {})) {
    if (!isInteger(zxid) || !isInteger(digest)) continue;
    digests.set(BigInt(zxid), BigInt.asUintN(64, BigInt(digest)));
  }
  return digests;
}

const isInteger = (value: unknown): value is string =>
  typeof value === "string" && /^-?\d+$/.test(value);
