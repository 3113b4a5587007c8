// Asks a member as an operator does: by a four-letter word on its client port, or by the page of its
// AdminServer if the word is not allowed (operations.md 2 and 3).

import { type Address, addressText } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { exchangeBytes, type Exchanged } from "../../server/admin/exchange.ts";
import { type Silence, TOO_SLOW } from "../../server/admin/silence.ts";
import type { Network } from "../../ports.ts";
import { isTlsRecord } from "../../server/tls/hello.ts";
import { pageOf } from "./page.ts";
import { type Remote, usesTls } from "./remote.ts";
import type { Place } from "./target.ts";
import { inTurn, setTurn, turnOf } from "./turns.ts";

export const ANSWER_MS: Millis = 2000;

/**
 * The whole answer to a word such as `cons`: its text, or JSON from the AdminServer. All attempts
 * together take at most `within`.
 */
export async function askMember(
  remote: Remote,
  place: Place,
  word: string,
  within = ANSWER_MS,
): Promise<string | Silence> {
  const left = countdown(remote, within);
  const { bytes, trouble } = word === "srvr"
    ? await findServing(remote, place, left)
    : await exchange(remote, place.client, word, within);
  const text = new TextDecoder().decode(bytes);
  if (isNotServing(bytes)) {
    return { state: "looking", why: "it does not serve clients" };
  }
  const isRefused = text.startsWith(`${word} is not executed because`);
  const isAnswer = bytes.length > 0 ? !isTlsRecord(bytes) : word === "hash";
  if (trouble === null && isAnswer && !isRefused) return text;
  const page = await askPage(remote, place, word, left);
  if (typeof page === "string") return page;
  if (isRefused) {
    return page.state === "slow"
      ? { state: "slow", why: "its AdminServer did not answer in time" }
      : { state: "refusing", why: `${word} is not in 4lw.commands.whitelist` };
  }
  const guess = usesTls(remote) ? "it may refuse our certificate" : "the port may need TLS";
  return trouble ?? { state: "closed", why: `it closed the connection; ${guess}` };
}

const NOT_SERVING = "This ZooKeeper instance is not currently serving";

const isNotServing = (bytes: Uint8Array): boolean =>
  new TextDecoder().decode(bytes.subarray(0, NOT_SERVING.length)) === NOT_SERVING;

/**
 * Asks the addresses of a name in turn, until one serves. Later questions go to that one. If none
 * serves, the result is the first answer.
 */
async function findServing(
  remote: Remote,
  { client, admin }: Place,
  left: () => Millis,
): Promise<Exchanged> {
  const start = turnOf(client);
  let count = 1;
  const ask = (turn: number): Promise<Exchanged> => {
    const network = inTurn(remote.network, turn, (found) => void (count = found));
    return exchangeOn({ ...remote, network }, client, "srvr", left(), false);
  };
  const serves = ({ bytes }: Exchanged): boolean => bytes.length > 0 && !isNotServing(bytes);
  const first = await ask(start);
  for (let step = 1; step < count && !serves(first); step++) {
    const turn = (start + step) % count;
    const answer = await ask(turn);
    if (!serves(answer)) continue;
    for (const at of [client, admin]) if (at !== null) setTurn(at, turn);
    return answer;
  }
  return first;
}

/** Returns a function that tells how much of `ms` is left. */
export function countdown({ newClock }: Remote, ms: Millis): () => Millis {
  const clock = newClock();
  const end = clock.now().mono + ms;
  return () => Math.floor(end - clock.now().mono);
}

async function askPage(
  remote: Remote,
  place: Place,
  word: string,
  left: () => Millis,
): Promise<string | Silence> {
  const network = await adminOf(remote, place, left);
  return "state" in network ? network : await getPage({ ...remote, network }, place, word, left());
}

/**
 * The network on which the AdminServer of this member answers, or why it does not. `isAlone`: the
 * member is standalone, so it has no id to compare, and it has named this port itself.
 */
export async function adminOf(
  remote: Remote,
  place: Place,
  left: () => Millis,
  isAlone = false,
): Promise<Network | Silence> {
  const { network, plainNetwork } = remote;
  const tryOn = async (network: Network): Promise<Network | Silence> => {
    const conf = await getPage({ ...remote, network }, place, "conf", left());
    if (typeof conf !== "string") return conf;
    // The port may belong to another server of that host. The page does not name a port for TLS.
    const { client_port: port, server_id: sid } = pageOf(conf) ?? {};
    const hasOwnId = isAlone ? Number(sid) <= 0 : sid === `${place.sid}`;
    const isOwn = port === `${place.client.port}` || (usesTls(remote) && hasOwnId);
    return isOwn ? network : { state: "foreign", why: "that of another server answers there" };
  };
  const first = await tryOn(network);
  if (!("state" in first) || first.state !== "closed") return first;
  if (!usesTls(remote)) return { ...first, why: `${first.why}; it may need TLS` };
  const plain = await tryOn(plainNetwork);
  const needsTls = "state" in plain && plain.state === "closed";
  return needsTls ? { ...first, why: `TLS with it fails: ${first.why}` } : plain;
}

/** The body of a page of the member's AdminServer. */
export async function getPage(
  remote: Remote,
  { admin }: Pick<Place, "admin">,
  name: string,
  within: Millis,
): Promise<string | Silence> {
  if (admin === null) return { state: "unreachable", why: "it has no AdminServer" };
  const { status, body, trouble } = await askAdmin(remote, admin, { page: name, within });
  if (trouble !== null) return trouble;
  if (status === null) return { state: "closed", why: "it gave no answer in HTTP" };
  if (status === 200 && pageOf(body)?.error === null) return body;
  return { state: "refusing", why: `it did not give the page ${name} (status ${status})` };
}

interface AdminRequest {
  readonly method?: "GET" | "POST";
  /** The name of a command, with its query. */
  readonly page: string;
  /** What the server's `admin.commandURL` says. */
  readonly root?: string;
  /** The value of the header `Via`, with which a caller gives up the rights of loopback. */
  readonly via?: string;
  /** The value of the header `Authorization`. */
  readonly login?: string;
  readonly within: Millis;
}

/** What an AdminServer has sent, also if trouble has followed. The status is null without HTTP. */
export async function askAdmin(
  remote: Remote,
  admin: Address,
  { method = "GET", root = "/commands", page, via, login, within }: AdminRequest,
): Promise<{ status: number | null; body: string; trouble: Silence | null }> {
  // In this version, the body has no chunks and ends with the connection.
  const lines = [`${method} ${root}/${page} HTTP/1.0`, `Host: ${addressText(admin)}`];
  if (via !== undefined) lines.push(`Via: ${via}`);
  if (login !== undefined) lines.push(`Authorization: ${login}`);
  if (method === "POST") lines.push("Content-Length: 0");
  const { bytes, trouble } = await exchange(remote, admin, `${lines.join("\r\n")}\r\n\r\n`, within);
  const [, status, body = ""] = HTTP_ANSWER.exec(new TextDecoder().decode(bytes)) ?? [];
  return { status: status === undefined ? null : Number(status), body, trouble };
}

const HTTP_ANSWER = /^HTTP\/1.\d (\d+) (?:.*?\r\n\r\n(.*))?/s;

/** {@link exchangeBytes} as a promise. */
export function exchange(
  ports: Pick<Remote, "network" | "newClock">,
  to: Address,
  request: string,
  within: Millis,
  isShut = false,
): Promise<Exchanged> {
  const network = inTurn(ports.network, turnOf(to));
  return exchangeOn({ ...ports, network }, to, request, within, isShut);
}

function exchangeOn(
  ports: Pick<Remote, "network" | "newClock">,
  to: Address,
  request: string,
  within: Millis,
  isShut: boolean,
): Promise<Exchanged> {
  return new Promise((done) => {
    if (within <= 0) done({ bytes: new Uint8Array(), trouble: TOO_SLOW });
    else exchangeBytes(ports, to, request, within, isShut, done);
  });
}
