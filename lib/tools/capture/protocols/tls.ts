// A TLS connection: what its open handshake shows (versions, cipher, server name, protocols, and
// the certificate up to TLS 1.2), and how many encrypted bytes followed.

import type { Protocol, TlsIncident } from "../message.ts";
import { i32, u16 } from "../packets/bytes.ts";
import type { Piece, Side } from "../packets/piece.ts";
import { FramedConversation } from "./conversation.ts";
import type { ProtocolDefinition, Sign } from "./protocol.ts";
import { alertName, cipherName, commonNames, versionName } from "./tls_names.ts";

const CLIENT_HELLO: Sign = { role: "client", why: "a TLS client hello" };
const SERVER_HELLO: Sign = { role: "server", why: "a TLS server hello" };

export const tls: ProtocolDefinition = {
  name: "tls",
  start(bytes, start, end) {
    if (end - start < 6 || bytes[start] !== RecordType.handshake || !isVersion(bytes, start)) {
      return null;
    }
    const length = u16(bytes, start + 3);
    if (length < 4 || length > RECORD_MAX) return null;
    const type = bytes[start + RECORD_HEADER];
    if (type === HandshakeType.clientHello) return CLIENT_HELLO;
    return type === HandshakeType.serverHello ? SERVER_HELLO : null;
  },
  messages: [
    { role: "server", why: "TLS records", check: checkRecord, least: 2, isSymmetric: true },
  ],
  open: (opening) => new TlsConversation(opening),
};

const RecordType = {
  changeCipherSpec: 20,
  alert: 21,
  handshake: 22,
  applicationData: 23,
  heartbeat: 24,
} as const;
const RECORD_NAMES: ReadonlyMap<number, string> = new Map([
  [RecordType.changeCipherSpec, "ChangeCipherSpec"],
  [RecordType.alert, "Alert"],
  [RecordType.handshake, "Handshake"],
  [RecordType.applicationData, "ApplicationData"],
  [RecordType.heartbeat, "Heartbeat"],
]);
const HandshakeType = { clientHello: 1, serverHello: 2, certificate: 11 } as const;
const Extension = { serverName: 0, protocols: 16, versions: 43 } as const;

/** Type, version and length. */
const RECORD_HEADER = 5;
const RECORD_MAX = 16384 + 2048;
const HANDSHAKE_MAX = 1 << 17;

const isRecordType = (type: number): boolean =>
  type >= RecordType.changeCipherSpec && type <= RecordType.heartbeat;

/** SSL 3.0 is 3.0, TLS 1.3 is 3.4. */
const isVersion = (bytes: Uint8Array, at: number): boolean =>
  bytes[at + 1] === 3 && bytes[at + 2] <= 4;

/** Size of a record at `at` that is beyond doubt; 0: none, -1: perhaps. */
function checkRecord(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < RECORD_HEADER) return -1;
  const length = u16(bytes, at + 3);
  if (!isRecordType(bytes[at]) || !isVersion(bytes, at)) return 0;
  if (length === 0 || length > RECORD_MAX) return 0;
  return at + RECORD_HEADER + length <= end ? RECORD_HEADER + length : -1;
}

interface Facts {
  version: string | null;
  cipher: string | null;
  serverName: string | null;
  protocols: string[];
  note: string;
}

/** Who has ended the handshake. `detail` is the alert, or empty if that was encrypted or not sent. */
export interface TlsFailure {
  readonly side: Side;
  readonly detail: string;
}

/** An encrypted alert has 19 bytes, or 35 with Java's padding. Other records are longer. */
const ALERT_MAX = 35;
/** A record with a bare header, as of closeSession and its reply, is no longer with any cipher. */
const BARE_MAX = 80;
const FATAL = 2;

export class TlsConversation extends FramedConversation {
  readonly protocol: Protocol = "tls";
  /** The records of that side are encrypted from here on. */
  readonly #isEncrypted: [boolean, boolean] = [false, false];
  /** The beginning of a handshake message that spans records. */
  readonly #handshake: [Uint8Array, Uint8Array] = [new Uint8Array(0), new Uint8Array(0)];

  #alert: TlsFailure | null = null;
  #hasServerHello = false;
  /** The client has sent something encrypted that is too long for an alert. */
  #hasClientFinished = false;
  /** Encrypted bytes of the server after that. */
  #answeredBytes = 0;
  /** Before the close: the client's last record, and the server's last one that is no alert. */
  readonly last = { client: { time: NaN, isBare: false }, server: { time: NaN, isBare: false } };

  /** At the end of a connection without losses: why its handshake has failed, or null. */
  get failure(): TlsFailure | null {
    const { flow: { closer }, clientSide, serverSide } = this.conn;
    if (this.#alert !== null || !this.#hasServerHello || closer === null) return this.#alert;
    if (!this.#hasClientFinished) {
      const hasAlerted = this.#isEncrypted[clientSide];
      return { side: hasAlerted ? clientSide : closer, detail: "" };
    }
    const isRefused = closer === serverSide && this.#answeredBytes <= ALERT_MAX;
    return isRefused ? { side: serverSide, detail: "" } : null;
  }

  measure(_side: Side, bytes: Uint8Array, at: number, end: number): number {
    if (end - at < RECORD_HEADER) return -RECORD_HEADER;
    if (!isRecordType(bytes[at]) || bytes[at + 1] !== 3) return 0;
    const size = RECORD_HEADER + u16(bytes, at + 3);
    return end - at >= size ? size : -size;
  }

  sizeOf(_side: Side, bytes: Uint8Array, length: number): number {
    return length < RECORD_HEADER ? 0 : RECORD_HEADER + u16(bytes, 3);
  }

  check(_side: Side, bytes: Uint8Array, at: number, end: number): number {
    return checkRecord(bytes, at, end);
  }

  outOfStep(side: Side): void {
    this.#isEncrypted[side] = true;
  }

  message(piece: Piece): void {
    const { side, bytes, start, end, size, time } = piece;
    this.state.count(this.conn, piece);
    const type = bytes[start];
    const isOpen = !this.#isEncrypted[side];
    if (type === RecordType.changeCipherSpec || type === RecordType.applicationData) {
      this.#isEncrypted[side] = true;
    }
    if (this.#isEncrypted[side]) this.#encrypted(side, size - RECORD_HEADER, time);
    if (this.state.wantsMessages) {
      const isHidden = !isOpen && type === RecordType.handshake;
      this.state.emit(this.conn, {
        kind: "tls",
        name: isHidden ? "Handshake (encrypted)" : RECORD_NAMES.get(type) ?? "record",
        note: `${size - RECORD_HEADER} bytes`,
        layout: { of: "tls" },
      }, piece);
    }
    if (piece.lost > 0 || !isOpen) return;
    const body = start + RECORD_HEADER;
    if (type === RecordType.handshake) this.#handshakes(side, bytes.subarray(body, end), time);
    if (type === RecordType.alert && size === RECORD_HEADER + 2) {
      const note = alertName(bytes[body], bytes[body + 1]);
      this.#tell(side, "alert", { ...noFacts(), note }, time);
      if (bytes[body] === FATAL) this.#alert ??= { side, detail: note.replace("fatal: ", "") };
    }
  }

  #encrypted(side: Side, length: number, time: number): void {
    const isClient = side === this.conn.clientSide;
    if (isClient) this.#hasClientFinished ||= length > ALERT_MAX;
    else if (this.#hasClientFinished) this.#answeredBytes += length;
    if (time > this.conn.flow.closeTime || (!isClient && length <= ALERT_MAX)) return;
    const last = isClient ? this.last.client : this.last.server;
    last.time = time;
    last.isBare = length <= BARE_MAX;
  }

  #handshakes(side: Side, bytes: Uint8Array, time: number): void {
    const before = this.#handshake[side];
    let all = bytes;
    if (before.length > 0) {
      all = new Uint8Array(before.length + bytes.length);
      all.set(before);
      all.set(bytes, before.length);
    }
    let at = 0;
    while (all.length - at >= 4) {
      const length = i32(all, at) & 0xffffff;
      if (all.length - at < 4 + length) break;
      this.#handshakeMessage(side, all[at], all.subarray(at + 4, at + 4 + length), time);
      at += 4 + length;
    }
    this.#handshake[side] = all.length - at > HANDSHAKE_MAX ? new Uint8Array(0) : all.slice(at);
  }

  #handshakeMessage(side: Side, type: number, body: Uint8Array, time: number): void {
    if (type === HandshakeType.clientHello) {
      this.#tell(side, "client hello", clientHello(body), time);
    }
    if (type === HandshakeType.serverHello) {
      this.#hasServerHello = true;
      this.#tell(side, "server hello", serverHello(body), time);
    }
    if (type === HandshakeType.certificate) {
      const note = commonNames(body).join(", issued by ");
      this.#tell(side, "certificate", { ...noFacts(), note }, time);
    }
  }

  #tell(side: Side, what: TlsIncident["what"], facts: Facts, time: number): void {
    this.state.tell({
      type: "tls",
      time,
      connection: this.conn.id,
      from: this.conn.names[side],
      to: this.conn.names[side ^ 1],
      what,
      ...facts,
    });
  }
}

const noFacts = (): Facts => ({
  version: null,
  cipher: null,
  serverName: null,
  protocols: [],
  note: "",
});

/** Reads the captured part of a hello. */
function clientHello(body: Uint8Array): Facts {
  const facts = noFacts();
  if (body.length < 39) return facts;
  facts.version = versionName(u16(body, 0));
  let at = 35 + body[34];
  const ciphers = u16(body, at) >> 1;
  at += 2 + ciphers * 2;
  at += 1 + (body[at] ?? 0);
  facts.note = `${ciphers} ciphers offered`;
  for (const [type, value] of extensions(body, at)) {
    if (type === Extension.serverName && value.length > 5) {
      facts.serverName = text(value.subarray(5, 5 + u16(value, 3)));
    }
    if (type === Extension.protocols && value.length > 2) facts.protocols = protocolNames(value);
    if (type === Extension.versions && value.length > 1) {
      const offered: number[] = [];
      for (let i = 1; i + 1 < value.length; i += 2) offered.push(u16(value, i));
      // Browsers add versions that do not exist, to check that servers ignore them.
      const known = offered.filter((version) => (version & 0x0f0f) !== 0x0a0a);
      if (known.length > 0) facts.version = versionName(Math.max(...known));
    }
  }
  return facts;
}

function serverHello(body: Uint8Array): Facts {
  const facts = noFacts();
  if (body.length < 38) return facts;
  facts.version = versionName(u16(body, 0));
  const at = 35 + body[34];
  facts.cipher = cipherName(u16(body, at));
  for (const [type, value] of extensions(body, at + 3)) {
    if (type === Extension.versions && value.length === 2) {
      facts.version = versionName(u16(value, 0));
    }
    if (type === Extension.protocols && value.length > 2) facts.protocols = protocolNames(value);
  }
  return facts;
}

function* extensions(body: Uint8Array, from: number): Generator<[number, Uint8Array]> {
  let at = from + 2;
  while (at + 4 <= body.length) {
    const length = u16(body, at + 2);
    yield [u16(body, at), body.subarray(at + 4, at + 4 + length)];
    at += 4 + length;
  }
}

function protocolNames(value: Uint8Array): string[] {
  const names: string[] = [];
  for (let at = 2; at < value.length; at += 1 + value[at]) {
    names.push(text(value.subarray(at + 1, at + 1 + value[at])));
  }
  return names;
}

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
