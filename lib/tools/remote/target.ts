// Finds where the members of a running ensemble can be asked, from a connect string, a list of
// members, or a zoo.cfg.

import { type Address, addressText, isAnyHost, parseAddress } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { Sid } from "../../base/ids.ts";
import { splitRoot } from "../../client/root.ts";
import {
  type Membership,
  membershipOf,
  parseMembership,
  TOLERANT,
} from "../../server/config/dynamic_config.ts";
import { lastOfEach, parseProperties } from "../../server/config/properties.ts";
import { type Remote, usesTls } from "./remote.ts";

/** Where a member can be asked. */
export interface Place {
  /** In a list without `N=`, this is only the position, from 1. */
  readonly sid: Sid;
  readonly client: Address;
  /** Where its AdminServer would be; null: it is not asked. */
  readonly admin: Address | null;
  /** If `client` is a guess: the port that its line names, which has TLS if we have none, or not. */
  readonly named?: Address;
}

export interface Target extends Remote {
  readonly members: readonly Place[];
  /** Whether the sids of the places are real, and not only positions. */
  readonly hasSids: boolean;
  /** Null for a connect string, and for a server that stands alone. */
  readonly membership: Membership | null;
  /** The path behind a connect string; empty without one. */
  readonly root: string;
  /** Known only from a zoo.cfg. */
  readonly membersUseTls?: boolean;
}

/** The ports of members whose `server.N` lines do not name them. */
export interface UsualPorts {
  readonly client: number;
  readonly admin: number | null;
}

export const USUAL_PORTS = { client: 2181, admin: 8080 } as const;

type ReadFile = (path: string) => string | null;

/** `text` is a zoo.cfg if `readFile` finds it. Throws Fault "CONFIG". */
export function findTarget(
  text: string,
  remote: Remote,
  readFile: ReadFile,
  usual: UsualPorts = USUAL_PORTS,
): Target {
  const file = readFile(text);
  const lines = memberLines(text);
  if (file === null && /^[./]|^[^:]*\.cfg$/.test(text)) {
    throw new Fault("CONFIG", "there is no such file", { where: text });
  }
  const [servers, root] = file === null ? splitRoot(text) : ["", ""];
  const listed = file === null && lines !== null ? parseMembership(lines.join("\n")) : null;
  const [members, membership] = file !== null
    ? placesInFile(file, readFile, usual, usesTls(remote))
    : [listed === null ? parsePlaces(servers, usual) : placesOf(listed, usual), listed];
  const hint = "write the client ports as HOST:PORT,HOST:PORT";
  if (members === null) throw new Fault("CONFIG", `'${text}' does not name servers`, { hint });
  // One server would answer for several members.
  if (new Set(members.map(({ client }) => addressText(client))).size < members.length) {
    throw new Fault("CONFIG", `'${text}' gives two members the same client address`, { hint });
  }
  const hasSids = membership !== null || servers.split(",").every((part) => part.includes("="));
  const sslQuorum = lastOfEach(parseProperties(file ?? "")).get("sslQuorum")?.value.trim();
  const membersUseTls = sslQuorum?.toLowerCase() === "true";
  return { ...remote, members, hasSids, membership, root, membersUseTls };
}

/** `[N=]HOST[:PORT]`, separated by commas: client ports. Null when the text has another form. */
export function parsePlaces(text: string, usual: UsualPorts): Place[] | null {
  const places = text.split(",").map((part, index) => {
    const [, sid = index + 1, rest = ""] = /^(?:(\d+)=)?([^=\s]+)$/.exec(part.trim()) ?? [];
    const client = parseAddress(rest, usual.client);
    return client && placeOf(BigInt(sid), client, usual);
  });
  return places.every((place) => place !== null) ? places : null;
}

/**
 * `[N=]host:quorumPort:electionPort`, separated by commas, as lines of zoo.cfg. Without N, the first
 * is server 1. Null when the text has another form.
 */
export function memberLines(text: string): string[] | null {
  const member = /^(?:(?:server\.)?(\d+)=)?((?:\[[^\]]+\]|[^:[\]=]+):\d+:\d+(?::\w+)?(?:;\S+)?)$/;
  const lines = text.split(",").map((part, index) => {
    const match = member.exec(part.trim());
    return match && `server.${match[1] ?? index + 1}=${match[2]}`;
  });
  return lines.every((line) => line !== null) ? lines : null;
}

/** Where the members serve clients. With `securePort`, their ports for TLS. */
export function placesOf(
  { members }: Membership,
  usual: UsualPorts,
  securePort: number | null = null,
): Place[] {
  const places = [...members.values()].map((member): Place & { isGuess: boolean } => {
    const at = (bound: string | null, port: number): Address => ({
      host: bound === null || isAnyHost(bound) ? member.addresses[0].host : bound,
      port,
    });
    const { clientHost, clientPort, secureClientHost, secureClientPort } = member;
    const plain = clientPort === null ? null : at(clientHost, clientPort);
    const secure = secureClientPort === null ? null : at(secureClientHost, secureClientPort);
    const [wanted, named] = securePort === null ? [plain, secure] : [secure, plain];
    const place = placeOf(member.sid, wanted ?? at(null, securePort ?? usual.client), usual);
    const isGuess = wanted === null;
    return isGuess && named !== null ? { ...place, named, isGuess } : { ...place, isGuess };
  });
  // On one host, a guess may be the port of another member.
  const taken = places.flatMap(({ client, isGuess }) => isGuess ? [] : addressText(client));
  return places.map(({ isGuess: _, ...place }) =>
    place.named !== undefined && taken.includes(addressText(place.client))
      ? placeOf(place.sid, place.named, usual)
      : place
  );
}

/** Reads only the addresses, because the folders and `myid` may be on another machine. */
function placesInFile(
  text: string,
  readFile: ReadFile,
  other: UsualPorts,
  isTls: boolean,
): [Place[] | null, Membership | null] {
  const entries = lastOfEach(parseProperties(text));
  const value = (key: string): string | null => entries.get(key)?.value.trim() ?? null;
  const port = (key: string): number | null => {
    const found = parseAddress(`host:${value(key)}`)?.port ?? null;
    if (found !== null || value(key) === null) return found;
    throw new Fault("CONFIG", `${key}=${value(key)} is not a port`);
  };
  const usual = {
    client: port("clientPort") ?? other.client,
    admin: value("admin.enableServer") === "false" ? null : port("admin.serverPort") ?? other.admin,
  };
  const dynamic = value("dynamicConfigFile");
  const lines = dynamic === null ? text : readFile(dynamic);
  if (lines === null) throw new Fault("CONFIG", `dynamicConfigFile ${dynamic} does not exist`);
  const servers = [...lastOfEach(parseProperties(lines)).values()].filter(({ key }) =>
    /^(server|group|weight)\.\d+$/.test(key)
  );
  const membership = servers.length > 0 ? membershipOf(servers, TOLERANT) : null;
  const members = [...membership?.members.values() ?? []];
  // Without another port, the one for TLS is asked even without stores. It tells that it needs them.
  const hasPlain = port("clientPort") || members.some(({ clientPort }) => clientPort !== null);
  const securePort = isTls || !hasPlain
    ? port("secureClientPort") ?? members.flatMap((one) => one.secureClientPort ?? []).at(0) ?? null
    : null;
  if (membership !== null) return [placesOf(membership, usual, securePort), membership];
  const key = securePort === null ? "clientPort" : "secureClientPort";
  const [bound, own] = [value(`${key}Address`), port(key)];
  const host = bound === null || isAnyHost(bound) ? "127.0.0.1" : bound.replace(/^\[|\]$/g, "");
  return [own === null ? null : [placeOf(1n, { host, port: own }, usual)], null];
}

function placeOf(sid: Sid, client: Address, { admin }: UsualPorts): Place {
  return { sid, client, admin: admin === null ? null : { host: client.host, port: admin } };
}
