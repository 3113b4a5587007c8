// Names what one end of a connection speaks, by its first bytes. It also knows the programs that
// often reach a ZooKeeper port by mistake.

import { Buffer } from "node:buffer";
import type { Connection } from "../../connection.ts";
import type { Protocol } from "../../message.ts";
import { i32, u16 } from "../../packets/bytes.ts";
import type { Side } from "../../packets/piece.ts";

export type Speech = Protocol | "proxy" | "ssh" | "kafka";

export interface Opening {
  readonly speech: Speech;
  /** The first bytes of an unknown speech, in hex. Null for text, which may be a password. */
  readonly start: string | null;
}

const TEXTS: Readonly<Record<Exclude<Speech, "unknown">, string>> = {
  client: "a client's connect request",
  words: "a four-letter word",
  election: "an election greeting",
  quorum: "a learner's first packet",
  tls: "TLS",
  http: "HTTP",
  proxy: "a header of the PROXY protocol",
  ssh: "SSH",
  kafka: "a request of Kafka's protocol",
};

const STARTS: readonly (readonly [RegExp, Speech])[] = [
  [/^(PROXY |\r\n\r\n\0\r\nQUIT)/, "proxy"],
  [/^(HTTP\/\d|(GET|HEAD|POST|PUT|OPTIONS|PRI) )/, "http"],
  [/^SSH-\d/, "ssh"],
];
const [TLS_ALERT, TLS_HANDSHAKE] = [21, 22];
/** The first request of a Kafka client is Metadata or ApiVersions. */
const KAFKA_KEYS: readonly number[] = [3, 18];
const SHOWN_BYTES = 8;

/** Null if the capture does not have the first bytes of that side. */
export function openingOf(conn: Connection, side: Side): Opening | null {
  const bytes = conn.first[side];
  if (bytes === null) return null;
  const isDialler = side === conn.clientSide;
  const speech = foreignSpeech(bytes) ?? (isDialler ? diallerSpeech(conn, bytes) : "unknown");
  if (speech !== "unknown") return { speech, start: null };
  const isText = bytes.every((byte) => byte < 0x7f && (byte >= 0x20 || byte === 10 || byte === 13));
  const start = Buffer.from(bytes.subarray(0, SHOWN_BYTES)).toString("hex");
  return { speech, start: isText ? null : start };
}

/** For people: "a four-letter word". */
export function openingWords({ speech, start }: Opening): string {
  if (speech !== "unknown") return TEXTS[speech];
  return start === null ? "a text that is no known command" : `the bytes ${start}`;
}

function foreignSpeech(bytes: Uint8Array): Speech | null {
  if ((bytes[0] === TLS_ALERT || bytes[0] === TLS_HANDSHAKE) && bytes[1] === 3) return "tls";
  if (bytes[0] === 0) return null;
  const text = String.fromCharCode(...bytes);
  return STARTS.find(([start]) => start.test(text))?.[1] ?? null;
}

function diallerSpeech({ protocol }: Connection, bytes: Uint8Array): Speech {
  const isKafka = bytes.length >= 14 && i32(bytes, 0) >>> 10 === 0 &&
    KAFKA_KEYS.includes(u16(bytes, 4)) && u16(bytes, 6) < 32;
  return isKafka ? "kafka" : protocol;
}
