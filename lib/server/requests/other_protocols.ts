// Connections to the client port that are not from ZooKeeper clients. Their first four bytes show
// it, which we would read as the length of a frame. Health checks and scanners send such bytes all
// the time.

/** The first bytes as text, and the protocol that begins with them. */
const KINDS: readonly (readonly [RegExp, string])[] = [
  [/^(GET |POST|HEAD|PUT |OPTI|DELE|PATC|CONN|TRAC)/, "an HTTP request"],
  [/^PRI /, "an HTTP/2 request"],
  // deno-lint-ignore no-control-regex -- the first record of TLS begins so
  [/^\x16\x03/, "a TLS handshake"],
  [/^(PROX|\r\n\r\n)/, "a header of the PROXY protocol, as load balancers send"],
  [/^SSH-/, "an SSH client"],
  [/^[\x20-\x7e\r\n]{4}/, "text"],
];

/** The protocol of a connection with these first four bytes; null when it may be a client. */
export function otherProtocolOf(frameLength: number): string | null {
  const start = String.fromCharCode(
    ...[24, 16, 8, 0].map((shift) => (frameLength >>> shift) & 0xff),
  );
  return KINDS.find(([pattern]) => pattern.test(start))?.[1] ?? null;
}
