// How fast captures are decoded. A generated capture of clients and an ensemble is decoded by
// `summary` (which only counts), by the library (which creates an object for every message) and, if
// installed, read by tshark, which follows TCP but does not know ZooKeeper. A capture of ten times
// the length shows whether memory use stays constant. Times are processor time, the median of
// several rounds; only tshark is timed by the clock.
//
// Deterministic: the same number of messages gives the same file.

import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync, statSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { Address } from "../lib/base/address.ts";
import { Output } from "../lib/codec/bytes/output.ts";
import { Decoder } from "../lib/tools/capture/decoder.ts";
import { Summary } from "../lib/tools/capture/output/summary.ts";
import { TcpWriter, writePcapHeader, writePcapPacket } from "../lib/tools/capture/packets/write.ts";
import { OpCode, PacketType, Xid } from "../lib/codec/txn/opcodes.ts";
import { countOf, optionsOf } from "./support/options.ts";

const CLIENTS = 64;
const SERVERS = 3;
const CHUNK = 1 << 20;

/** Writes packets of raw IPv4 into a file, with the times of the generated traffic. */
class Tape {
  readonly #file: number;
  readonly #out = new Output(CHUNK + 65536);
  #micros = 0;
  messages = 0;

  constructor(path: string) {
    this.#file = openSync(path, "w");
    writePcapHeader(this.#out);
  }

  open(client: Address, server: Address): TcpWriter {
    return new TcpWriter(client, server, (packet) => {
      this.#micros += 7;
      writePcapPacket(this.#out, 1.7e15 + this.#micros, packet);
      if (this.#out.size > CHUNK) this.flush();
    });
  }

  say(wire: TcpWriter, side: 0 | 1, payload: Uint8Array): void {
    this.messages += 1;
    wire.send(side, payload);
  }

  flush(): void {
    writeSync(this.#file, this.#out.view());
    this.#out.reset();
  }

  close(): void {
    this.flush();
    closeSync(this.#file);
  }
}

const address = (group: number, host: number, port: number): Address => ({
  host: `10.0.${group}.${host}`,
  port,
});

/**
 * The traffic: clients that read and write, followers that forward writes, a leader that proposes.
 */
class Workload {
  readonly #tape: Tape;
  readonly #out = new Output();
  readonly #clients: TcpWriter[];
  readonly #learners: TcpWriter[];
  readonly #xids = new Int32Array(CLIENTS);
  #zxid = 0;
  #dice = 12345;

  constructor(tape: Tape) {
    this.#tape = tape;
    this.#clients = Array.from(
      { length: CLIENTS },
      (_, i) => tape.open(address(1, 1 + (i >> 2), 40000 + i), address(0, 1 + (i % SERVERS), 2181)),
    );
    this.#learners = [1, 2].map((sid) =>
      tape.open(address(0, sid, 50000 + sid), address(0, 3, 2888))
    );
    for (const [i, wire] of this.#clients.entries()) this.#connect(wire, i);
    for (const [i, wire] of this.#learners.entries()) this.#learn(wire, i + 1);
  }

  #message(fill: (out: Output) => void, isFramed = true): Uint8Array {
    const out = this.#out;
    out.reset();
    const length = isFramed ? out.reserve() : 0;
    fill(out);
    if (isFramed) out.patchLength(length);
    return out.view();
  }

  #session = (i: number): bigint => (BigInt(1 + (i % SERVERS)) << 56n) | BigInt(i);

  #connect(wire: TcpWriter, i: number): void {
    const connect = this.#message((out) => {
      out.int(0);
      out.long(0n);
      out.int(30000);
      out.long(0n);
      out.buffer(new Uint8Array(16));
      out.boolean(false);
    });
    this.#tape.say(wire, 0, connect);
    const connected = this.#message((out) => {
      out.int(0);
      out.int(30000);
      out.long(this.#session(i));
      out.buffer(new Uint8Array(16).fill(i));
      out.boolean(false);
    });
    this.#tape.say(wire, 1, connected);
  }

  #packet(type: number, low: number, data: ((out: Output) => void) | null = null): Uint8Array {
    return this.#message((out) => {
      out.int(type);
      out.words(type === PacketType.REQUEST ? -1 : 1, type === PacketType.REQUEST ? -1 : low);
      if (data === null) out.int(-1);
      else {
        const length = out.reserve();
        data(out);
        out.patchLength(length);
      }
      out.int(-1);
    }, false);
  }

  #learn(wire: TcpWriter, sid: number): void {
    const hello = this.#packet(PacketType.FOLLOWERINFO, 0, (out) => {
      out.long(BigInt(sid));
      out.int(0x10000);
      out.long(0n);
    });
    this.#tape.say(wire, 0, hello);
    this.#tape.say(wire, 1, this.#packet(PacketType.LEADERINFO, 0, (out) => out.int(0x10000)));
    this.#tape.say(wire, 0, this.#packet(PacketType.ACKEPOCH, 0, (out) => out.int(0)));
    for (const type of [PacketType.DIFF, PacketType.NEWLEADER]) {
      this.#tape.say(wire, 1, this.#packet(type, 0));
    }
    this.#tape.say(wire, 0, this.#packet(PacketType.ACK, 0));
    this.#tape.say(wire, 1, this.#packet(PacketType.UPTODATE, 0));
  }

  /** One request with its reply; for a write also the packets between the servers. */
  step(): void {
    this.#dice = (Math.imul(this.#dice, 1103515245) + 12345) >>> 0;
    const i = (this.#dice >>> 8) % CLIENTS;
    const kind = (this.#dice >>> 16) % 100;
    const wire = this.#clients[i];
    const xid = ++this.#xids[i];
    const path = `/services/app-${(this.#dice >>> 4) % 200}/config-${(this.#dice >>> 12) % 50}`;
    if (kind < 5) return this.#exchange(wire, Xid.ping, OpCode.ping, null, 0);
    if (kind < 60) return this.#exchange(wire, xid, OpCode.getData, path, 4 + 64 + 68);
    if (kind < 80) return this.#exchange(wire, xid, OpCode.exists, path, 68);
    if (kind < 90) return this.#exchange(wire, xid, OpCode.getChildren2, path, 4 + 10 * 14 + 68);
    this.#write(wire, i, xid, path);
  }

  #request(wire: TcpWriter, xid: number, op: number, path: string | null): void {
    const request = this.#message((out) => {
      out.int(xid);
      out.int(op);
      if (path === null) return;
      out.ustring(path);
      out.boolean(false);
    });
    this.#tape.say(wire, 0, request);
  }

  #exchange(wire: TcpWriter, xid: number, op: number, path: string | null, body: number): void {
    this.#request(wire, xid, op, path);
    this.#reply(wire, xid, body);
  }

  #reply(wire: TcpWriter, xid: number, body: number): void {
    const reply = this.#message((out) => {
      out.int(xid);
      out.words(1, this.#zxid);
      out.int(0);
      out.raw(ZEROS.subarray(0, body));
    });
    this.#tape.say(wire, 1, reply);
  }

  #write(wire: TcpWriter, i: number, xid: number, path: string): void {
    const data = ZEROS.subarray(0, 100);
    const request = this.#message((out) => {
      out.int(xid);
      out.int(OpCode.setData);
      out.ustring(path);
      out.buffer(data);
      out.int(-1);
    });
    this.#tape.say(wire, 0, request);
    const own = this.#learners[i % SERVERS];
    const session = this.#session(i);
    if (own !== undefined) {
      const forwarded = this.#packet(PacketType.REQUEST, 0, (out) => {
        out.long(session);
        out.int(xid);
        out.int(OpCode.setData);
        out.ustring(path);
        out.buffer(data);
        out.int(-1);
      });
      this.#tape.say(own, 0, forwarded);
    }
    const low = ++this.#zxid;
    for (const learner of this.#learners) {
      const proposal = this.#packet(PacketType.PROPOSAL, low, (out) => {
        out.long(session);
        out.int(xid);
        out.words(1, low);
        out.long(1_700_000_000_000n);
        out.int(OpCode.setData);
        out.ustring(path);
        out.buffer(data);
        out.int(low);
      });
      this.#tape.say(learner, 1, proposal);
    }
    for (const learner of this.#learners) {
      this.#tape.say(learner, 0, this.#packet(PacketType.ACK, low));
    }
    for (const learner of this.#learners) {
      this.#tape.say(learner, 1, this.#packet(PacketType.COMMIT, low));
    }
    this.#reply(wire, xid, 68);
  }
}

const ZEROS = new Uint8Array(4096);

function generate(path: string, messages: number): { messages: number; bytes: number } {
  const tape = new Tape(path);
  const work = new Workload(tape);
  while (tape.messages < messages) work.step();
  tape.close();
  return { messages: tape.messages, bytes: statSync(path).size };
}

interface Measure {
  readonly seconds: number;
  readonly messages: number;
  /** The highest memory use at any chunk, in MB above the start. */
  readonly heapMb: number;
  readonly rssMb: number;
}

/** Decodes a file chunk by chunk, as the command does. */
function decode(path: string, wantsMessages: boolean): Measure {
  const file = openSync(path, "r");
  const buffer = new Uint8Array(CHUNK);
  const summary = wantsMessages ? null : new Summary();
  let shown = 0;
  const count = (): void => {
    shown += 1;
  };
  const decoder = new Decoder(wantsMessages ? { message: count, incident: count } : null, summary);
  summary?.usePaths(decoder.state.paths);
  if (summary !== null) decoder.state.onIncident((incident) => summary.incident(incident));
  const before = process.memoryUsage();
  let [heap, rss] = [0, 0];
  const started = process.cpuUsage();
  for (;;) {
    const read = readSync(file, buffer, 0, CHUNK, null);
    if (read === 0) break;
    decoder.push(buffer.subarray(0, read));
    const { heapUsed, rss: resident } = process.memoryUsage();
    heap = Math.max(heap, heapUsed - before.heapUsed);
    rss = Math.max(rss, resident);
  }
  decoder.end();
  closeSync(file);
  const { user, system } = process.cpuUsage(started);
  const seconds = (user + system) / 1e6;
  const { messages, lost, unreadable, unknown } = decoder.facts();
  if (lost + unreadable + unknown > 0) throw new Error("the generated capture must decode whole");
  return { seconds, messages, heapMb: heap / 1e6, rssMb: rss / 1e6 };
}

const ROUNDS = 5;

/** The first round is left out: it compiles the code. */
function median(path: string, wantsMessages: boolean): Measure {
  decode(path, wantsMessages);
  const rounds = Array.from({ length: ROUNDS }, () => decode(path, wantsMessages));
  return rounds.sort((a, b) => a.seconds - b.seconds)[ROUNDS >> 1];
}

/**
 * Seconds that tshark needs to read the file and follow its TCP connections; null if not installed.
 */
function tshark(path: string): number | null {
  if (spawnSync("tshark", ["--version"]).status !== 0) return null;
  const started = performance.now();
  execFileSync("tshark", ["-q", "-n", "-r", path, "-z", "conv,tcp"], {
    stdio: ["ignore", "ignore", "ignore"],
    maxBuffer: 1 << 28,
  });
  return (performance.now() - started) / 1000;
}

function report(name: string, messages: number, bytes: number, seconds: number, more = ""): void {
  const rate = (messages / seconds / 1e6).toFixed(2);
  const speed = (bytes / seconds / 1e6).toFixed(0);
  console.log(
    `${name.padEnd(28)} ${seconds.toFixed(2)} s  ${rate} M messages/s  ${speed} MB/s  ${more}`,
  );
}

const { options, words } = optionsOf({
  name: "decode",
  words: "[messages]",
  wordsMax: 1,
  summary: "How fast a capture is decoded, next to tshark where it is installed",
  options: { long: { help: "also decode a capture of ten times the length" } },
});
const wanted = countOf("the number of messages", words[0], 1_000_000);
const folder = mkdtempSync(join(tmpdir(), "zkpeer-bench-"));
try {
  const path = join(folder, "short.pcap");
  const { messages, bytes } = generate(path, wanted);
  console.log(`${messages} messages, ${(bytes / 1e6).toFixed(0)} MB`);
  const counted = median(path, false);
  const memory = (m: Measure): string =>
    `heap +${m.heapMb.toFixed(0)} MB, rss ${m.rssMb.toFixed(0)} MB`;
  report("zkpeer, summary", messages, bytes, counted.seconds, memory(counted));
  const rich = median(path, true);
  report("zkpeer, every message", messages, bytes, rich.seconds, memory(rich));
  const other = tshark(path);
  if (other === null) console.log("tshark is not installed");
  else {
    report("tshark, TCP only", messages, bytes, other);
    console.log(`summary is ${(other / counted.seconds).toFixed(1)} times as fast`);
  }
  if (options.long) {
    rmSync(path);
    const long = join(folder, "long.pcap");
    const made = generate(long, wanted * 10);
    const ten = decode(long, false);
    report("zkpeer, ten times as long", made.messages, made.bytes, ten.seconds, memory(ten));
  }
} finally {
  rmSync(folder, { recursive: true });
}
