// `zkpeer decode`: captures from files or a pipe, decoded to text, JSON lines, a summary or an HTML
// report. Reads and writes; lib/tools/capture does everything else.

import { Decoder, type KnownEnds } from "../../tools/capture/decoder.ts";
import { FirstPass } from "../../tools/capture/first_pass.ts";
import type { CaptureFacts, Decoded } from "../../tools/capture/message.ts";
import { Filter, type Wanted } from "../../tools/capture/output/filter.ts";
import { problemOf } from "../../tools/capture/output/findings.ts";
import { FORMATS } from "../../tools/capture/output/formats.ts";
import type { Output } from "../../tools/capture/output/output.ts";
import { hideSecrets } from "../../tools/capture/output/secrets.ts";
import { byteCount } from "../../tools/capture/output/text.ts";
import { TimeOrder } from "../../tools/capture/output/time_order.ts";
import { skippedText } from "../../tools/capture/packets/link.ts";
import { command } from "../frame/command.ts";
import { ProgressLine } from "../frame/progress.ts";
import { sizeOf } from "./files.ts";
import { type CaptureFile, inTimeOrder, Merge } from "./merge.ts";
import { coloursFor } from "../frame/colour.ts";
import { criteriaOf, unknownOp } from "../../tools/capture/output/filter_options.ts";
import { formatOf, OUTPUT_OPTIONS, type OutputOptions } from "./options.ts";
import type { CliIo } from "../frame/io.ts";

export const decode = command({
  name: "decode",
  words: "FILE...|-",
  wordsMin: 1,
  wordsMax: 1000,
  summary: "decode a packet capture (pcap, pcapng, gzip, zstd) of clients and servers",
  options: OUTPUT_OPTIONS,
  more: `
Several files are read as one capture, in the order of their times. "-" is standard input:

  tcpdump -i any -U -w - 'port 2181' | zkpeer decode -
  zkpeer decode --format summary sick.pcap
  zkpeer decode --format jsonl sick.pcap | jq 'select(.latencyMs > 100)'
  zkpeer decode --format html sick.pcap > sick.html

Each line of jsonl is an object with a type. "message": n, time, at (seconds from the start),
connection, protocol, from, to, fromSid, toSid, direction, kind, name, size, lost, xid, session,
zxid, path, parts (of a multi), error, errorName, latencyMs, about (n of the request answered, or of
the one that armed the watch), note, fields. Others tell what became of something: connection, loss,
session, write (each hop of it), election, sync, epoch, tls. Last comes a "finding" for each thing
that went wrong; the summary and the report open with these. Absent fields are unknown or do not
apply.
`,
  run,
});

async function run(options: OutputOptions, io: CliIo, words: readonly string[]): Promise<number> {
  const isPiped = await sizeOf(words) === null;
  const files = isPiped
    ? words.map((name) => ({ name, start: Infinity }))
    : await inTimeOrder(words, io.signal);
  const total = await sizeOf(files.map(({ name }) => name));
  const progress = new ProgressLine(io);
  let read = 0;
  const count = (bytes: number): void => {
    read += bytes;
    progress.show(() => progressText(read, total));
  };
  const known = isPiped ? UNKNOWN : await firstPass(files, options, io.signal);
  const write = (text: string | Uint8Array): void => {
    if (io.isTerminal.stdout) progress.erase();
    io.stdout.write(text);
  };
  const session = new DecodeSession(options, { ...io, stdout: { write } }, known);
  // Somebody may be looking at a pipe while it happens.
  const live = isPiped ? setInterval(() => session.tick(), LIVE_MS) : undefined;
  const merge = new Merge(session.decoder);
  let failure: unknown = null;
  try {
    for await (const _ of merge.read(files, io.signal, count)) {
      session.flush(1 << 16);
    }
  } catch (error) {
    failure = error;
  }
  clearInterval(live);
  progress.erase();
  // A signal is the usual end of a pipe, but a file has more.
  const isCut = !isPiped && io.signal.aborted;
  // Without a packet there is nothing to report besides the error.
  if (failure !== null && session.decoder.facts().packets === 0) throw failure;
  session.end(failure !== null || isCut);
  const { overlap } = merge;
  if (overlap !== null) {
    const effect = isPiped
      ? "a pipe cannot be sorted, so the result may be wrong; name files instead"
      : "their packets are merged by time, which is right only if their clocks agree";
    io.stderr.write(`zkpeer decode: ${overlap[1]} begins before ${overlap[0]} ends: ${effect}\n`);
  }
  if (failure !== null) throw failure;
  if (isCut) {
    io.stderr.write(
      "zkpeer decode: stopped before the end of the capture, so this is only a part\n",
    );
    return 130;
  }
  return isPiped && overlap !== null ? 1 : 0;
}

/** `total` is the size of all files; null for a pipe. */
export function progressText(read: number, total: number | null): string {
  const all = Math.max(total ?? 0, read);
  const share = total === null ? "" : `${Math.floor(100 * read / all)}% of `;
  return `decoding: ${share}${byteCount(all)}`;
}

const LIVE_MS = 150;
const FIRST_PASS_BYTES = 32 << 20;

/** What a first pass has found. */
interface Known {
  readonly ends: readonly KnownEnds[];
  /** Null unless it has read the whole capture. */
  readonly facts: CaptureFacts | null;
}

const UNKNOWN: Known = { ends: [], facts: null };

/**
 * Learns the names of servers and sessions from the beginning of the capture. For the report it
 * reads on to the end, because the findings decide which messages that keeps.
 */
async function firstPass(
  files: readonly CaptureFile[],
  options: OutputOptions,
  signal: AbortSignal,
): Promise<Known> {
  const pass = new FirstPass({ ports: new Map(options.port) });
  let left = options.format === FORMATS.get("html") ? Infinity : FIRST_PASS_BYTES;
  try {
    for await (const bytes of new Merge(pass).read(files, signal)) {
      left -= bytes;
      if (left <= 0) return { ends: pass.ends(), facts: null };
    }
    return { ends: pass.ends(), facts: pass.facts() };
  } catch {
    return UNKNOWN; // the second pass meets the same error, and reports it after what precedes it
  }
}

/** A decoder with its output. `decode` feeds it from files, `tap` from sockets. */
export class DecodeSession {
  readonly decoder: Decoder;
  readonly #io: CliIo;
  readonly #options: OutputOptions;
  readonly #output: Output;
  readonly #order = new TimeOrder((decoded) => this.#output.show(decoded));
  #filter: Filter | null = null;
  #text = "";
  /** Nothing was found that the filters accept. */
  #isEmpty = true;
  /** Wall clock of the start if no file contains it, nanoseconds since 1970. */
  liveOrigin: bigint | null = null;

  constructor(options: OutputOptions, io: CliIo, { ends, facts }: Known = UNKNOWN) {
    this.#options = options;
    this.#io = io;
    const isOpen = new Filter(criteriaOf(options, 0n)).isOpen;
    const origin = (): bigint => this.#origin;
    this.#output = formatOf(options)({
      palette: coloursFor(io, "stdout"),
      verbose: options.verbose,
      hex: options.hex,
      limit: options.limit,
      foreseen: facts,
      wanted: isOpen ? null : this.#wanted(),
      get origin() {
        return origin();
      },
    });
    const show = (decoded: Decoded): void => {
      if (!isOpen && !this.#given().accepts(decoded)) return;
      this.#isEmpty = false;
      this.#text += this.#order.add(options["show-secrets"] ? decoded : hideSecrets(decoded));
    };
    const { counter = null, wantsMessages = counter === null } = this.#output;
    const listener = wantsMessages ? { message: show, incident: show } : null;
    this.decoder = new Decoder(listener, counter, { ports: new Map(options.port), ends });
    if (!wantsMessages) this.decoder.state.onIncident(show);
    this.#output.begin?.(this.decoder.state);
  }

  /** `hasFailed`: an error follows that says more than "nothing found". */
  end(hasFailed = false): void {
    this.decoder.end();
    const facts = { ...this.decoder.facts(), origin: this.#origin };
    facts.isPartial ||= hasFailed;
    this.#text += this.#order.release(Infinity) + this.#output.end(facts, this.decoder.state);
    this.flush(0);
    if (this.#output.hasLosses === true) return;
    const problem = problemOf(facts);
    const parts = problem === "" ? [] : [problem];
    if (facts.messages === 0 && !hasFailed) {
      const skipped = skippedText(facts.skipped);
      const passed = skipped && ` (passed over: ${skipped})`;
      if (problem === "") parts.push(`no ZooKeeper messages in ${facts.packets} packets${passed}`);
    } else if (this.#isEmpty && !hasFailed) {
      parts.push(`none of ${facts.messages} messages matches${unknownOp(this.#options.op)}`);
    }
    if (facts.lost > 0 && problem === "") parts.push(`${facts.lost} bytes are not in the capture`);
    if (facts.unreadable > 0) parts.push(`${facts.unreadable} bytes belong to no whole message`);
    if (facts.leftOver > 0) parts.push("the file ends within a packet");
    if (parts.length > 0) this.#io.stderr.write(`zkpeer decode: ${parts.join("; ")}\n`);
  }

  /** Call this regularly for live traffic: it writes the lines that have waited since the last call. */
  tick(): void {
    this.#text += this.#order.tick();
    this.flush(0);
  }

  /** Writes the text so far if it has more than `least` characters. */
  flush(least: number): void {
    if (this.#text.length <= least) return;
    this.#io.stdout.write(this.#text);
    this.#text = "";
  }

  get #origin(): bigint {
    return this.liveOrigin ?? this.decoder.origin ?? 0n;
  }

  #given(): Filter {
    return this.#filter ??= new Filter(criteriaOf(this.#options, this.#origin));
  }

  /** The filter for messages that are only counted. */
  #wanted(): Wanted {
    return {
      exchange: (conn, exchange) => this.#given().exchange(this.decoder.state, conn, exchange),
      other: (conn, name, time) => this.#given().other(this.decoder.state, conn, name, time),
    };
  }
}
