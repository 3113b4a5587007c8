// The test vectors, and codecs that are ready to read them.

import { Buffer } from "node:buffer";
import { clientCodec, electionCodec, quorumCodec } from "../../mod.ts";
import { readVectors } from "../support/wire_page.ts";

export const { vectors } = readVectors();
export const bytesOf = (hex) => new Uint8Array(Buffer.from(hex, "hex"));
const NO_BYTES = new Uint8Array(0);

/** A codec whose connection has come to the place where this vector may stand. */
export function codecFor({ port, kind, from, answers, fields }, options = {}) {
  const connected = ["request", "reply", "event"].includes(kind);
  const codec = { client: clientCodec, quorum: quorumCodec, election: electionCodec }[port]({
    connected,
    ...options,
  });
  const read = (
    name,
    from,
  ) => [...codec.decode(bytesOf(vectors.find((one) => one.name === name).bytes), from)];
  if (kind === "snapshot") read("SNAP", "leader");
  if (kind === "text") read("four-letter word", "client");
  if (from === "dialler" && kind !== "greeting") read("greeting, only the sid", from);
  if (kind === "reply") {
    const header = { xid: fields.header.xid, type: answers };
    codec.encode({ kind: "request", request: { header, body: { kind: "none" }, tail: NO_BYTES } });
  }
  return codec;
}
