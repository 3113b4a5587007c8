// Reads a server's certificate without having one. In TLS 1.2 (RFC 5246), a server sends it in the
// clear, before it asks for that of the client.

import { concat } from "@std/bytes";
import { type Certificate, parseCertificate } from "./certificate.ts";

const [ALERT, HANDSHAKE] = [21, 22];
const [CLIENT_HELLO, CERTIFICATE] = [1, 11];
const TLS_1_2 = [3, 3];
/** ECDHE with ECDSA or RSA, and AES-GCM, ChaCha20 or AES-CBC. */
const SUITES = [0xc02b, 0xc02f, 0xc02c, 0xc030, 0xcca9, 0xcca8, 0xc023, 0xc027, 0xc009, 0xc013];
/** x25519 and the three curves of NIST. */
const GROUPS = [29, 23, 24, 25];
/** ECDSA, Ed25519, RSA-PSS and RSA. */
const SIGNATURES = [0x403, 0x503, 0x603, 0x807, 0x804, 0x805, 0x806, 0x401, 0x501, 0x601];

const shorts = (...values: number[]): number[] => values.flatMap((one) => [one >> 8, one & 255]);
const sized = (bytes: number[]): number[] => [...shorts(bytes.length), ...bytes];

/** `random` has 32 bytes. */
export function clientHello(random: Uint8Array): Uint8Array {
  const extensions = [
    [10, sized(shorts(...GROUPS))],
    [11, [1, 0]], // uncompressed points
    [13, sized(shorts(...SIGNATURES))],
    [23, []], // extended master secret
    [0xff01, [0]], // secure renegotiation
  ] as const;
  const hello = [
    ...TLS_1_2,
    ...random,
    0, // no session
    ...sized(shorts(...SUITES)),
    ...[1, 0], // no compression
    ...sized(extensions.flatMap(([type, body]) => [...shorts(type), ...sized([...body])])),
  ];
  return Uint8Array.from([HANDSHAKE, ...TLS_1_2, ...sized([CLIENT_HELLO, 0, ...sized(hello)])]);
}

/** Whether an answer is that of a TLS server, even one that refuses us. */
export const isTlsRecord = ([type, major]: Uint8Array): boolean =>
  (type === HANDSHAKE || type === ALERT) && major === TLS_1_2[0];

/** The server's own certificate in its answer. Null if there is none that can be read. */
export function certificateIn(answer: Uint8Array): Certificate | null {
  const records = parts(answer, 5, 2).filter(({ type }) => type === HANDSHAKE);
  const messages = parts(concat(records.map(({ body }) => body)), 4, 3);
  const list = messages.find(({ type }) => type === CERTIFICATE)?.body.subarray(3);
  const own = list && parts(list, 3, 3).at(0)?.body;
  try {
    return own === undefined ? null : parseCertificate(own);
  } catch {
    return null; // the other side chose these bytes
  }
}

/** Splits bytes into whole parts, each behind a head that ends with its length. */
function parts(
  bytes: Uint8Array,
  headBytes: number,
  lengthBytes: number,
): { type: number; body: Uint8Array }[] {
  const found = [];
  for (let at = 0; at + headBytes <= bytes.length;) {
    const start = at + headBytes;
    const length = bytes.subarray(start - lengthBytes, start).reduce(
      (sum, one) => sum * 256 + one,
      0,
    );
    if (start + length > bytes.length) break;
    found.push({ type: bytes[at], body: bytes.subarray(start, start + length) });
    at = start + length;
  }
  return found;
}
