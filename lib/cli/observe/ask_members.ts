// Asks the members of an ensemble for facts that only they know, as an operator does. It uses a
// four-letter word on the client port, or the AdminServer if the word is not allowed. A member may
// leave the question unanswered.

import { connect } from "node:net";
import { addressText, isAnyHost } from "../../base/address.ts";
import { hex, type Sid } from "../../base/ids.ts";
import type { Membership } from "../../config/config.ts";
import type { Address } from "../../ports.ts";

/** Where a member can be asked. */
export interface Place {
  readonly sid: Sid;
  readonly client: Address;
  /** The AdminServer, as `http://host:8080`. */
  readonly admin: string;
}

/** The ports of members whose configuration is unknown. */
export interface UsualPorts {
  readonly client: number;
  readonly admin: number;
}

const ANSWER_MS = 2000;
const ANSWER_MAX = 64 << 20;

/** `[N=]HOST:PORT`, separated by commas: client ports. Null when the text has another form. */
export function parsePlaces(text: string, usual: UsualPorts): Place[] | null {
  const places: Place[] = [];
  for (const [index, part] of text.split(",").entries()) {
    const match = /^(?:(\d+)=)?(?:\[([^\]]+)\]|([^:[\]=]+)):(\d{1,5})$/.exec(part.trim());
    if (match === null || Number(match[4]) > 65535) return null;
    const host = match[2] ?? match[3];
    places.push(placeOf(BigInt(match[1] ?? index + 1), host, Number(match[4]), usual));
  }
  return places;
}

/** Where the members serve clients, according to the membership. */
export function placesOf({ members }: Membership, usual: UsualPorts): Place[] {
  return [...members.values()].map(({ sid, addresses, clientHost, clientPort }) => {
    const anywhere = clientHost === null || isAnyHost(clientHost);
    const host = anywhere ? addresses[0].host : clientHost;
    return placeOf(sid, host, clientPort ?? usual.client, usual);
  });
}

function placeOf(sid: Sid, host: string, port: number, usual: UsualPorts): Place {
  const admin = `http://${addressText({ host, port: usual.admin })}`;
  return { sid, client: { host, port }, admin };
}

/**
 * The answer to a word such as `cons`, as text, or as JSON from the AdminServer. Null if the member
 * gives neither.
 */
export async function askMember({ client, admin }: Place, word: string): Promise<string | null> {
  const text = await fourLetters(client, word);
  if (text !== null && !/^\S+ is not executed because|not currently serving/.test(text)) {
    return text;
  }
  try {
    const answer = await fetch(`${admin}/commands/${word}`, {
      signal: AbortSignal.timeout(ANSWER_MS),
    });
    const body = await answer.text();
    return answer.ok ? body : null;
  } catch {
    return null; // no AdminServer
  }
}

/** Null when no answer comes in time. */
function fourLetters({ host, port }: Address, word: string): Promise<string | null> {
  return new Promise((done) => {
    const socket = connect(port, host, () => socket.write(word));
    const late = setTimeout(() => socket.destroy(), ANSWER_MS);
    let text = "";
    socket.setEncoding("latin1");
    socket.on("data", (part) => {
      text += part;
      if (text.length > ANSWER_MAX) socket.destroy();
    });
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      clearTimeout(late);
      done(text === "" ? null : text);
    });
  });
}

/** The clients in an answer to `cons`: address by session. */
export function clientsOf(answer: string): Map<string, string> {
  const clients = new Map<string, string>();
  for (
    const [, address, session] of answer.matchAll(/\/(\S+?)\[\d+\]\([^)\n]*?sid=(0x[0-9a-f]+)/g)
  ) {
    clients.set(session, address);
  }
  const rows = /"remote_socket_address"\s*:\s*"\/?([^"]+)"[^}]*?"session_id"\s*:\s*(-?\d+)/g;
  for (const [, address, session] of answer.matchAll(rows)) {
    if (session !== "0") clients.set(hex(BigInt(session)), address);
  }
  return clients;
}
