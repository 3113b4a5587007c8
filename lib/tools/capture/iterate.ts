// The decoder as an iterable: messages and incidents of a capture, in order.

import { unpacked } from "./packets/compressed.ts";
import { Decoder, type DecoderOptions } from "./decoder.ts";
import type { CaptureFacts, Decoded } from "./message.ts";
import { gunzip, isGzip } from "./packets/pcap.ts";

/**
 * Decodes a capture: the bytes of a pcap or pcapng file (also gzip), whole or in chunks of any size
 * (then not gzip), or an async stream of them (also gzip, and zstd where the runtime has it), which
 * gives an async generator. Yields messages and incidents as they become known; those that waited
 * for more packets until the end come last. Returns facts about the capture. The bytes in messages
 * are copies. Faults: BAD_MAGIC, CORRUPT.
 *
 * ```ts
 * for (const decoded of decodeCapture(readFileSync("sick.pcap"))) {
 *   if (decoded.type === "message" && decoded.error) console.log(decoded.path, decoded.error);
 * }
 * ```
 */
export function decodeCapture(
  capture: Uint8Array | Iterable<Uint8Array>,
  options?: DecoderOptions,
): Generator<Decoded, CaptureFacts>;
/** The same for an async stream of chunks. */
export function decodeCapture(
  capture: AsyncIterable<Uint8Array>,
  options?: DecoderOptions,
): AsyncGenerator<Decoded, CaptureFacts>;
export function decodeCapture(
  capture: Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  options: DecoderOptions = {},
): Generator<Decoded, CaptureFacts> | AsyncGenerator<Decoded, CaptureFacts> {
  const ready: Decoded[] = [];
  const take = (decoded: Decoded): void => void ready.push(decoded);
  const decoder = new Decoder({ message: take, incident: take }, null, options);
  if (capture instanceof Uint8Array) return fromChunks(slices(capture), decoder, ready);
  return Symbol.iterator in capture
    ? fromChunks(capture, decoder, ready)
    : fromStream(capture, decoder, ready);
}

function* fromChunks(
  chunks: Iterable<Uint8Array>,
  decoder: Decoder,
  ready: Decoded[],
): Generator<Decoded, CaptureFacts> {
  for (const chunk of chunks) {
    decoder.push(chunk);
    yield* ready.splice(0);
  }
  decoder.end();
  yield* ready;
  return decoder.facts();
}

async function* fromStream(
  stream: AsyncIterable<Uint8Array>,
  decoder: Decoder,
  ready: Decoded[],
): AsyncGenerator<Decoded, CaptureFacts> {
  for await (const chunk of unpacked(stream)) {
    decoder.push(chunk);
    yield* ready.splice(0);
  }
  return yield* fromChunks([], decoder, ready);
}

/** Small pieces, so that few messages are in memory at a time. */
function* slices(capture: Uint8Array): Generator<Uint8Array> {
  const bytes = isGzip(capture) ? gunzip(capture) : capture;
  for (let at = 0; at < bytes.length; at += 1 << 18) yield bytes.subarray(at, at + (1 << 18));
}
